# Tests of contrib/prometheus/paxosd.rules.yml, for "promtool test rules". Time starts at 0.
rule_files:
  - ../../contrib/prometheus/paxosd.rules.yml
evaluation_interval: 1m

tests:
  - name: a member that stays down, but not one that restarts or an etcd server
    interval: 1m
    input_series:
      - series: up{job="paxosd", instance="a"}
        values: 0x10
      - series: up{job="paxosd", instance="b"}
        values: 1 1 1 1 0 0 1
      - series: up{job="etcd", instance="c"}
        values: 0x10
    alert_rule_test:
      - alertname: PaxosdMemberDown
        eval_time: 2m
        exp_alerts: []
      - alertname: PaxosdMemberDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: paxosd, instance: a}
            exp_annotations:
              summary: 'a does not respond.'
              description: >-
                Check the process and its log. The cluster needs a majority of its members.

  - name: a link that stays down
    interval: 1m
    input_series:
      - series: etcd_network_active_peers{job="paxosd", instance="a", member="b"}
        values: 0x10
      - series: etcd_network_active_peers{job="paxosd", instance="a", member="c"}
        values: 1x10
    alert_rule_test:
      - alertname: PaxosdPeerUnreachable
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: paxosd, instance: a, member: b}
            exp_annotations:
              summary: 'a has no link to member b.'
              description: 'The "no link" warnings in the log give the reason.'

  - name: a lost quorum, but not an election
    interval: 1m
    input_series:
      - series: etcd_server_has_leader{job="paxosd", instance="a"}
        values: 0x5
      - series: etcd_server_has_leader{job="paxosd", instance="b"}
        values: 1 1 1 0 1
    alert_rule_test:
      - alertname: PaxosdNoLeader
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: paxosd, instance: a}
            exp_annotations:
              summary: 'a has no leader.'
              description: >-
                The member cannot reach a majority, and refuses writes and linearizable reads.

  - name: an election every two minutes, but not a rolling restart
    interval: 1m
    input_series:
      - series: etcd_server_leader_changes_seen_total{job="paxosd", instance="a"}
        values: 0+0.5x30
      - series: etcd_server_leader_changes_seen_total{job="paxosd", instance="b"}
        values: 9x9 10 11 1x20
    alert_rule_test:
      - alertname: PaxosdFrequentElections
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: paxosd, instance: a}
            exp_annotations:
              summary: 'a has seen more than 4 new leaders in 15 minutes.'
              description: >-
                Look for a slow disk, an overloaded host or packet loss, or raise --election.

  - name: 5% of slow syncs, but not 0.5%
    interval: 1m
    input_series:
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="paxosd", instance="a", le="0.25"}
        values: 0+950x20
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="paxosd", instance="a", le="0.5"}
        values: 0+1000x20
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="paxosd", instance="a", le="+Inf"}
        values: 0+1000x20
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="paxosd", instance="b", le="0.25"}
        values: 0+995x20
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="paxosd", instance="b", le="0.5"}
        values: 0+1000x20
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="paxosd", instance="b", le="+Inf"}
        values: 0+1000x20
    alert_rule_test:
      - alertname: PaxosdSlowFsync
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: paxosd, instance: a}
            exp_annotations:
              summary: 'More than 1% of the syncs on a take over 250 ms.'
              description: >-
                Every write waits for a sync. Give the data directory a faster or less busy disk.

  - name: a stalled disk and a full one, but not a brief stall
    interval: 1m
    input_series:
      - series: paxosd_check_failed{job="paxosd", instance="a", check="disk_sync"}
        values: 0 1 1 1
      - series: paxosd_check_failed{job="paxosd", instance="b", check="disk_sync"}
        values: 0 0 0 1
      - series: paxosd_check_failed{job="paxosd", instance="b", check="disk_space"}
        values: 0 0 0 1
    alert_rule_test:
      - alertname: PaxosdDiskStalled
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: paxosd, instance: a, check: disk_sync}
            exp_annotations:
              summary: 'The disk of a does not complete its syncs.'
              description: 'The member is as good as down. Repair its disk before you stop another.'
      - alertname: PaxosdDiskNearlyFull
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: paxosd, instance: b, check: disk_space}
            exp_annotations:
              summary: 'The disk of b is nearly full.'
              description: 'Free some space, or the member will exit when its log has to grow.'

  - name: a store at 90% of its quota, but not one at 70%
    interval: 1m
    input_series:
      - series: etcd_mvcc_db_total_size_in_bytes{job="paxosd", instance="a"}
        values: 900x15
      - series: etcd_mvcc_db_total_size_in_bytes{job="paxosd", instance="b"}
        values: 700x15
      - series: etcd_server_quota_backend_bytes{job="paxosd", instance="a"}
        values: 1000x15
      - series: etcd_server_quota_backend_bytes{job="paxosd", instance="b"}
        values: 1000x15
    alert_rule_test:
      - alertname: PaxosdQuotaNearlyReached
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: paxosd, instance: a}
            exp_annotations:
              summary: 'The store on a uses 90% of its quota.'
              description: 'Delete keys or raise --quota before writes are refused.'

  - name: one alert for a cluster at 90% of its leases, but none for a cluster at 70%
    interval: 1m
    input_series:
      - series: paxosd_store_lease_usage{job="paxosd", instance="a"}
        values: 900x15
      - series: paxosd_store_lease_usage{job="paxosd", instance="b"}
        values: 900x15
      - series: paxosd_store_lease_usage{job="paxosd-test", instance="c"}
        values: 700x15
      - series: paxosd_store_lease_usage_limit{job="paxosd", instance="a"}
        values: 1000x15
      - series: paxosd_store_lease_usage_limit{job="paxosd", instance="b"}
        values: 1000x15
      - series: paxosd_store_lease_usage_limit{job="paxosd-test", instance="c"}
        values: 1000x15
    alert_rule_test:
      - alertname: PaxosdLeasesNearlyExhausted
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: paxosd}
            exp_annotations:
              summary: 'The cluster paxosd uses 90% of its leases.'
              description: 'Shorten --keep-for of once and dcount. See "Leases" in paxosd-api(7).'

  - name: one alert for an alarm that all members report
    interval: 1m
    input_series:
      - series: paxosd_alarm_active{job="paxosd", instance="a", alarm="NOSPACE"}
        values: 0 1
      - series: paxosd_alarm_active{job="paxosd", instance="b", alarm="NOSPACE"}
        values: 0 1
      - series: paxosd_alarm_active{job="paxosd", instance="a", alarm="CORRUPT"}
        values: 0 0
    alert_rule_test:
      - alertname: PaxosdAlarm
        eval_time: 0m
        exp_alerts: []
      - alertname: PaxosdAlarm
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, job: paxosd, alarm: NOSPACE}
            exp_annotations:
              summary: 'The cluster paxosd has a NOSPACE alarm.'
              description: '"paxosctl alarm" names the members. See "alarm" in paxosctl-cluster(1).'

  - name: one alert for a loss that all members report, until it is accepted
    interval: 1m
    input_series:
      - series: paxosd_store_loss_pending{job="paxosd", instance="a"}
        values: 1x5 0
      - series: paxosd_store_loss_pending{job="paxosd", instance="b"}
        values: 1x5 0
    alert_rule_test:
      - alertname: PaxosdLossPending
        eval_time: 4m
        exp_alerts: []
      - alertname: PaxosdLossPending
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: paxosd}
            exp_annotations:
              summary: 'The cluster paxosd was restored, and refuses new jobs.'
              description: 'Follow "After a loss of data" in holdfast-stores(7).'
      - alertname: PaxosdLossPending
        eval_time: 6m
        exp_alerts: []

  - name: a certificate that expires 14 days after the second minute
    interval: 1m
    input_series:
      - series: paxosd_tls_expiry_timestamp_seconds{job="paxosd", instance="a", file="cert"}
        values: 1209720x5
      - series: paxosd_tls_expiry_timestamp_seconds{job="paxosd", instance="a", file="ca"}
        values: 9000000x5
      - series: paxosd_tls_expiry_timestamp_seconds{job="paxosd", instance="a", file="crl"}
        values: 200000x5
    alert_rule_test:
      - alertname: PaxosdCertificateExpiresSoon
        eval_time: 1m
        exp_alerts: []
      - alertname: PaxosdCertificateExpiresSoon
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: paxosd, instance: a, file: cert}
            exp_annotations:
              summary: 'The --tls-cert of a expires within 14 days.'
              description: 'Replace the file and send SIGHUP.'
      - alertname: PaxosdRevocationListExpiresSoon
        eval_time: 3m
        exp_alerts: []

  - name: a revocation list that expires after two minutes
    interval: 1m
    input_series:
      - series: paxosd_tls_expiry_timestamp_seconds{job="paxosd", instance="a", file="crl"}
        values: 120x5
    alert_rule_test:
      - alertname: PaxosdRevocationListExpiresSoon
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warning, job: paxosd, instance: a, file: crl}
            exp_annotations:
              summary: 'The --tls-crl of a expires within a day.'
              description: >-
                Replace the file and send SIGHUP, or all client certificates of its CA will be
                refused.
      - alertname: PaxosdTLSFileExpired
        eval_time: 1m
        exp_alerts: []
      - alertname: PaxosdTLSFileExpired
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: paxosd, instance: a, file: crl}
            exp_annotations:
              summary: 'The --tls-crl of a has expired.'
              description: 'New TLS connections fail. Replace the file and send SIGHUP.'

  - name: a failed reload, but not one that is corrected at once
    interval: 1m
    input_series:
      - series: paxosd_config_last_reload_successful{job="paxosd", instance="a"}
        values: 0x10
      - series: paxosd_config_last_reload_successful{job="paxosd", instance="b"}
        values: 1x4 0 0 1
    alert_rule_test:
      - alertname: PaxosdReloadFailed
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: paxosd, instance: a}
            exp_annotations:
              summary: 'a could not reload its configuration.'
              description: >-
                It runs with the old settings and may not restart. Run "paxosd --check-config".

  - name: a cluster with no member or half of its members, but not one with a majority
    interval: 1m
    input_series:
      - series: up{job="paxosd-lost", instance="a"}
        values: 0x10
      - series: up{job="paxosd-lost", instance="b"}
        values: 0x10
      - series: up{job="paxosd-lost", instance="c"}
        values: 0x10
      - series: up{job="paxosd-half", instance="a"}
        values: 1x10
      - series: up{job="paxosd-half", instance="b"}
        values: 1x10
      - series: up{job="paxosd-half", instance="c"}
        values: 0x10
      - series: up{job="paxosd-half", instance="d"}
        values: 0x10
      - series: up{job="paxosd-ok", instance="a"}
        values: 1x10
      - series: up{job="paxosd-ok", instance="b"}
        values: 1x10
      - series: up{job="paxosd-ok", instance="c"}
        values: 0x10
      - series: up{job="etcd", instance="a"}
        values: 0x10
    alert_rule_test:
      - alertname: PaxosdNoMajority
        eval_time: 0m
        exp_alerts: []
      - alertname: PaxosdNoMajority
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: paxosd-lost}
            exp_annotations:
              summary: 'No majority of the cluster paxosd-lost is up.'
              description: 'The store is unavailable until a majority of the members runs.'
          - exp_labels: {severity: critical, job: paxosd-half}
            exp_annotations:
              summary: 'No majority of the cluster paxosd-half is up.'
              description: 'The store is unavailable until a majority of the members runs.'

  - name: a restart that stays pending
    interval: 1m
    input_series:
      - series: paxosd_config_restart_required{job="paxosd", instance="a"}
        values: 1x70
      - series: paxosd_config_restart_required{job="paxosd", instance="b"}
        values: 1x30 0x39
    alert_rule_test:
      - alertname: PaxosdRestartRequired
        eval_time: 30m
        exp_alerts: []
      - alertname: PaxosdRestartRequired
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, job: paxosd, instance: a}
            exp_annotations:
              summary: 'a has changed settings that need a restart.'
              description: 'Its log names the settings.'

  - name: frequent authentication failures, but not occasional ones
    interval: 1m
    input_series:
      - series: paxosd_auth_failures_total{job="paxosd", instance="a"}
        values: 0+60x20
      - series: paxosd_auth_failures_total{job="paxosd", instance="b"}
        values: 0+1x20
    alert_rule_test:
      - alertname: PaxosdAuthenticationFailures
        eval_time: 5m
        exp_alerts: []
      - alertname: PaxosdAuthenticationFailures
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: paxosd, instance: a}
            exp_annotations:
              summary: 'Clients or peers of a keep failing to authenticate.'
              description: 'The "audit" lines in the log give their addresses and the reasons.'

  - name: a snapshot that fails
    interval: 1m
    input_series:
      - series: paxosd_snapshot_failures_total{job="paxosd", instance="a"}
        values: 0x4 1x5
      - series: paxosd_snapshot_failures_total{job="paxosd", instance="b"}
        values: 0x10
    alert_rule_test:
      - alertname: PaxosdSnapshotFailed
        eval_time: 3m
        exp_alerts: []
      - alertname: PaxosdSnapshotFailed
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: paxosd, instance: a}
            exp_annotations:
              summary: 'a could not write a snapshot.'
              description: 'Its log has the reason. The disk fills up until a snapshot succeeds.'
