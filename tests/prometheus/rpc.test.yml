# Tests of contrib/prometheus/rpc.rules.yml, for "promtool test rules". Time starts at 0.
rule_files:
  - ../../contrib/prometheus/rpc.rules.yml
evaluation_interval: 1m

tests:
  - name: a server that stays down, but not one that restarts
    interval: 1m
    input_series:
      - series: up{job="rpc", instance="a"}
        values: 0x10
      - series: up{job="rpc", instance="b"}
        values: 1 1 1 1 0 0 1
    alert_rule_test:
      - alertname: RpcServerDown
        eval_time: 2m
        exp_alerts: []
      - alertname: RpcServerDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: rpc, instance: a}
            exp_annotations:
              summary: 'a does not respond.'
              description: 'Check the process and its log.'

  - name: a method that often fails or times out, but not one that rarely does
    interval: 1m
    input_series:
      - series: rpc_calls_total{job="rpc", instance="a", method="deploy", outcome="ok"}
        values: 0+6x30
      - series: rpc_calls_total{job="rpc", instance="a", method="deploy", outcome="failed"}
        values: 0+2x30
      - series: rpc_calls_total{job="rpc", instance="a", method="deploy", outcome="timeout"}
        values: 0+2x30
      - series: rpc_calls_total{job="rpc", instance="a", method="count", outcome="ok"}
        values: 0+9x30
      - series: rpc_calls_total{job="rpc", instance="a", method="count", outcome="failed"}
        values: 0+1x30
    alert_rule_test:
      - alertname: RpcCallsFailing
        eval_time: 10m
        exp_alerts: []
      - alertname: RpcCallsFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: rpc, instance: a, method: deploy}
            exp_annotations:
              summary: 'Over 25% of the calls of deploy on a fail.'
              description: 'The "call" lines in the log give the callers and the exit statuses.'

  - name: a single call that the server cannot run
    interval: 1m
    input_series:
      - series: rpc_calls_total{job="rpc", instance="a", method="deploy", outcome="error"}
        values: 0x5 1x10
      - series: rpc_calls_total{job="rpc", instance="b", method="deploy", outcome="denied"}
        values: 0+1x15
    alert_rule_test:
      - alertname: RpcServerErrors
        eval_time: 4m
        exp_alerts: []
      - alertname: RpcServerErrors
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: rpc, instance: a, method: deploy}
            exp_annotations:
              summary: 'a cannot complete calls of deploy.'
              description: >-
                A program is missing, the store has failed, or a call has crashed. See the log.

  - name: a queue that stays nearly full, but not a burst
    interval: 1m
    input_series:
      - series: rpc_queued_calls{job="rpc", instance="a"}
        values: 30x20
      - series: rpc_queued_calls_limit{job="rpc", instance="a"}
        values: 32x20
      - series: rpc_queued_calls{job="rpc", instance="b"}
        values: 0x9 32x3 0x6
      - series: rpc_queued_calls_limit{job="rpc", instance="b"}
        values: 32x20
    alert_rule_test:
      - alertname: RpcQueueNearlyFull
        eval_time: 8m
        exp_alerts: []
      - alertname: RpcQueueNearlyFull
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: rpc, instance: a}
            exp_annotations:
              summary: 'The queue of a is nearly full.'
              description: 'Look for commands that hang, or raise --slots and send SIGHUP.'

  - name: too many jobs or too large records, but not output that can be deleted
    interval: 1m
    input_series:
      - series: rpc_retained_jobs{job="rpc", instance="a"}
        values: 900000x20
      - series: rpc_retained_jobs_limit{job="rpc", instance="a"}
        values: 1000000x20
      - series: rpc_job_disk_required_bytes{job="rpc", instance="b"}
        values: 900x20
      - series: rpc_job_disk_limit_bytes{job="rpc", instance="b"}
        values: 1000x20
      - series: rpc_job_disk_bytes{job="rpc", instance="c"}
        values: 1000x20
      - series: rpc_job_disk_required_bytes{job="rpc", instance="c"}
        values: 100x20
      - series: rpc_job_disk_limit_bytes{job="rpc", instance="c"}
        values: 1000x20
    alert_rule_test:
      - alertname: RpcJobStoreNearlyFull
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: rpc, instance: a}
            exp_annotations:
              summary: 'a has little room for more jobs.'
              description: >-
                At the limit, jobs and calls with a key are refused. Lower --keep-for, or raise
                --job-disk-max if rpc_job_disk_required_bytes is near it, and send SIGHUP.
          - exp_labels: {severity: warning, job: rpc, instance: b}
            exp_annotations:
              summary: 'b has little room for more jobs.'
              description: >-
                At the limit, jobs and calls with a key are refused. Lower --keep-for, or raise
                --job-disk-max if rpc_job_disk_required_bytes is near it, and send SIGHUP.

  - name: continued refusals, but not a burst
    interval: 1m
    input_series:
      - series: rpc_calls_total{job="rpc", instance="a", method="deploy", outcome="busy"}
        values: 0+1x20
      - series: rpc_calls_total{job="rpc", instance="b", method="deploy", outcome="busy"}
        values: 0x9 50x10
    alert_rule_test:
      - alertname: RpcCallsRefused
        eval_time: 8m
        exp_alerts: []
      - alertname: RpcCallsRefused
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: warning, job: rpc, instance: a}
            exp_annotations:
              summary: 'a keeps refusing calls as busy.'
              description: 'Raise --slots, --queue or --per-peer and send SIGHUP, or add a server.'

  - name: frequent authentication failures, but not occasional ones
    interval: 1m
    input_series:
      - series: rpc_auth_failures_total{job="rpc", instance="a"}
        values: 0+30x20
      - series: rpc_auth_failures_total{job="rpc", instance="b"}
        values: 0+1x20
    alert_rule_test:
      - alertname: RpcAuthenticationFailures
        eval_time: 8m
        exp_alerts: []
      - alertname: RpcAuthenticationFailures
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: rpc, instance: a}
            exp_annotations:
              summary: 'Clients of a keep failing to authenticate.'
              description: 'The "audit" lines in the log give their addresses and the reasons.'

  - name: a drain that does not end
    interval: 1m
    input_series:
      - series: rpc_draining{job="rpc", instance="a"}
        values: 1x40
      - series: rpc_draining{job="rpc", instance="b"}
        values: 0x40
    alert_rule_test:
      - alertname: RpcDrainStuck
        eval_time: 20m
        exp_alerts: []
      - alertname: RpcDrainStuck
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: rpc, instance: a}
            exp_annotations:
              summary: 'a has been draining for 30 minutes.'
              description: >-
                It accepts no calls. A second SIGTERM terminates its remaining commands.

  - name: a certificate that comes within 14 days of its expiry
    interval: 1m
    input_series:
      - series: rpc_tls_expiry_timestamp_seconds{job="rpc", instance="a", file="cert"}
        values: 1209900x10
      - series: rpc_tls_expiry_timestamp_seconds{job="rpc", instance="a", file="crl"}
        values: 200000x10
    alert_rule_test:
      - alertname: RpcCertificateExpiresSoon
        eval_time: 2m
        exp_alerts: []
      - alertname: RpcCertificateExpiresSoon
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: rpc, instance: a, file: cert}
            exp_annotations:
              summary: 'The --tls-cert of a expires within 14 days.'
              description: 'Replace the file and send SIGHUP.'

  - name: a revocation list that comes within a day of its expiry
    interval: 1m
    input_series:
      - series: rpc_tls_expiry_timestamp_seconds{job="rpc", instance="a", file="crl"}
        values: 86700x10
    alert_rule_test:
      - alertname: RpcRevocationListExpiresSoon
        eval_time: 2m
        exp_alerts: []
      - alertname: RpcRevocationListExpiresSoon
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: rpc, instance: a, file: crl}
            exp_annotations:
              summary: 'The --tls-crl of a expires within a day.'
              description: >-
                Replace the file and send SIGHUP, or all clients of its CA will be refused.

  - name: a certificate that expires
    interval: 1m
    input_series:
      - series: rpc_tls_expiry_timestamp_seconds{job="rpc", instance="a", file="cert"}
        values: 300x10
    alert_rule_test:
      - alertname: RpcTLSFileExpired
        eval_time: 2m
        exp_alerts: []
      - alertname: RpcTLSFileExpired
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, job: rpc, instance: a, file: cert}
            exp_annotations:
              summary: 'The --tls-cert of a has expired.'
              description: 'New TLS connections fail. Replace the file and send SIGHUP.'

  - name: a failed reload that is not corrected
    interval: 1m
    input_series:
      - series: rpc_config_last_reload_successful{job="rpc", instance="a"}
        values: 0x10
      - series: rpc_config_last_reload_successful{job="rpc", instance="b"}
        values: 0 0 1x8
    alert_rule_test:
      - alertname: RpcReloadFailed
        eval_time: 2m
        exp_alerts: []
      - alertname: RpcReloadFailed
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: rpc, instance: a}
            exp_annotations:
              summary: 'a could not reload its configuration.'
              description: >-
                It runs with the old settings and may not restart. Run "rpc serve --check-config".

  - name: a restart that stays pending
    interval: 1m
    input_series:
      - series: rpc_config_restart_required{job="rpc", instance="a"}
        values: 1x70
      - series: rpc_config_restart_required{job="rpc", instance="b"}
        values: 1x30 0x39
    alert_rule_test:
      - alertname: RpcRestartRequired
        eval_time: 30m
        exp_alerts: []
      - alertname: RpcRestartRequired
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, job: rpc, instance: a}
            exp_annotations:
              summary: 'a has changed settings that need a restart.'
              description: 'Its log names the settings.'
