# The push workers. They have a way out, and no access to Redis. The chart cannot know whether a push is stored.
{{- if .Values.replicas.push }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "metadata" (list . "push") | nindent 2 }}
spec:
  replicas: {{ .Values.replicas.push }}
  selector: { {{ include "selector" (list . "push") }} }
  strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  template:
    metadata: { {{ include "pod-labels" (list . "push") }} }
    spec:
      {{- include "pod" (list . "push" 1000) | nindent 6 }}
      {{- include "spread" (list . "push") | nindent 6 }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      containers:
        - name: push
          image: {{ .Values.images.service | default (printf "item-integration:%s" .Chart.AppVersion) }}
          args: [node, --max-semi-space-size=16, --heap-growing-percent=100, --no-allocation-site-pretenuring, src/push/main.ts]
          env:
            {{- include "env" (dict
              "HOST" "0.0.0.0"
              "PORT" "3000"
              "LOG_LEVEL" (.Values.settings.LOG_LEVEL | default "info")
              "HTTPS_PROXY" (.Values.settings.HTTPS_PROXY | default "")
              "NO_PROXY" (.Values.settings.NO_PROXY | default "")
              "ITEMS_URL" (printf "http://%s:3000" (include "name" (list . "api")))
              "SOURCES_FILE" "/run/secrets/files/sources.json"
              "SUBSCRIPTIONS_FILE" "/run/secrets/files/subscriptions.json"
              "PUSH_KEY_FILE" "/run/secrets/push/key"
              "SETUP_KEY_FILE" "/run/secrets/setup/key"
              "PUSH_TARGETS" (.Values.settings.PUSH_TARGETS | default "")
            ) | trim | nindent 12 }}
          ports: [{ name: metrics, containerPort: 3000 }]
          {{- include "probes" . | nindent 10 }}
          {{- include "container" (list . "push") | nindent 10 }}
          volumeMounts:
            - { name: files, mountPath: /run/secrets/files, readOnly: true }
            - { name: push, mountPath: /run/secrets/push, readOnly: true }
            - { name: setup, mountPath: /run/secrets/setup, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - {{ include "secret" (list $ "files" "files") }}
        - {{ include "secret" (list $ "push" "push") }}
        - {{ include "secret" (list $ "setup" "setup") }}
        - { name: tmp, emptyDir: { sizeLimit: 64Mi } }
---
apiVersion: v1
kind: Service
metadata:
  {{- include "metadata" (list . "push") | nindent 2 }}
spec:
  clusterIP: None
  selector: { app.kubernetes.io/name: {{ include "name" (list . "push") }} }
  ports: [{ name: metrics, port: 3000, targetPort: metrics }]
---
{{ include "budget" (list . "push") }}
{{- end }}
