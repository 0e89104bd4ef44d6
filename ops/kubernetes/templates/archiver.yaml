{{- $url := include "archive-url" . }}
{{- if or $url .Values.archiveClaim }}
{{- $isBucket := regexMatch "^(s3|https?)://" $url }}
{{- if not (or $isBucket (and .Values.archiveClaim (eq $url "/archive"))) }}
{{- fail "settings.ARCHIVE_URL must name a bucket, or be /archive with a volume that all pods share in archiveClaim" }}
{{- end }}
{{- $own := .Values.archiver | default dict }}
# Copies all items to the archive, and removes old contents from Redis when memory is short. See docs/backup.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "metadata" (list . "archiver") | nindent 2 }}
spec:
  replicas: 1
  selector: { {{ include "selector" (list . "archiver") }} }
  template:
    metadata:
      {{ include "pod-labels" (list . "archiver") }}
      {{- with .Values.settings.REDIS_URL }}
      annotations: { checksum/redis-url: {{ sha256sum . | trunc 8 | quote }} }
      {{- end }}
    spec:
      {{- include "pod" (list . "archiver" 1000) | nindent 6 }}
      terminationGracePeriodSeconds: 30
      containers:
        - name: archiver
          image: {{ .Values.images.service | default (printf "item-integration:%s" .Chart.AppVersion) }}
          args: [node, --max-semi-space-size=16, --heap-growing-percent=100, --no-allocation-site-pretenuring, src/archiver/main.ts]
          env:
            {{- include "env" (merge (dict "HOST" "0.0.0.0" "PORT" "3000" "SHUTDOWN_GRACE_MS" "15000") ($own.settings | default dict) (omit .Values.settings "REDIS_URL")
              (include "redis-settings" (list . "archiver") | fromJson)) | trim | nindent 12 }}
          ports: [{ name: metrics, containerPort: 3000 }]
          {{- include "probes" . | nindent 10 }}
          {{- $_ := set .Values.resources "archiver" (include "archiver-resources" .Values.resources | fromJson) }}
          {{- include "container" (list . "archiver") | nindent 10 }}
          volumeMounts:
            - { name: redis, mountPath: /run/secrets/redis, readOnly: true }
            - { name: files, mountPath: /run/secrets/files, readOnly: true }
            {{- if $own.secretFiles }}
            - { name: own, mountPath: /run/secrets/archiver, readOnly: true }
            {{- end }}
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.archiveClaim }}
            - { name: archive, mountPath: /archive }
            {{- end }}
      volumes:
        - {{ include "secret" (list $ "redis" (include "is-managed" . | empty | ternary "redis-archiver" "redis-service")) }}
        - {{ include "secret" (list $ "files" "files") }}
        {{- if $own.secretFiles }}
        - {{ include "secret" (list $ "own" "archiver-files") }}
        {{- end }}
        - { name: tmp, emptyDir: { sizeLimit: 64Mi } }
        {{- with .Values.archiveClaim }}
        - { name: archive, persistentVolumeClaim: { claimName: {{ quote . }} } }
        {{- end }}
---
# For Prometheus and the instances. They also ask an archiver that is not ready, which is when its metrics matter.
apiVersion: v1
kind: Service
metadata:
  {{- include "metadata" (list . "archiver") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: {{ include "name" (list . "archiver") }} }
  ports: [{ name: metrics, port: 3000, targetPort: metrics }]
{{- if and .Values.networkPolicies (or $isBucket .Values.settings.SITE) }}
---
# The way to the bucket.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: {{ include "name" (list . "archiver") }} }
spec:
  podSelector:
    matchExpressions:
      - key: app.kubernetes.io/name
        operator: In
        values: [{{ include "name" (list . "api") }}, {{ include "name" (list . "archiver") }}]
  policyTypes: [Egress]
  egress: [{}]
{{- end }}
{{- end }}
