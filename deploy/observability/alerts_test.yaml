# promtool test rules deploy/observability/alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: all is well, and nothing fires
    interval: 1m
    input_series:
      - {series: 'hcp_build_info{instance="a"}', values: '1x180'}
      - {series: 'hcp_member_ready{instance="a"}', values: '1x180'}
      - {series: 'hcp_members{instance="a"}', values: '1x180'}
      - {series: 'hcp_cluster_info{instance="a",cluster="cl_1",name="lab"}', values: '1x180'}
      - {series: 'hcp_provider_up{instance="a",cluster="cl_1"}', values: '1x180'}
      - {series: 'hcp_provider_inventory_age_seconds{instance="a",cluster="cl_1"}', values: '10x180'}
      - {series: 'hcp_job_oldest_age_seconds{instance="a",kind="vm.create"}', values: '5x180'}
      - {series: 'hcp_jobs_attention_total{instance="a",kind="vm.create"}', values: '0x180'}
      - {series: 'hcp_jobs_finished_total{instance="a",kind="vm.create",result="succeeded",code=""}', values: '0+10x180'}
      - {series: 'hcp_jobs_finished_total{instance="a",kind="vm.create",result="failed",code="NO_CAPACITY"}', values: '0+10x180'}
      - {series: 'hcp_http_requests_total{instance="a",status="200"}', values: '0+100x180'}
      - {series: 'hcp_http_requests_total{instance="a",status="503"}', values: '0+1x180'}
      - {series: 'hcp_outbox_lag_seconds{instance="a"}', values: '0x180'}
      - {series: 'hcp_lease_epoch_conflicts_total{instance="a"}', values: '3x180'}
      - {series: 'hcp_audit_write_failures_total{instance="a"}', values: '0x180'}
      - {series: 'hcp_actors_quarantined{instance="a",type="vm"}', values: '0x180'}
      - {series: 'hcp_certificate_expiry_timestamp_seconds{instance="a"}', values: '9000000x180'}
    alert_rule_test:
      - {eval_time: 150m, alertname: HCPDown}
      - {eval_time: 150m, alertname: HCPNodeDown}
      - {eval_time: 150m, alertname: HCPNodeNotReady}
      - {eval_time: 150m, alertname: HCPNodesDisagree}
      - {eval_time: 150m, alertname: HCPClusterDown}
      - {eval_time: 150m, alertname: HCPInventoryStale}
      - {eval_time: 150m, alertname: HCPJobOld}
      - {eval_time: 150m, alertname: HCPJobNeedsAttention}
      - {eval_time: 150m, alertname: HCPJobsFail}
      - {eval_time: 150m, alertname: HCPAPIFails}
      - {eval_time: 150m, alertname: HCPEventsDelayed}
      - {eval_time: 150m, alertname: HCPLeaseConflicts}
      - {eval_time: 150m, alertname: HCPAuditNotWritten}
      - {eval_time: 150m, alertname: HCPActorQuarantined}
      - {eval_time: 150m, alertname: HCPCertificateEnds}
  - name: all goes wrong
    interval: 1m
    input_series:
      - {series: 'hcp_member_ready{instance="a"}', values: '0x180'}
      - {series: 'hcp_member_ready{instance="b"}', values: '1x180'}
      - {series: 'hcp_members{instance="a"}', values: '1x180'}
      - {series: 'hcp_members{instance="b"}', values: '2x180'}
      - {series: 'hcp_cluster_info{instance="a",cluster="cl_1",name="lab"}', values: '1x180'}
      - {series: 'hcp_provider_up{instance="a",cluster="cl_1"}', values: '0x180'}
      - {series: 'hcp_provider_up{instance="a",cluster="cl_2"}', values: '1x180'}
      - {series: 'hcp_provider_inventory_age_seconds{instance="a",cluster="cl_1"}', values: '1200x180'} # away: the alert above says it
      - {series: 'hcp_provider_inventory_age_seconds{instance="a",cluster="cl_2"}', values: '1200x180'}
      - {series: 'hcp_job_oldest_age_seconds{instance="a",kind="vm.create"}', values: '10800x180'}
      - {series: 'hcp_jobs_attention_total{instance="a",kind="vm.delete"}', values: '0x130 1x50'}
      - {series: 'hcp_jobs_finished_total{instance="a",kind="vm.create",result="succeeded",code=""}', values: '0+10x180'}
      - {series: 'hcp_jobs_finished_total{instance="a",kind="vm.create",result="failed",code="PROVIDER_TIMEOUT"}', values: '0+10x180'}
      - {series: 'hcp_http_requests_total{instance="a",status="200"}', values: '0+75x180'}
      - {series: 'hcp_http_requests_total{instance="a",status="503"}', values: '0+25x180'}
      - {series: 'hcp_outbox_lag_seconds{instance="a"}', values: '120x180'}
      - {series: 'hcp_lease_epoch_conflicts_total{instance="a"}', values: '0+30x180'}
      - {series: 'hcp_audit_write_failures_total{instance="a"}', values: '0x145 1x40'}
      - {series: 'hcp_actors_quarantined{instance="a",type="vm"}', values: '1x180'}
      - {series: 'hcp_certificate_expiry_timestamp_seconds{instance="a"}', values: '95400x180'}
    alert_rule_test:
      - eval_time: 150m
        alertname: HCPDown
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "Prometheus cannot scrape any hcpd node", runbook: "docs/operators/alerts.md#hcpdown"}
      - eval_time: 150m
        alertname: HCPNodeNotReady
        exp_alerts:
          - exp_labels: {instance: a, severity: critical}
            exp_annotations: {summary: "a is not ready to accept requests", runbook: "docs/operators/alerts.md#hcpnodenotready"}
      - eval_time: 150m
        alertname: HCPNodesDisagree
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "The nodes disagree on the number of members", runbook: "docs/operators/alerts.md#hcpnodesdisagree"}
      - eval_time: 150m
        alertname: HCPClusterDown
        exp_alerts:
          - exp_labels: {cluster: cl_1, name: lab, severity: critical}
            exp_annotations: {summary: "Cluster lab is unreachable", runbook: "docs/operators/alerts.md#hcpclusterdown"}
      - eval_time: 150m
        alertname: HCPInventoryStale
        exp_alerts:
          - exp_labels: {cluster: cl_2, severity: warning}
            exp_annotations: {summary: "No complete inventory scan of cl_2 for 20m 0s", runbook: "docs/operators/alerts.md#hcpinventorystale"}
      - eval_time: 150m
        alertname: HCPJobOld
        exp_alerts:
          - exp_labels: {kind: vm.create, severity: warning}
            exp_annotations: {summary: "A vm.create job has been unfinished for 3h 0m 0s", runbook: "docs/operators/alerts.md#hcpjobold"}
      - eval_time: 150m
        alertname: HCPJobNeedsAttention
        exp_alerts:
          - exp_labels: {kind: vm.delete, severity: warning}
            exp_annotations: {summary: "A vm.delete job left resources that need manual cleanup", runbook: "docs/operators/alerts.md#hcpjobneedsattention"}
      - eval_time: 150m
        alertname: HCPJobsFail
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "50% of jobs are failing", runbook: "docs/operators/alerts.md#hcpjobsfail"}
      - eval_time: 150m
        alertname: HCPAPIFails
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "25% of API requests return 5xx", runbook: "docs/operators/alerts.md#hcpapifails"}
      - eval_time: 150m
        alertname: HCPEventsDelayed
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "Event publishing is delayed by 2m 0s", runbook: "docs/operators/alerts.md#hcpeventsdelayed"}
      - eval_time: 150m
        alertname: HCPLeaseConflicts
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "Ownership keeps moving between nodes", runbook: "docs/operators/alerts.md#hcpleaseconflicts"}
      - eval_time: 150m
        alertname: HCPAuditNotWritten
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "Audit log writes are failing", runbook: "docs/operators/alerts.md#hcpauditnotwritten"}
      - eval_time: 150m
        alertname: HCPActorQuarantined
        exp_alerts:
          - exp_labels: {type: vm, severity: critical}
            exp_annotations: {summary: "Repeated internal errors quarantined an actor of type vm", runbook: "docs/operators/alerts.md#hcpactorquarantined"}
      - eval_time: 150m
        alertname: HCPCertificateEnds
        exp_alerts:
          - exp_labels: {instance: a, severity: warning}
            exp_annotations: {summary: "The TLS certificate of a expires in 1d 0h 0m 0s", runbook: "docs/operators/alerts.md#hcpcertificateends"}
  - name: one node of two died, and nothing fired
    interval: 1m
    input_series:
      - {series: 'hcp_build_info{instance="a"}', values: '1x60'}
      - {series: 'hcp_build_info{instance="b"}', values: '1x10 stale'}
      - {series: 'up{instance="a"}', values: '1x60'}
      - {series: 'up{instance="b"}', values: '1x10 0x50'}
      - {series: 'up{instance="no hcpd"}', values: '0x60'}
    alert_rule_test:
      - eval_time: 50m
        alertname: HCPNodeDown
        exp_alerts:
          - exp_labels: {severity: critical, instance: b}
            exp_annotations: {summary: "b cannot be scraped by Prometheus", runbook: "docs/operators/alerts.md#hcpnodedown"}
