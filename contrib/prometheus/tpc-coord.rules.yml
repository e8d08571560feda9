# Prometheus alerting rules for tpc-coord serve and tpc-coord recover --every.
# The name of the scrape job must start with tpc-coord.
groups:
  - name: tpc-coord
    rules:
      - alert: TpcCoordDown
        expr: up{job=~"tpc-coord.*"} == 0
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: "The tpc-coord daemon at {{ $labels.instance }} does not respond."
          description: "In-doubt transactions keep their locks until recovery runs."
      - alert: TpcCoordTransactionInDoubt
        expr: tpc_coord_in_doubt_oldest_age_seconds > 300
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "A transaction of {{ $labels.instance }} is in doubt, and began over 5 minutes ago."
          description: "Its participants hold locks. Run tpc-coord list to see the reason."
      - alert: TpcCoordMixedOutcome
        expr: tpc_coord_mixed_transactions > 0
        labels:
          severity: critical
        annotations:
          summary: "A transaction of {{ $labels.instance }} has a heuristic outcome."
          description: "Find it with tpc-coord list, repair the data, and run tpc-coord forget. Pass --store if the service has one."
      - alert: TpcCoordRecoveryFailing
        expr: time() - tpc_coord_recovery_last_success_timestamp_seconds > 600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has had no successful recovery pass for over 10 minutes."
          description: "A participant or the store is unavailable, or a branch needs an operator. Run tpc-coord orphans."
      - alert: TpcCoordLogFailed
        expr: tpc_coord_log_failed == 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot use its decision log."
          description: "No transaction can commit. See DAMAGED LOGS in tpc-coord-recover(1)."
      - alert: TpcCoordStoreFailed
        expr: tpc_coord_store_failed == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot use its store."
          description: "No transaction can commit. The log of the daemon gives the reason."
      - alert: TpcCoordStoreErrors
        expr: increase(tpc_coord_store_errors_total[5m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Some requests of {{ $labels.instance }} to its store keep failing."
          description: "Transactions are aborted or delayed. The log of the daemon gives the reason."
      - alert: TpcCoordSlowDisk
        expr: histogram_quantile(0.99, rate(tpc_coord_log_fsync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The log disk of {{ $labels.instance }} is slow."
          description: "Participants hold their locks while a decision is synced."
      - alert: TpcCoordCertificateExpiring
        expr: >-
          tpc_coord_tls_expiry_timestamp_seconds{file!="crl"} - time() < 14 * 86400
          or tpc_coord_tls_expiry_timestamp_seconds{file="crl"} - time() < 86400
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The TLS file ({{ $labels.file }}) of {{ $labels.instance }} is about to expire."
          description: "Renew the file and send SIGHUP."
      - alert: TpcCoordReloadFailed
        expr: tpc_coord_config_last_reload_successful == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} could not reload its configuration."
          description: "It still uses the old one. Find the error with --check-config."
      - alert: TpcCoordRestartRequired
        expr: tpc_coord_config_restart_required == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has changed settings that need a restart."
          description: "Its log names the settings."
