# For `promtool test rules`. Each case lists every alert that fires at any time in it.
rule_files: [../../../deploy/monitoring/alerts.yml]
evaluation_interval: 1m
tests:
  - name: a deploy that restarts a and then b
    interval: 1m
    input_series:
      - { series: 'up{job="latchkey",instance="a"}', values: 1x9 0 1x20 }
      - { series: 'up{job="latchkey",instance="b"}', values: 1x12 0 1x17 }
      - { series: 'latchkey_has_leader{job="latchkey",instance="a"}', values: 1x9 stale 0 1x19 }
      - { series: 'latchkey_has_leader{job="latchkey",instance="b"}', values: 1x9 0 1 1 stale 1x17 }
      - { series: 'latchkey_ready{job="latchkey",instance="a"}', values: 1x9 stale 0 1x19 }
      - { series: 'latchkey_ready{job="latchkey",instance="b"}', values: 1x9 0 1 1 stale 1x17 }
      - { series: 'latchkey_standby_active{job="latchkey",instance="a"}', values: 1x9 stale 0 0 1x17 }
      - { series: 'latchkey_standby_active{job="latchkey",instance="b"}', values: 0x10 1 1 stale 0x17 }
      - { series: 'latchkey_standby_tolerated_failures{job="latchkey",instance="a"}', values: 1x8 0 stale _ _ 0 1x16 }
      - { series: 'latchkey_standby_tolerated_failures{job="latchkey",instance="b"}', values: _x11 0 0 stale }
      - { series: 'latchkey_standby_builds{job="latchkey",instance="b"}', values: _x11 2 2 stale }
      - { series: 'latchkey_standby_unlinked_processes{job="latchkey",instance="b"}', values: _x11 1 0 stale }
      - { series: 'latchkey_standby_takeover_size_ratio{job="latchkey",instance="a"}', values: 1x9 stale _ _ 1x17 }
      - { series: 'latchkey_term{job="latchkey",instance="a"}', values: 1x9 stale _ _ 3x17 }
      - { series: 'latchkey_applied_index{job="latchkey",instance="a"}', values: 0+9x9 stale _ _ 120+9x17 }
      - { series: 'latchkey_commit_index{job="latchkey",instance="a"}', values: 0+9x9 stale _ _ 120+9x17 }
      - { series: 'latchkey_commit_index{job="latchkey",instance="b"}', values: _x11 100 110 stale }
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 30m
        exp_samples: []

  - name: the database is down
    interval: 1m
    input_series:
      - { series: 'latchkey_has_leader{job="latchkey",instance="a"}', values: 1x4 0x20 }
      - { series: 'latchkey_has_leader{job="latchkey",instance="b"}', values: 1x4 0x20 }
      - { series: 'latchkey_ready{job="latchkey",instance="a"}', values: 1x4 0x20 }
      - { series: 'latchkey_ready{job="latchkey",instance="b"}', values: 1x4 0x20 }
      - { series: 'latchkey_standby_active{job="latchkey",instance="a"}', values: 1x4 0x20 }
      - { series: 'latchkey_standby_active{job="latchkey",instance="b"}', values: 0x25 }
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="LatchkeyNoLeader"}', value: 1 }]
    alert_rule_test:
      - alertname: LatchkeyNoLeader
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: critical, job: latchkey }
            exp_annotations:
              summary: latchkey has no leader
              description: No process serves. Check the database, and run "latchkey doctor".

  - name: all targets vanish
    interval: 1m
    input_series:
      - { series: 'up{job="latchkey",instance="a"}', values: 1x4 stale }
      - { series: 'latchkey_has_leader{job="latchkey",instance="a"}', values: 1x4 stale }
      - { series: 'latchkey_standby_active{job="latchkey",instance="a"}', values: 1x4 stale }
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="LatchkeyNoProcess"}', value: 1 }]

  - name: the cluster grows to three nodes
    interval: 1m
    input_series:
      - { series: 'latchkey_standby_active{job="latchkey",instance="a"}', values: 1x4 stale }
      - { series: 'latchkey_has_leader{job="latchkey",instance="n1"}', values: 1x30 }
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 20m
        exp_samples: []

  - name: the standby is gone
    interval: 1m
    input_series:
      - { series: 'latchkey_standby_tolerated_failures{job="latchkey",instance="a"}', values: 1x4 0x20 }
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="LatchkeyNoStandby"}', value: 1 }]

  - name: the standby has no link
    interval: 1m
    input_series:
      - { series: 'latchkey_standby_unlinked_processes{job="latchkey",instance="a"}', values: 1x20 }
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="LatchkeyStandbyUnlinked"}', value: 1 }]

  - name: the data is too large
    interval: 1m
    input_series:
      - { series: 'latchkey_standby_takeover_size_ratio{job="latchkey",instance="a"}', values: 1.01x20 }
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="LatchkeyTakeoverTooLarge"}', value: 1 }]

  - name: an upgrade is left unfinished
    interval: 1m
    input_series:
      - { series: 'latchkey_standby_builds{job="latchkey",instance="a"}', values: 2x70 }
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 65m
        exp_samples: [{ labels: '{alertname="LatchkeyVersionSkew"}', value: 1 }]

  - name: a transaction keeps old rows
    interval: 1m
    input_series:
      - { series: 'latchkey_warning{job="latchkey",instance="a",code="STORE_BLOATED"}', values: 1x70 }
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 65m
        exp_samples: [{ labels: '{alertname="LatchkeyStoreBloated"}', value: 1 }]
