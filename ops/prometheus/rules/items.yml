# Alerts about the instances, nginx and the keepers. `summary` says what an alert means and `description` what to do. Its
# section in docs/runbook.md has both, and the commands.
groups:
  - name: items
    rules:
      # Only those of the last minute. After a restart, Prometheus still returns former ones for 5 min.
      - record: items:instances_up
        expr: count(timestamp(process_start_time_seconds{job="items"}) > time() - 60) or vector(0)
      # By shard of a Redis Cluster; without one, there is no such label.
      - record: items:unconfirmed:ratio_rate5m
        expr: |
          sum by (shard) (rate(replication_ack_failures_total{job="items"}[5m]))
          / (sum by (shard) (rate(replication_ack_failures_total{job="items"}[5m]))
            + sum by (shard) (rate(replication_ack_seconds_count{job="items"}[5m])))
      - record: items:unconfirmed:ratio_rate1m
        expr: |
          sum by (shard) (rate(replication_ack_failures_total{job="items"}[1m]))
          / (sum by (shard) (rate(replication_ack_failures_total{job="items"}[1m]))
            + sum by (shard) (rate(replication_ack_seconds_count{job="items"}[1m])))

      - alert: NoInstance
        expr: items:instances_up == 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: No instance responds. Clients get 502 or 504.
          description: Start them. The last log line of one that stops names the cause. If they run, they hang or the machine lacks CPU time, so check its load.
          runbook_url: docs/runbook.md#noinstance
      - alert: InstancesMissing
        expr: items:instances_up < on () items:instances_wanted
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: Fewer instances run than `INSTANCES` says, or than `--scale` had started.
          description: Start the missing ones, or set the number with `./items scale N`.
          runbook_url: docs/runbook.md#instancesmissing
      # A new container can get the address of an old one, so a few changes are updates and manual restarts.
      - alert: InstanceRestarts
        expr: changes(process_start_time_seconds{job=~"items|keeper"}[15m]) > 4
        labels: { severity: ticket }
        annotations:
          summary: An instance or a keeper started five times in 15 minutes.
          description: Its last log line before a start names the cause. Without one, it ran out of memory.
          runbook_url: docs/runbook.md#instancerestarts
      - alert: InstanceCutOff
        expr: |
          last_over_time(redis_connection_up{job="items", connection="commit"}[20s]) == 0
          or last_over_time(redis_shard_has_master{job="items"}[20s]) == 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: An instance has no connection to a Redis master, and answers 503.
          description: Restart the instances. Then check the network and the password of Redis.
          runbook_url: docs/runbook.md#instancecutoff
      # Only with a Redis Cluster. A failover takes about 5 s.
      - alert: ShardDown
        expr: |
          max by (shard) (last_over_time(redis_shard_has_master{job="items"}[20s])) == 0
          or (sum by (shard) (rate(replication_ack_failures_total{job="items", shard!=""}[1m])) > 0
            unless sum by (shard) (rate(replication_ack_seconds_count{job="items"}[1m])) > 0)
        for: 30s
        labels: { severity: page }
        annotations:
          summary: A shard of the Redis Cluster saves nothing. Other shards do.
          description: 'Start its nodes. If all its replicas are `nofailover` in `cluster nodes`, the old master must come back. **Never send `CLUSTER FAILOVER TAKEOVER`**: it loses items.'
          runbook_url: docs/runbook.md#sharddown
      - alert: EventLoopLags
        expr: nodejs_eventloop_lag_p99_seconds{job=~"items|keeper"} > 0.1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: A process responds late.
          description: If it uses a whole CPU, start more instances. Otherwise the machine is overloaded, or a CPU limit is too low.
          runbook_url: docs/runbook.md#eventlooplags
      # 80 % of MAX_PENDING_SAVES.
      - alert: SaveQueueFills
        expr: last_over_time(item_saves_pending{job="items"}[20s]) > 8000
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: Over 8,000 saves wait in one instance. From 10,000 on, new ones get 503.
          description: See AcknowledgementsFail. If commits are confirmed, start more instances.
          runbook_url: docs/runbook.md#savequeuefills

      # Streams get 200 even if items fail, and batches usually 207, so the error budget misses these failures. A failover
      # stays below this limit. The last minute shows that the failures continue.
      - alert: BatchSavesFail
        expr: |
          sum(rate(item_saves_total{job="items", outcome="failed", mode=~"batch|stream"}[5m]))
          / (sum(rate(item_saves_total{job="items", mode=~"batch|stream"}[5m])) > 0) > 0.05
          and sum(rate(item_saves_total{job="items", outcome="failed", mode=~"batch|stream"}[1m]))
          / (sum(rate(item_saves_total{job="items", mode=~"batch|stream"}[1m])) > 0) > 0.05
        for: 5m
        labels: { severity: page }
        annotations:
          summary: Over 5 % of the items in batches and streams fail.
          description: Find the causes as for AvailabilityBurnsFast (docs/runbook.md#availabilityburnsfast).
          runbook_url: docs/runbook.md#batchsavesfail
      - alert: InternalErrors
        expr: sum by (instance, route) (increase(http_request_duration_seconds_count{job="items", status_code="500"}[10m])) > 0
        labels: { severity: ticket }
        annotations:
          summary: 'A request got 500: a bug, or damaged data.'
          description: Find the error in the log. If the log "does not have" an item that the index names, see StoredKeysLost. Otherwise report it.
          runbook_url: docs/runbook.md#internalerrors
      - alert: AcknowledgementsFail
        expr: items:unconfirmed:ratio_rate5m > 0.05 and items:unconfirmed:ratio_rate1m > 0.05
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Replicas do not confirm over 5 % of the commits. Saves are slow or get 503.
          description: 'The label `reason` of `replication_ack_failures_total` says why: `short_wait` is a slow replica, `not_on_disk` a slow disk, `no_view` a missing Sentinel, `oom` a full Redis.'
          runbook_url: docs/runbook.md#acknowledgementsfail
      - alert: LocksLost
        expr: |
          sum(rate(content_lock_lost_total{job="items"}[15m]))
          / (sum(rate(commit_duration_seconds_count{job="items"}[15m])) > 0) > 0.01
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Locks expire before their save is complete. Saves are slow.
          description: Look for a machine that swaps, is paused for snapshots, or has no CPU left.
          runbook_url: docs/runbook.md#lockslost
      # The problem client-loses-items has the same numbers.
      - alert: ClientLosesItems
        expr: |
          sum by (client) (increase(client_differing_items_total{job="items"}[1h])) >= 5
          or sum by (client) (increase(client_placeholder_items_total{job="items"}[1h])) >= 5
        labels: { severity: ticket }
        annotations:
          summary: A client posts new contents under deduplication keys that it has used before, or placeholders instead of its data. That data is not saved.
          description: The page of the client in the console says which. It needs a `dedupKey` that changes whenever its content does, or a correct conversion to JSON.
          runbook_url: docs/runbook.md#clientlosesitems
      - alert: ConsumerBehind
        expr: max by (subscription) (last_over_time(subscription_behind_seconds{job="items"}[20s])) > 3600
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: A subscription has an unfinished item that is over an hour old.
          description: '`npx --no-install items subscriptions` names the problem or the last error. Without one, start the consumer, or more of its workers.'
          runbook_url: docs/runbook.md#consumerbehind
      - alert: ConsumerStopped
        expr: max by (subscription) (last_over_time(subscription_stopped{job="items"}[20s])) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: A subscription delivers nothing. Its items wait.
          description: '`npx --no-install items subscriptions` names the cause.'
          runbook_url: docs/runbook.md#consumerstopped
      - alert: ItemsParked
        expr: max by (subscription) (last_over_time(subscription_items{job="items", state="parked"}[20s])) > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: A consumer has given up some items. They wait for you.
          description: '`npx --no-install items parked NAME` says why. Then add `--retry all`, or `--drop ID` to give one up.'
          runbook_url: docs/runbook.md#itemsparked
      - alert: ItemsMissed
        expr: max by (subscription) (delta(subscription_items{job="items", state="missed"}[1h])) > 0
        labels: { severity: ticket }
        annotations:
          summary: Items expired or were lost before a consumer got them.
          description: No retry delivers them. Get their data from the sender, and let the consumer catch up before more expire.
          runbook_url: docs/runbook.md#itemsmissed
      - alert: SourceLosesEvents
        expr: sum by (source) (increase(source_repeats_total{job="items"}[1h])) > 5
        labels: { severity: ticket }
        annotations:
          summary: A webhook source takes different events for the same one, and loses them.
          description: Compare two of these webhooks in the log of the sender. Set `dedupKey` to what tells them apart (docs/webhooks.md).
          runbook_url: docs/runbook.md#sourcelosesevents
      - alert: SourceRejected
        expr: |
          sum by (source) (increase(source_deliveries_total{job="items", outcome="invalid"}[15m])) > 5
          unless sum by (source) (increase(source_deliveries_total{job="items", outcome=~"saved|duplicate"}[15m])) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: A source rejects all webhooks. Its sender may stop sending them.
          description: Compare the secret and `verify` with the settings of the sender. Then accept the rejected webhooks in the console, or with `items accept SOURCE`.
          runbook_url: docs/runbook.md#sourcerejected
      # The problem client-rejected has the same numbers. Any `for` would add a whole minute at the default evaluation interval.
      - alert: ClientRejected
        expr: |
          round(sum by (client) (increase(client_saves_total{job="items", outcome="invalid"}[5m])))
            >= clamp_min(0.01 * sum by (client) (increase(client_saves_total{job="items"}[5m])), 3)
        labels: { severity: ticket }
        annotations:
          summary: An API client keeps being rejected, so some of its items are not saved.
          description: The value is their number in the last five minutes. The page of the client in the console has the reasons. Correct the program or its API key, and let it send these items again.
          runbook_url: docs/runbook.md#clientrejected
      - alert: WebhooksRefused
        expr: round(sum by (source, reason) (increase(source_refusals_total{job="items"}[10m]))) > 0
        labels: { severity: ticket }
        annotations:
          summary: A source has refused webhooks, because they came too fast. They are lost unless its sender retries.
          description: The value is their number in the last ten minutes. The page of the source in the console has the total, the times, and whether its sender retries. Fetch what is missing from the sender. Then add CPU cores and instances, or check the `rateLimit` of the source.
          runbook_url: docs/runbook.md#webhooksrefused
      # Without expectEvery, the same hour of the week before shows what is usual. The ranges bridge a restart of all instances.
      - alert: SourceQuiet
        expr: |
          time() - max by (source) (last_over_time(source_last_delivery_timestamp_seconds{job="items"}[5m]))
            > max by (source) (last_over_time(source_expected_interval_seconds{job="items"}[5m]))
          or (
            sum by (source) (increase(source_deliveries_total{job="items", outcome=~"saved|duplicate"}[1h] offset 1w)) > 20
            unless sum by (source) (increase(source_deliveries_total{job="items"}[1h])) > 0
          )
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: A source gets no webhooks, although it usually does.
          description: Ask the sender for errors. Check the URL, DNS and certificate from outside.
          runbook_url: docs/runbook.md#sourcequiet
      - alert: AuditLinesLost
        expr: increase(audit_lines_lost_total{job="items"}[10m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: Lines of the audit log are lost. The items are saved.
          description: Its disk is full or too slow.
          runbook_url: docs/runbook.md#auditlineslost
      - alert: ChangedFileNotRead
        expr: file_invalid{job="items"} > 0
        # Somebody may be editing it.
        for: 30s
        labels: { severity: ticket }
        annotations:
          summary: A changed file in `keys/` has an error, and its previous version stays in use. Revoked keys still work.
          description: 'Correct what the log names, before an instance restarts: it would not start.'
          runbook_url: docs/runbook.md#changedfilenotread
      # The former name of the alert above, for own routes. The sample configuration of Alertmanager drops it.
      - alert: ApiKeysNotRead
        expr: file_invalid{job="items", file="API_KEYS_FILE"} > 0
        for: 30s
        labels: { severity: ticket }
        annotations:
          summary: The changed file of API keys has an error. Revoked keys still work.
          description: This is the former name of ChangedFileNotRead (docs/runbook.md#changedfilenotread).
          runbook_url: docs/runbook.md#apikeysnotread
      # For problems that have no alert of their own. Without an exporter of Redis, for all, because the other alerts need it.
      # Never for `durability`: that is what a provider can lose, which may be beyond any setting.
      - alert: SetupProblem
        expr: |
          max by (kind) (last_over_time(setup_problems{job="items", kind=~"acks|clock|cluster|login|master_name|mode|names|refused|replica|version"}[20s])) > 0
          or max by (kind) (last_over_time(setup_problems{job="items", kind!~"data_lost|durability|eviction|memory|persistence"}[20s])) > 0
            unless on () up{job="redis"}
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: Redis is not set up as the service needs it.
          description: The log of the instances and the status page name the setting and the fix.
          runbook_url: docs/runbook.md#setupproblem
      - alert: DataLost
        expr: max(last_over_time(setup_problems{job="items", kind="data_lost"}[20s])) > 0
        labels: { severity: page }
        annotations:
          summary: Acknowledged items have vanished from Redis.
          description: Keep every snapshot and former node that you have. Then bring the items back (docs/runbook.md#datalost).
          runbook_url: docs/runbook.md#datalost

      # --- held webhooks ---

      # Senders get 200 meanwhile, so the error budget does not show this outage.
      - alert: WebhooksHeld
        expr: max(last_over_time(held_oldest_age_seconds{job="items"}[20s])) > 600
        for: 1m
        labels: { severity: page }
        annotations:
          summary: Webhooks have waited on disk for over 10 minutes. Consumers do not get them.
          description: Bring Redis back, or give it more memory. If it works, the status page says why they wait.
          runbook_url: docs/runbook.md#webhooksheld
      - alert: HoldingProblem
        expr: max(last_over_time(holding_problems{job="items"}[20s])) > 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: Webhooks cannot be held during an outage of Redis, or held ones cannot be saved.
          description: The status page and the log name the cause (docs/runbook.md#webhooks-cannot-be-held-or-saved).
          runbook_url: docs/runbook.md#holdingproblem

      # --- a second site ---

      - alert: StandbyLags
        expr: max(last_over_time(standby_lag_seconds{job="items"}[20s])) > 180
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: The standby has not copied the archive for over 3 minutes. A takeover would miss the items of this time.
          description: The status page and the log name the cause (docs/second-site.md#watch-it).
          runbook_url: docs/runbook.md#standbylags

      # --- the archive ---

      - alert: ArchiveDamaged
        expr: max(archive_damaged_files{job="archiver"}) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: A file of the archive is damaged or missing. Its items get 503, and nothing leaves Redis.
          description: Bring the file back (docs/backup.md#repair-a-damaged-archive-file).
          runbook_url: docs/runbook.md#archivedamaged
      - alert: ArchiveDiskFills
        expr: min(archive_disk_free_ratio{job="archiver"}) < 0.15
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Less than 15 % of the disk of the archive is free. When it is full, Redis fills.
          description: Enlarge the disk, or move to a bucket (docs/backup.md#copy-or-move-the-archive).
          runbook_url: docs/runbook.md#archivediskfills
      - alert: ArchiveLags
        expr: |
          min(archive_lag_seconds{job="archiver"}) > 120
          or max(max_over_time(up{job="archiver"}[6h])) > 0 unless on () archive_lag_seconds{job="archiver"}
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: New items do not reach the archive. A lost Redis would lose them, and Redis fills.
          description: See `docker compose logs archiver`.
          runbook_url: docs/runbook.md#archivelags
      - alert: ArchiveStuck
        expr: |
          min(archive_trim_blocked{job="archiver"}) > 0 or min(archive_sweep_age_seconds{job="archiver"}) > 2 * 3600
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: The archiver cannot free memory in Redis, or cannot remove erased items from its files.
          description: Its log or its /readyz says why.
          runbook_url: docs/runbook.md#archivestuck
      - alert: ArchiveUnreadable
        expr: sum(increase(archive_read_failures_total{job="items"}[5m])) > 0
        for: 6m
        labels: { severity: page }
        annotations:
          summary: Instances cannot read old items in the archive. Requests for them get 503, and subscriptions wait.
          description: The log of the instances names the file or the error.
          runbook_url: docs/runbook.md#archiveunreadable

      # --- what needs somebody one day ---

      - alert: DiskFills
        expr: disk_free_ratio{job="items"} < 0.15
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Less than 15 % of the disk is free. When it is full, Redis stops.
          description: '`docker system df` shows who uses it.'
          runbook_url: docs/runbook.md#diskfills
      - alert: CertificateExpires
        expr: min by (certificate) (certificate_expiry_timestamp_seconds{job="items"}) - time() < 7 * 86400
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: A certificate in `tls/` expires within a week.
          description: Renew it (docs/operations.md#renew-certificates).
          runbook_url: docs/runbook.md#certificateexpires
      # Also fires if there has never been a backup. A managed Redis has those of its provider.
      - alert: BackupOld
        expr: |
          max(backup_timestamp_seconds{job="items"}) < time() - 2 * 86400
          unless on () (redis_url_in_use{job="items"} == 1 unless small_deployment{job="items"} == 1)
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: '{{ if eq $value 0.0 }}There is no backup yet.{{ else }}The last backup is over two days old.{{ end }}'
          description: Run "./items backup DIR", and see the log of your backup job (docs/backup.md#back-up).
          runbook_url: docs/runbook.md#backupold

  - name: nginx
    rules:
      # The exporter of nginx can hang while nginx is down: Docker before 26 needs 20 s to look up the name of a stopped
      # container.
      - alert: NginxDown
        expr: |
          nginx_up{job="nginx"} == 0
          or (up{job="nginx"} == 0 and scrape_duration_seconds{job="nginx"} > 3)
        for: 30s
        labels: { severity: page }
        annotations:
          summary: nginx does not respond. Clients cannot connect.
          description: Start it. Its first log line names an error in `nginx.conf`, `PORT` or `PUBLISH`.
          runbook_url: docs/runbook.md#nginxdown

  - name: keeper
    rules:
      - alert: KeeperDown
        # The last hour, so that it stays silent with REDIS_URL while no instance runs.
        expr: |
          (sum(rate(keeper_polls_total{job="keeper"}[1m])) or vector(0)) == 0
          unless on () min(last_over_time(redis_url_in_use{job="items"}[1h])) == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: No keeper runs, so saves stop as soon as any Redis node fails.
          description: Start the keepers. **Do not restart a Redis node before one runs.**
          runbook_url: docs/runbook.md#keeperdown
      - alert: NoPromotableReplica
        # A master of a Redis Cluster without replicas only votes.
        expr: |
          max by (shard) (last_over_time(keeper_nodes{job="keeper", state="promotable"}[20s])) == 0
          unless max by (shard) (last_over_time(keeper_nodes{job="keeper", state!="master", shard!=""}[20s])) == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: No replica can replace the Redis master. Saves continue only while a replica confirms them.
          description: Start the replicas, and wait until they are in sync. **Do not restart the master.**
          runbook_url: docs/runbook.md#nopromotablereplica
      - alert: KeeperRefused
        expr: increase(keeper_action_failures_total{job="keeper"}[10m]) > 3
        labels: { severity: ticket }
        annotations:
          summary: Redis nodes reject commands of the keepers.
          description: The log of the keepers names the permission or the password. Restarting a node loads its permissions.
          runbook_url: docs/runbook.md#keeperrefused

  - name: monitoring
    rules:
      # If it stops, Prometheus, Alertmanager or the connection to you is broken.
      - alert: Watchdog
        expr: vector(1)
        labels: { severity: none }
        annotations:
          summary: Alerting works. This alert always fires.
          description: Have an outside service tell you when it stops.
          runbook_url: docs/runbook.md#watchdog
      # For Alertmanager only, to suppress the consequences of an outage. Rates over 5 min show it for that long after
      # its end. A full replica does not reject requests.
      - alert: OutageKnown
        expr: |
          count(ALERTS{alertname=~"NoInstance|RedisNoMaster|ShardDown|SentinelsBelowQuorum", alertstate="firing"}) > 0
          or count(ALERTS{alertname=~"RedisMemoryFull|AofFails", alertstate="firing"}) > 0
            and on () sum(rate(replication_ack_failures_total{job="items", reason=~"misconf|oom"}[1m])) > 0
        keep_firing_for: 6m
        labels: { severity: none }
        annotations:
          summary: Another alert explains why saves fail.
          description: Follow that alert.
          runbook_url: docs/runbook.md#outageknown
      # Only targets of the last minute, as in items:instances_up.
      - alert: ScrapeFails
        expr: up{job=~"keeper|nginx|push|redis|sentinel"} == 0 and timestamp(up) > time() - 60
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: Prometheus cannot read some metrics. Alerts that need them cannot fire.
          description: Start the exporter or keeper that it names.
          runbook_url: docs/runbook.md#scrapefails
