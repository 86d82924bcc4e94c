# Alert rules for a dcos cluster that is scraped as the job "dcos". Each names the job,
# because an app that is scraped too could export metrics of the same names.
groups:
  - name: dcos-masters
    rules:
      - alert: DcosDown
        expr: up{job="dcos"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The cluster gives no metrics: no master leads or answers, or the token has expired."
          command: "dcos status"
      - alert: DcosMasterDown
        expr: dcos_master_up{job="dcos"} == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Master {{ $labels.hostname }} does not answer."
          command: "dcos status"
      - alert: DcosLeaderChangesOften
        expr: changes(dcos_raft_term{job="dcos"}[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "The masters have held {{ $value }} elections in 15 minutes."
          command: "dcos timeline --kind master"
      - alert: DcosCommitsSlow
        expr: histogram_quantile(0.99, sum by (job, le) (rate(dcos_commit_duration_seconds_bucket{job="dcos"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Commits take up to {{ $value | humanizeDuration }}: check the masters' disks and network."
          command: "dcos doctor"
      - alert: DcosSchedulerSlow
        expr: histogram_quantile(0.99, sum by (job, le) (rate(dcos_scheduler_turn_duration_seconds_bucket{job="dcos"}[5m]))) > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The scheduler's turns take up to {{ $value | humanizeDuration }}: check the leader's CPU."
          command: "dcos status"
      - alert: DcosAPIErrors
        expr: sum by (job) (rate(dcos_api_requests_total{job="dcos", code="5xx"}[5m])) / sum by (job) (rate(dcos_api_requests_total{job="dcos"}[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to the leader fail."
          command: "dcos status"
  - name: dcos-cluster
    rules:
      - alert: DcosProblem
        expr: sum without (severity) (dcos_problem_objects{job="dcos", severity="bad"}) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "A problem of the kind {{ $labels.kind }} has not ended by itself."
          command: "dcos status"
      - alert: DcosWarning
        expr: sum without (severity) (dcos_problem_objects{job="dcos", severity="warn"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A warning of the kind {{ $labels.kind }} has lasted for an hour."
          command: "dcos status"
      - alert: DcosNodesLost
        expr: dcos_nodes{job="dcos", state="lost"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Lost nodes: {{ $value }}."
          command: "dcos timeline --kind node-lost"
      - alert: DcosAlertsUndelivered
        expr: dcos_alert_receiver_failing{job="dcos"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The cluster's own alerts do not reach {{ $labels.receiver }}."
          command: "dcos status"
      - alert: DcosSnapshotsFail
        expr: dcos_snapshot_failing{job="dcos"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The scheduled snapshots of the masters fail."
          command: "dcos status"
      - alert: DcosCAExpires
        expr: dcos_ca_expiry_seconds{job="dcos"} - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The cluster's certificate authority expires in {{ $value | humanizeDuration }}."
          command: "dcos key rotate"
  - name: dcos-apps
    rules:
      - alert: DcosAppCrashing
        expr: max_over_time(dcos_app_crashing{job="dcos"}[5m]) == 1
        labels: {severity: warning}
        annotations:
          summary: "The tasks of {{ $labels.app }} keep ending."
          command: "dcos timeline {{ $labels.app }}"
      - alert: DcosAppDown
        expr: dcos_app_missing_instances{job="dcos"} > 0 and dcos_app_healthy_tasks{job="dcos"} == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.app }} has no healthy instance."
          command: "dcos why {{ $labels.app }}"
      - alert: DcosAppDegraded
        expr: dcos_app_missing_instances{job="dcos"} > 0 and dcos_app_healthy_tasks{job="dcos"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.app }} lacks {{ $value }} of its instances."
          command: "dcos why {{ $labels.app }}"
      - alert: DcosAppErrors
        expr: rate(dcos_app_request_errors_total{job="dcos"}[5m]) / (rate(dcos_app_requests_total{job="dcos"}[5m]) > 0.1) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.app }} fail."
          command: "dcos why {{ $labels.app }}"
      - alert: DcosDeploymentStuck
        expr: time() - dcos_app_deployment_start_time_seconds{job="dcos"} > 3600
        labels: {severity: warning}
        annotations:
          summary: "The deployment of {{ $labels.app }} has run for {{ $value | humanizeDuration }}."
          command: "dcos why {{ $labels.app }}"
      - alert: DcosPlanFailed
        expr: dcos_service_plan_steps{job="dcos", state="failed"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A step of the plan {{ $labels.plan }} of {{ $labels.service }} has failed."
          command: "dcos why {{ $labels.service }}"
