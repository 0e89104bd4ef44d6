# Receivers of alerts, and rules that hide the consequences of another alert.
route:
  # The sample: alerts appear in `docker compose logs alert-log`. Put your own receivers into a copy, alertmanager.own.yml.
  receiver: log
  group_by: [alertname]
  # One message for all nodes or instances with the same alert.
  group_wait: 15s
  group_interval: 1m
  repeat_interval: 12h
  routes:
    # General alerts wait for those with a cause: when Redis was full, OutageKnown came 4 s after the first of these.
    - matchers: ['alertname =~ "(Availability|Latency)BurnsFast|BatchSavesFail"']
      receiver: log
      group_wait: 30s
      repeat_interval: 1h
    # Pages are sent sooner and repeated after an hour.
    - matchers: [severity = page]
      receiver: log
      group_wait: 5s
      repeat_interval: 1h
    # Always firing. Your receiver should warn you if it stops.
    - matchers: [alertname = Watchdog]
      receiver: log
      group_wait: 0s
      repeat_interval: 5m
    # The first is used by the first rule below, the second is another name of ChangedFileNotRead.
    - matchers: ['alertname =~ "OutageKnown|ApiKeysNotRead"']
      receiver: nobody

receivers:
  - name: nobody
  - name: log
    webhook_configs:
      - url: http://alert-log:9095/
        send_resolved: true

inhibit_rules:
  # During a known outage, and 6 min longer, because the suppressed alerts use the last five minutes.
  - source_matchers: [alertname = OutageKnown]
    target_matchers:
      - alertname =~ "(Availability|Latency)Burns.*|BatchSavesFail|AcknowledgementsFail|LocksLost|SaveQueueFills"
  # Without a master there is no replication and no promotion. The page for the missing master covers the nodes that are
  # down.
  - source_matchers: [alertname = RedisNoMaster]
    target_matchers: ['alertname =~ "InstanceCutOff|RedisNodeDown|ReplicaMissing|NoPromotableReplica|KeeperDown"']
  - source_matchers: [alertname = ShardDown]
    target_matchers: ['alertname =~ "InstanceCutOff|NoPromotableReplica"']
    equal: [shard]
  - source_matchers: [alertname = NoInstance]
    target_matchers: [alertname = InstancesMissing]
  # A hung keeper does not respond to Prometheus either.
  - source_matchers: [alertname = KeeperDown]
    target_matchers: [alertname = ScrapeFails, job = keeper]
  # The keeper decides nothing that a majority of Sentinels does not confirm.
  - source_matchers: [alertname = SentinelsBelowQuorum]
    target_matchers: ['alertname =~ "SentinelDown|KeeperDown"']
  - source_matchers: [alertname = NoPromotableReplica]
    target_matchers: [alertname = ReplicaMissing]
  # What to do about it covers these two.
  - source_matchers: [alertname = RedisEvicts]
    target_matchers: ['alertname =~ "RedisMayEvict|StoredKeysLost"']
  # A more severe alert for the same fault.
  - source_matchers: [alertname = AvailabilityBurnsFast]
    target_matchers: [alertname = AvailabilityBurnsSlowly]
  - source_matchers: [alertname = LatencyBurnsFast]
    target_matchers: [alertname = LatencyBurnsSlowly]
  - source_matchers: [alertname = RedisMemoryFull]
    target_matchers: [alertname = RedisMemoryHigh]
  # If a node or nginx is down, missing replicas and metrics are consequences.
  - source_matchers: [alertname = RedisNodeDown]
    target_matchers: [alertname = ReplicaMissing]
  - source_matchers: [alertname = NginxDown]
    target_matchers: [alertname = ScrapeFails]
    equal: [job, instance]
