package main

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

const smallVM = " --image tiny --flavor tiny"

func (l *lab) orphans() []v1.ProviderOrphan {
	var list v1.ProviderOrphans
	l.must(json.Unmarshal([]byte(l.ok("GET", "/v1/ops/system/orphans", nil).text), &list))
	return list.Items
}

func (l *lab) orphan(id string) v1.ProviderOrphan {
	all := l.orphans()
	i := slices.IndexFunc(all, func(o v1.ProviderOrphan) bool { return o.ID == id })
	l.require(i >= 0, "%s is not among the orphans %+v", id, all)
	return all[i]
}

// awaitStep waits until the status names that step of the runbook, or none if the reason is empty.
func (l *lab) awaitStep(reason string) {
	var last string
	l.await(fmt.Sprintf("the next step is %q", reason), func() bool {
		var status v1.SystemStatus
		l.must(json.Unmarshal([]byte(l.ok("GET", "/v1/ops/system", nil).text), &status))
		var next v1.RestoreStep
		if status.NextStep != nil {
			next = *status.NextStep
		}
		if next.Reason != last {
			last = next.Reason
			l.t.Logf("the next step is %+v", next)
		}
		return next.Reason == reason
	})
}

// CV4: the member of a newer database was an anonymous orphan, and nothing brought back the database or its archive.
func TestAdoptionBringsBackAProjectWithItsDatabase(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		n.takeBackup()
		empty, p := l.contents(), l.newProject()
		for _, command := range []string{
			"vpc create prod --cidr 10.0.0.0/16", "subnet create db --vpc prod --cidr 10.0.1.0/24 --zone local",
			"security-group create web --vpc prod",
			"security-group-rule create ssh --security-group web --protocol tcp --ports 22 --cidr 10.0.0.0/8",
			"database create orders --engine postgres --subnet db --flavor small --storage-gib 2 --members 1",
			"vm create app --network db --security-group web" + smallVM, "floating-ip create www --vm app",
			"key create disks", "volume create data --size-gib 1 --key disks", "volume attach app data",
		} {
			l.hcpctlOK(p.name, "", command)
		}
		l.hcpctlOK(p.name, "opens-the-door", "secret create token --value-file -")
		tenant := func(command string) string { return strings.TrimSpace(l.hcpctlOK(p.name, "", command).stdout) }
		database, declared, quota := tenant("database get orders --jq .id"), p.declared(), tenant("quota get -o json")
		running := p.settled()

		n.restore()
		l.awaitStep("records_lost")
		isMember := func(o v1.ProviderOrphan) bool {
			return o.Kind == kind.VM && o.Parent == database && o.Provider == "local-sim"
		}
		l.expect(slices.ContainsFunc(l.orphans(), isMember), "no VM is shown as the database's member: %+v", l.orphans())
		o := l.orphan(database)
		l.expect(o.Name == "orders" && o.ProjectName == p.name && o.Owner == "dev@local", "the database is listed as %+v", o)
		listed := l.orphans()
		n.ok("ops system adopt --all --dry-run", "orders", "database-archive", "app")
		l.expect(reflect.DeepEqual(l.orphans(), listed), "the dry run has changed the orphans")

		l.hcpctlOK("", "", "system adopt --yes --project "+p.name)
		l.awaitStep("observe_mode")
		n.resume()
		l.awaitStep("keys_restored")
		n.ok("ops key acknowledge-restore --yes")
		l.awaitStep("")
		l.expect(len(l.orphans()) == 0, "these are still orphans: %+v", l.orphans())
		l.expect(p.declared() == declared, "the project has\n%sand it had\n%s", p.declared(), declared)
		l.expect(tenant("quota get -o json") == quota, "the quota is %s, and it was %s", tenant("quota get -o json"), quota)
		l.expect(reflect.DeepEqual(p.settled(), running), "the providers have changed: %+v", running.differing(p.settled()))
		l.expect(tenant("secret value token") == "opens-the-door", "the secret has lost its value")

		for _, command := range []string{
			"vm stop app", "vm start app", "database-user create reader --database orders", "database update orders --deletion-protection=false",
			"database-user delete reader --yes", "database delete orders --yes", "volume detach app data", "vm delete app --yes --now",
		} {
			l.hcpctlOK(p.name, "", command)
		}
		left := p.settled().without(empty).filter(func(key string) bool { return strings.HasPrefix(key, "machine ") })
		l.expect(len(left) == 0, "the deletes have left %+v", left)
	})
}

