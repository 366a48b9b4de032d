package hcp_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/wiretest"
)

// Commands and answers go between nodes; the rest stands in the bodies of rows.
func TestI10_WhatTheReleaseBeforeWroteIsUnderstood(t *testing.T) {
	wiretest.Check(t, map[string]any{
		"command": hcp.Command{}, "answer": hcp.Answer{},
		"vm": hcp.VM{}, "job": hcp.Job{}, "event": hcp.Event{}, "observed": hcp.Observed{},
		"cluster": hcp.Cluster{}, "reachability": hcp.Reachability{}, "zone": hcp.Zone{}, "flavor": hcp.Flavor{}, "image": hcp.Image{}, "network": hcp.Network{},
		"subject": hcp.Subject{}, "gpu_pool": hcp.GPUPool{}, "gpu": hcp.GPU{},
		"org": hcp.Org{}, "project": hcp.Project{}, "role_binding": hcp.RoleBinding{}, "role": hcp.CustomRole{}, "group": hcp.Group{}, "revoked_token": hcp.RevokedToken{},
		"access_key": hcp.AccessKey{}, "break_glass": hcp.BreakGlass{}, "policy": hcp.Policy{}, "policy_hits": hcp.PolicyHits{}, "placement_group": hcp.PlacementGroup{},
		"reservation": hcp.Reservation{}, "freeze": hcp.Freeze{}, "judged": hcp.Judged{}, "bulk": hcp.Bulk{}, "installation": hcp.Installation{},
		"audit": hcp.AuditRecord{}, "audit_open": hcp.OpenCall{}, "audit_seal": hcp.AuditSeal{}, "audit_cut": hcp.AuditCut{},
	})
}
