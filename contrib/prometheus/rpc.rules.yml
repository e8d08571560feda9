# Prometheus alerting rules for rpc serve. rpc-serve(1) describes the metrics.
#
# The job's name must start with "rpc":
#
#   rule_files: [rpc.rules.yml]
#   scrape_configs:
#     - job_name: rpc
#       static_configs:
#         - targets: ['10.0.0.1:9707', '10.0.0.2:9707']  # the --metrics addresses
#
# If a nonzero exit status is a normal answer of a method, exclude that method from RpcCallsFailing.
groups:
  - name: rpc
    rules:
      - alert: RpcServerDown
        expr: up{job=~"rpc.*"} == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} does not respond.'
          description: 'Check the process and its log.'

      - alert: RpcCallsFailing
        expr: |
          sum without (outcome) (rate(rpc_calls_total{outcome=~"failed|timeout"}[10m]))
            / sum without (outcome) (rate(rpc_calls_total[10m])) > 0.25
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Over 25% of the calls of {{ $labels.method }} on {{ $labels.instance }} fail.'
          description: 'The "call" lines in the log give the callers and the exit statuses.'

      - alert: RpcServerErrors
        expr: sum without (outcome) (increase(rpc_calls_total{outcome="error"}[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot complete calls of {{ $labels.method }}.'
          description: >-
            A program is missing, the store has failed, or a call has crashed. See the log.

      - alert: RpcQueueNearlyFull
        expr: rpc_queued_calls / rpc_queued_calls_limit > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The queue of {{ $labels.instance }} is nearly full.'
          description: 'Look for commands that hang, or raise --slots and send SIGHUP.'

      - alert: RpcJobStoreNearlyFull
        expr: |
          rpc_retained_jobs / rpc_retained_jobs_limit > 0.8
            or rpc_job_disk_required_bytes / rpc_job_disk_limit_bytes > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has little room for more jobs.'
          description: >-
            At the limit, jobs and calls with a key are refused. Lower --keep-for, or raise
            --job-disk-max if rpc_job_disk_required_bytes is near it, and send SIGHUP.

      - alert: RpcCallsRefused
        expr: sum without (method, outcome) (rate(rpc_calls_total{outcome="busy"}[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} keeps refusing calls as busy.'
          description: 'Raise --slots, --queue or --per-peer and send SIGHUP, or add a server.'

      - alert: RpcAuthenticationFailures
        expr: rate(rpc_auth_failures_total[5m]) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Clients of {{ $labels.instance }} keep failing to authenticate.'
          description: 'The "audit" lines in the log give their addresses and the reasons.'

      - alert: RpcDrainStuck
        expr: rpc_draining == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has been draining for 30 minutes.'
          description: 'It accepts no calls. A second SIGTERM terminates its remaining commands.'

      - alert: RpcCertificateExpiresSoon
        expr: rpc_tls_expiry_timestamp_seconds{file=~"cert|ca"} - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: 'The --tls-{{ $labels.file }} of {{ $labels.instance }} expires within 14 days.'
          description: 'Replace the file and send SIGHUP.'

      - alert: RpcRevocationListExpiresSoon
        expr: rpc_tls_expiry_timestamp_seconds{file="crl"} - time() < 86400
        labels:
          severity: warning
        annotations:
          summary: 'The --tls-crl of {{ $labels.instance }} expires within a day.'
          description: >-
            Replace the file and send SIGHUP, or all clients of its CA will be refused.

      - alert: RpcTLSFileExpired
        expr: rpc_tls_expiry_timestamp_seconds <= time()
        labels:
          severity: critical
        annotations:
          summary: 'The --tls-{{ $labels.file }} of {{ $labels.instance }} has expired.'
          description: 'New TLS connections fail. Replace the file and send SIGHUP.'

      - alert: RpcReloadFailed
        expr: rpc_config_last_reload_successful == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} could not reload its configuration.'
          description: >-
            It runs with the old settings and may not restart. Run "rpc serve --check-config".

      - alert: RpcRestartRequired
        expr: rpc_config_restart_required == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has changed settings that need a restart.'
          description: 'Its log names the settings.'
