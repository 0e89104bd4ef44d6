{{- if .Values.metrics.enabled }}
# For the Prometheus operator. Each pod is scraped directly, with the job names that the alerts use.
{{- $parts := dict "items" "api" "keeper" "keeper" "push" "push" "redis" "redis" "sentinel" "sentinel" "nginx" "nginx" }}
{{- if include "is-managed" . }}{{ $parts = omit $parts "keeper" "redis" "sentinel" }}{{ end }}
{{- if include "archive-url" . }}{{ $_ := set $parts "archiver" "archiver" }}{{ end }}
{{- range $job, $part := $parts }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "name" (list $ $part) }}
  labels: {{ toJson $.Values.metrics.labels }}
spec:
  selector: { {{ include "selector" (list $ $part) }} }
  endpoints:
    - port: metrics
      interval: 5s
      scrapeTimeout: 4s
      relabelings:
        - { targetLabel: job, replacement: {{ $job }}, action: replace }
        - { sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance, action: replace }
{{- end }}
{{- range $path, $_ := .Files.Glob "files/rules/*.yml" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $.Release.Name }}-{{ base $path | trimSuffix ".yml" }}
  labels: {{ toJson $.Values.metrics.labels }}
spec:
  {{- $.Files.Get $path | nindent 2 }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}-wanted
  labels: {{ toJson .Values.metrics.labels }}
spec:
  groups: [{ name: wanted, rules: [{ record: 'items:instances_wanted', expr: vector({{ .Values.replicas.api }}) }] }]
{{- end }}
