{{- if and (include "is-managed" .) .Values.redis.enabled (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "name" (list . "redis"))) }}
{{- fail "REDIS_URL is set, but the items of this release are in its own Redis: install another release, or set redis.enabled to false once you have copied them" }}
{{- end }}
{{- if include "has-redis" . }}
{{- $image := include "redis-image" . }}
{{- /* Twice, because rewriting the append-only file copies pages that change meanwhile. */}}
{{- $_ := set .Values.resources.redis "limits" (dict "memory" (printf "%vGi" (mul 2 .Values.redis.memoryGiB))) }}
# Three Redis nodes and three Sentinels, with the scripts of ops/redis. Each pod has a Service of its own, and announces the
# address of it. A name would not do: Sentinel stops while it waits for DNS, and may then never replace a lost master.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "metadata" (list . "redis") | nindent 2 }}
data:
  {{- (.Files.Glob "files/redis/*").AsConfig | nindent 2 }}
{{- range $role := list "redis" "sentinel" }}
{{- $part := list $ $role }}
{{- $name := include "name" $part }}
{{- $port := ternary 6379 26379 (eq $role "redis") }}
{{- range $i := until 3 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ $i }}
  labels: { app.kubernetes.io/part-of: item-integration }
  # The volumes outlive the release, and contain these addresses. A later installation must also know which Redis wrote them.
  annotations: { helm.sh/resource-policy: keep, item-integration/redis-image: {{ quote $image }} }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $i }} }
  ports: [{ port: {{ $port }} }]
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "metadata" $part | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: {{ $name }} }
  ports:
    - { name: {{ $role }}, port: {{ $port }} }
    {{- if $.Values.metrics.enabled }}
    - { name: metrics, port: 9121, targetPort: metrics }
    {{- end }}
---
{{ include "budget" $part }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "metadata" $part | nindent 2 }}
spec:
  serviceName: {{ $name }}
  replicas: 3
  # All at once, because after a full stop the master may be the last one. Updates still replace one after the other.
  podManagementPolicy: Parallel
  selector: { {{ include "selector" $part }} }
  template:
    metadata:
      {{ include "pod-labels" $part }}
      annotations: { checksum/scripts: {{ ($.Files.Glob "files/redis/{*.acl,redis.conf,ask.sh,run-node.sh,marks.sh,rewrite*,start-*.sh}").AsConfig | sha256sum }} }
    spec:
      {{- include "pod" (list $ $role 999) | nindent 6 }}
      {{- include "spread" $part | nindent 6 }}
      {{- if $.Values.redis.onePerNode }}
      # On one node all three run there. On three or more, each has its own, also while one of them is drained.
      topologySpreadConstraints:
        - { topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: { {{ include "selector" $part }} } }
      {{- end }}
      terminationGracePeriodSeconds: {{ ternary 90 10 (eq $role "redis") }}
      containers:
        - name: {{ $role }}
          image: {{ $image }}
          # Kubernetes sets the addresses of all Services that exist. Without them, the next start has them.
          command:
            - sh
            - -ec
            - |
              eval "export ANNOUNCE=\${{ $name | upper | replace "-" "_" }}_${POD_NAME##*-}_SERVICE_HOST"
              case $ANNOUNCE-$SENTINELS-$INITIAL_MASTER in -* | *\(*) echo 'a Service is missing'; exit 1 ;; esac
              {{- if and $.Values.redis.restore (eq $role "redis") }}
              until [ "${POD_NAME##*-}" != 0 ] || [ -e /data/appendonlydir ]; do echo 'waiting for restore.sh'; sleep 5; done
              {{- end }}
              exec sh /ops/redis/start-{{ $role }}.sh "$@"
            - start
            {{- if eq $role "redis" }}
            - --maxmemory
            - {{ $.Values.redis.memoryGiB }}gb
            {{- end }}
          env:
            {{- include "env" (dict
              "SENTINELS" (include "sentinels" $)
              "INITIAL_MASTER" (include "address" (list $ "redis-0"))
              "SECRETS" "/run/secrets/redis"
              "DURABILITY" ($.Values.settings.DURABILITY | default "disk")
              "REDIS_MASTER_NAME" ($.Values.settings.REDIS_MASTER_NAME | default "items")
              "REDIS_KEY_PREFIX" ($.Values.settings.REDIS_KEY_PREFIX | default "")
              "REDIS_PORT" "6379"
              "SENTINEL_PORT" "26379"
            ) | trim | nindent 12 }}
            {{- if and (eq $role "redis") (hasKey $.Values.settings "REDIS_REWRITE") }}
            {{- /* YAML reads on and off as true and false. */}}
            - { name: REDIS_REWRITE, value: {{ toString $.Values.settings.REDIS_REWRITE | replace "true" "on" | replace "false" "off" | quote }} }
            {{- end }}
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          ports: [{ name: {{ $role }}, containerPort: {{ $port }} }]
          {{- if eq $role "redis" }}
          # Ready when it can be promoted, so that an update or a drain continues only then.
          readinessProbe: { exec: { command: [sh, /ops/redis/healthy.sh, promotable] }, periodSeconds: 5, timeoutSeconds: 10 }
          # Before a master stops, a replica takes over. Without this, saves would wait until the Sentinels miss it.
          lifecycle:
            preStop:
              exec:
                command:
                  - timeout
                  - '60'
                  - sh
                  - -c
                  - |
                    export SECRETS=/run/secrets/operator
                    for _ in 1 2 3 4 5 6 7 8 9 10; do
                      [ "$(sh /ops/redis/cli.sh 127.0.0.1:6379 role | head -n 1)" = master ] || exit 0
                      sh /ops/redis/switchover.sh >/proc/1/fd/1 2>&1 || sleep 1
                    done
          {{- else }}
          readinessProbe: { exec: { command: [sh, /ops/redis/healthy.sh, sentinel] }, periodSeconds: 5, timeoutSeconds: 10 }
          {{- end }}
          {{- include "container" $part | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: scripts, mountPath: /ops/redis, readOnly: true }
            - { name: secrets, mountPath: /run/secrets/redis, readOnly: true }
            - { name: operator, mountPath: /run/secrets/operator, readOnly: true }
            - { name: tmp, mountPath: /tmp }
        {{- if $.Values.metrics.enabled }}
        - name: exporter
          image: {{ $.Values.images.redisExporter }}
          args: ['--redis.addr=redis://127.0.0.1:{{ $port }}', --redis.user=exporter, --config-command=-, --connection-timeout=3s]
          env:
            - { name: REDIS_PASSWORD, valueFrom: { secretKeyRef: { name: {{ $.Release.Name }}-redis-exporter, key: password } } }
            - { name: REDIS_EXPORTER_EXCLUDE_COMMANDLOG_METRICS, value: 'true' }
          ports: [{ name: metrics, containerPort: 9121 }]
          {{- include "container" (list $ "exporter") | nindent 10 }}
        {{- end }}
      volumes:
        - { name: scripts, configMap: { name: {{ include "name" (list $ "redis") }} } }
        - {{ include "secret" (list $ "secrets" (printf "redis-%s" (ternary "replication" "sentinel" (eq $role "redis")))) }}
        - {{ include "secret" (list $ "operator" "redis-operator") }}
        - { name: tmp, emptyDir: { sizeLimit: 64Mi } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.redis.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: { requests: { storage: {{ ternary $.Values.redis.storage "100Mi" (eq $role "redis") }} } }
{{- end }}
{{- end }}
