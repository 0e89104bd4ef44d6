# Alerts about Redis nodes and Sentinels. Most use metrics of redis_exporter: `up` is the state of the exporter, `redis_up` that
# of the node. After a restart, Prometheus still returns old series for 5 min, so rules that count series use the last 20 s.
groups:
  - name: redis
    rules:
      - record: redis:masters:count
        expr: |
          (count(redis_instance_info{job="redis", role="master"}
            and timestamp(redis_instance_info{job="redis", role="master"}) > time() - 20) or vector(0))
          and on () (max(up{job="redis"}) == 1)
      # Logs, index and counts, without expiring keys (locks, idempotency keys). With several masters, the lowest
      # number.
      - record: redis:lasting_keys:master
        expr: |
          min(redis_db_keys{job="redis", db="db0"} - redis_db_keys_expiring{job="redis", db="db0"}
            and on (instance) last_over_time(redis_instance_info{job="redis", role="master"}[20s]))

      # A failover takes about 5 s.
      - alert: RedisNoMaster
        # In a Redis Cluster, ShardDown reports it, and one of three machines can be without a master.
        # Without the exporter: no instance is connected to a master.
        expr: |
          redis:masters:count == 0 unless on () (redis_cluster_enabled{job="redis"} == 1)
          or max(last_over_time(redis_connection_up{job="items", connection="commit"}[20s])) == 0
            unless on () (up{job="redis"} or redis_shard_has_master{job="items"})
        for: 30s
        labels: { severity: page }
        annotations:
          summary: No Redis node is master. Saves get 503; acknowledged items are safe.
          description: 'Start all Redis nodes and Sentinels. If these log `-failover-abort-no-good-slave`, the old master must come back.'
          runbook_url: docs/runbook.md#redisnomaster
      - alert: RedisTwoMasters
        # A Redis Cluster has several.
        expr: redis:masters:count > 1 unless on () (redis_cluster_enabled{job="redis"} == 1)
        for: 30s
        labels: { severity: page }
        annotations:
          summary: Two Redis nodes are master. Saves use the right one.
          description: 'Start the keepers, which correct it.'
          runbook_url: docs/runbook.md#redistwomasters
      # Includes failed scrapes, which would restart `for`: a silent node can exceed the timeout of 4 s.
      - alert: RedisNodeDown
        expr: last_over_time(redis_up{job="redis"}[30s]) == 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: A Redis node does not respond. Saves continue while most nodes run.
          description: Start it.
          runbook_url: docs/runbook.md#redisnodedown
      # The number of nodes without the masters.
      - alert: ReplicaMissing
        expr: |
          sum(redis_connected_slaves{job="redis"} and on (instance) redis_instance_info{job="redis", role="master"})
          < count(last_over_time(redis_up{job="redis"}[20s])) - redis:masters:count
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: A Redis node does not follow the master.
          description: Its log says whether it copies everything or cannot reach the master. If the copy starts again and again, the buffer for the replica is too small.
          runbook_url: docs/runbook.md#replicamissing
      # More often than restarts and upgrades of the deployment cause.
      - alert: RedisMasterChangesOften
        expr: max(increase(redis_master_changes_total{job=~"items|keeper"}[1h])) > 4.5
        labels: { severity: ticket }
        annotations:
          summary: Five failovers in an hour. Each one delays saves for seconds.
          description: Look for an overloaded machine, a limit of CPU or memory, or the network.
          runbook_url: docs/runbook.md#redismasterchangesoften

      # No metric shows a single lost item. These alerts watch for the causes.
      - alert: StoredKeysLost
        expr: |
          redis:lasting_keys:master < 0.99 * max_over_time(redis:lasting_keys:master[15m])
          and max_over_time(redis:lasting_keys:master[15m]) - redis:lasting_keys:master > 100
        for: 30s
        labels: { severity: page }
        annotations:
          summary: The Redis master has over 1 % fewer keys than minutes ago. Unless somebody erased many items, some are lost.
          description: Stop nginx. **Copy the files of all Redis nodes before you restart any.** Then restore from the node or backup with the most keys.
          runbook_url: docs/runbook.md#storedkeyslost
      - alert: RedisEvicts
        expr: increase(redis_evicted_keys_total{job="redis"}[15m]) > 0
        labels: { severity: page }
        annotations:
          summary: Redis deleted keys to free memory. Items are lost.
          description: First stop the eviction (docs/runbook.md#redismayevict), then get the items back (docs/runbook.md#storedkeyslost).
          runbook_url: docs/runbook.md#redisevicts

      # The exporter names the node. Without one, these three use what the instances find when they query the nodes.
      - alert: RedisMayEvict
        expr: |
          max by (instance, maxmemory_policy) (
            last_over_time(redis_instance_info{job="redis", maxmemory_policy!~"noeviction|"}[20s])) == 1
          or on () max(last_over_time(setup_problems{job="items", kind="eviction"}[20s])) > 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: Redis would delete keys when it is full. If the master would, saves get 503.
          description: The alert or the log of the instances names the node. Send it `config set maxmemory-policy noeviction`.
          runbook_url: docs/runbook.md#redismayevict
      - alert: RedisMemoryHigh
        expr: redis_memory_used_bytes{job="redis"} / (redis_memory_max_bytes{job="redis"} > 0) > 0.8
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: A Redis node uses over 80 % of its memory. When it is full, new items get 507.
          description: Give it more memory (docs/runbook.md#redis-is-full).
          runbook_url: docs/runbook.md#redismemoryhigh
      - alert: RedisMemoryFull
        expr: |
          redis_memory_used_bytes{job="redis"} / (redis_memory_max_bytes{job="redis"} > 0) > 0.95
          or max(last_over_time(setup_problems{job="items", kind="memory"}[20s])) > 0
            unless on () redis_memory_max_bytes{job="redis"}
        for: 1m
        labels: { severity: page }
        annotations:
          summary: A Redis node is nearly full. New items get 507 now or soon.
          description: Give it more memory (docs/runbook.md#redis-is-full).
          runbook_url: docs/runbook.md#redismemoryfull
      # A master that cannot write its file rejects writes. A replica turns the file off during a full copy.
      - alert: AofFails
        expr: |
          ((redis_aof_enabled{job="redis"} == 0
              unless redis_master_sync_in_progress{job="redis"} == 1 unless redis_loading_dump_file{job="redis"} == 1)
            or redis_aof_last_write_status{job="redis"} == 0
            or redis_aof_last_bgrewrite_status{job="redis"} == 0)
          or on () max(last_over_time(setup_problems{job="items", kind="persistence"}[20s])) > 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: A Redis node or a Sentinel cannot write its files. Another fault can cost data.
          description: The alert or the log of the instances names it. Free disk space.
          runbook_url: docs/runbook.md#aoffails

  - name: sentinel
    rules:
      - alert: SentinelsBelowQuorum
        expr: |
          ((count(redis_sentinel_master_ckquorum_status{job="sentinel"} == 1) or vector(0))
            <= on () count(up{job="sentinel"}) / 2)
          and on () (max(up{job="sentinel"}) == 1)
        for: 30s
        labels: { severity: page }
        annotations:
          summary: Too few Sentinels run. If a Redis node fails too, saves get 503.
          description: Start the Sentinels. **Do not restart the master.**
          runbook_url: docs/runbook.md#sentinelsbelowquorum
      # As RedisNodeDown.
      - alert: SentinelDown
        expr: last_over_time(redis_up{job="sentinel"}[30s]) == 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: A Sentinel does not respond. Saves continue.
          description: Start it. Do not delete its volume, which has its votes.
          runbook_url: docs/runbook.md#sentineldown
      - alert: SentinelsDisagree
        expr: count(count by (master_address) (last_over_time(redis_sentinel_master_status{job="sentinel"}[20s]))) > 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: The Sentinels name different masters. Saves may get 503.
          description: Ask each for `sentinel get-master-addr-by-name items`. Restart the one that differs.
          runbook_url: docs/runbook.md#sentinelsdisagree
