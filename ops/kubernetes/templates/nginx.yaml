# The same nginx as in docker-compose.yml: it retries requests with an attempt id, and forwards streams over HTTP/2.
{{- $name := include "name" (list . "nginx") }}
{{- define "nginx-config" }}
{{- (.Files.Glob "files/{nginx.conf,entry/server.conf}").AsConfig }}
http.conf: |
  real_ip_header X-Forwarded-For;
  {{- $words := dict "loopback" (list "127.0.0.0/8" "::1/128") "private" (list "10.0.0.0/8" "172.16.0.0/12" "192.168.0.0/16" "fc00::/7") }}
  {{- $ranges := list }}
  {{- with .Values.settings.TRUST_PROXY }}
  real_ip_recursive on;
  {{- end }}
  {{- range concat .Values.nginx.trustedProxies (.Values.settings.TRUST_PROXY | default "" | nospace | splitList "," | compact) }}
  {{- $ranges = concat $ranges (get $words . | default (list .)) }}
  {{- end }}
  {{- range uniq $ranges }}
  {{- if not (regexMatch "^[0-9A-Fa-f.:/]+$" .) }}
  {{- fail (printf "settings.TRUST_PROXY and nginx.trustedProxies: %s is not an IP address, a CIDR range, loopback or private" .) }}
  {{- end }}
  set_real_ip_from {{ . }};
  {{- end }}
  geo $realip_remote_addr $peer_trust {
    default untrusted;
    {{- range uniq $ranges }}
    {{ . }} trusted;
    {{- end }}
  }
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "metadata" (list . "nginx") | nindent 2 }}
data:
  {{- include "nginx-config" . | nindent 2 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "metadata" (list . "nginx") | nindent 2 }}
spec:
  replicas: {{ .Values.replicas.nginx }}
  selector: { {{ include "selector" (list . "nginx") }} }
  strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  template:
    metadata:
      {{ include "pod-labels" (list . "nginx") }}
      annotations: { checksum/config: {{ include "nginx-config" . | sha256sum }} }
    spec:
      {{- include "pod" (list . "nginx" 101) | nindent 6 }}
      {{- include "spread" (list . "nginx") | nindent 6 }}
      enableServiceLinks: false
      # preStop, the longest request (proxy_next_upstream_timeout and one more round), and a reserve. Longer feeds and
      # streams are cut, and their clients continue elsewhere.
      terminationGracePeriodSeconds: 60
      containers:
        - name: nginx
          image: {{ .Values.images.nginx }}
          # nginx uses neither the search domains nor the DNS server of the pod, so they are written into its configuration.
          command:
            - sh
            - -ec
            - |
              dns=$(awk '$1 == "nameserver" { print $2; exit }' /etc/resolv.conf)
              domain=$(awk '$1 == "search" { print $2; exit }' /etc/resolv.conf)
              sed "s/127\.0\.0\.11/$dns/; s/server api:/server {{ include "name" (list . "api") }}.$domain:/" /config/nginx.conf >/tmp/nginx.conf
              {{- if include "hold-url" . }}
              sed -i "s/server {{ include "name" (list . "api") }}\(\..* resolve max_fails=0.*\);/& server {{ include "name" (list . "api-all") }}\1 backup;/" /tmp/nginx.conf
              {{- end }}
              ln -sfn /config/entry /tmp/entry
              exec nginx -p /tmp/ -c /tmp/nginx.conf -g 'pid /tmp/nginx.pid; daemon off;'
          ports:
            - { name: http, containerPort: 8080 }
            # The status page, for port forwarding.
            - { name: status, containerPort: 8082 }
          # Until it reaches an instance, because DNS may say for 30 s that there is none. To hold webhooks, that need not be ready.
          startupProbe: { httpGet: { path: {{ if include "hold-url" . }}/livez{{ else }}/readyz{{ end }}, port: http }, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 10000 }
          # Later, it returns useful errors if no instance is ready.
          livenessProbe: { tcpSocket: { port: http }, periodSeconds: 5, failureThreshold: 6 }
          readinessProbe: { tcpSocket: { port: http }, periodSeconds: 2, failureThreshold: 2 }
          # Wait until it gets no new requests. Then SIGQUIT, the stop signal of the image, lets it finish the running ones.
          lifecycle: { preStop: { sleep: { seconds: 10 } } }
          {{- include "container" (list . "nginx") | nindent 10 }}
          volumeMounts:
            - { name: config, mountPath: /config, readOnly: true }
            # For its pid file and buffered request bodies.
            - { name: tmp, mountPath: /tmp }
        {{- if .Values.metrics.enabled }}
        - name: exporter
          image: {{ .Values.images.nginxExporter }}
          args: ['--nginx.scrape-uri=http://127.0.0.1:8081/nginx_status', '--nginx.timeout=3s']
          ports: [{ name: metrics, containerPort: 9113 }]
          {{- include "container" (list . "exporter") | nindent 10 }}
        {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ $name }}
            items:
              - { key: nginx.conf, path: nginx.conf }
              - { key: server.conf, path: entry/server.conf }
              - { key: http.conf, path: entry/http.conf }
        - { name: tmp, emptyDir: { sizeLimit: 1Gi } }
---
apiVersion: v1
kind: Service
metadata:
  {{- include "metadata" (list . "nginx") | nindent 2 }}
spec:
  type: {{ .Values.nginx.serviceType }}
  selector: { app.kubernetes.io/name: {{ $name }} }
  ports:
    - { name: http, port: 80, targetPort: http }
    {{- if .Values.metrics.enabled }}
    - { name: metrics, port: 9113, targetPort: metrics }
    {{- end }}
---
{{ include "budget" (list . "nginx") }}
