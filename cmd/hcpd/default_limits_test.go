package main

import "testing"

// The quota table said unlimited for kinds whose default limit refused the next create.
func TestTheQuotaTableShowsDefaultLimits(t *testing.T) {
	n := newVPCTenant(t)
	n.ok("quota get", `project +vpcs +0 +20 \(default\)`, `project +ssh_keys +0 +1000 \(default\)`,
		`project +volumes +0 +unlimited`, `org +vpcs +0 +unlimited`, `user +vpcs +0 +unlimited`)
	n.ok("quota get -o csv", `project,vpcs,0,20,`)
	n.ok("quota get -o json", `"resource": "vpcs",\s+"limit": "unlimited"`, `"vpcs": 20`)
	n.ok("ops quota set project demo --vpcs 30", `project +vpcs +0 +30 +prj_`)
	n.ok("ops quota set project demo --vpcs unlimited", `project +vpcs +0 +20 \(default\)`)
}
