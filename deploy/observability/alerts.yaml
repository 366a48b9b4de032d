# Alerts of HCP for Prometheus. Each has a section in docs/operators/alerts.md that says
# what to type. alerts_test.yaml shows when they fire.
groups:
  - name: hcp
    rules:
      - alert: HCPDown
        expr: absent(hcp_build_info)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Prometheus cannot scrape any hcpd node
          runbook: docs/operators/alerts.md#hcpdown
      - alert: HCPNodeDown
        expr: up == 0 and on (job, instance) last_over_time(hcp_build_info[7d])
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped by Prometheus"
          runbook: docs/operators/alerts.md#hcpnodedown
      - alert: HCPNodeNotReady
        expr: hcp_member_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not ready to accept requests"
          runbook: docs/operators/alerts.md#hcpnodenotready
      - alert: HCPNodesDisagree
        expr: max(hcp_members) != min(hcp_members)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The nodes disagree on the number of members
          runbook: docs/operators/alerts.md#hcpnodesdisagree
      - alert: HCPClusterDown
        expr: max by (cluster) (hcp_provider_up) * on (cluster) group_left (name) max by (cluster, name) (hcp_cluster_info) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.name }} is unreachable"
          runbook: docs/operators/alerts.md#hcpclusterdown
      - alert: HCPInventoryStale
        expr: min by (cluster) (hcp_provider_inventory_age_seconds) > 600 and on (cluster) max by (cluster) (hcp_provider_up) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No complete inventory scan of {{ $labels.cluster }} for {{ $value | humanizeDuration }}"
          runbook: docs/operators/alerts.md#hcpinventorystale
      - alert: HCPJobOld
        expr: max by (kind) (hcp_job_oldest_age_seconds) > 7200
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A {{ $labels.kind }} job has been unfinished for {{ $value | humanizeDuration }}"
          runbook: docs/operators/alerts.md#hcpjobold
      - alert: HCPJobNeedsAttention
        expr: sum by (kind) (increase(hcp_jobs_attention_total[30m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A {{ $labels.kind }} job left resources that need manual cleanup"
          runbook: docs/operators/alerts.md#hcpjobneedsattention
      # Both a long and a short window: it fires on what goes on, and ends soon after.
      # What callers asked for in vain is no failure.
      - alert: HCPJobsFail
        expr: >-
          sum(rate(hcp_jobs_finished_total{result=~"failed|needs_attention",code!~"NO_CAPACITY|QUOTA_EXCEEDED|CANCELLED"}[1h])) / sum(rate(hcp_jobs_finished_total[1h])) > 0.1
          and sum(rate(hcp_jobs_finished_total{result=~"failed|needs_attention",code!~"NO_CAPACITY|QUOTA_EXCEEDED|CANCELLED"}[5m])) / sum(rate(hcp_jobs_finished_total[5m])) > 0.1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of jobs are failing"
          runbook: docs/operators/alerts.md#hcpjobsfail
      - alert: HCPAPIFails
        expr: >-
          sum(rate(hcp_http_requests_total{status=~"5.."}[30m])) / sum(rate(hcp_http_requests_total[30m])) > 0.05
          and sum(rate(hcp_http_requests_total{status=~"5.."}[5m])) / sum(rate(hcp_http_requests_total[5m])) > 0.05
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of API requests return 5xx"
          runbook: docs/operators/alerts.md#hcpapifails
      - alert: HCPEventsDelayed
        expr: max(hcp_outbox_lag_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Event publishing is delayed by {{ $value | humanizeDuration }}"
          runbook: docs/operators/alerts.md#hcpeventsdelayed
      - alert: HCPLeaseConflicts
        expr: sum(increase(hcp_lease_epoch_conflicts_total[10m])) > 50
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Ownership keeps moving between nodes
          runbook: docs/operators/alerts.md#hcpleaseconflicts
      - alert: HCPAuditNotWritten
        expr: sum(increase(hcp_audit_write_failures_total[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: Audit log writes are failing
          runbook: docs/operators/alerts.md#hcpauditnotwritten
      - alert: HCPActorQuarantined
        expr: sum by (type) (hcp_actors_quarantined) > 0
        labels: {severity: critical}
        annotations:
          summary: "Repeated internal errors quarantined an actor of type {{ $labels.type }}"
          runbook: docs/operators/alerts.md#hcpactorquarantined
      - alert: HCPCertificateEnds
        expr: hcp_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook: docs/operators/alerts.md#hcpcertificateends
