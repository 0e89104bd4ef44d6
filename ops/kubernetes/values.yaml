# Everything that can be set. Change it with --set or a file of your own:
# helm upgrade items … --reset-then-reuse-values -f mine.yaml

images:
  # Empty: item-integration with the version of the chart.
  service: ''
  nginx: nginx:1.30.9
  # Empty: redis:8.2.13, or redis:8.6.10 for a release that has run 8.6, whose data 8.2 cannot read. If your tool renders the
  # chart without access to the cluster, as Argo CD does, or if you restore a backup, see docs/operations.md#redis-versions.
  redis: ''
  redisExporter: oliver006/redis_exporter:v1.101.1
  nginxExporter: nginx/nginx-prometheus-exporter:1.5.5

# API clients, each with a key in the Secret items-clients. Options: scopes, subscriptions, space, expiresAt and expectEvery as for
# "npm run key". "keys: [1, 2]" adds a second key for a change without an interruption, "keys: [2]" removes the first.
# schema, schemaMode and rateLimit are as in docs/api.md#validate-items-with-a-json-schema. Add a file with
# --set-json "clients.acme.schema=$(cat offer.json)".
# Without scopes, a client saves items and reads only its own. To set up in the console, a client
# needs "scopes: [setup, items:read, subscriptions:manage]".
# Without any, there is one client, "first", which saves and reads all items.
clients: {}
# Webhooks and subscriptions as in docs/webhooks.md and docs/subscriptions.md. They apply within about a minute.
sources: {}
subscriptions: {}
# The files that they name, such as { stripe.secret: whsec_… }.
secretFiles: {}
# Settings of the service, see docs/reference/settings.md. With REDIS_URL, the chart runs no Redis: see docs/redis.md.
# Behind a gateway, set PUBLIC_URL and TRUST_PROXY: see docs/proxy.md.
# ARCHIVE_URL and HOLD_URL are required: a bucket, or "none". See docs/backup.md#the-archive and docs/webhooks.md#during-an-outage.
# With FORGET_AFTER, such as 90d, later duplicates are new items, and Redis stops growing: see docs/erasure.md#forget-old-items.
# With both locations, SITE names this site, and STANDBY_OF makes it the standby of another one: see docs/second-site.md.
settings:
  LOG_LEVEL: info
# Instead of a bucket: the name of your PersistentVolumeClaim with ReadWriteMany, and "/archive" in settings.ARCHIVE_URL.
archiveClaim: ''
# The same for held webhooks: another claim, and "/holding" in settings.HOLD_URL.
holdingClaim: ''
# Only the archiver gets these, such as a key that may write to the bucket. Its files are in /run/secrets/archiver.
archiver:
  settings: {}
  secretFiles: {}
# The names of your ServiceAccounts, for those with a role of your cloud. Other pods get none of them.
serviceAccounts:
  api: ''
  archiver: ''

redis:
  # false: use your own deployment. Name it in "settings" (REDIS_SENTINELS or REDIS_CLUSTER), and put its passwords into the
  # Secrets items-redis-service and items-redis-keeper, key "password".
  enabled: true
  # Memory for items in each node. Its container may use twice as much.
  memoryGiB: 1
  # Cannot change after the installation. To enlarge a volume, edit its claim.
  storage: 8Gi
  # Empty: the default class of the cluster.
  storageClass: ''
  # Each Redis pod on its own node, if there are three. Turn it off if pods wait for nodes that they may not use.
  onePerNode: true
  # Wait for a backup before the first start. Turn it off afterwards.
  restore: false

nginx:
  serviceType: ClusterIP
  # Who may connect, as peers of a NetworkPolicy. Empty: all.
  from: []
  # Networks of the proxies in front, as in settings.TRUST_PROXY. With either, "from" must allow only these proxies.
  trustedProxies: []

# An HTTPRoute of the Gateway API.
route:
  enabled: false
  parentRefs: [{ name: gateway, namespace: gateway }]
  hostnames: [items.example]

# Exporters, ServiceMonitors and alerts for the Prometheus operator.
metrics:
  enabled: false
  # By which your Prometheus selects monitors and rules, such as { release: prometheus }.
  labels: {}
  # Where it runs.
  from: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } } }]

# Copies of all items on a volume of their own.
backups:
  enabled: false
  schedule: 17 3 * * *
  keep: 7
  storage: 20Gi

# Adds instances while each uses more than this share of a core. Needs metrics-server.
autoscaling:
  enabled: false
  cpu: 700m
  maxReplicas: 6
replicas: { api: 2, nginx: 2, push: 2 }

# Together they fit on one node with two cores. There is no CPU limit, because it would pause requests.
resources:
  api: { requests: { cpu: 100m, memory: 192Mi }, limits: { memory: 512Mi } }
  # Its memory limit decides how many threads it starts under load. Without a CPU limit, it requests 400m.
  # A request above 2Gi raises this limit to the request. With `limits: null`, it has no limits.
  archiver: { requests: { memory: 192Mi }, limits: { memory: 2Gi } }
  keeper: { requests: { cpu: 20m, memory: 96Mi }, limits: { memory: 256Mi } }
  nginx: { requests: { cpu: 50m, memory: 64Mi }, limits: { memory: 2560Mi } }
  push: { requests: { cpu: 20m, memory: 96Mi }, limits: { memory: 768Mi } }
  redis: { requests: { cpu: 100m, memory: 128Mi } }
  sentinel: { requests: { cpu: 20m, memory: 32Mi }, limits: { memory: 128Mi } }
  exporter: { requests: { cpu: 5m, memory: 16Mi }, limits: { memory: 64Mi } }
  backup: { requests: { cpu: 50m, memory: 32Mi }, limits: { memory: 256Mi } }

# Added to every pod: nodeSelector, tolerations, imagePullSecrets, priorityClassName, …
pod: {}
networkPolicies: true
# All passwords and API keys come from this text. Set it if your tool renders the chart without access to the cluster, as
# Argo CD does. Empty: a random one, in the Secret items-seed.
seed: ''
# The keys that encrypt stored secrets, the newest last: see docs/setup.md. Empty: those in the Secret items-setup, or at first
# one from the seed. Back it up: without it, all secrets must be entered again.
setupKeys: []
