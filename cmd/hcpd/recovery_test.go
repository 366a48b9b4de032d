package main

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	tinyVM       = " --image tiny --flavor tiny --network "
	firstAddress = " --jq .nics[0].address"
)

// createAfterBackup returns the addresses that are in use although the backup does not have them.
func (n *restorable) createAfterBackup() (used []string) {
	n.ok("vpc create prod --cidr 10.0.0.0/16")
	n.ok("subnet create web --vpc prod --cidr 10.0.1.0/24 --zone local")
	n.ok("ops network create back --zone local --cluster local-sim=private --cidr 10.7.0.0/24 --allocation-range 10.7.0.100-10.7.0.200")
	n.ok("dns-zone create shop --domain shop.example.com")
	n.ok("dns-record create old --zone shop --host old --type A --values 192.0.2.10")
	n.ok("dns-record create kept --zone shop --host kept --type A --values 192.0.2.11")
	n.takeBackup()
	n.ok("vm create a" + tinyVM + "web")
	n.ok("vm create n" + tinyVM + "back=auto")
	n.ok("floating-ip create www --vm a")
	n.ok("dns-record delete old --yes")
	return n.addressesOf("a", "n", "www")
}

func (n *restorable) addressesOf(onSubnet, onNetwork, floating string) []string {
	all := []string{
		n.value("vm get " + onSubnet + firstAddress),
		n.value("vm get " + onNetwork + firstAddress),
		n.value("floating-ip get " + floating + " --jq .ip_address"),
	}
	for _, ip := range all {
		n.lab.require(strings.Count(ip, ".") == 3, "%q is no IP address", ip)
	}
	return all
}

func (n *restorable) expectOtherAddresses(used []string) {
	n.ok("vm create b" + tinyVM + "web")
	n.ok("vm create n2" + tinyVM + "back=auto")
	n.ok("floating-ip create mine")
	for _, ip := range n.addressesOf("b", "n2", "mine") {
		n.lab.expect(!slices.Contains(used, ip), "%s was given out twice", ip)
	}
}

func (l *lab) lostRecords() map[string]recovery.Lost {
	all, err := recovery.List(l.t.Context(), l.plane.store)
	l.must(err)
	byName := map[string]recovery.Lost{}
	for _, one := range all {
		switch {
		case one.VM != nil:
			byName[one.VM.Name] = one
		case one.Resource != nil:
			byName[one.Resource.Name] = one
		default:
			byName[one.Record.Name] = one
		}
	}
	return byName
}

// CV2: new VMs and a floating IP got the addresses of running ones, and a deleted DNS record came back.
func TestARestoreGivesOutNoAddressTwice(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		used := n.createAfterBackup()
		n.restore()
		lost := l.lostRecords()
		l.require(len(lost) == 3 && lost["a"].VM != nil && lost["n"].VM != nil && lost["www"].Resource != nil, "the restore has lost %v", lost)
		n.resume()
		n.expectOtherAddresses(used)

		n.await(func() string { return n.ok("ops system withheld -o json") }, "A record old.shop.example.com")
		n.ok("dns-record get old -o json", "permissions_withheld")
		l.expect(!strings.Contains(n.ok("dns-record get kept -o json"), "withheld"), "a record that the provider has is withheld")
		n.ok("ops system apply-withheld --all --reason reviewed --yes")
		n.await(func() string { return fmt.Sprint(l.contents()) }, "old.shop.example.com")

		var discard persistence.Commit
		l.must(recovery.Discard(t.Context(), l.plane.store, lost["n"], &discard))
		l.must(l.plane.store.Commit(t.Context(), discard))
		n.ok("vm create n3"+tinyVM+"back=auto -o json", used[1])
	})
}

func TestWithoutTheLogTheProvidersTellTheAddresses(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		used := n.createAfterBackup()
		n.await(func() string { return n.ok("vm get n --jq .addresses") }, used[1])
		vm, floating := n.value("vm get n --jq .id"), n.value("floating-ip get www --jq .id")
		l.must(l.stop())
		l.must(os.RemoveAll(l.plane.recoveryDir()))
		l.hcpd("backup", "restore", n.backup, "--replace")
		l.start("--provider.inventory-interval", "100ms")
		n.readyFile = l.readyFile
		l.expect(len(l.lostRecords()) == 0, "a restore without a log has the records %v", l.lostRecords())
		n.await(func() string { return n.ok("ops network addresses back -o json") }, vm)
		n.await(func() string {
			return n.ok("ops ip-pool addresses " + n.value("ops ip-pool list --jq .items[0].id") + " -o json")
		}, floating)
		n.resume()
		n.expectOtherAddresses(used)
	})
}

// CV4: nothing knew whose member a VM was, and the secrets of the service were gone.
func TestTheLogHasAllThatADatabaseNeeds(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		n.ok("vpc create prod --cidr 10.0.0.0/16")
		n.ok("subnet create db --vpc prod --cidr 10.0.1.0/24 --zone local")
		n.takeBackup()
		n.ok("database create orders --engine postgres --subnet db --flavor small --storage-gib 2 --members 1")
		n.restore()
		database, members := l.lostRecords()["orders"], 0
		l.require(database.Resource != nil && database.Resource.State == hcp.ResourceActive, "the log has %v", l.lostRecords())
		l.expect(len(database.Attached) > 0 && len(database.SecretNames) > 0, "its group is missing: %+v", database)
		for _, name := range database.SecretNames {
			sealed, err := l.plane.store.Secret(t.Context(), name)
			l.must(err)
			_, err = l.plane.sealer.Open(sealed, name)
			l.must(err)
		}
		for _, one := range l.lostRecords() {
			if one.VM != nil && one.VM.Parent == database.ID {
				members++
			}
		}
		l.expect(members == 1, "the database has %d lost members", members)
	})
}

// awaitRecoveryLog restarts the node, which flushes its log, and waits until a target has all of that.
func (l *lab) awaitRecoveryLog(target string) {
	l.must(l.stop())
	l.readyFile, l.stop = start(l.t, l.data, "--events.disabled")
	l.await("the target has the recovery log", func() bool {
		files, err := os.ReadDir(l.plane.recoveryDir())
		return err == nil && !slices.ContainsFunc(files, func(file fs.DirEntry) bool {
			info, err := file.Info()
			if err != nil {
				return true
			}
			copies, _ := fs.Glob(os.DirFS(target), fmt.Sprintf("control-plane-*/recovery/%s@%d", file.Name(), info.Size()))
			return len(copies) == 0
		})
	})
}
