# Cases for `promtool test rules`. Each alert fires for one instance and not for a healthy one.
rule_files:
  - ../../contrib/prometheus/tpc-coord.rules.yml
evaluation_interval: 1m
tests:
  - name: TpcCoordDown
    interval: 1m
    input_series:
      - series: 'up{job="tpc-coord",instance="bad"}'
        values: '1 0x10'
      - series: 'up{job="tpc-coord",instance="good"}'
        values: '1x10'
      - series: 'up{job="other",instance="bad"}'
        values: '0x10'
    alert_rule_test:
      - eval_time: 2m
        alertname: TpcCoordDown
      - eval_time: 5m
        alertname: TpcCoordDown
        exp_alerts:
          - exp_labels: {job: tpc-coord, instance: bad, severity: critical}
            exp_annotations:
              summary: "The tpc-coord daemon at bad does not respond."
              description: "In-doubt transactions keep their locks until recovery runs."
  - name: TpcCoordTransactionInDoubt
    interval: 1m
    input_series:
      - series: 'tpc_coord_in_doubt_oldest_age_seconds{instance="bad"}'
        values: '0+60x20'
      - series: 'tpc_coord_in_doubt_oldest_age_seconds{instance="good"}'
        values: '2x20'
    alert_rule_test:
      - eval_time: 5m
        alertname: TpcCoordTransactionInDoubt
      - eval_time: 8m
        alertname: TpcCoordTransactionInDoubt
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical}
            exp_annotations:
              summary: "A transaction of bad is in doubt, and began over 5 minutes ago."
              description: "Its participants hold locks. Run tpc-coord list to see the reason."
  - name: TpcCoordMixedOutcome
    interval: 1m
    input_series:
      - series: 'tpc_coord_mixed_transactions{instance="bad"}'
        values: '0 1 1 0 0'
      - series: 'tpc_coord_mixed_transactions{instance="good"}'
        values: '0x4'
    alert_rule_test:
      - eval_time: 4m
        alertname: TpcCoordMixedOutcome
      - eval_time: 2m
        alertname: TpcCoordMixedOutcome
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical}
            exp_annotations:
              summary: "A transaction of bad has a heuristic outcome."
              description: "Find it with tpc-coord list, repair the data, and run tpc-coord forget. Pass --store if the service has one."
  - name: TpcCoordRecoveryFailing
    interval: 1m
    input_series:
      - series: 'tpc_coord_recovery_last_success_timestamp_seconds{instance="bad"}'
        values: '60x30'
      - series: 'tpc_coord_recovery_last_success_timestamp_seconds{instance="good"}'
        values: '0+60x30'
    alert_rule_test:
      - eval_time: 12m
        alertname: TpcCoordRecoveryFailing
      - eval_time: 18m
        alertname: TpcCoordRecoveryFailing
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: "bad has had no successful recovery pass for over 10 minutes."
              description: "A participant or the store is unavailable, or a branch needs an operator. Run tpc-coord orphans."
  - name: TpcCoordLogFailed
    interval: 1m
    input_series:
      - series: 'tpc_coord_log_failed{instance="bad"}'
        values: '0 1x5'
      - series: 'tpc_coord_log_failed{instance="good"}'
        values: '0x5'
    alert_rule_test:
      - eval_time: 0m
        alertname: TpcCoordLogFailed
      - eval_time: 2m
        alertname: TpcCoordLogFailed
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical}
            exp_annotations:
              summary: "bad cannot use its decision log."
              description: "No transaction can commit. See DAMAGED LOGS in tpc-coord-recover(1)."
  - name: TpcCoordStoreFailed
    interval: 1m
    input_series:
      - series: 'tpc_coord_store_failed{instance="bad"}'
        values: '0 1x5'
      - series: 'tpc_coord_store_failed{instance="good"}'
        values: '0 0 0 0 1 0'
    alert_rule_test:
      - eval_time: 2m
        alertname: TpcCoordStoreFailed
      - eval_time: 4m
        alertname: TpcCoordStoreFailed
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical}
            exp_annotations:
              summary: "bad cannot use its store."
              description: "No transaction can commit. The log of the daemon gives the reason."
  - name: TpcCoordStoreErrors
    interval: 1m
    input_series:
      - series: 'tpc_coord_store_errors_total{instance="bad"}'
        values: '0+1x20'
      - series: 'tpc_coord_store_errors_total{instance="good"}'
        values: '0 3x20'
    alert_rule_test:
      - eval_time: 10m
        alertname: TpcCoordStoreErrors
      - eval_time: 18m
        alertname: TpcCoordStoreErrors
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: "Some requests of bad to its store keep failing."
              description: "Transactions are aborted or delayed. The log of the daemon gives the reason."
  - name: TpcCoordSlowDisk
    interval: 1m
    input_series:
      - series: 'tpc_coord_log_fsync_duration_seconds_bucket{instance="bad",le="0.5"}'
        values: '0x30'
      - series: 'tpc_coord_log_fsync_duration_seconds_bucket{instance="bad",le="2.5"}'
        values: '0+10x30'
      - series: 'tpc_coord_log_fsync_duration_seconds_bucket{instance="bad",le="+Inf"}'
        values: '0+10x30'
      - series: 'tpc_coord_log_fsync_duration_seconds_bucket{instance="good",le="0.5"}'
        values: '0+10x30'
      - series: 'tpc_coord_log_fsync_duration_seconds_bucket{instance="good",le="2.5"}'
        values: '0+10x30'
      - series: 'tpc_coord_log_fsync_duration_seconds_bucket{instance="good",le="+Inf"}'
        values: '0+10x30'
    alert_rule_test:
      - eval_time: 5m
        alertname: TpcCoordSlowDisk
      - eval_time: 15m
        alertname: TpcCoordSlowDisk
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: "The log disk of bad is slow."
              description: "Participants hold their locks while a decision is synced."
  - name: TpcCoordCertificateExpiring
    interval: 1m
    input_series:
      - series: 'tpc_coord_tls_expiry_timestamp_seconds{instance="bad",file="cert"}'
        values: '600000x20'
      - series: 'tpc_coord_tls_expiry_timestamp_seconds{instance="good",file="cert"}'
        values: '2000000x20'
      - series: 'tpc_coord_tls_expiry_timestamp_seconds{instance="good",file="crl"}'
        values: '600000x20'
    alert_rule_test:
      - eval_time: 5m
        alertname: TpcCoordCertificateExpiring
      - eval_time: 11m
        alertname: TpcCoordCertificateExpiring
        exp_alerts:
          - exp_labels: {instance: bad, file: cert, severity: warning}
            exp_annotations:
              summary: "The TLS file (cert) of bad is about to expire."
              description: "Renew the file and send SIGHUP."
  - name: TpcCoordReloadFailed
    interval: 1m
    input_series:
      - series: 'tpc_coord_config_last_reload_successful{instance="bad"}'
        values: '1 0x20'
      - series: 'tpc_coord_config_last_reload_successful{instance="good"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 3m
        alertname: TpcCoordReloadFailed
      - eval_time: 7m
        alertname: TpcCoordReloadFailed
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: "bad could not reload its configuration."
              description: "It still uses the old one. Find the error with --check-config."
  - name: TpcCoordRestartRequired
    interval: 1m
    input_series:
      - series: 'tpc_coord_config_restart_required{instance="bad"}'
        values: '1x70'
      - series: 'tpc_coord_config_restart_required{instance="good"}'
        values: '0x70'
    alert_rule_test:
      - eval_time: 30m
        alertname: TpcCoordRestartRequired
      - eval_time: 61m
        alertname: TpcCoordRestartRequired
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: "bad has changed settings that need a restart."
              description: "Its log names the settings."
