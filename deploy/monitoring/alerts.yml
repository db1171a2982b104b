# Prometheus alert rules; see docs/operate/monitoring.md. Each cluster is one job, whose name contains "latchkey".
groups:
  - name: latchkey
    rules:
      - alert: LatchkeyNodeDown
        expr: up{job=~".*latchkey.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot be scraped'
          description: Start the node, or check the scrape token and certificate.

      - alert: LatchkeyNoLeader
        expr: max by (job) (latchkey_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.job }} has no leader'
          description: >-
            {{ if printf "latchkey_standby_active{job=%q}" $labels.job | query -}}
            No process serves. Check the database, and run "latchkey doctor".
            {{- else -}}
            Bring a majority of the voters back with their stores.
            {{- end }}

      # The next four rules apply only to processes with LATCHKEY_STANDBY.
      - alert: LatchkeyNoProcess
        # Service discovery drops the targets of processes that are gone, so `up` cannot tell.
        expr: count by (job) (last_over_time(latchkey_standby_active[1d])) unless on (job) latchkey_has_leader
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No process of {{ $labels.job }} can be scraped'
          description: Start a process, or check the scrape token and certificate.

      - alert: LatchkeyNoStandby
        expr: max by (job) (latchkey_standby_tolerated_failures) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} has no standby that can take over'
          description: Start a second process, or run "latchkey status" for the reason.

      - alert: LatchkeyStandbyUnlinked
        expr: max by (job) (latchkey_standby_unlinked_processes) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'A standby of {{ $labels.job }} cannot reach the active process'
          description: Open the client port between them, or set LATCHKEY_ADVERTISE_ADDRESS.

      - alert: LatchkeyTakeoverTooLarge
        expr: max by (job) (latchkey_standby_takeover_size_ratio) > 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'A takeover in {{ $labels.job }} would make calls wait over 2.5 s'
          description: Delete keys, lower LATCHKEY_HISTORY_REVISIONS, run closer to the database, or grow to three nodes.

      - alert: LatchkeyNodeNotReady
        expr: latchkey_ready == 0 and on (job) max by (job) (latchkey_has_leader) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is not ready'
          description: Run latchkey doctor for the reason.

      - alert: LatchkeyPeerUnreachable
        expr: latchkey_peer_connected == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot reach {{ $labels.peer }}'
          description: Check that the peer runs, and its peer port, secret and certificate.

      - alert: LatchkeyFrequentElections
        expr: max by (job) (changes(latchkey_term[15m])) > 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} keeps electing leaders'
          description: Check disk latency and CPU, or raise LATCHKEY_ELECTION_TIMEOUT_MS.

      - alert: LatchkeyNodeLagging
        expr: latchkey_applied_index < on (job) group_left max by (job) (latchkey_commit_index offset 2m)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is over two minutes behind'
          description: Check the node's disk and network.

      - alert: LatchkeySlowDisk
        expr: histogram_quantile(0.99, rate(latchkey_persist_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} writes its log slowly'
          description: Move the store to a faster or less busy disk.

      - alert: LatchkeyCheckpointsBehind
        # A checkpoint is due after 64 MiB. A node that cannot save it stops serving 512 MiB later, however few entries that is.
        expr: >-
          latchkey_checkpoint_lag_bytes > 192 * 1024 * 1024
          or latchkey_applied_index offset 10m - latchkey_checkpoint_index > 100000
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is behind with checkpoints'
          description: Check the store's free space and the node's log.

      - alert: LatchkeyQuotaNearlyFull
        expr: max by (job) (latchkey_data_bytes / (latchkey_quota_bytes > 0)) >= 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} has used 80% of its quota'
          description: Delete keys or raise LATCHKEY_QUOTA_BYTES.

      - alert: LatchkeyQuotaExceeded
        expr: max by (job) (latchkey_data_bytes / (latchkey_quota_bytes > 0)) >= 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.job }} refuses new data'
          description: Delete keys or raise LATCHKEY_QUOTA_BYTES.

      - alert: LatchkeyVersionSkew
        expr: count by (job) (count by (job, version) (latchkey_build_info)) > 1 or max by (job) (latchkey_standby_builds) > 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} runs different versions'
          description: Finish the upgrade or roll it back.

      - alert: LatchkeyClockSkew
        expr: abs(latchkey_time_seconds - timestamp(latchkey_time_seconds)) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The clock of {{ $labels.instance }} is off'
          description: Synchronize the clocks with NTP.

      - alert: LatchkeyNodeRejoining
        expr: latchkey_rejoining == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has lost its data ({{ $labels.reason }})'
          description: Keep the other nodes running until it has regained its vote.

      - alert: LatchkeyStateDiverged
        expr: increase(latchkey_state_hash_mismatches_total[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} disagrees with a peer about the data'
          description: Take a backup, and check the hardware of the node that rejoins.

      - alert: LatchkeyStoreCorrupt
        expr: increase(latchkey_store_damage_found_total[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} found corruption in its store'
          description: Check the hardware.

      - alert: LatchkeyFrequentRestarts
        expr: resets(process_uptime_seconds{job=~".*latchkey.*"}[1h]) > 2
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} keeps restarting'
          description: Read the node's log and exit code.

      - alert: LatchkeyCertificateExpiring
        expr: latchkey_warning{code="CERTIFICATE_EXPIRING"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} uses a certificate that expires soon'
          description: Run "latchkey doctor" to see which file, and replace it.

      - alert: LatchkeyTlsFilesRefused
        expr: latchkey_warning{code="TLS_FILES_REFUSED"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has TLS files that do not work'
          description: Run "latchkey doctor" to see why, and replace them before the node restarts.

      - alert: LatchkeyTrustFileRefused
        expr: latchkey_warning{code="TRUST_FILE_REFUSED"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has an invalid trust file'
          description: Run "latchkey doctor" to see why, and correct it before the node restarts.

      - alert: LatchkeyIssuerUnreachable
        expr: latchkey_warning{code="ISSUER_UNREACHABLE"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot fetch the keys of an issuer'
          description: New clients may fail to sign in. Run "latchkey doctor" to see why.

      - alert: LatchkeyNoAuthentication
        expr: latchkey_warning{code="NO_AUTHENTICATION"} == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is open to anyone who can reach it'
          description: Give each client a token, then run "latchkey auth enable".

      - alert: LatchkeyStoreFailing
        expr: latchkey_warning{code="STORE_FAILING"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} cannot write to its store'
          description: Check that its database runs and allows writes, and that its disk has space.

      - alert: LatchkeyStoreBloated
        expr: latchkey_warning{code="STORE_BLOATED"} == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot free space in its database'
          description: Run "latchkey doctor" to see which transaction is in the way.

      - alert: LatchkeySecretsUnreadable
        expr: latchkey_warning{code="SECRETS_UNREADABLE"} == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} cannot decrypt some secret settings'
          description: Append the original key to its key file, and restart it.

      - alert: LatchkeyEncryptionKeysDiffer
        expr: latchkey_warning{code="ENCRYPTION_KEYS_DIFFER"} == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} lacks a key that a peer encrypts with'
          description: Give every node the same key file.

      - alert: LatchkeySecretFileLost
        expr: latchkey_warning{code="SECRET_FILE_LOST"} == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has lost a file with a key or secret'
          description: Run "latchkey doctor" to see which, and put it back before the node stops.

      # A node without a leader may still have a problem that has ended.
      - alert: LatchkeyLockStuck
        expr: >-
          max by (job, problem_name) (
            latchkey_problem{kind="lock"} and on (job, instance) latchkey_has_leader == 1
          ) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ or $labels.problem_name "A lock" }} is not released, and callers wait for it'
          description: Run "latchkey problems" for its holder. If the hold is long on purpose, add it to LATCHKEY_LONG_HOLDS.

      - alert: LatchkeyLeaderNotWorking
        expr: >-
          max by (job, problem_name) (
            latchkey_problem{kind="election"} and on (job, instance) latchkey_has_leader == 1
          ) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'No leader does the work of {{ or $labels.problem_name "an election" }}'
          description: Run "latchkey problems" for the instance and the cause.

      - alert: LatchkeyRunOnceStuck
        expr: >-
          max by (job, problem_name) (
            latchkey_problem{kind="once"} and on (job, instance) latchkey_has_leader == 1
          ) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ or $labels.problem_name "A task of runOnce" }} does not end, or keeps failing'
          description: Run "latchkey problems" for the instance that runs it. If it is long on purpose, add once/<name> to LATCHKEY_LONG_HOLDS.

      - alert: LatchkeySettingsNotApplied
        expr: >-
          max by (job, problem_name) (
            latchkey_problem{kind="setting"} and on (job, instance) latchkey_has_leader == 1
          ) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Running instances do not use the stored settings of {{ or $labels.problem_name "a namespace" }}'
          description: New instances may fail to start. Run "latchkey problems" for the cause.

      # The next two rules follow the node that has the newest state. They take the median of two minutes, so that
      # neither a lost scrape nor a moment between two kinds of trouble resets `for`, and a deploy's blips do not add up.
      - alert: LatchkeyJobNeedsAttention
        expr: >-
          quantile_over_time(0.5, (max by (job, job_name) (
            latchkey_job_needs_attention and on (job, instance) topk by (job) (1, latchkey_job_status_revision)
          ))[2m:15s]) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ or $labels.job_name "A cron job" }} needs attention:
            {{- range printf "max by (kind) (max_over_time(latchkey_job_problem{job=%q,job_name=%q}[2m])) > 0" $labels.job $labels.job_name | query | sortByLabel "kind" }}
            {{ .Labels.kind }}{{ end }}
          description: Run "latchkey jobs", and see docs/operate/failed-job.md.

      - alert: LatchkeyPartitionsNotRunning
        # The second half finds hand-overs that never end, although each moment of them looks normal.
        expr: >-
          quantile_over_time(0.5, (max by (job, group_name) (
            latchkey_partition_group_needs_attention and on (job, instance) topk by (job) (1, latchkey_job_status_revision)
          ))[2m:15s]) > 0
          or count_over_time((sum by (job, group_name) (
            latchkey_partitions{state!="running"} and on (job, instance) topk by (job) (1, latchkey_job_status_revision)
          ) > 0)[30m:1m]) >= 28
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ or $labels.group_name "A group" }} has partitions that do not run as they should'
          description: Run "latchkey partitions" for the cause.

      - alert: LatchkeyJobStatusIncomplete
        expr: max by (job) (latchkey_job_status_complete) == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} cannot report on all jobs and partitions'
          description: Their alerts may be missing. Read the nodes' logs, and the limits in docs/reference/metrics.md.
