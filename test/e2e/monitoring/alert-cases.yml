# For `promtool test rules`. Each alert must fire for the job latchkey-bad, and not for the similar latchkey-ok.
rule_files: [../../../deploy/monitoring/alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'up{job="latchkey-bad",instance="n1"}'
        values: 0x90
      - series: 'up{job="latchkey-ok",instance="n1"}'
        values: 1x90
    alert_rule_test:
      - { alertname: LatchkeyNodeDown, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeyNodeDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1 }
            exp_annotations:
              summary: n1 cannot be scraped
              description: Start the node, or check the scrape token and certificate.

  - interval: 1m
    input_series:
      - series: 'latchkey_has_leader{job="latchkey-bad",instance="n1"}'
        values: 0x90
      - series: 'latchkey_has_leader{job="latchkey-ok",instance="n1"}'
        values: 1x90
    alert_rule_test:
      - { alertname: LatchkeyNoLeader, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeyNoLeader
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: critical, job: latchkey-bad }
            exp_annotations:
              summary: latchkey-bad has no leader
              description: Bring a majority of the voters back with their stores.

  - interval: 1m
    input_series:
      - series: 'latchkey_ready{job="latchkey-bad",instance="n1"}'
        values: 0x90
      - series: 'latchkey_has_leader{job="latchkey-bad",instance="n1"}'
        values: 1x90
      - series: 'latchkey_ready{job="latchkey-ok",instance="n1"}'
        values: 0x90
      - series: 'latchkey_has_leader{job="latchkey-ok",instance="n1"}'
        values: 0x90
    alert_rule_test:
      - { alertname: LatchkeyNodeNotReady, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeyNodeNotReady
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1 }
            exp_annotations:
              summary: n1 is not ready
              description: Run latchkey doctor for the reason.

  - interval: 1m
    input_series:
      - series: 'latchkey_peer_connected{job="latchkey-bad",instance="n1",peer="n2"}'
        values: 0x90
      - series: 'latchkey_peer_connected{job="latchkey-ok",instance="n1",peer="n2"}'
        values: 1x90
    alert_rule_test:
      - { alertname: LatchkeyPeerUnreachable, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeyPeerUnreachable
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1, peer: n2 }
            exp_annotations:
              summary: n1 cannot reach n2
              description: Check that the peer runs, and its peer port, secret and certificate.

  - interval: 1m
    input_series:
      - series: 'latchkey_term{job="latchkey-bad",instance="n1"}'
        values: 1+1x90
      - series: 'latchkey_term{job="latchkey-ok",instance="n1"}'
        values: 90x10 0 90x80
    alert_rule_test:
      - { alertname: LatchkeyFrequentElections, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeyFrequentElections
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad }
            exp_annotations:
              summary: latchkey-bad keeps electing leaders
              description: Check disk latency and CPU, or raise LATCHKEY_ELECTION_TIMEOUT_MS.

  - interval: 1m
    input_series:
      - series: 'latchkey_applied_index{job="latchkey-bad",instance="n1"}'
        values: 0+50x90
      - series: 'latchkey_commit_index{job="latchkey-bad",instance="n1"}'
        values: 100+100x90
      - series: 'latchkey_applied_index{job="latchkey-ok",instance="n1"}'
        values: 0+100x90
      - series: 'latchkey_commit_index{job="latchkey-ok",instance="n1"}'
        values: 100+100x90
    alert_rule_test:
      - { alertname: LatchkeyNodeLagging, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeyNodeLagging
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1 }
            exp_annotations:
              summary: n1 is over two minutes behind
              description: Check the node's disk and network.

  - interval: 1m
    input_series:
      - series: 'latchkey_persist_duration_seconds_bucket{job="latchkey-bad",instance="n1",le="0.1"}'
        values: 0+980x90
      - series: 'latchkey_persist_duration_seconds_bucket{job="latchkey-bad",instance="n1",le="0.5"}'
        values: 0+1000x90
      - series: 'latchkey_persist_duration_seconds_bucket{job="latchkey-bad",instance="n1",le="+Inf"}'
        values: 0+1000x90
      - series: 'latchkey_persist_duration_seconds_bucket{job="latchkey-ok",instance="n1",le="0.1"}'
        values: 0+995x90
      - series: 'latchkey_persist_duration_seconds_bucket{job="latchkey-ok",instance="n1",le="0.5"}'
        values: 0+1000x90
      - series: 'latchkey_persist_duration_seconds_bucket{job="latchkey-ok",instance="n1",le="+Inf"}'
        values: 0+1000x90
    alert_rule_test:
      - { alertname: LatchkeySlowDisk, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeySlowDisk
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1 }
            exp_annotations:
              summary: n1 writes its log slowly
              description: Move the store to a faster or less busy disk.

  - interval: 1m
    input_series:
      - series: 'latchkey_applied_index{job="latchkey-bad",instance="n1"}'
        values: 200000x90
      - series: 'latchkey_checkpoint_index{job="latchkey-bad",instance="n1"}'
        values: 99000x90
      - series: 'latchkey_applied_index{job="latchkey-ok",instance="n1"}'
        values: 200000x90
      - series: 'latchkey_checkpoint_index{job="latchkey-ok",instance="n1"}'
        values: 101000x90
    alert_rule_test:
      - { alertname: LatchkeyCheckpointsBehind, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeyCheckpointsBehind
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1 }
            exp_annotations:
              summary: n1 is behind with checkpoints
              description: Check the store's free space and the node's log.

  # Few entries, of 100 MB a minute: the node would stop in the seventh minute.
  - interval: 1m
    input_series:
      - series: 'latchkey_checkpoint_lag_bytes{job="latchkey-bad",instance="n1"}'
        values: 0+100000000x6
      - series: 'latchkey_checkpoint_lag_bytes{job="latchkey-ok",instance="n1"}'
        values: 130000000x6
    alert_rule_test:
      - { alertname: LatchkeyCheckpointsBehind, eval_time: 2m, exp_alerts: [] }
      - alertname: LatchkeyCheckpointsBehind
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1 }
            exp_annotations:
              summary: n1 is behind with checkpoints
              description: Check the store's free space and the node's log.

  - interval: 1m
    input_series:
      - series: 'latchkey_data_bytes{job="latchkey-bad",instance="n1"}'
        values: 80x90
      - series: 'latchkey_quota_bytes{job="latchkey-bad",instance="n1"}'
        values: 100x90
      - series: 'latchkey_data_bytes{job="latchkey-ok",instance="n1"}'
        values: 80x90
      - series: 'latchkey_quota_bytes{job="latchkey-ok",instance="n1"}'
        values: 0x90
    alert_rule_test:
      - { alertname: LatchkeyQuotaNearlyFull, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeyQuotaNearlyFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad }
            exp_annotations:
              summary: latchkey-bad has used 80% of its quota
              description: Delete keys or raise LATCHKEY_QUOTA_BYTES.

  - interval: 1m
    input_series:
      - series: 'latchkey_data_bytes{job="latchkey-bad",instance="n1"}'
        values: 101x90
      - series: 'latchkey_quota_bytes{job="latchkey-bad",instance="n1"}'
        values: 100x90
      - series: 'latchkey_data_bytes{job="latchkey-ok",instance="n1"}'
        values: 99x90
      - series: 'latchkey_quota_bytes{job="latchkey-ok",instance="n1"}'
        values: 100x90
    alert_rule_test:
      - { alertname: LatchkeyQuotaExceeded, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeyQuotaExceeded
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: critical, job: latchkey-bad }
            exp_annotations:
              summary: latchkey-bad refuses new data
              description: Delete keys or raise LATCHKEY_QUOTA_BYTES.

  - interval: 1m
    input_series:
      - series: 'latchkey_build_info{job="latchkey-bad",instance="n1",version="0.2.0"}'
        values: 1x90
      - series: 'latchkey_build_info{job="latchkey-bad",instance="n1",version="0.2.1"}'
        values: 1x90
      - series: 'latchkey_build_info{job="latchkey-ok",instance="n1",version="0.2.0"}'
        values: 1x30
      - series: 'latchkey_build_info{job="latchkey-ok",instance="n1",version="0.2.1"}'
        values: 1x90
    alert_rule_test:
      - { alertname: LatchkeyVersionSkew, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeyVersionSkew
        eval_time: 61m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad }
            exp_annotations:
              summary: latchkey-bad runs different versions
              description: Finish the upgrade or roll it back.

  - interval: 1m
    input_series:
      - series: 'latchkey_time_seconds{job="latchkey-bad",instance="n1"}'
        values: -2+60x90
      - series: 'latchkey_time_seconds{job="latchkey-ok",instance="n1"}'
        values: 0.5+60x90
    alert_rule_test:
      - { alertname: LatchkeyClockSkew, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeyClockSkew
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1 }
            exp_annotations:
              summary: The clock of n1 is off
              description: Synchronize the clocks with NTP.

  - interval: 1m
    input_series:
      - series: 'latchkey_rejoining{job="latchkey-bad",instance="n1",reason="corrupt"}'
        values: 1x90
      - series: 'latchkey_rejoining{job="latchkey-ok",instance="n1",reason="corrupt"}'
        values: 0x90
    alert_rule_test:
      - { alertname: LatchkeyNodeRejoining, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeyNodeRejoining
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1, reason: corrupt }
            exp_annotations:
              summary: n1 has lost its data (corrupt)
              description: Keep the other nodes running until it has regained its vote.

  - interval: 1m
    input_series:
      - series: 'latchkey_state_hash_mismatches_total{job="latchkey-bad",instance="n1"}'
        values: 0x5 1x80
      - series: 'latchkey_state_hash_mismatches_total{job="latchkey-ok",instance="n1"}'
        values: 1x90
    alert_rule_test:
      - { alertname: LatchkeyStateDiverged, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeyStateDiverged
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: critical, job: latchkey-bad, instance: n1 }
            exp_annotations:
              summary: n1 disagrees with a peer about the data
              description: Take a backup, and check the hardware of the node that rejoins.

  - interval: 1m
    input_series:
      - series: 'latchkey_store_damage_found_total{job="latchkey-bad",instance="n1"}'
        values: 0x5 1x80
      - series: 'latchkey_store_damage_found_total{job="latchkey-ok",instance="n1"}'
        values: 0x90
    alert_rule_test:
      - { alertname: LatchkeyStoreCorrupt, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeyStoreCorrupt
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: critical, job: latchkey-bad, instance: n1 }
            exp_annotations:
              summary: n1 found corruption in its store
              description: Check the hardware.

  - interval: 1m
    input_series:
      - series: 'process_uptime_seconds{job="latchkey-bad",instance="n1"}'
        values: 60 5 65 5 65 5+60x80
      - series: 'process_uptime_seconds{job="latchkey-ok",instance="n1"}'
        values: 60 5+60x80
    alert_rule_test:
      - { alertname: LatchkeyFrequentRestarts, eval_time: 0m, exp_alerts: [] }
      - alertname: LatchkeyFrequentRestarts
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1 }
            exp_annotations:
              summary: n1 keeps restarting
              description: Read the node's log and exit code.

  - interval: 1m
    input_series:
      - series: 'latchkey_warning{job="latchkey-bad",instance="n1",code="CERTIFICATE_EXPIRING"}'
        values: 0x5 1x80
      - series: 'latchkey_warning{job="latchkey-ok",instance="n1",code="STORE_CORRUPT"}'
        values: 1x90
    alert_rule_test:
      - { alertname: LatchkeyCertificateExpiring, eval_time: 8m, exp_alerts: [] }
      - alertname: LatchkeyCertificateExpiring
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1, code: CERTIFICATE_EXPIRING }
            exp_annotations:
              summary: n1 uses a certificate that expires soon
              description: Run "latchkey doctor" to see which file, and replace it.

  - interval: 1m
    input_series:
      - { series: 'latchkey_warning{job="latchkey-bad",instance="n1",code="TLS_FILES_REFUSED"}', values: 0x5 1x80 }
      - { series: 'latchkey_warning{job="latchkey-bad",instance="n1",code="TRUST_FILE_REFUSED"}', values: 0x5 1x80 }
      - { series: 'latchkey_warning{job="latchkey-bad",instance="n1",code="ISSUER_UNREACHABLE"}', values: 0x5 1x80 }
      - { series: 'latchkey_warning{job="latchkey-bad",instance="n1",code="NO_AUTHENTICATION"}', values: 0x5 1x80 }
      - { series: 'latchkey_warning{job="latchkey-bad",instance="n1",code="STORE_FAILING"}', values: 0x5 1x80 }
      - { series: 'latchkey_warning{job="latchkey-bad",instance="n1",code="SECRETS_UNREADABLE"}', values: 0x5 1x80 }
      - { series: 'latchkey_warning{job="latchkey-bad",instance="n1",code="ENCRYPTION_KEYS_DIFFER"}', values: 0x5 1x80 }
      - { series: 'latchkey_warning{job="latchkey-bad",instance="n1",code="SECRET_FILE_LOST"}', values: 0x5 1x80 }
    alert_rule_test:
      - { alertname: LatchkeyTlsFilesRefused, eval_time: 6m, exp_alerts: [] }
      - alertname: LatchkeyTlsFilesRefused
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1, code: TLS_FILES_REFUSED }
            exp_annotations:
              summary: n1 has TLS files that do not work
              description: Run "latchkey doctor" to see why, and replace them before the node restarts.
      - { alertname: LatchkeyTrustFileRefused, eval_time: 6m, exp_alerts: [] }
      - alertname: LatchkeyTrustFileRefused
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1, code: TRUST_FILE_REFUSED }
            exp_annotations:
              summary: n1 has an invalid trust file
              description: Run "latchkey doctor" to see why, and correct it before the node restarts.
      - { alertname: LatchkeyIssuerUnreachable, eval_time: 6m, exp_alerts: [] }
      - alertname: LatchkeyIssuerUnreachable
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1, code: ISSUER_UNREACHABLE }
            exp_annotations:
              summary: n1 cannot fetch the keys of an issuer
              description: New clients may fail to sign in. Run "latchkey doctor" to see why.
      - { alertname: LatchkeyNoAuthentication, eval_time: 6m, exp_alerts: [] }
      - alertname: LatchkeyNoAuthentication
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1, code: NO_AUTHENTICATION }
            exp_annotations:
              summary: n1 is open to anyone who can reach it
              description: Give each client a token, then run "latchkey auth enable".
      - { alertname: LatchkeyStoreFailing, eval_time: 6m, exp_alerts: [] }
      - alertname: LatchkeyStoreFailing
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: critical, job: latchkey-bad, instance: n1, code: STORE_FAILING }
            exp_annotations:
              summary: n1 cannot write to its store
              description: Check that its database runs and allows writes, and that its disk has space.
      - { alertname: LatchkeySecretsUnreadable, eval_time: 6m, exp_alerts: [] }
      - alertname: LatchkeySecretsUnreadable
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: critical, job: latchkey-bad, instance: n1, code: SECRETS_UNREADABLE }
            exp_annotations:
              summary: n1 cannot decrypt some secret settings
              description: Append the original key to its key file, and restart it.
      - { alertname: LatchkeyEncryptionKeysDiffer, eval_time: 6m, exp_alerts: [] }
      - alertname: LatchkeyEncryptionKeysDiffer
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: warning, job: latchkey-bad, instance: n1, code: ENCRYPTION_KEYS_DIFFER }
            exp_annotations:
              summary: n1 lacks a key that a peer encrypts with
              description: Give every node the same key file.
      - { alertname: LatchkeySecretFileLost, eval_time: 6m, exp_alerts: [] }
      - alertname: LatchkeySecretFileLost
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: critical, job: latchkey-bad, instance: n1, code: SECRET_FILE_LOST }
            exp_annotations:
              summary: n1 has lost a file with a key or secret
              description: Run "latchkey doctor" to see which, and put it back before the node stops.

  - name: problems of locks and settings, which a node without a leader still has after their end
    interval: 1m
    input_series:
      - { series: 'latchkey_has_leader{job="latchkey",instance="n1"}', values: 1x30 }
      - { series: 'latchkey_has_leader{job="latchkey",instance="n2"}', values: 1x11 0x18 }
      - { series: 'latchkey_problem{job="latchkey",instance="n1",kind="lock"}', values: 0x30 }
      - {
          series: 'latchkey_problem{job="latchkey",instance="n1",kind="lock",problem_name="accounts/7"}',
          values: _x5 1x9 stale,
        }
      - { series: 'latchkey_problem{job="latchkey",instance="n1",kind="setting"}', values: 0x4 1x9 0x15 }
      - { series: 'latchkey_problem{job="latchkey",instance="n2",kind="setting"}', values: 0x4 1x25 }
      - { series: 'latchkey_problem{job="latchkey",instance="n1",kind="election"}', values: 0x4 1x9 0x15 }
      - { series: 'latchkey_problem{job="latchkey",instance="n1",kind="once"}', values: 0x4 1x9 0x15 }
    alert_rule_test:
      - { alertname: LatchkeyLeaderNotWorking, eval_time: 6m, exp_alerts: [] }
      - alertname: LatchkeyLeaderNotWorking
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: latchkey }
            exp_annotations:
              summary: No leader does the work of an election
              description: Run "latchkey problems" for the instance and the cause.
      - { alertname: LatchkeyRunOnceStuck, eval_time: 6m, exp_alerts: [] }
      - alertname: LatchkeyRunOnceStuck
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: latchkey }
            exp_annotations:
              summary: A task of runOnce does not end, or keeps failing
              description: Run "latchkey problems" for the instance that runs it. If it is long on purpose, add once/<name> to LATCHKEY_LONG_HOLDS.
      - { alertname: LatchkeyLockStuck, eval_time: 6m, exp_alerts: [] }
      - alertname: LatchkeyLockStuck
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: latchkey, problem_name: accounts/7 }
            exp_annotations:
              summary: accounts/7 is not released, and callers wait for it
              description: Run "latchkey problems" for its holder. If the hold is long on purpose, add it to LATCHKEY_LONG_HOLDS.
      - { alertname: LatchkeyLockStuck, eval_time: 20m, exp_alerts: [] }
      - { alertname: LatchkeySettingsNotApplied, eval_time: 6m, exp_alerts: [] }
      - alertname: LatchkeySettingsNotApplied
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: latchkey }
            exp_annotations:
              summary: Running instances do not use the stored settings of a namespace
              description: New instances may fail to start. Run "latchkey problems" for the cause.
      - { alertname: LatchkeySettingsNotApplied, eval_time: 20m, exp_alerts: [] }
