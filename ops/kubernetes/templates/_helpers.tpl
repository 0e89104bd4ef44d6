{{/* All parts have the same shape, so each template below takes: list $ "api" */}}

{{- define "name" }}{{ (index . 0).Release.Name }}-{{ index . 1 }}{{ end }}

{{- define "metadata" -}}
name: {{ include "name" . }}
labels: { app.kubernetes.io/name: {{ include "name" . }}, app.kubernetes.io/part-of: item-integration }
{{- end }}

{{/* The only label in selectors, because these can never change. */}}
{{- define "selector" -}}
matchLabels: { app.kubernetes.io/name: {{ include "name" . }} }
{{- end }}

{{- define "pod-labels" -}}
labels: { app.kubernetes.io/name: {{ include "name" . }}, app.kubernetes.io/instance: {{ (index . 0).Release.Name }} }
{{- end }}

{{/* The common part of all pods: list $ "api" USER */}}
{{- define "pod" }}
{{- $pod := deepCopy ((index . 0).Values.pod | default dict) }}
{{- with get ((index . 0).Values.serviceAccounts | default dict) (index . 1) }}{{ $_ := set $pod "serviceAccountName" . }}{{ end }}
{{- with $pod }}{{ toYaml . }}
{{ end -}}
# No access to the API of the cluster.
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  runAsUser: {{ index . 2 }}
  runAsGroup: {{ index . 2 }}
  fsGroup: {{ index . 2 }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- end }}

{{/* On different nodes and in different zones, if there are several. */}}
{{- define "spread" -}}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm: { topologyKey: kubernetes.io/hostname, labelSelector: { {{ include "selector" . }} } }
      - weight: 50
        podAffinityTerm: { topologyKey: topology.kubernetes.io/zone, labelSelector: { {{ include "selector" . }} } }
{{- end }}

{{- define "container" -}}
securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
resources: {{ index (index . 0).Values.resources (index . 1) | toJson }}
{{- end }}

