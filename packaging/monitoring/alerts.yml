# Prometheus alert rules. They treat each job as one cluster, and use the default dialect of /metrics.
groups:
  - name: highwater
    rules:
      # Covers a node that has never responded, and keeps firing after the cluster's last sample has aged out.
      - alert: HighwaterNodeDown
        expr: up == 0 and on (job) (last_over_time(highwater_node_info[1d]) or ALERTS{alertname="HighwaterNodeDown"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not respond."
          description: >-
            Run `highwater status` to see whether the cluster has lost the node too. If so, read the end of its log and start it
            again; its partitions have moved to other replicas. If not, check the network and the token that Prometheus uses.
      # A controller that no longer responds counts as zero: with all of them down, there would be no series.
      - alert: HighwaterNoActiveController
        expr: >-
          sum by (job) (kafka_controller_kafkacontroller_activecontrollercount
          or 0 * last_over_time(kafka_controller_kafkacontroller_activecontrollercount[1d])) == 0
          and on (job) highwater_node_info
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no active controller."
          description: >-
            Leaders keep serving, but none can be replaced and no topic can change. Start controllers until a majority runs, and
            check that they reach each other's controller listeners. Do not format their directories.
      - alert: HighwaterOfflinePartitions
        expr: max by (job) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has partitions without a leader."
          description: >-
            These partitions can be neither read nor written. List them with `kafka-topics --describe --unavailable-partitions`
            and start a broker that was in sync. Use an unclean election only if all such disks are lost: it discards acknowledged
            records.
      - alert: HighwaterUnderMinIsr
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has partitions that reject writes with acks=all."
          description: >-
            List them with `kafka-topics --describe --under-min-isr-partitions` and bring back the missing replicas. Stop no other
            broker meanwhile. Lowering min.insync.replicas restores writes, with fewer copies.
      - alert: HighwaterUnderReplicated
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has replicas that are out of sync."
          description: >-
            `highwater status` shows whether a broker is down. If all are up, find the broker that is missing from the ISRs and
            check its fsync latency, its network and any replication throttle that was left in place.
      - alert: HighwaterBrokerFencedRepeatedly
        expr: max by (job, broker) (increase(highwater_broker_fencings_total[1h])) > 2.5
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.broker }} was fenced at least three times in an hour without a clean stop."
          description: >-
            It crashes, pauses or loses the controller, and each time its partitions change their leaders. `highwater status` shows
            when. Read the broker's log from that time, and check its host's memory, CPU limit and network.
      - alert: HighwaterMemoryShort
        expr: highwater_memory_pressure >= 3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The process at {{ $labels.instance }} is short of memory."
          description: >-
            From 80 % of the limit, a node refuses new topics, groups and transactional ids, and a SQL server new queries.
            The log names the largest users. Delete what is unused, or raise the memory limit.
      # It counts intervals of five minutes, because one pause shrinks many ISRs. A rolling restart is no cause for it.
      - alert: HighwaterIsrShrinking
        expr: >-
          count_over_time((sum by (job) (increase(kafka_server_replicamanager_isrshrinks_total[5m])) > 0)[1h:5m]) >= 6
          unless on (job) changes(process_start_time_seconds[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Replicas of {{ $labels.job }} keep leaving their ISRs."
          description: >-
            Each time, writes wait for the slow replica first. The leaders log which broker they remove. Check its fsync latency,
            CPU limit and network; `highwater top` names a slow follower.
      # The controller elects the preferred leaders every five minutes.
      - alert: HighwaterLeaderImbalance
        expr: >-
          max by (job) (kafka_controller_kafkacontroller_preferredreplicaimbalancecount)
          > 0.1 * max by (job) (kafka_controller_kafkacontroller_globalpartitioncount)
          unless on (job) kafka_controller_kafkacontroller_fencedbrokercount > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "Over 10 % of the partitions of {{ $labels.job }} are not led by their preferred replica."
          description: >-
            Leadership is unevenly distributed. See whether `highwater status` names a broker that was fenced or is out of sync.
            Then run `kafka-leader-election --election-type preferred --all-topic-partitions`.
      - alert: HighwaterUncleanElection
        expr: sum by (job) (increase(kafka_controller_controllerstats_uncleanleaderelections_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} elected a leader that was not in sync."
          description: >-
            Records may be lost. Search the log for "Unclean leader election" to find the partitions, and tell their owners. Copy
            the old leader's log directory before you start it, because it will truncate its log.
      - alert: HighwaterStorageFailure
        expr: kafka_log_logmanager_offlinelogdirectorycount + kafka_server_replicamanager_offlinereplicacount > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a failed log or log directory."
          description: >-
            The node's log names the file and the error. Check the kernel log, repair or replace the disk, and restart the node.
            Before you delete anything, make sure that its partitions have an in-sync replica elsewhere.
      - alert: HighwaterDiskAlmostFull
        expr: highwater_log_dir_available_bytes / highwater_log_dir_size_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A disk of {{ $labels.instance }} is over 90 % full."
          description: >-
            A full disk rejects writes. Find the largest topics on the Topics dashboard and lower their retention, move partitions
            to other brokers, or enlarge the volume. Do not delete segment files by hand.
      - alert: HighwaterDiskFillingUp
        expr: highwater_log_dir_time_until_full_seconds < 6 * 3600 and highwater_log_dir_usable_bytes > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A disk of {{ $labels.instance }} will be full in about {{ $value | humanizeDuration }}."
          description: >-
            Find the fastest growing topics on the Topics dashboard and lower their retention, move partitions to other brokers,
            or enlarge the volume. Producers are refused when only the disk reserve is left.
      - alert: HighwaterDiskFull
        expr: highwater_log_dir_usable_bytes == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A disk of {{ $labels.instance }} has only its reserve left."
          description: >-
            Producers are refused there. To keep all data, enlarge the volume, move partitions, or repair failing uploads.
            Otherwise delete a topic, lower retention or delete records. Retention and the deletion of records
            free only whole segments. Writes then resume without a restart. Do not delete segment files by hand.
      - alert: HighwaterSlowFsync
        expr: histogram_quantile(0.99, rate(highwater_log_fsync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} takes over 500 ms for some disk syncs."
          description: >-
            Producers wait for the slowest in-sync disk. Check `iostat -x`, the volume's IOPS limit and other users of the disk.
            Throttle running reassignments, or move partitions away.
      - alert: HighwaterDamagedSegments
        expr: highwater_log_damaged_segments > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has damaged segments that it has not repaired."
          description: >-
            Its log names each file and why the repair fails. Start the other replicas, free disk space for one segment, or
            use `highwater accept-loss --backup`. Then run `highwater verify` on the topic and check the disk.
      - alert: HighwaterRecordsSetAside
        # A broker often sets records aside before its first scrape.
        expr: >-
          increase(highwater_log_set_asides_total[1h]) + increase(highwater_log_set_aside_failures_total[1h]) > 0
          or (highwater_log_set_asides_total > 0 unless highwater_log_set_asides_total offset 1h)
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has committed records that their leader lacks."
          description: >-
            Its log names the partition and the file that holds them. Write them again with `highwater produce --segment`
            before the file expires.
      - alert: HighwaterRemoteStorageFailing
        expr: highwater_remote_failing_seconds > 300 or highwater_remote_replicas_loading > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use remote storage."
          description: >-
            Segments stay on the local disks until they are uploaded, so the disks fill. The node's log names the cause. Check the
            store and its credentials, and that the partitions of __remote_log_metadata have leaders and enough in-sync replicas.
      - alert: HighwaterRemoteCopyBehind
        expr: min_over_time(kafka_server_brokertopicmetrics_remotecopylagsegments{topic!=""}[20m]) > 10
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is behind with the uploads of {{ $labels.topic }}."
          description: >-
            This is normal after tiering was enabled for an existing topic. Otherwise check the upload quota, the store's speed,
            and whether an open transaction holds the topic back (`kafka-transactions find-hanging`).
      - alert: HighwaterRemoteDataUnreadable
        expr: >-
          highwater_remote_partitions_with_gaps > 0 or increase(highwater_remote_damaged_reads_total[15m]) > 0
          or increase(kafka_server_brokertopicmetrics_remotefetcherrors_total{topic=""}[2m]) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot read some remote records."
          description: >-
            Consumers stop at these records. The node's log names the object or the offsets. Restore the object from a backup or
            an older version in the bucket, and check that no lifecycle rule removes objects. Then run `highwater verify`.
      - alert: HighwaterRemoteStoreDiffers
        expr: >-
          highwater_remote_missing_segments > 0 or highwater_remote_replicas_keeping_segments > 0
          or highwater_remote_foreign_segments > 0 or highwater_remote_kept_folders > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The remote store that {{ $labels.instance }} sees differs from the segments' metadata."
          description: >-
            Objects are missing, the broker uses a different store than the others, or a second cluster writes under the same prefix.
            Local segments may be the last copy. `highwater status` names the partitions and the remedy.
      - alert: HighwaterCoreSaturated
        expr: rate(highwater_core_cpu_seconds_total[5m]) > 0.9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "An event loop of {{ $labels.instance }} is over 90 % busy."
          description: >-
            If all cores are busy, raise highwater.cores or add brokers. If only one is, spread the busiest topic over more
            partitions. A higher linger.ms in producers lowers the cost per record.
      - alert: HighwaterFileDescriptorsLow
        expr: process_open_fds / process_max_fds > 0.9 and on (job, instance) highwater_node_info
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses over 90 % of its file descriptors."
          description: >-
            New clients may soon have to wait. Look for a client that leaks connections and limit it with max.connections.per.ip,
            or raise LimitNOFILE and restart the node.
      - alert: HighwaterCertificateExpiring
        expr: (highwater_certificate_expiry_timestamp_seconds or highwater_http_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within 14 days."
          description: >-
            Clients and other nodes will fail to connect. Replace the key store of the listener that the labels name; the node
            or service reloads it without a restart. If the alert persists, its log says why it refused the new certificate.
      # A lag of one is usually a transaction marker, which many consumers never commit.
      - alert: HighwaterConsumerBehind
        expr: max by (job, consumergroup, topic) (highwater_consumergroup_lag_seconds > 600 and kafka_consumergroup_lag > 1)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.consumergroup }} is over 10 minutes behind."
          description: >-
            Run `highwater group show GROUP`. If it has no members, start the application or delete the group. If one partition is
            stuck, read its consumer's log. If all are behind, add consumers before retention deletes the unread records.
      # The rest needs the services' /metrics. In a job that also has nodes, HighwaterNodeDown reports a service that is down.
      - alert: HighwaterServiceDown
        expr: >-
          up == 0 and on (job) (last_over_time(highwater_runtime_threads[1d]) or ALERTS{alertname="HighwaterServiceDown"})
          unless on (job) (last_over_time(highwater_node_info[1d]) or ALERTS{alertname="HighwaterNodeDown"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The service at {{ $labels.instance }} does not respond."
          description: >-
            No alert covers its connectors, mirrors or queries meanwhile. Read the end of its log and start it again. If it runs,
            check that the Prometheus user can log in and has DESCRIBE on the cluster.
      - alert: HighwaterConnectorHeld
        expr: max by (job, connector, owner) (highwater_connect_connector_held) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.connector }} is paused, because {{ $labels.owner }} was removed or lacks a permission."
          description: >-
            `highwater connector show NAME` names the cause, also for a mirror. Restore the permission, or run
            `highwater connector hand-over NAME --to Group:TEAM`. It then continues where it stopped.
      - alert: HighwaterConnectorFailed
        expr: max by (job, connector) (highwater_connect_connector_state{state="failed"} or highwater_connect_task_state{state="failed"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Connector {{ $labels.connector }} or one of its tasks has failed."
          description: >-
            It does not restart by itself. Read the error with `highwater connector show NAME`, remove its cause, and run
            `highwater connector restart NAME` before retention deletes the input.
      - alert: HighwaterConnectorRetrying
        expr: max by (job, connector) (highwater_connect_task_retrying) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} keeps waiting for another system."
          description: >-
            `highwater connector show NAME` has the last error. Repair that system, or the connector's address or login for it.
            The connector then resumes automatically.
      - alert: HighwaterConnectorsUnassigned
        expr: max by (job) (highwater_connect_unassigned) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has connectors or tasks that are not assigned to a worker."
          description: >-
            They wait for a worker that has left. Start it, or lower scheduled.rebalance.max.delay.ms so that the others take over.
      # A mirror that is paused when its worker starts has no state of its own.
      - alert: HighwaterMirrorPaused
        expr: >-
          max by (job, mirror) (highwater_mirror_state{state="paused"}
          or label_replace(highwater_connect_connector_state{state=~"paused|stopped"} and on (job, connector)
          highwater_connect_connector_info{class="io.highwater.connect.MirrorConnector"}, "mirror", "$1", "connector", "(.*)")
          unless on (job, mirror) highwater_mirror_state{state=~"promoted|failed_over"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} is paused, so its copy falls behind."
          description: >-
            `highwater mirror status NAME` shows whether its owner is the cause. If so, run `highwater mirror hand-over NAME --to
            Group:TEAM`, and otherwise `highwater mirror resume NAME`. Delete a mirror that is no longer needed.
      - alert: HighwaterMirrorBehind
        expr: >-
          max by (job, mirror) (highwater_mirror_lag_seconds > 600 or highwater_mirror_unknown_lag_partitions > 0)
          unless on (job, mirror) highwater_mirror_state{state="paused"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} is over 10 minutes behind, or cannot reach its source."
          description: >-
            A failover would now lose those records. `highwater mirror status NAME` shows what each partition waits for. Check the
            source and the network, or split the topics among several mirrors.
      - alert: HighwaterMirrorIncomplete
        expr: >-
          max by (job, mirror) (highwater_mirror_failed_partitions > 0 or highwater_mirror_refused_topics > 0
          or highwater_mirror_conflicts > 0 or highwater_mirror_sync_failing > 0)
          unless on (job, mirror) highwater_mirror_state{state=~"promoted|failed_over"}
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Mirror {{ $labels.mirror }} does not copy some partitions, groups, schemas, ACLs or settings."
          description: >-
            `highwater mirror status NAME` names each with its cause and the action. Afterwards, run `highwater mirror verify NAME`.
      - alert: HighwaterQueryHeld
        expr: max by (job, query, owner) (highwater_sql_query_held) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Query {{ $labels.query }} is paused, because it is not authorized to run as its owner."
          description: >-
            `highwater sql owners` names the cause. Restore the permission, or run `highwater sql hand-over QUERY --to Group:TEAM`. It
            then continues with its state.
      # A query that fails again after each restart runs for a moment in between.
      - alert: HighwaterQueryFailed
        expr: max by (job, query, owner) (avg_over_time(highwater_sql_query_failed[2m])) > 0.5
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Query {{ $labels.query }} has failed."
          description: >-
            `EXPLAIN QUERY;` shows the error. Remove its cause, and run `RESUME QUERY;` so that the query does not wait for its next
            attempt.
      # A quiet database or topic is not old. A held or failed query has its own alert.
      - alert: HighwaterQueryOld
        expr: >-
          max by (job, query, owner) (highwater_sql_query_age_seconds) > 300
          unless on (job, query) (highwater_sql_query_held > 0 or highwater_sql_query_failed > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The result of query {{ $labels.query }} is {{ $value | humanizeDuration }} old."
          description: >-
            `EXPLAIN QUERY;` has the cause as its condition. Resume or repair the query or connector that it names, or add a SQL
            server if a query is behind its input.
      # An idle query has no input that waits, and reports 0.
      - alert: HighwaterQueryStalled
        expr: max by (job, query, owner) (highwater_sql_query_stalled_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Query {{ $labels.query }} has pending input, but has made no progress for {{ $value | humanizeDuration }}."
          description: >-
            `highwater sql owners` shows what it waits for. Resume, repair or terminate the upstream query, or end the open
            transaction (`kafka-transactions find-hanging`).
