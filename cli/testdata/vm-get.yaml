id: vm_0193a5b2c4d87e0f9a1b2c3d4e5f6004
lrn: lrn:lotuscloud:compute:home:prj_0193a5b2c4d87e0f9a1b2c3d4e5f6001:vm/vm_0193a5b2c4d87e0f9a1b2c3d4e5f6004
name: broken
project: prj_0193a5b2c4d87e0f9a1b2c3d4e5f6001
zone: local
state: error
lifecycle: error
power: stopped
last_seen:
  power: stopped
  at: "2026-12-01T11:59:00Z"
desired:
  power: ""
reconcile:
  power: report
addresses: []
hostname: ""
image:
  id: img_1
  name: debian-13
  version: "2026.11"
  sha256: ""
flavor:
  id: ""
  name: small
  vcpus: 1
  memory_mib: 512
  disk_gib: 5
snapshots: []
labels: {}
owner: demo-user
description: ""
deletion_protection: false
auto_restart: false
generation: 7
created_at: "2026-12-01T09:00:00Z"
updated_at: "2026-12-01T11:00:00Z"
last_job:
  id: job_1
  kind: vm.create
  state: failed
  error:
    code: NO_CAPACITY
    reason: no_room
    message: no cluster has room for this
    hint: try a smaller flavor or another zone, or ask the operator to add capacity
    retryable: false
conditions:
- type: create_failed
  reason: no_room
  message: no cluster has room for this
  since: "2026-12-01T11:00:00Z"
health: failing
health_reason: job_failed