{{/* A quantity of Kubernetes, such as 500m or 2Gi, as a plain number. */}}
{{- define "quantity" -}}
{{- $units := dict "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $unit := regexFind "[A-Za-z]+$" (toString .) }}
{{- mulf (toString . | trimSuffix $unit | float64) (get $units $unit | default 1) }}
{{- end }}

{{/* The archiver inherits from an instance what resources.archiver lacks, but no limit that null has removed. */}}
{{- define "archiver-resources" -}}
{{- $api := .api | default dict | deepCopy }}
{{- $own := .archiver | default dict | deepCopy }}
{{- $given := $own.limits | default dict }}
{{- $limits := dict }}
{{- if not (kindIs "map" .archiver) }}
{{- $limits = $api.limits | default dict }}
{{- else if kindIs "map" $own.limits }}
{{- $limits = merge (deepCopy $given) (omit ($api.limits | default dict) "memory") }}
{{- end }}
{{- /* It works for all instances, so it requests more CPU than one of them. */}}
{{- $requests := merge ($own.requests | default dict) (empty $limits.cpu | ternary (dict "cpu" "400m") dict) ($api.requests | default dict) }}
{{- range $name, $limit := $limits }}
{{- $request := get $requests $name }}
{{- /* Kubernetes rejects a request above its limit. So a limit rises if it is inherited, or the 2Gi of values.yaml. */}}
{{- $isChosen := and (get $given $name) (ne (toString $limit) "2Gi") }}
{{- if not $limit }}
{{- $_ := unset $limits $name }}
{{- else if and $request (not $isChosen) (gt (include "quantity" $request | float64) (include "quantity" $limit | float64)) }}
{{- $_ := set $limits $name $request }}
{{- end }}
{{- end }}
{{- merge (dict "requests" $requests "limits" $limits) (omit $own "requests" "limits") (omit $api "requests" "limits") | toJson }}
{{- end }}

{{/* One disruption at a time. A pod that is not ready must not block the draining of a node. */}}
{{- define "budget" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector: { {{ include "selector" . }} }
{{- end }}

{{/* Environment variables from a map. */}}
{{- define "env" }}
{{- range $name, $value := . }}
{{- if not (and (has $name (list "ARCHIVE_URL" "HOLD_URL")) (eq (toString $value) "none")) }}
- { name: {{ $name }}, value: {{ toString $value | quote }} }
{{- end }}
{{- end }}
{{- end }}

{{/* The address of a Service, from the variables that Kubernetes sets in each pod: list $ "redis-0" */}}
{{- define "address" }}$({{ include "name" . | upper | replace "-" "_" }}_SERVICE_HOST){{ end }}

{{- define "sentinels" }}
{{- range $i := until 3 }}{{ if $i }},{{ end }}{{ include "address" (list $ (printf "sentinel-%d" $i)) }}:26379{{ end }}
{{- end }}

{{/* Not empty if Redis is a managed one, which has no keepers. */}}
{{- define "is-managed" }}{{ if or .Values.settings.REDIS_URL .Values.settings.REDIS_URL_FILE }}true{{ end }}{{ end }}

{{/* Not empty if the chart runs Redis. */}}
{{- define "has-redis" }}{{ if and .Values.redis.enabled (not (include "is-managed" .)) }}true{{ end }}{{ end }}

{{/* Unless the values name one: our image, but none with a lower minor version than the one that has written the volumes. */}}
{{- define "redis-image" }}
{{- $image := "redis:8.2.13" }}
{{- $newest86 := "redis:8.6.10" }}
{{- $nodes := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "name" (list . "redis")) }}
{{- $left := lookup "v1" "Service" .Release.Namespace (include "name" (list . "redis-0")) }}
{{- $former := "" }}
{{- if $nodes }}
{{- range $nodes.spec.template.spec.containers }}{{ if eq .name "redis" }}{{ $former = .image }}{{ end }}{{ end }}
{{- else if $left }}
{{- /* After "helm uninstall". Releases up to 1.0.0 left no annotation, and 8.6 reads the data of them all. */}}
{{- $former = dig "metadata" "annotations" "item-integration/redis-image" $newest86 $left }}
{{- else if and .Release.IsUpgrade (not (lookup "v1" "Secret" .Release.Namespace (include "name" (list . "seed")))) }}
{{- /* An upgrade that cannot see the cluster. */}}
{{- $former = $newest86 }}
{{- end }}
{{- $version := regexFind "redis:[0-9]+\\.[0-9]+(\\.[0-9]+)?" $former | trimPrefix "redis:" | default "0.0" }}
{{- if semverCompare (printf "> %s" (trimPrefix "redis:" $newest86)) $version }}{{ $image = $former }}
{{- else if semverCompare ">= 8.6.0" $version }}{{ $image = $newest86 }}
{{- else if semverCompare ">= 8.3.0" $version }}{{ $image = $former }}
{{- end }}
{{- .Values.images.redis | default $image }}
{{- end }}

{{/* The two locations. Empty for "none". */}}
{{- define "archive-url" }}{{ with .Values.settings.ARCHIVE_URL }}{{ if ne . "none" }}{{ . }}{{ end }}{{ end }}{{ end }}
{{- define "hold-url" }}{{ with .Values.settings.HOLD_URL }}{{ if ne . "none" }}{{ . }}{{ end }}{{ end }}{{ end }}

{{/* Not empty if webhooks are held in a bucket. */}}
{{- define "holds-in-bucket" }}{{ if regexMatch "^(s3|https?)://" (.Values.settings.HOLD_URL | default "") }}true{{ end }}{{ end }}

{{/* The settings of a program that uses Redis: list $ "keeper" */}}
{{- define "redis-settings" }}
{{- $settings := dict "REDIS_USERNAME" (index . 1) "SENTINEL_USERNAME" (index . 1) }}
{{- range list "REDIS" "SENTINEL" }}{{ $_ := set $settings (printf "%s_PASSWORD_FILE" .) "/run/secrets/redis/password" }}{{ end }}
{{- if (index . 0).Values.redis.enabled }}{{ $_ := set $settings "REDIS_SENTINELS" (include "sentinels" (index . 0)) }}{{ end }}
{{- if include "is-managed" (index . 0) }}{{ $settings = dict "REDIS_URL_FILE" "/run/secrets/redis/url" }}{{ end }}
{{- toJson $settings }}
{{- end }}

{{/* Of the programs with one port. */}}
{{- define "probes" -}}
# On a busy node, Node needs minutes to start.
startupProbe: { httpGet: { path: /livez, port: metrics }, periodSeconds: 2, failureThreshold: 150 }
livenessProbe: { httpGet: { path: /livez, port: metrics }, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 6 }
readinessProbe: { httpGet: { path: /readyz, port: metrics }, periodSeconds: 5, timeoutSeconds: 5 }
{{- end }}

{{/* A volume with a Secret: list $ "api-keys" "api-keys". 288 is 0440, readable for the group of the pod. */}}
{{- define "secret" -}}
{ name: {{ index . 1 }}, secret: { secretName: {{ (index . 0).Release.Name }}-{{ index . 2 }}, defaultMode: 288 } }
{{- end }}

{{- /* The API clients as JSON. A default in values.yaml would be merged with yours. "first: null" leaves that one out. */}}
{{- define "clients" }}
{{- $clients := dict }}
{{- range $client, $options := .Values.clients | default (dict "first" (dict "scopes" (list "items:write" "items:read"))) }}
{{- if kindIs "map" $options }}{{ $_ := set $clients $client $options }}{{ end }}
{{- end }}
{{- toJson $clients }}
{{- end }}
