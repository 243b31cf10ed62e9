# For `promtool test rules`. Each input is healthy for 20 minutes; after that, exactly one alert must fire.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="a",instance="n"}', values: 1x20 0x40}
      - {series: 'highwater_node_info{job="a",instance="n"}', values: 1x20 stale}
    promql_expr_test:
      - &quiet {expr: ALERTS, eval_time: 20m, exp_samples: []}
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterNodeDown"}', value: 1}]
  - name: a cluster stays down for over a day, with a node that never started
    interval: 5m
    input_series:
      - {series: 'up{job="a",instance="n"}', values: 1 0x320}
      - {series: 'up{job="a",instance="m"}', values: 0x321}
      - {series: 'up{job="other",instance="x"}', values: 0x321}
      - {series: 'highwater_node_info{job="a",instance="n"}', values: 1 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 26h
        exp_samples: [{labels: '{alertname="HighwaterNodeDown"}', value: 2}]
  - name: all dedicated controllers are down
    interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="a",instance="c"}', values: 1x20 stale}
      - {series: 'highwater_node_info{job="a",instance="n"}', values: 1x60}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterNoActiveController"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="a",instance="n"}', values: 1x20 0x40}
      - {series: 'highwater_node_info{job="a",instance="n"}', values: 1x60}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterNoActiveController"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{job="a",instance="n"}', values: 0x20 2x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterOfflinePartitions"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'kafka_server_replicamanager_underminisrpartitioncount{job="a",instance="n"}', values: 0x20 2x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterUnderMinIsr"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'kafka_server_replicamanager_underreplicatedpartitions{job="a",instance="n"}', values: 0x20 2x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterUnderReplicated"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_broker_fencings_total{job="a",instance="n",broker="3"}', values: 0x10 1x10 2x10 3x30}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterBrokerFencedRepeatedly"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_memory_pressure{job="a",instance="n"}', values: 2x10 4x2 2x10 3x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterMemoryShort"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'kafka_server_replicamanager_isrshrinks_total{job="a",instance="n"}', values: 0x20 1+1x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 58m
        exp_samples: [{labels: '{alertname="HighwaterIsrShrinking"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_preferredreplicaimbalancecount{job="a",instance="n"}', values: 5x20 30x40}
      - {series: 'kafka_controller_kafkacontroller_globalpartitioncount{job="a",instance="n"}', values: 90x60}
      - {series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="a",instance="n"}', values: 0x60}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterLeaderImbalance"}', value: 1}]
  - name: two crashes shrink many ISRs and move the leaders, but raise none of these alerts
    interval: 1m
    input_series:
      - {series: 'highwater_broker_fencings_total{job="a",instance="n",broker="3"}', values: 0x10 1x10 2x40}
      - {series: 'kafka_server_replicamanager_isrshrinks_total{job="a",instance="n"}', values: 0x10 500x10 1000x40}
      - {series: 'kafka_controller_kafkacontroller_preferredreplicaimbalancecount{job="a",instance="n"}', values: 0x10 30x50}
      - {series: 'kafka_controller_kafkacontroller_globalpartitioncount{job="a",instance="n"}', values: 90x60}
      - {series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="a",instance="n"}', values: 0x10 1x50}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 58m, exp_samples: []}
  - name: a long rolling restart keeps shrinking ISRs
    interval: 1m
    input_series:
      - {series: 'kafka_server_replicamanager_isrshrinks_total{job="a",instance="n"}', values: 0+1x60}
      - {series: 'process_start_time_seconds{job="a",instance="n"}', values: 1x10 600x50}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 58m, exp_samples: []}
  - interval: 1m
    input_series:
      - {series: 'kafka_controller_controllerstats_uncleanleaderelections_total{job="a",instance="n"}', values: 0x20 1x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterUncleanElection"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'kafka_log_logmanager_offlinelogdirectorycount{job="a",instance="n"}', values: 0x60}
      - {series: 'kafka_server_replicamanager_offlinereplicacount{job="a",instance="n"}', values: 0x20 1x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterStorageFailure"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_log_dir_available_bytes{job="a",instance="n"}', values: 11x20 9x40}
      - {series: 'highwater_log_dir_size_bytes{job="a",instance="n"}', values: 100x60}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterDiskAlmostFull"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_log_dir_time_until_full_seconds{job="a",instance="n"}', values: 90000x20 20000-60x40}
      - {series: 'highwater_log_dir_usable_bytes{job="a",instance="n"}', values: 100x60}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterDiskFillingUp"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_log_dir_time_until_full_seconds{job="a",instance="n"}', values: 90000x20 0x40}
      - {series: 'highwater_log_dir_usable_bytes{job="a",instance="n"}', values: 100x20 0x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterDiskFull"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_log_fsync_duration_seconds_bucket{job="a",instance="n",le="0.5"}', values: 0+10x20 200x40}
      - {series: 'highwater_log_fsync_duration_seconds_bucket{job="a",instance="n",le="1"}', values: 0+10x60}
      - {series: 'highwater_log_fsync_duration_seconds_bucket{job="a",instance="n",le="+Inf"}', values: 0+10x60}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterSlowFsync"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_log_damaged_segments{job="a",instance="n"}', values: 0x20 1x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterDamagedSegments"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_log_set_asides_total{job="a",instance="n"}', values: 0x20 1x40}
      - {series: 'highwater_log_set_aside_failures_total{job="a",instance="n"}', values: 0x60}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterRecordsSetAside"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_core_cpu_seconds_total{job="a",instance="n"}', values: 0+50x20 1058+58x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterCoreSaturated"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'process_open_fds{job="a",instance="n"}', values: 89x20 91x40}
      - {series: 'process_max_fds{job="a",instance="n"}', values: 100x60}
      - {series: 'highwater_node_info{job="a",instance="n"}', values: 1x60}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterFileDescriptorsLow"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_certificate_expiry_timestamp_seconds{job="a",instance="n"}', values: 1210860x60}
      - {series: 'highwater_http_certificate_expiry_timestamp_seconds{job="a",instance="s"}', values: 1210860x60}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterCertificateExpiring"}', value: 2}]
  - interval: 1m
    input_series:
      - {series: 'highwater_consumergroup_lag_seconds{job="a",instance="n",consumergroup="g"}', values: 900x60}
      - {series: 'kafka_consumergroup_lag{job="a",instance="n",consumergroup="g"}', values: 1x20 50x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterConsumerBehind"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_remote_failing_seconds{job="a",instance="n"}', values: 0x20 60+60x40}
      - {series: 'highwater_remote_replicas_loading{job="a",instance="m"}', values: 1x3 0x17 1x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterRemoteStorageFailing"}', value: 2}]
  - interval: 1m
    input_series:
      - {series: 'kafka_server_brokertopicmetrics_remotecopylagsegments{job="a",instance="n",topic="t"}', values: 0 50x5 0x14 11x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterRemoteCopyBehind"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_remote_partitions_with_gaps{job="a",instance="n"}', values: 0x20 1x40}
      - {series: 'highwater_remote_damaged_reads_total{job="a",instance="m"}', values: 0x20 1+1x40}
      - {series: 'kafka_server_brokertopicmetrics_remotefetcherrors_total{job="a",instance="o"}', values: 0 0 1x18 2+1x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterRemoteDataUnreadable"}', value: 3}]
  - interval: 1m
    input_series:
      - {series: 'highwater_remote_missing_segments{job="a",instance="n"}', values: 0 1x5 0x14 1x40}
      - {series: 'highwater_remote_replicas_keeping_segments{job="a",instance="m"}', values: 0x20 1x40}
      - {series: 'highwater_remote_foreign_segments{job="a",instance="o"}', values: 0x20 1x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterRemoteStoreDiffers"}', value: 3}]
  - interval: 1m
    input_series:
      - {series: 'up{job="s",instance="w"}', values: 1x20 0x40}
      - {series: 'highwater_runtime_threads{job="s",instance="w"}', values: 2x20 stale}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterServiceDown"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_connect_connector_held{job="s",instance="w",connector="c",owner="User:ann"}', values: 0x20 1x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterConnectorHeld"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_connect_connector_state{job="s",instance="w",connector="c",state="failed"}', values: _x21 1x40}
      - {series: 'highwater_connect_task_state{job="s",instance="w",connector="d",task="0",state="failed"}', values: _x21 1x40}
      - {series: 'highwater_connect_task_state{job="s",instance="w",connector="e",task="0",state="paused"}', values: 1x60}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterConnectorFailed"}', value: 2}]
  - interval: 1m
    input_series:
      - {series: 'highwater_connect_task_retrying{job="s",instance="w",connector="c",task="0"}', values: 0x20 1x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterConnectorRetrying"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_connect_unassigned{job="s",instance="w"}', values: 0x20 1x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterConnectorsUnassigned"}', value: 1}]
  - name: only mirrors that have not ended count as paused
    interval: 1m
    input_series:
      - {series: 'highwater_mirror_state{job="s",instance="w",mirror="m",state="paused"}', values: _x21 1x40}
      - {series: 'highwater_mirror_lag_seconds{job="s",instance="w",mirror="m",topic="t"}', values: 0x20 60+60x40}
      - {series: 'highwater_connect_connector_state{job="s",instance="w",connector="restarted",state="paused"}', values: _x21 1x40}
      - {series: 'highwater_connect_connector_info{job="s",instance="w",connector="restarted",class="io.highwater.connect.MirrorConnector"}', values: 1x60}
      - {series: 'highwater_connect_connector_state{job="s",instance="w",connector="ended",state="paused"}', values: 1x60}
      - {series: 'highwater_connect_connector_info{job="s",instance="w",connector="ended",class="io.highwater.connect.MirrorConnector"}', values: 1x60}
      - {series: 'highwater_mirror_state{job="s",instance="w",mirror="ended",state="promoted"}', values: 1x60}
      - {series: 'highwater_connect_connector_state{job="s",instance="w",connector="sink",state="paused"}', values: 1x60}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterMirrorPaused"}', value: 2}]
  - interval: 1m
    input_series:
      - {series: 'highwater_mirror_lag_seconds{job="s",instance="w",mirror="m",topic="t"}', values: 0x20 60+60x40}
      - {series: 'highwater_mirror_unknown_lag_partitions{job="s",instance="w",mirror="n",topic="t"}', values: 0x20 1x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterMirrorBehind"}', value: 2}]
  - interval: 1m
    input_series:
      - {series: 'highwater_mirror_failed_partitions{job="s",instance="w",mirror="m",topic="t"}', values: 0x20 1x40}
      - {series: 'highwater_mirror_conflicts{job="s",instance="w",mirror="n"}', values: 0x20 1x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterMirrorIncomplete"}', value: 2}]
  - interval: 1m
    input_series:
      - {series: 'highwater_sql_query_held{job="s",instance="w",query="Q",owner="User:ann"}', values: 0x20 1x40}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterQueryHeld"}', value: 1}]
  - name: a query fails again after a restart
    interval: 1m
    input_series:
      - {series: 'highwater_sql_query_failed{job="s",instance="w",query="Q"}', values: 0x15 1 0x4 1x25 0 1x14}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterQueryFailed"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_sql_query_stalled_seconds{job="s",instance="w",query="Q"}', values: 0x20 60+60x40}
      - {series: 'highwater_sql_query_stalled_seconds{job="s",instance="w",query="IDLE"}', values: 0x60}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterQueryStalled"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'highwater_sql_query_age_seconds{job="s",instance="w",query="Q"}', values: 0x20 60+60x40}
      - {series: 'highwater_sql_query_age_seconds{job="s",instance="w",query="UNKNOWN"}', values: -1x60}
    promql_expr_test:
      - *quiet
      - expr: *firing
        eval_time: 50m
        exp_samples: [{labels: '{alertname="HighwaterQueryOld"}', value: 1}]
