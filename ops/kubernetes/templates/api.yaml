# The instances. They store nothing, so any number works.
{{- $name := include "name" (list . "api") }}
{{- /* No default is safe: the disk of a pod ends with it, and other pods cannot read it. */}}
{{- $unchosen := list }}
{{- if not .Values.settings.ARCHIVE_URL }}
{{- $unchosen = append $unchosen "Set settings.ARCHIVE_URL to a bucket, such as s3://BUCKET/archive, or to none. With none, all contents stay in Redis until it is full, and a lost Redis costs everything since its last backup." }}
{{- end }}
{{- if not .Values.settings.HOLD_URL }}
{{- $unchosen = append $unchosen "Set settings.HOLD_URL to a bucket, such as s3://BUCKET/holding, or to none. With none, webhooks get 503 while Redis is down, and some senders never retry." }}
{{- end }}
{{- with $unchosen }}{{ fail (printf "%s A shared volume also works: see docs/kubernetes.md." (join " " .)) }}{{ end }}
{{- $holdUrl := include "hold-url" . }}
{{- if and (or $holdUrl .Values.holdingClaim) (not (include "holds-in-bucket" .)) (not (and .Values.holdingClaim (eq $holdUrl "/holding"))) }}
{{- fail "settings.HOLD_URL must name a bucket, or be /holding with a volume that all pods share in holdingClaim" }}
{{- end }}
{{- $standbyOf := .Values.settings.STANDBY_OF | default "" }}
{{- if and (or .Values.settings.SITE $standbyOf) (not (and .Values.settings.SITE (include "archive-url" .) (include "holds-in-bucket" .) (regexMatch "^($|(s3|https?)://)" $standbyOf))) }}
{{- fail "a site needs settings.SITE, ARCHIVE_URL and a bucket in HOLD_URL, and a standby also a bucket in STANDBY_OF" }}
{{- end }}
{{- if and .Values.holdingClaim (eq .Values.holdingClaim .Values.archiveClaim) }}
{{- fail "holdingClaim and archiveClaim must name two different volumes" }}
{{- end }}
{{- $others := dict }}
{{- if not (include "is-managed" .) }}{{ $_ := set $others "keeper" 2 }}{{ end }}
{{- with .Values.replicas.push }}{{ $_ := set $others "push" . }}{{ end }}
{{- if include "archive-url" . }}{{ $_ := set $others "archiver" 1 }}{{ end }}
{{- $targets := list }}
{{- range $role, $_ := $others }}
{{- $targets = append $targets (dict "job" $role "host" (include "name" (list $ $role)) "port" 3000) }}
{{- end }}
# What should run. A file, so that another number restarts no instance. With autoscaling, replicas.api is the minimum.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "metadata" (list . "wanted") | nindent 2 }}
data:
  wanted.json: {{ merge (dict "instance" .Values.replicas.api "targets" $targets) $others | toJson | quote }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "metadata" (list . "api") | nindent 2 }}
