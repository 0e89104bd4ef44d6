{{- if not (include "is-managed" .) }}
# The keepers complete each failover (docs/internals/architecture.md#the-fence). One is enough; the second one takes over if the first is
# down.
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "metadata" (list . "keeper") | nindent 2 }}
spec:
  replicas: 2
  selector: { {{ include "selector" (list . "keeper") }} }
  strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  template:
    metadata: { {{ include "pod-labels" (list . "keeper") }} }
    spec:
      {{- include "pod" (list . "keeper" 1000) | nindent 6 }}
      {{- include "spread" (list . "keeper") | nindent 6 }}
      terminationGracePeriodSeconds: 30
      containers:
        - name: keeper
          image: {{ .Values.images.service | default (printf "item-integration:%s" .Chart.AppVersion) }}
          args: [node, --max-semi-space-size=16, --heap-growing-percent=100, --no-allocation-site-pretenuring, src/keeper/main.ts]
          env:
            {{- include "env" (merge (dict "HOST" "0.0.0.0" "PORT" "3000" "SHUTDOWN_GRACE_MS" "15000") .Values.settings
              (include "redis-settings" (list . "keeper") | fromJson)) | trim | nindent 12 }}
          ports: [{ name: metrics, containerPort: 3000 }]
          {{- include "probes" . | nindent 10 }}
          {{- include "container" (list . "keeper") | nindent 10 }}
          volumeMounts:
            - { name: redis, mountPath: /run/secrets/redis, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - {{ include "secret" (list $ "redis" "redis-keeper") }}
        - { name: tmp, emptyDir: { sizeLimit: 64Mi } }
---
# For Prometheus and the instances, to find each keeper. One that lacks Redis is not ready, but not missing either.
apiVersion: v1
kind: Service
metadata:
  {{- include "metadata" (list . "keeper") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: {{ include "name" (list . "keeper") }} }
  ports: [{ name: metrics, port: 3000, targetPort: metrics }]
---
{{ include "budget" (list . "keeper") }}
{{- end }}
