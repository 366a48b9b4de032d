package iac_test

import (
	"fmt"
	"strings"
	"testing"
)

const shareConfig = subnetConfig + `
resource "lotuscloud_share" "files" {
  name         = "files"
  subnet       = lotuscloud_subnet.apps.id
  size_gib     = %d
  access_rules = [{ cidr = "10.0.0.0/16", read_only = %t }]
}
resource "lotuscloud_share_snapshot" "monday" {
  name  = "monday"
  share = lotuscloud_share.files.id
}
`

func TestTerraformShare(t *testing.T) {
	t.Parallel()
	const files = "lotuscloud_share.files"
	w, _, _ := startWithReceiver(t)
	ws := newWorkspace(t, asTenant(w))
	ws.write(fmt.Sprintf(shareConfig, 1, true))
	ws.apply()
	ws.wantPlan(nil)
	if created := ws.state()[files]; created["mount_path"] == nil || created["member_secret"] != nil {
		t.Errorf("the state has %v", created)
	}
	ws.write(fmt.Sprintf(shareConfig, 2, false))
	ws.wantApply(actions{files: "update"})
	ws.write(strings.Replace(fmt.Sprintf(shareConfig, 2, false), "lotuscloud_subnet.apps.id", `"other"`, 1))
	ws.fails("plan", "subnet has changed, which would delete the share files")
	ws.write(fmt.Sprintf(shareConfig, 2, false))
	ws.apply("-destroy")
}