spec:
  {{- if not .Values.autoscaling.enabled }}
  replicas: {{ .Values.replicas.api }}
  {{- end }}
  selector: { {{ include "selector" (list . "api") }} }
  strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  template:
    metadata:
      {{ include "pod-labels" (list . "api") }}
      {{- with .Values.settings.REDIS_URL }}
      # Instances read the Secret only when they start.
      annotations: { checksum/redis-url: {{ sha256sum . | trunc 8 | quote }} }
      {{- end }}
    spec:
      {{- include "pod" (list . "api" 1000) | nindent 6 }}
      {{- include "spread" (list . "api") | nindent 6 }}
      # preStop, SHUTDOWN_GRACE_MS, 4 s for a hanging shutdown, and a reserve.
      terminationGracePeriodSeconds: 70
      containers:
        - name: api
          image: {{ .Values.images.service | default (printf "item-integration:%s" .Chart.AppVersion) }}
          env:
            {{- include "env" (merge (dict
              "HOST" "0.0.0.0"
              "PORT" "3000"
              "STREAM_PORT" "3001"
              "METRICS_PORT" "9464"
              "SHUTDOWN_GRACE_MS" "15000"
              "API_KEYS_FILE" "/run/secrets/api-keys/api-keys.json"
              "SOURCES_FILE" "/run/secrets/files/sources.json"
              "SUBSCRIPTIONS_FILE" "/run/secrets/files/subscriptions.json"
              "PUSH_KEY_FILE" "/run/secrets/push/key"
              "SETUP_KEY_FILE" "/run/secrets/setup/key"
              "WANTED_PROCESSES_FILE" "/run/wanted/wanted.json"
              "TRUST_PROXY" (list "private" .Values.settings.TRUST_PROXY | compact | join ",")
            ) (omit .Values.settings "REDIS_URL") (include "redis-settings" (list . "service") | fromJson)) | trim | nindent 12 }}
          ports:
            - { name: http, containerPort: 3000 }
            - { name: streams, containerPort: 3001 }
            - { name: metrics, containerPort: 9464 }
          # On a busy node, Node needs minutes to start.
          startupProbe: { httpGet: { path: /livez, port: metrics }, periodSeconds: 2, failureThreshold: 150 }
          # Does not check Redis, because a restart does not help there.
          livenessProbe: { httpGet: { path: /livez, port: metrics }, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 6 }
          # On the port for clients. Stays ready during a failover, because other instances could not respond either.
          readinessProbe: { httpGet: { path: /readyz, port: http }, periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 2 }
          # nginx notices it through DNS, which may return an address for 30 s more.
          lifecycle: { preStop: { sleep: { seconds: 35 } } }
          {{- include "container" (list . "api") | nindent 10 }}
          volumeMounts:
            # Directories, because single files (subPath) would never be updated.
            - { name: redis, mountPath: /run/secrets/redis, readOnly: true }
            - { name: api-keys, mountPath: /run/secrets/api-keys, readOnly: true }
            - { name: files, mountPath: /run/secrets/files, readOnly: true }
            - { name: push, mountPath: /run/secrets/push, readOnly: true }
            - { name: setup, mountPath: /run/secrets/setup, readOnly: true }
            - { name: wanted, mountPath: /run/wanted, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.archiveClaim }}
            - { name: archive, mountPath: /archive, readOnly: true }
            {{- end }}
            {{- if .Values.holdingClaim }}
            - { name: holding, mountPath: /holding }
            {{- end }}
      volumes:
        - {{ include "secret" (list $ "redis" "redis-service") }}
        - {{ include "secret" (list $ "api-keys" "api-keys") }}
        - {{ include "secret" (list $ "files" "files") }}
        - {{ include "secret" (list $ "push" "push") }}
        - {{ include "secret" (list $ "setup" "setup") }}
        - { name: wanted, configMap: { name: {{ include "name" (list . "wanted") }} } }
        - { name: tmp, emptyDir: { sizeLimit: 64Mi } }
        {{- with .Values.archiveClaim }}
        - { name: archive, persistentVolumeClaim: { claimName: {{ quote . }} } }
        {{- end }}
        {{- with .Values.holdingClaim }}
        - { name: holding, persistentVolumeClaim: { claimName: {{ quote . }} } }
        {{- end }}
---
# Headless: its name has the addresses of all ready instances, and nginx distributes the requests.
apiVersion: v1
kind: Service
metadata:
  {{- include "metadata" (list . "api") | nindent 2 }}
spec:
  clusterIP: None
  selector: { app.kubernetes.io/name: {{ $name }} }
  ports:
    - { name: http, port: 3000, targetPort: http }
    - { name: streams, port: 3001, targetPort: streams }
    - { name: metrics, port: 9464, targetPort: metrics }
{{- if $holdUrl }}
---
# Without Redis no instance is ready, but each can hold webhooks. nginx uses these addresses if no ready one responds.
apiVersion: v1
kind: Service
metadata:
  {{- include "metadata" (list . "api-all") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: {{ $name }} }
  ports: [{ name: http, port: 3000, targetPort: http }]
{{- end }}
---
{{ include "budget" (list . "api") }}
{{- if .Values.autoscaling.enabled }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  {{- include "metadata" (list . "api") | nindent 2 }}
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: {{ $name }} }
  minReplicas: {{ .Values.replicas.api }}
  maxReplicas: {{ .Values.autoscaling.maxReplicas }}
  metrics:
    # An instance has one thread. Above this share of a core, requests wait for it.
    - { type: Resource, resource: { name: cpu, target: { type: AverageValue, averageValue: {{ .Values.autoscaling.cpu }} } } }
  behavior:
    scaleUp:
      stabilizationWindowSeconds: 0
      policies: [{ type: Pods, value: 2, periodSeconds: 15 }]
    # Slowly, because each removed instance moves its connections.
    scaleDown:
      stabilizationWindowSeconds: 300
      policies: [{ type: Pods, value: 1, periodSeconds: 60 }]
{{- end }}
