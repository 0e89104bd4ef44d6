{{- if .Values.networkPolicies }}
# Only the connections listed here are allowed. Some clusters silently ignore network policies; ask your provider.
{{- $redis := list "api" "archiver" "keeper" "redis" "sentinel" "backup" }}
{{- range $server, $clients := dict
  "api" (dict "ports" (list 3000 3001 9464) "from" (list "nginx" "push"))
  "redis" (dict "ports" (list 6379) "from" $redis)
  "sentinel" (dict "ports" (list 26379) "from" $redis) }}
{{- $ports := list }}
{{- range $clients.ports }}{{ $ports = append $ports (dict "protocol" "TCP" "port" .) }}{{ end }}
{{- $names := list }}
{{- range $clients.from }}{{ $names = append $names (include "name" (list $ .)) }}{{ end }}
{{- $from := dict "matchExpressions" (list (dict "key" "app.kubernetes.io/name" "operator" "In" "values" $names)) | toJson }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: {{ include "name" (list $ $server) }} }
spec:
  podSelector: { {{ include "selector" (list $ $server) }} }
  policyTypes: [Ingress]
  ingress: [{ from: [{ podSelector: {{ $from }} }], ports: {{ toJson $ports }} }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: {{ include "name" (list $ $server) }}-clients }
spec:
  podSelector: {{ $from }}
  policyTypes: [Egress]
  egress: [{ to: [{ podSelector: { {{ include "selector" (list $ $server) }} } }], ports: {{ toJson $ports }} }]
{{- end }}
{{- $asked := list }}
{{- range list "keeper" "push" "archiver" }}{{ $asked = append $asked (include "name" (list $ .)) }}{{ end }}
{{- $ofAsked := dict "matchExpressions" (list (dict "key" "app.kubernetes.io/name" "operator" "In" "values" $asked)) | toJson }}
---
# The instances ask the other processes whether they respond.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: {{ .Release.Name }}-roll-call }
spec:
  podSelector: {{ $ofAsked }}
  policyTypes: [Ingress]
  ingress: [{ from: [{ podSelector: { {{ include "selector" (list . "api") }} } }], ports: [{ protocol: TCP, port: 3000 }] }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: {{ .Release.Name }}-roll-call-clients }
spec:
  podSelector: { {{ include "selector" (list . "api") }} }
  policyTypes: [Egress]
  egress: [{ to: [{ podSelector: {{ $ofAsked }} }], ports: [{ protocol: TCP, port: 3000 }] }]
---
# All pods may use DNS, and Prometheus may scrape them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: {{ .Release.Name }} }
spec:
  podSelector: { matchLabels: { app.kubernetes.io/instance: {{ .Release.Name }} } }
  policyTypes: [Ingress, Egress]
  egress: [{ ports: [{ protocol: UDP, port: 53 }, { protocol: TCP, port: 53 }] }]
  {{- if .Values.metrics.enabled }}
  ingress: [{ from: {{ toJson .Values.metrics.from }}, ports: [{ protocol: TCP, port: metrics }] }]
  {{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: {{ include "name" (list . "nginx") }} }
spec:
  podSelector: { {{ include "selector" (list . "nginx") }} }
  policyTypes: [Ingress]
  ingress: [{ from: {{ toJson .Values.nginx.from }}, ports: [{ protocol: TCP, port: http }] }]
---
# Push workers reach any endpoint, and instances and keepers a Redis outside.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: {{ .Release.Name }}-outside }
spec:
  podSelector:
    matchExpressions:
      - key: app.kubernetes.io/name
        operator: In
        values: [{{ include "name" (list . "push") }}{{ if not (include "has-redis" .) }}, {{ include "name" (list . "api") }}, {{ include "name" (list . "keeper") }}{{ end }}]
  policyTypes: [Egress]
  egress: [{}]
{{- if include "holds-in-bucket" . }}
---
# The way to the bucket of held webhooks.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: {{ .Release.Name }}-holding }
spec:
  podSelector: { {{ include "selector" (list . "api") }} }
  policyTypes: [Egress]
  egress: [{}]
{{- end }}
{{- end }}
