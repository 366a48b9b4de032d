package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services"
)

// The keys of routes and archives are in the system project, and a route's bucket is in the tenant's.
func TestABucketAdmitsTheKeyOfItsRouteAndNoOtherPart(t *testing.T) {
	t.Parallel()
	p := newLab(t, func(*webServer) kind.Registry { return services.All() }).newProject()
	run := func(commands ...string) {
		for _, command := range commands {
			p.hcpctlOK(string(p.id), "", command)
		}
	}
	expect := func(want map[string]string) {
		t.Helper()
		for _, b := range bucketsIn(p.contents()) {
			var keys []string
			for _, k := range b.Keys {
				keys = append(keys, map[bool]string{false: "tenant", true: "part"}[k.Project.IsSystem()])
			}
			slices.Sort(keys)
			if name, _, _ := strings.Cut(b.Name, "-"); strings.Join(keys, " ") != want[name] {
				t.Errorf("the bucket %s admits %q, want %q", name, keys, want[name])
			}
		}
	}
	run("vpc create prod --cidr 10.0.0.0/16", "subnet create web --vpc prod --cidr 10.0.1.0/24 --zone local",
		"database create orders --engine postgres --subnet web --flavor small --storage-gib 1 --members 1",
		"bucket create photos", "bucket create invoices", "storage-key create owner",
		"http-load-balancer create web --subnet web", "http-route create photos --load-balancer web --bucket photos")
	expect(map[string]string{"photos": "part tenant", "invoices": "tenant", "backups": "part part"})
	run("http-route delete photos --yes")
	expect(map[string]string{"photos": "tenant", "invoices": "tenant", "backups": "part part"})
}
