- alert: HCPBackupsOverdue
  expr: max(hcp:vms_without_recent_backup:max{scheduled="true"}) > 0
  for: 10m
  labels: {severity: warning}
  annotations:
    summary: VMs with a backup schedule have no recent good backup
    runbook: docs/operators/alerts.md#hcpbackupsoverdue
    runbook_url: https://github.com/lotuscloud/hcp/blob/main/docs/operators/alerts.md#hcpbackupsoverdue
