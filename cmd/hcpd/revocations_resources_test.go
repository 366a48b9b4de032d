package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/sshkeys"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/persistence"
)

const hookPath = demoProject + "/subscriptions/hook"

func (n *restorable) restoreWithoutJournal() {
	n.lab.must(n.lab.stop())
	n.lab.must(os.RemoveAll(n.lab.plane.journalDir()))
	n.restore()
}

// applyWithheld applies all that is withheld under a name.
func (n *restorable) applyWithheld(name string) {
	for _, item := range n.lab.ok("GET", "/v1/ops/system/withheld", nil).resource["items"].([]any) {
		if w := item.(map[string]any); w["name"] == name {
			n.ok(fmt.Sprint("ops system apply-withheld --reason reviewed --yes ", w["id"]))
		}
	}
}

// Without a journal, a deleted subscription got events again, and a deleted SSH key opened new VMs.
func TestSubscriptionsAndSSHKeysAreWithheldWithoutAJournal(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		const create = "vm create a --image tiny --flavor tiny --ssh-key laptop"
		l.ok("POST", demoProject+"/subscriptions", kind.Body{"name": "hook", "target": l.hookURL + "/leaver", "event_types": []string{"vm.*"}})
		l.ok("POST", demoProject+"/ssh-keys", kind.Body{"name": "laptop", "public_key": sshkeys.Kind().Example["public_key"]})
		n.takeBackup()
		n.restoreWithoutJournal()
		n.resume()
		n.applyWithheld("dev@local")
		n.ok("ops system withheld", "hook", "laptop")

		refused := l.hcpctl(l.Project, "", create)
		l.expect(strings.Contains(refused.all, "resource_withheld"), "the SSH key gives %s", refused.all)
		l.expectRefusal("resource_withheld", "POST", hookPath+"/test", nil)
		l.ok("POST", demoProject+"/subscriptions", kind.Body{"name": "new", "target": l.hookURL + "/new", "event_types": []string{"vm.*"}})
		n.applyWithheld("laptop")
		n.ok(create)
		l.await("the new subscription gets events", func() bool { return strings.Contains(l.emitted.String(), "POST /new") })
		status := l.ok("GET", hookPath+"/status", nil).text
		l.expect(strings.Contains(status, "withheld") && !strings.Contains(l.emitted.String(), "POST /leaver"), "the status is %s", status)

		n.applyWithheld("hook")
		l.await("the applied subscription gets its events", func() bool { return strings.Contains(l.emitted.String(), "POST /leaver") })
	})
}

// A restore sent events to a former target, signed them with a leaked secret, and lost a new policy.
func TestARestoreKeepsFormerReceiversOutAndPoliciesInForce(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		const moved = demoProject + "/subscriptions/moved"
		for _, name := range []string{"hook", "moved"} {
			l.ok("POST", demoProject+"/subscriptions", kind.Body{"name": name, "target": l.hookURL, "event_types": []string{"vm.*"}})
		}
		n.takeBackup()
		l.ok("PATCH", moved, kind.Body{"target": l.hookURL + "/new"})
		l.ok("PATCH", hookPath, kind.Body{"description": "the same target"})
		secret := l.ok("POST", hookPath+"/rotate-secret", kind.Body{"grace_seconds": 0}).resource["secret"]
		l.ok("POST", "/v1/ops/policies", kind.Body{"name": "no-vms", "deny": "true"})
		n.ok("ops project create later --org dev")
		l.ok("POST", "/v1/ops/policies", kind.Body{"name": "of-a-lost-project", "deny": "true", "project": "later"})

		n.restore()
		n.resume()
		l.expect(l.ok("GET", moved, nil).resource["disabled"] == true, "the former target gets events")
		l.expect(l.ok("GET", hookPath, nil).resource["disabled"] != true, "the other subscription is disabled")
		l.expect(l.ok("GET", hookPath+"/secret", nil).resource["secret"] == secret, "the former secret is back")
		refused := l.hcpctl(l.Project, "", "vm create a --image tiny --flavor tiny")
		l.expect(strings.Contains(refused.all, "no-vms"), "the policy is lost: %s", refused.all)
	})
}

// With a clock that was behind at the resume, the backup's secrets were not withheld, and got the numbers of lost versions.
func TestAClockThatIsBehindAtTheResumeWithholdsTheSame(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		id := fmt.Sprint(l.ok("POST", demoProject+"/secrets", kind.Body{"name": "pw", "value": "leaked"}).resource["id"])
		l.ok("DELETE", vaultSecret, nil)
		// The record of a deleted secret can be dated ahead, which is the same as a clock that is behind.
		records, err := l.plane.store.ListRecords(t.Context(), "deleted_"+keyvault.KindSecret, "")
		l.require(err == nil && len(records) == 1, "the deleted secrets are %v: %v", records, err)
		var deleted kind.Deleted
		l.must(json.Unmarshal(records[0].Body, &deleted))
		deleted.Resource.CreatedAt = deleted.Resource.CreatedAt.Add(time.Hour)
		records[0].Body, err = json.Marshal(deleted)
		l.must(err)
		l.must(l.plane.store.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: records[0]}}}))
		n.takeBackup()

		n.restoreWithoutJournal()
		n.resume()
		restore, err := keyvault.ReadRestore(t.Context(), l.plane.store)
		l.expect(err == nil && restore.Withholds(deleted.Resource.Meta), "the secret is not withheld: %v", err)
		n.ok("ops key restored -o json", id)
	})
}

func TestAnOperatorListsRequestsAndDeletesBackupsOfHCP(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		newest := func() string { return strings.Fields(n.ok("ops system backup create -o name"))[0] }
		first, second := newest(), newest()
		l.hcpd("backup", "verify", l.data+"/backups/"+l.installation+"/"+second)
		l.expectRefusal("newest_backup", "DELETE", "/v1/ops/system/backups/"+second, nil)

		n.backup = l.data + "/backups/" + l.installation + "/" + first
		n.restore()
		l.await("the newer backup is held", func() bool { return strings.Contains(l.status(), "hcp_backups_held") })
		n.resume()
		n.ok("ops system backup list", first, second, "held", "not exported")
		n.ok("ops system backup delete --yes " + second)
		l.await("it is gone", func() bool { return !strings.Contains(n.ok("ops system backup list"), second) })
		l.expectCommand(hcp.ExitUsage, "give a time with its zone", "backup", "restore", "latest", "--target", l.data, "--failed-at", "14:05")
	})
}
