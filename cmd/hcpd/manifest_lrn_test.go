package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services"
)

func TestAnUnchangedManifestIsRefusedForAnLRNOfAnotherRegion(t *testing.T) {
	t.Parallel()
	n := startWithKinds(t, services.All(), filepath.Join(t.TempDir(), "data"))
	n.ok("vpc create prod --cidr 10.0.0.0/16")
	n.ok("subnet create app --vpc prod --cidr 10.0.1.0/24 --zone local")
	n.ok("security-group create web --vpc prod")
	n.ok("vm create db --image tiny --flavor tiny --network app --security-group web")
	n.ok("volume create data --size-gib 1")
	for _, c := range []struct{ target, kind, name, spec string }{
		{"vpc get prod", "SecurityGroup", "web", "vpc: %q"},
		{"zone get local", "IndependentVolume", "data", "zone: %q"},
		{"image get tiny", "VM", "db", "image: %q, flavor: tiny"},
		{"flavor get tiny", "VM", "db", "image: tiny, flavor: %q"},
		{"subnet get app", "VM", "db", "image: tiny, flavor: tiny, networks: [%q]"},
		{"security-group get web", "VM", "db", "image: tiny, flavor: tiny, security_groups: [%q]"},
		{"vm get db", "BackupSchedule", "of-vm", "vm: %q"},
		{"volume get data", "BackupSchedule", "of-volume", "volume: %q"},
	} {
		lrn := hcp.LRN{Type: strings.Fields(c.target)[0], ID: strings.TrimSpace(n.ok(c.target + " --jq .id"))}
		manifest := func(service, region string) string {
			lrn.Service, lrn.Region = service, region
			return fmt.Sprintf("{apiVersion: hcp/v1, kind: %s, metadata: {name: %s}, spec: {%s}}", c.kind, c.name, fmt.Sprintf(c.spec, lrn))
		}
		service, _ := hcp.LegacyLRNService(lrn.Type)
		n.run(true, manifest(service, "local"), "apply -f -")
		n.run(true, manifest(service, "local"), "diff --detailed-exitcode -f -")
		n.run(false, manifest(service, "mars"), "apply -f -", "wrong service, region or project")
		n.run(false, manifest("dbaas", ""), "delete --yes -f -", "wrong service, region or project")
	}
}
