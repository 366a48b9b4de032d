package main

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
)

const protectedVolume = `apiVersion: hcp/v1
kind: IndependentVolume
metadata: {name: data}
spec: {size_gib: 1, deletion_protection: true}
`

// Such a resource accepts no update, so nothing could disable its protection.
func TestAFailedCreateHasNoDeletionProtection(t *testing.T) {
	n, _ := startTrial(t)
	sim := simctl.NewClient(n.SimURL)
	defer sim.Close()
	for _, c := range []struct {
		manifest, remove string
		failing          simapi.Op
	}{
		{protectedVolume, "volume delete data --yes", simapi.OpPlaceVolume},
		{ordersManifest + "  members: 1\n  deletion_protection: true\n", "datastore delete orders --yes", simapi.OpClone},
	} {
		failCreate := func() {
			if err := sim.Fail(t.Context(), c.failing, "400", 1); err != nil {
				t.Fatal(err)
			}
			n.run(false, c.manifest, "apply -f -", "hypervisor operation failed")
		}
		failCreate()
		n.ok(c.remove)
		failCreate()
		n.run(true, c.manifest, "delete -f - --yes", "deleted")
		failCreate()
		n.run(true, c.manifest, "apply -f -", "its creation failed")

		n.refused(c.remove, "deletion_protected")
		n.run(false, c.manifest, "delete -f - --yes", "deletion protection")
		n.run(true, strings.Replace(c.manifest, "protection: true", "protection: false", 1), "apply -f -")
		n.ok(c.remove)
	}
}
