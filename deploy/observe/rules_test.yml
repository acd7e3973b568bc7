# Every alert has a case in which it fires and one in which it does not.
rule_files: [rules.yml]
evaluation_interval: 15s
tests:
  - name: RescindRestarts fires
    interval: 15s
    input_series:
      - {series: 'process_start_time_seconds{job="rescind",instance="a"}', values: '100x8 200x8 300x8 400x8'}
      - {series: 'rescind_ready{job="rescind",instance="a"}', values: '1x36'}
      - {series: 'process_start_time_seconds{job="another",instance="a"}', values: '100x8 200x8 300x8 400x8'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindRestarts", alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindRestarts is silent
    interval: 15s
    input_series:
      - {series: 'process_start_time_seconds{job="rescind",instance="a"}', values: '100x8 200x36'}
      - {series: 'rescind_ready{job="rescind",instance="a"}', values: '1x36'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindRestarts", alertstate="firing"})
        eval_time: 8m
        exp_samples: []
  - name: RescindIdentityConflict fires
    interval: 15s
    input_series:
      - {series: 'rescind_identity_conflicts_total{job="rescind",instance="a"}', values: '0x10 1x10'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindIdentityConflict", alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindIdentityConflict is silent
    interval: 15s
    input_series:
      - {series: 'rescind_identity_conflicts_total{job="rescind",instance="a"}', values: '1x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindIdentityConflict", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
  - name: RescindDown fires
    interval: 15s
    input_series:
      - {series: 'up{job="shop",instance="a"}', values: '0x20'}
      - {series: 'rescind_ready{job="shop",instance="a"}', values: '1 1 stale'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindDown", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindDown is silent
    interval: 15s
    input_series:
      - {series: 'up{job="shop",instance="a"}', values: '1x20'}
      - {series: 'up{job="other",instance="a"}', values: '0x20'}
      - {series: 'rescind_ready{job="shop",instance="a"}', values: '1x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindDown", alertstate="firing"})
        eval_time: 5m
        exp_samples: []
  - name: RescindChecksRefused fires once for each replica that is not ready or keeps answering 503
    interval: 15s
    input_series:
      - {series: 'rescind_ready{job="shop",instance="mismatch"}', values: '0x40'}
      - {series: 'rescind_checks_unavailable_total{job="shop",instance="mismatch"}', values: '0+9x40'}
      - {series: 'rescind_ready{job="shop",instance="idle"}', values: '0x40'}
      - {series: 'rescind_ready{job="shop",instance="claim"}', values: '1x40'}
      - {series: 'rescind_checks_unavailable_total{job="shop",instance="claim"}', values: '0+1x40'}
      - {series: 'rescind_checks_total{job="shop",instance="claim",result="valid"}', values: '0+9000x40'}
      - {series: 'rescind_checks_unavailable_total{job="shop",instance="strict"}', values: '0+1x40'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindChecksRefused", alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{}', value: 4}]
  - name: RescindChecksRefused fires for a replica with one request in five minutes
    interval: 15s
    input_series:
      - {series: 'rescind_checks_unavailable_total{job="shop",instance="a"}', values: '0x3 1x19 2x19'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindChecksRefused", alertstate="firing"})
        eval_time: 7m15s
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindChecksRefused is silent for a start, a stop, a burst and what clients cause
    interval: 15s
    input_series:
      - {series: 'rescind_ready{job="shop",instance="starting"}', values: '0x10 1x30'}
      - {series: 'rescind_ready{job="shop",instance="stopping"}', values: '1x10 0 stale'}
      - {series: 'rescind_checks_unavailable_total{job="shop",instance="burst"}', values: '0x8 40 80x32'}
      - {series: 'rescind_checks_total{job="shop",instance="burst",result="revoked"}', values: '0+5x40'}
      - {series: 'rescind_checks_total{job="shop",instance="burst",result="invalid"}', values: '0+5x40'}
      - {series: 'rescind_checks_total{job="shop",instance="client",result="unknown"}', values: '0+5x40'}
      - {series: 'rescind_checks_total{job="shop",instance="client",result="stale"}', values: '0+5x40'}
      - {series: 'rescind_checks_total{job="shop",instance="client",result="behind"}', values: '0+5x40'}
      - {series: 'rescind_checks_unavailable_total{job="shop",instance="client"}', values: '0x40'}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="RescindChecksRefused", alertstate="firing"}[10m])
        eval_time: 10m
        exp_samples: []
  - name: RescindRefuses fires when the list is full
    interval: 15s
    input_series:
      - {series: 'rescind_revocations_refused_total{job="shop",instance="a",reason="full"}', values: '0x4 1x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindRefuses", alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindLogoutsLost fires for lost rows and for a new list, and ends after 30 minutes
    interval: 15s
    input_series:
      - {series: 'rescind_store_stream_losses_total{job="restored",instance="a"}', values: '0x8 1x200'}
      - {series: 'rescind_store_stream_losses_total{job="restored",instance="b"}', values: '0x8 1x200'}
      - {series: 'rescind_store_list_start_timestamp_seconds{job="dropped",instance="a"}', values: '100x8 200x200'}
      - {series: 'rescind_store_list_start_timestamp_seconds{job="replaced",instance="old"}', values: '0x4 stale'}
      - {series: 'rescind_store_list_start_timestamp_seconds{job="replaced",instance="new"}', values: '_x8 200x200'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindLogoutsLost", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{}', value: 3}]
      - expr: count(ALERTS{alertname="RescindLogoutsLost", alertstate="firing"})
        eval_time: 35m
        exp_samples: []
  - name: RescindLogoutsLost fires after a long stop, and for a second loss
    interval: 1m
    input_series:
      - {series: 'rescind_store_list_start_timestamp_seconds{job="stopped",instance="old"}', values: '100x2 stale'}
      - {series: 'rescind_store_list_start_timestamp_seconds{job="stopped",instance="new"}', values: '_x40 200x5'}
      - {series: 'rescind_store_list_start_timestamp_seconds{job="twice",instance="a"}', values: '100x2 200x37 300x5'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindLogoutsLost", alertstate="firing"})
        eval_time: 42m
        exp_samples: [{labels: '{}', value: 2}]
  - name: RescindLogoutsLost is silent for old tokens, a first deployment, a rollout and lists that merge
    interval: 15s
    input_series:
      - {series: 'rescind_store_stream_losses_total{job="shop",instance="a"}', values: '1x40'}
      - {series: 'rescind_checks_total{job="shop",instance="a",result="predated"}', values: '0x20 1+1x20'}
      - {series: 'rescind_store_list_start_timestamp_seconds{job="first",instance="a"}', values: '_x8 100x32'}
      - {series: 'rescind_store_list_start_timestamp_seconds{job="rollout",instance="old"}', values: '100x20 stale'}
      - {series: 'rescind_store_list_start_timestamp_seconds{job="rollout",instance="new"}', values: '_x18 100x22'}
      - {series: 'rescind_store_list_start_timestamp_seconds{job="merge",instance="a"}', values: '_x8 100x32'}
      - {series: 'rescind_store_list_start_timestamp_seconds{job="merge",instance="b"}', values: '_x6 101x4 100x30'}
      - {series: 'rescind_checks_total{job="shop",instance="a",result="revoked"}', values: '0+1x40'}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="RescindLogoutsLost", alertstate="firing"}[10m])
        eval_time: 10m
        exp_samples: []
  - name: RescindChecksRefused fires for a replica that is out of touch
    interval: 15s
    input_series:
      - {series: 'rescind_out_of_touch{job="rescind",instance="a"}', values: '0x4 1x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindChecksRefused", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindChecksRefused is silent after a short fault, and while a roll call succeeds
    interval: 15s
    input_series:
      - {series: 'rescind_out_of_touch{job="rescind",instance="recovered"}', values: '0x16 1x1 0x4'}
      - {series: 'rescind_out_of_touch{job="rescind",instance="outage"}', values: '0x24'}
      - {series: 'rescind_staleness_bound_seconds{job="rescind",instance="outage"}', values: '1+15x24'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindChecksRefused", alertstate="firing"})
        eval_time: 4m30s
        exp_samples: []
  - name: RescindStale fires
    interval: 15s
    input_series:
      - {series: 'rescind_staleness_bound_seconds{job="rescind",instance="a"}', values: '0.3x4 Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf '}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindStale", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindStale is silent
    interval: 15s
    input_series:
      - {series: 'rescind_staleness_bound_seconds{job="rescind",instance="a"}', values: '0.3x4 12x2 0.3x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindStale", alertstate="firing"})
        eval_time: 5m
        exp_samples: []
  - name: RescindNextRequestNotGuaranteed fires for each way of lacking a lease
    interval: 15s
    input_series:
      - {series: 'rescind_next_request_guaranteed{job="orders",instance="cut-off"}', values: '1x8 0x24'}
      - {series: 'rescind_ready{job="orders",instance="cut-off"}', values: '1x32'}
      - {series: 'rescind_revocations_pending{job="orders",instance="cut-off"}', values: '0x32'}
      - {series: 'rescind_store_check_waits_total{job="orders",instance="cut-off"}', values: '0x32'}
      - {series: 'rescind_next_request_guaranteed{job="orders",instance="far"}', values: '0x32'}
      - {series: 'rescind_ready{job="orders",instance="far"}', values: '1x32'}
      - {series: 'rescind_revocations_pending{job="orders",instance="far"}', values: '0x32'}
      - {series: 'rescind_store_check_waits_total{job="orders",instance="far"}', values: '0x32'}
      - {series: 'rescind_next_request_guaranteed{job="orders",instance="flapping"}', values: '0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1'}
      - {series: 'rescind_ready{job="orders",instance="flapping"}', values: '1x32'}
      - {series: 'rescind_revocations_pending{job="orders",instance="flapping"}', values: '0x32'}
      - {series: 'rescind_store_check_waits_total{job="orders",instance="flapping"}', values: '0x32'}
      - {series: 'rescind_next_request_guaranteed{job="orders",instance="moved-to-a-relay"}', values: '1x4 0x28'}
      - {series: 'rescind_ready{job="orders",instance="moved-to-a-relay"}', values: '1x32'}
      - {series: 'rescind_revocations_pending{job="orders",instance="moved-to-a-relay"}', values: '0x32'}
      - {series: 'rescind_store_check_waits_total{job="orders",instance="moved-to-a-relay"}', values: '0x4 stale'}
      - {series: 'rescind_next_request_guaranteed{job="orders",instance="none"}', values: '0x32'}
      - {series: 'rescind_next_request_guaranteed{job="login",instance="late"}', values: '1x8 0x24'}
      - {series: 'rescind_ready{job="login",instance="late"}', values: '1x32'}
      - {series: 'rescind_store_check_waits_total{job="login",instance="late"}', values: '0x32'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindNextRequestNotGuaranteed", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{}', value: 6}]
  - name: RescindNextRequestNotGuaranteed is silent through a rollout, and for a node that never had the guarantee
    interval: 15s
    input_series:
      - {series: 'rescind_next_request_guaranteed{job="orders",instance="moving"}', values: '1x8 0 1x2 0 1x20'}
      - {series: 'rescind_ready{job="orders",instance="moving"}', values: '1x32'}
      - {series: 'rescind_revocations_pending{job="orders",instance="moving"}', values: '0x32'}
      - {series: 'rescind_store_check_waits_total{job="orders",instance="moving"}', values: '0x32'}
      - {series: 'rescind_next_request_guaranteed{job="orders",instance="stopping"}', values: '1x8 0 stale'}
      - {series: 'rescind_ready{job="orders",instance="stopping"}', values: '1x9 stale'}
      - {series: 'rescind_revocations_pending{job="orders",instance="stopping"}', values: '0x9 stale'}
      - {series: 'rescind_store_check_waits_total{job="orders",instance="stopping"}', values: '0x9 stale'}
      - {series: 'rescind_next_request_guaranteed{job="orders",instance="starting"}', values: '0x16 1x16'}
      - {series: 'rescind_ready{job="orders",instance="starting"}', values: '0x15 1x17'}
      - {series: 'rescind_revocations_pending{job="orders",instance="starting"}', values: '0x32'}
      - {series: 'rescind_store_check_waits_total{job="orders",instance="starting"}', values: '0x32'}
      - {series: 'rescind_next_request_guaranteed{job="orders",instance="below-a-disk"}', values: '0x32'}
      - {series: 'rescind_ready{job="orders",instance="below-a-disk"}', values: '1x32'}
      - {series: 'rescind_revocations_pending{job="orders",instance="below-a-disk"}', values: '0x32'}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="RescindNextRequestNotGuaranteed", alertstate="firing"}[8m])
        eval_time: 8m
        exp_samples: []
  - name: RescindMembersInconsistent fires
    interval: 15s
    input_series:
      - {series: 'rescind_members{job="rescind",instance="a",state="alive"}', values: '1x60'}
      - {series: 'rescind_members{job="rescind",instance="b",state="alive"}', values: '1x60'}
      - {series: 'rescind_members{job="rescind",instance="c",state="alive"}', values: '0x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindMembersInconsistent", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{}', value: 3}]
  - name: RescindMembersInconsistent is silent
    interval: 15s
    input_series:
      - {series: 'rescind_members{job="rescind",instance="a",state="alive"}', values: '2x60'}
      - {series: 'rescind_members{job="rescind",instance="b",state="alive"}', values: '2x60'}
      - {series: 'rescind_members{job="rescind",instance="c",state="alive"}', values: '1x8 2x52'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindMembersInconsistent", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: RescindMemberUnreachable fires
    interval: 15s
    input_series:
      - {series: 'rescind_members{job="rescind",instance="a",state="unreachable"}', values: '1x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindMemberUnreachable", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindMemberUnreachable is silent
    interval: 15s
    input_series:
      - {series: 'rescind_members{job="rescind",instance="a",state="unreachable"}', values: '0x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindMemberUnreachable", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: RescindDigestsDiverge fires
    interval: 15s
    input_series:
      - {series: 'rescind_records_reconciled_total{job="rescind",instance="a"}', values: '0+1x240'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindDigestsDiverge", alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindDigestsDiverge is silent
    interval: 15s
    input_series:
      - {series: 'rescind_records_reconciled_total{job="rescind",instance="a"}', values: '0x4 5x240'}
      - {series: 'rescind_reconciliations_total{job="rescind",instance="a",outcome="different"}', values: '0+1x480'}
      - {series: 'rescind_reconciliations_total{job="rescind",instance="a",outcome="equal"}', values: '0+1x480'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindDigestsDiverge", alertstate="firing"})
        eval_time: 50m
        exp_samples: []
  - name: RescindMemoryCorrupted fires
    interval: 15s
    input_series:
      - {series: 'rescind_memory_corruptions_total{job="rescind",instance="a"}', values: '0x20 1x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindMemoryCorrupted", alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindMemoryCorrupted is silent
    interval: 15s
    input_series:
      - {series: 'rescind_memory_corruptions_total{job="rescind",instance="a"}', values: '1x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindMemoryCorrupted", alertstate="firing"})
        eval_time: 8m
        exp_samples: []
  - name: RescindDoubleUse fires
    interval: 15s
    input_series:
      - {series: 'rescind_tokens_double_uses_total{job="rescind",instance="a"}', values: '0x10 1x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindDoubleUse", alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindDoubleUse is silent
    interval: 15s
    input_series:
      - {series: 'rescind_tokens_double_uses_total{job="rescind",instance="a"}', values: '3x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindDoubleUse", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
  - name: RescindNearLimit fires
    interval: 15s
    input_series:
      - {series: 'rescind_revocations_used_ratio{job="rescind",instance="a"}', values: '0.85x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindNearLimit", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindNearLimit is silent
    interval: 15s
    input_series:
      - {series: 'rescind_revocations_used_ratio{job="rescind",instance="a"}', values: '0.7x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindNearLimit", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: RescindCallersNearLimit fires
    interval: 15s
    input_series:
      - {series: 'rescind_rate_near_limit_total{job="rescind",instance="a",limit="client"}', values: '0+1x120'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindCallersNearLimit", alertstate="firing"})
        eval_time: 25m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindCallersNearLimit is silent
    interval: 15s
    input_series:
      - {series: 'rescind_rate_near_limit_total{job="rescind",instance="a",limit="client"}', values: '7x120'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindCallersNearLimit", alertstate="firing"})
        eval_time: 25m
        exp_samples: []
  - name: RescindRefuses fires
    interval: 15s
    input_series:
      - {series: 'rescind_revocations_refused_total{job="rescind",instance="a",scope="sid",reason="failed"}', values: '0+1x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindRefuses", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindRefuses is silent
    interval: 15s
    input_series:
      - {series: 'rescind_revocations_refused_total{job="rescind",instance="a",scope="sid",reason="invalid"}', values: '0+1x60'}
      - {series: 'rescind_revocations_refused_total{job="rescind",instance="a",scope="sid",reason="failed"}', values: '7x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindRefuses", alertstate="firing"})
        eval_time: 12m
        exp_samples: []
  - name: RescindConfigInconsistent fires
    interval: 15s
    input_series:
      - {series: 'rescind_config_hash{job="rescind",instance="a"}', values: '20015998343868x80'}
      - {series: 'rescind_config_hash{job="rescind",instance="b"}', values: '20015998343869x80'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindConfigInconsistent", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindConfigInconsistent is silent
    interval: 15s
    input_series:
      - {series: 'rescind_config_hash{job="rescind",instance="a"}', values: '20015998343868x80'}
      - {series: 'rescind_config_hash{job="rescind",instance="b"}', values: '20015998343868x80'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindConfigInconsistent", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: RescindConfigReloadFailed fires
    interval: 15s
    input_series:
      - {series: 'rescind_config_last_reload_successful{job="rescind",instance="a"}', values: '0x40'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindConfigReloadFailed", alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindConfigReloadFailed is silent
    interval: 15s
    input_series:
      - {series: 'rescind_config_last_reload_successful{job="rescind",instance="a"}', values: '0x8 1x40'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindConfigReloadFailed", alertstate="firing"})
        eval_time: 8m
        exp_samples: []
  - name: RescindRestartRequired fires
    interval: 15s
    input_series:
      - {series: 'rescind_config_restart_required{job="rescind",instance="a"}', values: '1x6000'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindRestartRequired", alertstate="firing"})
        eval_time: 25h
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindRestartRequired is silent
    interval: 15s
    input_series:
      - {series: 'rescind_config_restart_required{job="rescind",instance="a"}', values: '0x6000'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindRestartRequired", alertstate="firing"})
        eval_time: 25h
        exp_samples: []
  - name: RescindTransportDown fires
    interval: 15s
    input_series:
      - {series: 'rescind_transport_connected{job="rescind",instance="a",transport="nats"}', values: '0x40'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindTransportDown", alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindTransportDown is silent
    interval: 15s
    input_series:
      - {series: 'rescind_transport_connected{job="rescind",instance="a",transport="nats"}', values: '1x40'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindTransportDown", alertstate="firing"})
        eval_time: 8m
        exp_samples: []
  - name: RescindTransportDown and RescindMembersInconsistent are silent about replicas with a database
    interval: 15s
    input_series:
      - {series: 'rescind_transport_connected{job="rescind",instance="a",transport="gossip"}', values: '0x60'}
      - {series: 'rescind_members{job="rescind",instance="a",state="alive"}', values: '0x60'}
      - {series: 'rescind_members{job="rescind",instance="b",state="alive"}', values: '0x60'}
      - {series: 'rescind_store_check_waits_total{job="rescind",instance="a"}', values: '0x60'}
      - {series: 'rescind_store_check_waits_total{job="rescind",instance="b"}', values: '0x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname=~"RescindTransportDown|RescindMembersInconsistent"})
        eval_time: 12m
        exp_samples: []
  - name: RescindTransportDown is silent about the gossip of the only replica in memory
    interval: 15s
    input_series:
      - {series: 'rescind_transport_connected{job="one",instance="a",transport="gossip"}', values: '0x40'}
      - {series: 'rescind_list_start_timestamp_seconds{job="one",instance="a"}', values: '1x40'}
      - {series: 'rescind_transport_connected{job="two",instance="b",transport="gossip"}', values: '0x40'}
      - {series: 'rescind_list_start_timestamp_seconds{job="two",instance="b"}', values: '1x40'}
      - {series: 'rescind_list_start_timestamp_seconds{job="two",instance="c"}', values: '1x40'}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="RescindTransportDown", alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{job="two"}', value: 1}]
  - name: RescindTransportRefused fires
    interval: 15s
    input_series:
      - {series: 'rescind_transport_logins_refused_total{job="rescind",instance="a",transport="nats"}', values: '0+1x120'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindTransportRefused", alertstate="firing"})
        eval_time: 25m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindTransportRefused is silent about one refusal while a credential is replaced
    interval: 15s
    input_series:
      - {series: 'rescind_transport_logins_refused_total{job="rescind",instance="a",transport="nats"}', values: '0x20 1x100'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindTransportRefused", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: RescindLogoutsSlow fires
    interval: 1m
    input_series:
      - {series: 'rescind_logout_deadlines_missed_total{job="one-logout",instance="a"}', values: '0 1x15'}
      - {series: 'rescind_replicas_unresponsive{job="one-logout",instance="a"}', values: '0 1x15'}
      - {series: 'rescind_logout_deadlines_missed_total{job="in-memory",instance="a"}', values: '0+5x15'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindLogoutsSlow", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{}', value: 2}]
  - name: RescindLogoutsSlow is silent
    interval: 1m
    input_series:
      - {series: 'rescind_logout_deadlines_missed_total{job="autoscaled",instance="a"}', values: '0+5x15'}
      - {series: 'rescind_replicas_unresponsive{job="autoscaled",instance="a"}', values: '0x15'}
      - {series: 'rescind_logout_deadlines_missed_total{job="killed-in-memory",instance="a"}', values: '0 50x15'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindLogoutsSlow", alertstate="firing"})
        eval_time: 12m
        exp_samples: []
  - name: RescindPropagationSlow fires
    interval: 15s
    input_series:
      - {series: 'rescind_propagation_seconds_bucket{job="rescind",instance="a",le="1"}', values: '0+1x120'}
      - {series: 'rescind_propagation_seconds_bucket{job="rescind",instance="a",le="2.5"}', values: '0+2x120'}
      - {series: 'rescind_propagation_seconds_bucket{job="rescind",instance="a",le="+Inf"}', values: '0+2x120'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindPropagationSlow", alertstate="firing"})
        eval_time: 25m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindPropagationSlow is silent
    interval: 15s
    input_series:
      - {series: 'rescind_propagation_seconds_bucket{job="rescind",instance="a",le="1"}', values: '0+2x120'}
      - {series: 'rescind_propagation_seconds_bucket{job="rescind",instance="a",le="2.5"}', values: '0+2x120'}
      - {series: 'rescind_propagation_seconds_bucket{job="rescind",instance="a",le="+Inf"}', values: '0+2x120'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindPropagationSlow", alertstate="firing"})
        eval_time: 25m
        exp_samples: []
  - name: RescindClockSkew fires
    interval: 15s
    input_series:
      - {series: 'rescind_clock_skew_seconds{job="rescind",instance="a",peer="b"}', values: '-12x40'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindClockSkew", alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindClockSkew is silent
    interval: 15s
    input_series:
      - {series: 'rescind_clock_skew_seconds{job="rescind",instance="a",peer="b"}', values: '2x40'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindClockSkew", alertstate="firing"})
        eval_time: 8m
        exp_samples: []
  - name: RescindForeignMessages fires
    interval: 15s
    input_series:
      - {series: 'rescind_messages_refused_total{job="rescind",instance="a",reason="foreign"}', values: '0+1x120'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindForeignMessages", alertstate="firing"})
        eval_time: 25m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindForeignMessages is silent
    interval: 15s
    input_series:
      - {series: 'rescind_messages_refused_total{job="rescind",instance="a",reason="foreign"}', values: '5x120'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindForeignMessages", alertstate="firing"})
        eval_time: 25m
        exp_samples: []
  - name: RescindStoreSlow fires
    interval: 15s
    input_series:
      - {series: 'rescind_store_sync_seconds_bucket{job="rescind",instance="a",le="0.5"}', values: '0+1x120'}
      - {series: 'rescind_store_sync_seconds_bucket{job="rescind",instance="a",le="1"}', values: '0+2x120'}
      - {series: 'rescind_store_sync_seconds_bucket{job="rescind",instance="a",le="+Inf"}', values: '0+2x120'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindStoreSlow", alertstate="firing"})
        eval_time: 25m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindStoreSlow is silent
    interval: 15s
    input_series:
      - {series: 'rescind_store_sync_seconds_bucket{job="rescind",instance="a",le="0.5"}', values: '0+2x120'}
      - {series: 'rescind_store_sync_seconds_bucket{job="rescind",instance="a",le="1"}', values: '0+2x120'}
      - {series: 'rescind_store_sync_seconds_bucket{job="rescind",instance="a",le="+Inf"}', values: '0+2x120'}
      - {series: 'rescind_store_slow_operations_total{job="rescind",instance="a"}', values: '1x120'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindStoreSlow", alertstate="firing"})
        eval_time: 25m
        exp_samples: []
  - name: RescindQueueFilling fires
    interval: 15s
    input_series:
      - {series: 'rescind_queue_length{job="rescind",instance="a",queue="inbox"}', values: '900x40'}
      - {series: 'rescind_queue_limit{job="rescind",instance="a",queue="inbox"}', values: '1000x40'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindQueueFilling", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindQueueFilling is silent
    interval: 15s
    input_series:
      - {series: 'rescind_queue_length{job="rescind",instance="a",queue="inbox"}', values: '900x1 10x40'}
      - {series: 'rescind_queue_limit{job="rescind",instance="a",queue="inbox"}', values: '1000x41'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindQueueFilling", alertstate="firing"})
        eval_time: 5m
        exp_samples: []
  - name: RescindMessagesDropped fires
    interval: 15s
    input_series:
      - {series: 'rescind_messages_dropped_total{job="rescind",instance="a"}', values: '0+1x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindMessagesDropped", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindMessagesDropped is silent
    interval: 15s
    input_series:
      - {series: 'rescind_messages_dropped_total{job="rescind",instance="a"}', values: '3x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindMessagesDropped", alertstate="firing"})
        eval_time: 12m
        exp_samples: []
  - name: RescindKeysOld fires
    interval: 15s
    input_series:
      - {series: 'rescind_jwks_age_seconds{job="rescind",instance="a",issuer="i"}', values: 'Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf '}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindKeysOld", alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindKeysOld is silent
    interval: 15s
    input_series:
      - {series: 'rescind_jwks_age_seconds{job="rescind",instance="a",issuer="i"}', values: '600x40'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindKeysOld", alertstate="firing"})
        eval_time: 8m
        exp_samples: []
  - name: RescindCertificateExpires fires
    interval: 15s
    input_series:
      - {series: 'rescind_certificate_expiry_timestamp_seconds{job="rescind",instance="a",file="http.tls-cert-file"}', values: '86400x80'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindCertificateExpires", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindCertificateExpires is silent
    interval: 15s
    input_series:
      - {series: 'rescind_certificate_expiry_timestamp_seconds{job="rescind",instance="a",file="http.tls-cert-file"}', values: '864000x80'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindCertificateExpires", alertstate="firing"})
        eval_time: 15m
        exp_samples: []
  - name: RescindRefreshReuse fires
    interval: 15s
    input_series:
      - {series: 'rescind_refresh_reuses_total{job="rescind",instance="a"}', values: '0x10 1x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindRefreshReuse", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindRefreshReuse is silent
    interval: 15s
    input_series:
      - {series: 'rescind_refresh_reuses_total{job="rescind",instance="a"}', values: '4x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindRefreshReuse", alertstate="firing"})
        eval_time: 5m
        exp_samples: []
  - name: RescindOneTimeUndecided fires
    interval: 15s
    input_series:
      - {series: 'rescind_tokens_consume_refused_total{job="rescind",instance="a",reason="undecided"}', values: '0+1x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindOneTimeUndecided", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindOneTimeUndecided is silent
    interval: 15s
    input_series:
      - {series: 'rescind_tokens_consume_refused_total{job="rescind",instance="a",reason="used"}', values: '0+1x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindOneTimeUndecided", alertstate="firing"})
        eval_time: 12m
        exp_samples: []
  - name: RescindVersionsMixed fires
    interval: 15s
    input_series:
      - {series: 'rescind_build_info{job="rescind",instance="a",version="v1"}', values: '1x300'}
      - {series: 'rescind_build_info{job="rescind",instance="b",version="v2"}', values: '1x300'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindVersionsMixed", alertstate="firing"})
        eval_time: 70m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindVersionsMixed is silent
    interval: 15s
    input_series:
      - {series: 'rescind_build_info{job="rescind",instance="a",version="v1"}', values: '1x300'}
      - {series: 'rescind_build_info{job="rescind",instance="b",version="v1"}', values: '1x300'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindVersionsMixed", alertstate="firing"})
        eval_time: 70m
        exp_samples: []
  - name: RescindDiskFilling fires
    interval: 15s
    input_series:
      - {series: 'rescind_store_free_bytes{job="rescind",instance="a"}', values: '200000000x100'}
      - {series: 'rescind_store_bytes{job="rescind",instance="a"}', values: '100000000x100'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindDiskFilling", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindDiskFilling is silent
    interval: 15s
    input_series:
      - {series: 'rescind_store_free_bytes{job="rescind",instance="a"}', values: '900000000x100'}
      - {series: 'rescind_store_bytes{job="rescind",instance="a"}', values: '100000000x100'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindDiskFilling", alertstate="firing"})
        eval_time: 6m
        exp_samples: []
  - name: RescindStoreErrors fires
    interval: 15s
    input_series:
      - {series: 'rescind_store_background_errors_total{job="rescind",instance="a"}', values: '0x10 1x10'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindStoreErrors", alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindStoreErrors is silent
    interval: 15s
    input_series:
      - {series: 'rescind_store_background_errors_total{job="rescind",instance="a"}', values: '1x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindStoreErrors", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
  - name: RescindOtherProtocol fires
    interval: 15s
    input_series:
      - {series: 'rescind_messages_other_version_total{job="rescind",instance="a"}', values: '0+1x100'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindOtherProtocol", alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindOtherProtocol is silent
    interval: 15s
    input_series:
      - {series: 'rescind_messages_other_version_total{job="rescind",instance="a"}', values: '5x100'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindOtherProtocol", alertstate="firing"})
        eval_time: 8m
        exp_samples: []
  - name: RescindRogueMember fires
    interval: 15s
    input_series:
      - {series: 'rescind_messages_refused_total{job="rescind",instance="a",reason="unsigned"}', values: '0+1x100'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindRogueMember", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindRogueMember is silent
    interval: 15s
    input_series:
      - {series: 'rescind_messages_refused_total{job="rescind",instance="a",reason="unsigned"}', values: '5x100'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindRogueMember", alertstate="firing"})
        eval_time: 12m
        exp_samples: []
  - name: RescindReconnects fires
    interval: 15s
    input_series:
      - {series: 'rescind_transport_reconnects_total{job="rescind",instance="a",transport="nats"}', values: '0+1x100'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindReconnects", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindReconnects is silent
    interval: 15s
    input_series:
      - {series: 'rescind_transport_reconnects_total{job="rescind",instance="a",transport="nats"}', values: '5x100'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindReconnects", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: RescindStatusListsMissing fires
    interval: 15s
    input_series:
      - {series: 'rescind_status_lists_missing{job="rescind",instance="a",issuer="i"}', values: '1x100'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindStatusListsMissing", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindStatusListsMissing is silent
    interval: 15s
    input_series:
      - {series: 'rescind_status_lists_missing{job="rescind",instance="a",issuer="i"}', values: '0x100'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindStatusListsMissing", alertstate="firing"})
        eval_time: 6m
        exp_samples: []
  - name: RescindEventPollsFail fires
    interval: 15s
    input_series:
      - {series: 'rescind_event_poll_age_seconds{job="rescind",instance="a",transmitter="i"}', values: '700x100'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindEventPollsFail", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindEventPollsFail is silent
    interval: 15s
    input_series:
      - {series: 'rescind_event_poll_age_seconds{job="rescind",instance="a",transmitter="i"}', values: '300x100'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindEventPollsFail", alertstate="firing"})
        eval_time: 6m
        exp_samples: []
  - name: RescindEventsNotTaken fires
    interval: 15s
    input_series:
      - {series: 'rescind_events_polled_total{job="rescind",instance="a",transmitter="i",result="kept"}', values: '0x10 1x10'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindEventsNotTaken", alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindEventsNotTaken is silent
    interval: 15s
    input_series:
      - {series: 'rescind_events_polled_total{job="rescind",instance="a",transmitter="i",result="kept"}', values: '1x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindEventsNotTaken", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
  - name: RescindEventsWaiting fires
    interval: 15s
    input_series:
      - {series: 'rescind_events_waiting{job="rescind",instance="a",receiver="r"}', values: '3x100'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindEventsWaiting", alertstate="firing"})
        eval_time: 22m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindEventsWaiting is silent
    interval: 15s
    input_series:
      - {series: 'rescind_events_waiting{job="rescind",instance="a",receiver="r"}', values: '0x50 3x50'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindEventsWaiting", alertstate="firing"})
        eval_time: 22m
        exp_samples: []
  - name: RescindEventsLost fires
    interval: 15s
    input_series:
      - {series: 'rescind_event_deliveries_total{job="rescind",instance="a",receiver="r",result="dropped"}', values: '0x10 1x10'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindEventsLost", alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindEventsLost is silent
    interval: 15s
    input_series:
      - {series: 'rescind_event_deliveries_total{job="rescind",instance="a",receiver="r",result="dropped"}', values: '1x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindEventsLost", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
  - name: RescindTotalRestart fires for half an hour, also beside an unready replica
    interval: 1m
    input_series:
      - {series: 'rescind_list_start_timestamp_seconds{job="api",instance="a"}', values: '1x39 stale'}
      - {series: 'rescind_ready{job="api",instance="a"}', values: '1x39 stale'}
      - {series: 'rescind_list_start_timestamp_seconds{job="api",instance="b"}', values: '_x41 2450x40'}
      - {series: 'rescind_ready{job="api",instance="b"}', values: '_x41 1x40'}
      - {series: 'rescind_list_start_timestamp_seconds{job="api",instance="c"}', values: '_x41 0x40'}
      - {series: 'rescind_ready{job="api",instance="c"}', values: '_x41 0x40'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindTotalRestart", alertstate="firing"})
        eval_time: 39m
        exp_samples: []
      - expr: count(ALERTS{alertname="RescindTotalRestart", alertstate="firing"})
        eval_time: 42m
        exp_samples: [{labels: '{}', value: 1}]
      - expr: count(ALERTS{alertname="RescindTotalRestart", alertstate="firing"})
        eval_time: 72m
        exp_samples: []
  - name: RescindLogoutsUndone fires for half an hour after a total restart before store.empty-until
    interval: 1m
    input_series:
      - {series: 'rescind_list_start_timestamp_seconds{job="api",instance="a"}', values: '0x80'}
      - {series: 'rescind_ready{job="api",instance="a"}', values: '1x40 0 1x38'}
      - {series: 'rescind_state_requests_total{job="api",instance="a"}', values: '0x80'}
      - {series: 'process_start_time_seconds{job="api",instance="a"}', values: '0x40 2450x39'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindLogoutsUndone", alertstate="firing"})
        eval_time: 39m
        exp_samples: []
      - expr: count(ALERTS{alertname="RescindLogoutsUndone", alertstate="firing"})
        eval_time: 41m
        exp_samples: []
      - expr: count(ALERTS{alertname="RescindLogoutsUndone", alertstate="firing"})
        eval_time: 42m
        exp_samples: [{labels: '{}', value: 1}]
      - expr: count(ALERTS{alertname="RescindLogoutsUndone", alertstate="firing"})
        eval_time: 72m
        exp_samples: []
  - name: RescindLogoutsUndone is silent in a rollout, and for a list with a start time
    interval: 1m
    input_series:
      - {series: 'rescind_list_start_timestamp_seconds{job="api",instance="a"}', values: '0x41 stale'}
      - {series: 'rescind_ready{job="api",instance="a"}', values: '1x41 stale'}
      - {series: 'rescind_state_requests_total{job="api",instance="a"}', values: '0x41 stale'}
      - {series: 'process_start_time_seconds{job="api",instance="a"}', values: '0x41 stale'}
      - {series: 'rescind_list_start_timestamp_seconds{job="api",instance="b"}', values: '_x40 0x9'}
      - {series: 'rescind_ready{job="api",instance="b"}', values: '_x40 0 1x8'}
      - {series: 'rescind_state_requests_total{job="api",instance="b"}', values: '_x40 0 1x8'}
      - {series: 'process_start_time_seconds{job="api",instance="b"}', values: '_x40 2390x9'}
      - {series: 'rescind_list_start_timestamp_seconds{job="api",instance="c"}', values: '_x45 2690x4'}
      - {series: 'rescind_ready{job="api",instance="c"}', values: '_x45 1x4'}
      - {series: 'rescind_state_requests_total{job="api",instance="c"}', values: '_x45 0x4'}
      - {series: 'process_start_time_seconds{job="api",instance="c"}', values: '_x45 2685x4'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindLogoutsUndone", alertstate="firing"})
        eval_time: 40m
        exp_samples: []
      - expr: count(ALERTS{alertname="RescindLogoutsUndone", alertstate="firing"})
        eval_time: 42m
        exp_samples: []
      - expr: count(ALERTS{alertname="RescindLogoutsUndone", alertstate="firing"})
        eval_time: 46m
        exp_samples: []
  - name: RescindStartTimesDiffer fires until the lists meet, and is no total restart
    interval: 1m
    input_series:
      - {series: 'rescind_list_start_timestamp_seconds{job="api",instance="a"}', values: '0x50'}
      - {series: 'rescind_ready{job="api",instance="a"}', values: '1x50'}
      - {series: 'rescind_list_start_timestamp_seconds{job="api",instance="b"}', values: '_x41 2450x4 0x4'}
      - {series: 'rescind_ready{job="api",instance="b"}', values: '_x41 1x9'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindStartTimesDiffer", alertstate="firing"})
        eval_time: 42m
        exp_samples: []
      - expr: count(ALERTS{alertname="RescindStartTimesDiffer", alertstate="firing"})
        eval_time: 44m
        exp_samples: [{labels: '{}', value: 1}]
      - expr: count(ALERTS{alertname="RescindTotalRestart", alertstate="firing"})
        eval_time: 44m
        exp_samples: []
      - expr: count(ALERTS{alertname="RescindStartTimesDiffer", alertstate="firing"})
        eval_time: 47m
        exp_samples: []
  - name: RescindListProvisional fires once it lasts
    interval: 1m
    input_series:
      - {series: 'rescind_list_provisional{job="api",instance="a"}', values: '1x20'}
      - {series: 'rescind_list_provisional{job="api",instance="b"}', values: '0x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindListProvisional", alertstate="firing"})
        eval_time: 45s
        exp_samples: []
      - expr: count(ALERTS{alertname="RescindListProvisional", alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindSecretsDiffer fires once it lasts
    interval: 1m
    input_series:
      - {series: 'rescind_token_settings_differ{job="api",instance="a",setting="secret"}', values: '1x20'}
      - {series: 'rescind_token_settings_differ{job="api",instance="b",setting="secret"}', values: '0x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindSecretsDiffer", alertstate="firing"})
        eval_time: 45s
        exp_samples: []
      - expr: count(ALERTS{alertname="RescindSecretsDiffer", alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RescindLifetimesDiffer fires once it lasts
    interval: 1m
    input_series:
      - {series: 'rescind_token_settings_differ{job="api",instance="a",setting="lifetime"}', values: '1x20'}
      - {series: 'rescind_token_settings_differ{job="api",instance="b",setting="lifetime"}', values: '0x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RescindLifetimesDiffer", alertstate="firing"})
        eval_time: 885s
        exp_samples: []
      - expr: count(ALERTS{alertname="RescindLifetimesDiffer", alertstate="firing"})
        eval_time: 16m
        exp_samples: [{labels: '{}', value: 1}]
  - name: A healthy rollout of a new version and lifetime fires no alert
    interval: 1m
    input_series:
      - {series: 'rescind_list_start_timestamp_seconds{job="api",instance="old1"}', values: '1x42 stale'}
      - {series: 'rescind_ready{job="api",instance="old1"}', values: '1x41 0 stale'}
      - {series: 'up{job="api",instance="old1"}', values: '1x42 0 stale'}
      - {series: 'rescind_build_info{job="api",instance="old1",version="v1"}', values: '1x42 stale'}
      - {series: 'rescind_config_hash{job="api",instance="old1"}', values: '7x42 stale'}
      - {series: 'rescind_token_settings_differ{job="api",instance="old1",setting="lifetime"}', values: '0x39 1x2 stale'}
      - {series: 'rescind_members{job="api",instance="old1",state="alive"}', values: '1x39 2x2 stale'}
      - {series: 'rescind_list_start_timestamp_seconds{job="api",instance="old2"}', values: '1x45 stale'}
      - {series: 'rescind_ready{job="api",instance="old2"}', values: '1x44 0 stale'}
      - {series: 'up{job="api",instance="old2"}', values: '1x45 0 stale'}
      - {series: 'rescind_build_info{job="api",instance="old2",version="v1"}', values: '1x45 stale'}
      - {series: 'rescind_config_hash{job="api",instance="old2"}', values: '7x45 stale'}
      - {series: 'rescind_token_settings_differ{job="api",instance="old2",setting="lifetime"}', values: '0x39 1x5 stale'}
      - {series: 'rescind_members{job="api",instance="old2",state="alive"}', values: '1x39 2x5 stale'}
      - {series: 'rescind_list_start_timestamp_seconds{job="api",instance="new1"}', values: '_x40 0 1x25'}
      - {series: 'rescind_ready{job="api",instance="new1"}', values: '_x40 0 1x25'}
      - {series: 'up{job="api",instance="new1"}', values: '_x40 1x26'}
      - {series: 'rescind_build_info{job="api",instance="new1",version="v2"}', values: '_x40 1x26'}
      - {series: 'rescind_config_hash{job="api",instance="new1"}', values: '_x40 8x26'}
      - {series: 'rescind_token_settings_differ{job="api",instance="new1",setting="lifetime"}', values: '_x40 1x5 0x20'}
      - {series: 'rescind_members{job="api",instance="new1",state="alive"}', values: '_x40 2x5 1x20'}
      - {series: 'rescind_list_start_timestamp_seconds{job="api",instance="new2"}', values: '_x43 0 1x25'}
      - {series: 'rescind_ready{job="api",instance="new2"}', values: '_x43 0 1x25'}
      - {series: 'up{job="api",instance="new2"}', values: '_x43 1x26'}
      - {series: 'rescind_build_info{job="api",instance="new2",version="v2"}', values: '_x43 1x26'}
      - {series: 'rescind_config_hash{job="api",instance="new2"}', values: '_x43 8x26'}
      - {series: 'rescind_token_settings_differ{job="api",instance="new2",setting="lifetime"}', values: '_x43 1x2 0x20'}
      - {series: 'rescind_members{job="api",instance="new2",state="alive"}', values: '_x43 2x2 1x20'}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[25m])
        eval_time: 62m
        exp_samples: []
