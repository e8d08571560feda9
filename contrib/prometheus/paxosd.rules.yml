# Prometheus alerting rules for paxosd. paxosd(1) describes the metrics.
#
# Scrape every member, with one job for each cluster. The job's name must start with "paxosd",
# because etcd exports some of the same metrics:
#
#   rule_files: [paxosd.rules.yml]
#   scrape_configs:
#     - job_name: paxosd
#       static_configs:
#         - targets: ['10.0.0.1:2381', '10.0.0.2:2381', '10.0.0.3:2381']  # the --metrics addresses
groups:
  - name: paxosd
    rules:
      - alert: PaxosdMemberDown
        expr: up{job=~"paxosd.*"} == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} does not respond.'
          description: 'Check the process and its log. The cluster needs a majority of its members.'

      - alert: PaxosdNoMajority
        expr: sum by (job) (up{job=~"paxosd.*"}) <= count by (job) (up{job=~"paxosd.*"}) / 2
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'No majority of the cluster {{ $labels.job }} is up.'
          description: 'The store is unavailable until a majority of the members runs.'

      - alert: PaxosdPeerUnreachable
        expr: etcd_network_active_peers{job=~"paxosd.*"} == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has no link to member {{ $labels.member }}.'
          description: 'The "no link" warnings in the log give the reason.'

      - alert: PaxosdNoLeader
        expr: etcd_server_has_leader{job=~"paxosd.*"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has no leader.'
          description: >-
            The member cannot reach a majority, and refuses writes and linearizable reads.

      - alert: PaxosdFrequentElections
        expr: increase(etcd_server_leader_changes_seen_total{job=~"paxosd.*"}[15m]) > 4
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has seen more than 4 new leaders in 15 minutes.'
          description: >-
            Look for a slow disk, an overloaded host or packet loss, or raise --election.

      - alert: PaxosdSlowFsync
        expr: |
          histogram_quantile(0.99,
            rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~"paxosd.*"}[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'More than 1% of the syncs on {{ $labels.instance }} take over 250 ms.'
          description: >-
            Every write waits for a sync. Give the data directory a faster or less busy disk.

      - alert: PaxosdDiskStalled
        expr: paxosd_check_failed{job=~"paxosd.*", check="disk_sync"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The disk of {{ $labels.instance }} does not complete its syncs.'
          description: 'The member is as good as down. Repair its disk before you stop another.'

      - alert: PaxosdDiskNearlyFull
        expr: paxosd_check_failed{job=~"paxosd.*", check="disk_space"} == 1
        labels:
          severity: critical
        annotations:
          summary: 'The disk of {{ $labels.instance }} is nearly full.'
          description: 'Free some space, or the member will exit when its log has to grow.'

      - alert: PaxosdQuotaNearlyReached
        expr: |
          etcd_mvcc_db_total_size_in_bytes{job=~"paxosd.*"}
            / etcd_server_quota_backend_bytes{job=~"paxosd.*"} > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            The store on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota.
          description: 'Delete keys or raise --quota before writes are refused.'

      - alert: PaxosdLeasesNearlyExhausted
        expr: |
          max without (instance) (paxosd_store_lease_usage{job=~"paxosd.*"}
            / paxosd_store_lease_usage_limit{job=~"paxosd.*"}) > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            The cluster {{ $labels.job }} uses {{ $value | humanizePercentage }} of its leases.
          description: 'Shorten --keep-for of once and dcount. See "Leases" in paxosd-api(7).'

      - alert: PaxosdAlarm
        expr: max without (instance) (paxosd_alarm_active{job=~"paxosd.*"}) == 1
        labels:
          severity: critical
        annotations:
          summary: 'The cluster {{ $labels.job }} has a {{ $labels.alarm }} alarm.'
          description: '"paxosctl alarm" names the members. See "alarm" in paxosctl-cluster(1).'

      - alert: PaxosdLossPending
        expr: max without (instance) (paxosd_store_loss_pending{job=~"paxosd.*"}) == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'The cluster {{ $labels.job }} was restored, and refuses new jobs.'
          description: 'Follow "After a loss of data" in holdfast-stores(7).'

      - alert: PaxosdCertificateExpiresSoon
        expr: |
          paxosd_tls_expiry_timestamp_seconds{job=~"paxosd.*", file=~"cert|ca"} - time()
            < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: 'The --tls-{{ $labels.file }} of {{ $labels.instance }} expires within 14 days.'
          description: 'Replace the file and send SIGHUP.'

      - alert: PaxosdRevocationListExpiresSoon
        expr: paxosd_tls_expiry_timestamp_seconds{job=~"paxosd.*", file="crl"} - time() < 86400
        labels:
          severity: warning
        annotations:
          summary: 'The --tls-crl of {{ $labels.instance }} expires within a day.'
          description: >-
            Replace the file and send SIGHUP, or all client certificates of its CA will be refused.

      - alert: PaxosdTLSFileExpired
        expr: paxosd_tls_expiry_timestamp_seconds{job=~"paxosd.*"} <= time()
        labels:
          severity: critical
        annotations:
          summary: 'The --tls-{{ $labels.file }} of {{ $labels.instance }} has expired.'
          description: 'New TLS connections fail. Replace the file and send SIGHUP.'

      - alert: PaxosdReloadFailed
        expr: paxosd_config_last_reload_successful{job=~"paxosd.*"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} could not reload its configuration.'
          description: >-
            It runs with the old settings and may not restart. Run "paxosd --check-config".

      - alert: PaxosdRestartRequired
        expr: paxosd_config_restart_required{job=~"paxosd.*"} == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has changed settings that need a restart.'
          description: 'Its log names the settings.'

      - alert: PaxosdAuthenticationFailures
        expr: rate(paxosd_auth_failures_total{job=~"paxosd.*"}[5m]) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Clients or peers of {{ $labels.instance }} keep failing to authenticate.'
          description: 'The "audit" lines in the log give their addresses and the reasons.'

      - alert: PaxosdSnapshotFailed
        expr: increase(paxosd_snapshot_failures_total{job=~"paxosd.*"}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} could not write a snapshot.'
          description: 'Its log has the reason. The disk fills up until a snapshot succeeds.'
