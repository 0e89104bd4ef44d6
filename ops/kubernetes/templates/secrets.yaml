# All passwords and keys come from one random text, the seed. It is kept over upgrades, and when the release is deleted.
{{- $seedName := printf "%s-seed" .Release.Name }}
{{- $stored := lookup "v1" "Secret" .Release.Namespace $seedName }}
{{- $seed := .Values.seed | default (dig "data" "seed" "" $stored | b64dec) | default (randAlphaNum 43) }}
{{- $created := dig "metadata" "creationTimestamp" (ternary "2026-01-01T00:00:00Z" (dateInZone "2006-01-02T15:04:05Z" (now) "UTC") (ne .Values.seed "")) $stored }}
{{- $secrets := dict
  "push" (dict "key" (printf "push %s" $seed | sha256sum))
  "seed" (dict "seed" $seed) }}

{{- /* A new seed must not change the key of stored secrets. */}}
{{- $setup := lookup "v1" "Secret" .Release.Namespace (printf "%s-setup" .Release.Name) }}
{{- $setupKeys := join "\n" (.Values.setupKeys | default list) | default (dig "data" "key" "" $setup | b64dec) }}
{{- $_ := set $secrets "setup" (dict "key" ($setupKeys | default (printf "setup %s" $seed | sha256sum))) }}

{{- /* The roles of Redis, as ops/redis/make-secrets.sh creates them. */}}
{{- if include "has-redis" . }}
{{- $users := "" }}
{{- range $role := list "service" "archiver" "keeper" "replication" "sentinel" "exporter" "operator" }}
{{- $password := printf "%s %s" $role $seed | sha256sum }}
{{- $users = printf "%s%s #%s\n" $users $role (sha256sum $password) }}
{{- $_ := set $secrets (printf "redis-%s" $role) (dict "password" $password) }}
{{- end }}
{{- range list "redis-replication" "redis-sentinel" }}{{ $_ := set (get $secrets .) "users" $users }}{{ end }}
{{- end }}

{{- with .Values.settings.REDIS_URL }}{{ $_ := set $secrets "redis-service" (dict "url" .) }}{{ end }}

{{- /* The files of the folder "keys" in the other deployments. */}}
{{- $_ := set $secrets "files" (merge (dict
  "sources.json" (dict "sources" .Values.sources | toJson)
  "subscriptions.json" (dict "subscriptions" .Values.subscriptions | toJson)) .Values.secretFiles) }}
{{- with (.Values.archiver | default dict).secretFiles }}{{ $_ := set $secrets "archiver-files" . }}{{ end }}

{{- /* API keys, and what the service stores of them. A Secret that somebody else created stays as it is. */}}
{{- $keys := lookup "v1" "Secret" .Release.Namespace (printf "%s-api-keys" .Release.Name) }}
{{- if or (not $keys) (eq "Helm" (dig "metadata" "labels" "app.kubernetes.io/managed-by" "" $keys)) }}
{{- $clients := dict }}
{{- $records := list }}
{{- $rules := dict }}
{{- $before := dig "data" "api-keys.json" "" $keys | b64dec | default "{}" | fromJson }}
{{- range $client, $options := include "clients" . | fromJson }}
{{- with pick $options "schema" "schemaMode" "rateLimit" }}
{{- $_ := set $rules (list $options.space $client | compact | join "/") . }}
{{- end }}
{{- /* A client keeps the scopes that were the default when it was added. */}}
{{- $scopes := list "items:write" "items:read-own" }}
{{- range $before.keys }}
{{- if and (eq .client $client) (eq (join "," .scopes) "items:write,items:read") }}{{ $scopes = .scopes }}{{ end }}
{{- end }}
{{- range $number := $options.keys | default (list 1) }}
{{- $hash := printf "key %v of %s %s" $number $client $seed | sha256sum }}
{{- $id := printf "id of %s" $hash | sha256sum | trunc 12 }}
{{- $key := printf "items_%s_%s" $id (trunc 43 $hash) }}
{{- $_ := set $clients $client $key }}
{{- $records = append $records (merge (dict "id" $id "client" $client "sha256" (sha256sum $key) "createdAt" $created "expiresAt" $options.expiresAt)
  (omit $options "keys" "schema" "schemaMode" "rateLimit") (dict "scopes" $scopes)) }}
{{- end }}
{{- end }}
{{- $_ := set $secrets "api-keys" (dict "api-keys.json" (dict "version" 1 "keys" $records | toJson) "clients.json" (dict "clients" $rules | toJson)) }}
{{- $_ := set $secrets "clients" $clients }}
{{- end }}

{{- range $name, $data := $secrets }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "metadata" (list $ $name) | nindent 2 }}
  {{- if has $name (list "seed" "setup") }}
  annotations: { helm.sh/resource-policy: keep }
  {{- end }}
stringData: {{ toJson $data }}
{{- end }}
