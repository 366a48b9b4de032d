package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
	"github.com/lotuscloud/hcp/tests/harness"
)

const (
	firstCommit  = "99396fb45746d63f9bc536cf278ce817f7c5b75e"
	secondCommit = "48b4a5add9fc8f3e2c58f8f7bea6e61027fb6ad6"
	thirdCommit  = "a913f4fe448c26d3a0c213e7612c0b05a4c9505a"
)

func TestTheFirstReleaseIsUpgraded(t *testing.T) {
	old := build(t, firstCommit)
	onEachStore(t, func(t *testing.T, store string) {
		i := install(t, old, store)
		i.setUp(t, old)
		checkVM := i.createVM(t, old)
		i.upgrade(t, old, current(t))
		checkVM()
		i.expectNothingLeft(t)
	})
}

func onEachStore(t *testing.T, test func(t *testing.T, store string)) {
	t.Run("SQLite", func(t *testing.T) { test(t, "") })
	t.Run("PostgreSQL", func(t *testing.T) {
		url, err := pgtest.Start(t, pgtest.Options{}).Database()
		must(t, err)
		test(t, url)
	})
}

// setUp follows the first release's page on the first run.
func (i *installation) setUp(t *testing.T, old release) {
	i.operator(t, old, fmt.Sprintf(`
		hcpctl cluster register lab --driver libvirt --endpoint '%s'
		hcpctl zone create lab --region r1 --cluster lab
		hcpctl network create lan --zone lab --cluster lab=default
		hcpctl flavor create small --vcpus 1 --memory-mib 256 --disk-gib 1
		hcpctl image import guest.qcow2 --name guest
		hcpctl org create acme
		hcpctl project create web --org acme
		hcpctl service-account create deploy
		hcpctl role-binding create sa:deploy project-owner --in-project web
		hcpctl service-account create-key deploy --jq .access_key >access.key`, i.host.URI))
	i.tenant(t, old, `hcpctl login --access-key-stdin --context web --project web --server "$SERVER" <access.key`)
}

// createVM creates a guest with data and a snapshot. After the upgrade, check uses it with both releases' hcpctl and deletes it.
func (i *installation) createVM(t *testing.T, old release) (check func()) {
	i.tenant(t, old, `sed 's/^/    /' guest.sh >>vm.yaml; hcpctl apply -f vm.yaml`)
	before := i.askVM(t, old, "db")
	i.tenant(t, old, `hcpctl vm snapshot create db before; hcpctl export vm/db >export.yaml`)
	return func() {
		equal(t, "the guest after the upgrade", i.askVM(t, old, "db"), before)
		for _, r := range []release{old, current(t)} {
			i.tenant(t, r, `
				hcpctl diff -f vm.yaml --detailed-exitcode
				hcpctl diff -f export.yaml --detailed-exitcode
				hcpctl vm describe db; hcpctl job list; hcpctl quota get
				hcpctl vm stop db --force --yes
				hcpctl vm snapshot revert db before --yes
				hcpctl apply -f vm.yaml
				hcpctl vm get db --jq .power | grep -x running || hcpctl vm start db`)
			equal(t, "the data after a revert", i.askVM(t, r, "db").checksum, before.checksum)
		}
		i.tenant(t, old, `hcpctl vm delete db --delete-volumes --now --yes`)
	}
}

func (i *installation) askVM(t *testing.T, r release, name string) answer {
	t.Helper()
	ip := ""
	harness.Eventually(t, patience, name+" has an address", func() string {
		ip = i.tenant(t, r, "hcpctl vm refresh "+name+" >&2; hcpctl vm get "+name+` --jq '.addresses[0].ip // ""'`)
		return map[bool]string{true: "it has none"}[ip == ""]
	})
	return ask(t, i.host.Dial, ip)
}

func (i *installation) expectNothingLeft(t *testing.T) {
	domains, err := i.host.Domains()
	must(t, err)
	equal(t, "the domains on the host", strings.Join(domains, " "), "")
	for _, name := range i.host.Volumes(t) {
		if !strings.Contains(name, "img_") && !strings.Contains(name, "image") {
			t.Errorf("the host still has %s", name)
		}
	}
	equal(t, "the quota in use", i.tenant(t, current(t), "hcpctl quota get --jq '.subjects[].lines[] | select(.used != 0)'"), "")
	i.tenant(t, current(t), "hcpctl quota verify")
	i.operator(t, current(t), "hcpctl audit verify --heads data/audit-heads.jsonl")
	i.awaitHealthy(t, current(t))
}