func TestAnAdoptionThatIsRefusedChangesNothingAndDoesNotBlockTheRunbook(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		n.ok("vm create web" + smallVM)
		n.takeBackup()
		n.ok("vm delete web --yes --now")
		n.ok("vm create web" + smallVM)
		n.ok("vm create gone" + smallVM)
		web, gone := n.value("vm get web --jq .id"), n.value("vm get gone --jq .id")
		n.restore()

		n.refused("ops system adopt --yes "+web, "--name")
		n.refused("ops system adopt --yes --all "+web, "either")
		n.refused("ops system adopt --yes vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071", "not the ID of an orphan")
		l.expect(strings.Contains(l.orphan(web).Obstacle, "name"), "the list does not say why: %+v", l.orphan(web))
		l.awaitStep("records_lost")
		n.resume()
		l.await("the providers are compared", func() bool { return l.hcpctl("", "", "system orphans").succeeded })
		n.refused("ops system forget --yes --reason test "+gone, "still has")
		n.outOfBand(simapi.OOBRequest{Verb: "delete", VM: gone})
		n.ok("ops system forget --yes --reason test " + gone)
		l.awaitStep("records_refused")

		n.ok("ops system adopt --yes --name newer " + web)
		n.ok("vm get newer -o json", web, `"state": "running"`)
		l.expect(len(l.orphans()) == 0, "these are still orphans: %+v", l.orphans())
	})
}

// DS3: an operator had to know four commands, and the status did not mention running orphans.
func TestWithoutTheLogTheProvidersListAndAdoptTheOrphans(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		n.takeBackup()
		n.ok("vm create app" + smallVM)
		n.ok("volume create data --size-gib 1")
		n.ok("volume attach app data")
		n.ok("bucket create photos")
		n.ok("vpc create prod --cidr 10.0.0.0/16")
		vm, volume, bucket := n.value("vm get app --jq .id"), n.value("volume get data --jq .id"), n.value("bucket get photos --jq .id")
		vpc := n.value("vpc get prod --jq .id")
		l.must(l.stop())
		l.must(os.RemoveAll(l.plane.recoveryDir()))
		l.hcpd("backup", "restore", n.backup, "--replace")
		l.start("--provider.inventory-interval", "100ms", "--provider.drift-interval", "100ms", "--provider.remove-orphans")
		n.readyFile = l.readyFile

		n.await(l.status, "(1 running)")
		l.expect(string(l.orphan(bucket).Project) == l.Project || l.orphan(bucket).ProjectName == l.Project, "%+v", l.orphan(bucket))
		n.refused("ops system adopt --all --yes", "after you have resumed", "project is unknown")
		n.resume()
		l.await("the providers are compared", func() bool { return l.hcpctl("", "", "system orphans").succeeded })
		l.expect(l.contents()[vpc] != nil && l.orphan(vpc).Obstacle != "", "a network was removed while an orphan VM may use it")

		n.refused("ops system adopt --all --yes", "1 adopted")
		n.ok("bucket get photos -o json", bucket)
		l.hcpctlOK("", "", fmt.Sprint("system adopt --yes --project ", l.Project, " ", volume, " ", vm))
		n.ok("volume get "+volume+" -o json", "attached")
		l.await("no orphan is left", func() bool { return len(l.orphans()) == 0 })
		l.awaitStep("")
	})
}
