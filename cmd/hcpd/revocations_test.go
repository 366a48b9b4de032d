package main

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/sshkeys"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/revocation"
	"github.com/lotuscloud/hcp/internal/events/eventcatalog"
	"github.com/lotuscloud/hcp/internal/events/eventconsumer"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	robotPath   = "/v1/ops/service-accounts/robot"
	vaultKey    = demoProject + "/keys/k"
	vaultSecret = demoProject + "/secrets/pw"
)

// revocable is access that a backup has.
type revocable struct {
	*lab
	keyID, accessKey, token string
	ciphertext              kind.Body
}

func grantRevocable(l *lab) revocable {
	l.ok("POST", "/v1/ops/service-accounts", kind.Body{"name": "robot", "scope": "ops"})
	l.ok("POST", "/v1/ops/role-bindings", kind.Body{"subject": "sa:robot", "role": auth.CloudOperator})
	key := l.ok("POST", robotPath+"/keys", kind.Body{}).resource
	r := revocable{lab: l, keyID: fmt.Sprint(key["id"]), accessKey: fmt.Sprint(key["access_key"])}
	r.token = fmt.Sprint(r.exchange().resource["token"])
	l.require(r.as(r.token, "GET", "/v1/ops/system", nil).succeeded(), "the key gives no access: %s", r.exchange().text)
	l.ok("POST", demoProject+"/secrets", kind.Body{"name": "pw", "value": "leaked"})
	l.ok("POST", demoProject+"/keys", kind.Body{"name": "k"})
	r.ciphertext = l.encrypt(vaultKey, "hi")
	r.changeConsumers(func(s *eventconsumer.Set) {
		leaver := eventconsumer.Consumer{ID: l.plane.ids.New(hcp.IDKindOf(eventconsumer.Kind)), Name: "leaver"}
		_, _, err := s.Add(leaver, eventcatalog.Catalog{})
		l.must(err)
	})
	return r
}

func (r revocable) as(token, method, path string, body kind.Body) reply {
	return r.sendAs(token, rand.Text(), method, path, body)
}

func (r revocable) exchange() reply {
	return r.as("", "POST", "/v1/token", kind.Body{"access_key": r.accessKey})
}

// changeConsumers writes the operators' consumers as their routes do, which the lab lacks because it runs no event bus.
func (r revocable) changeConsumers(change func(*eventconsumer.Set)) {
	set, err := eventconsumer.Read(r.t.Context(), r.plane.store, hcp.Project{})
	r.must(err)
	change(&set)
	record, err := set.Record()
	r.must(err)
	r.must(r.plane.store.Commit(r.t.Context(), persistence.Commit{Records: []persistence.RecordChange{record}}))
}

func (r revocable) expectConsumers(want int) {
	hashes, err := r.plane.subscribers(r.t.Context())
	r.expect(err == nil && len(hashes) == want, "%d consumers can connect, not %d: %v", len(hashes), want, err)
}

func (r revocable) revoke() {
	r.ok("DELETE", robotPath+"/keys/"+r.keyID, nil)
	r.ok("POST", vaultSecret+"/destroy-version", kind.Body{"version": 1})
	r.ok("POST", vaultKey+"/disable", nil)
	r.changeConsumers(func(s *eventconsumer.Set) { s.Consumers = nil })
}

func (r revocable) expectRefused(exchange, token, secret, key string) {
	r.expect(r.exchange().refusal == exchange, "the access key gives %s", r.exchange().text)
	resumed := r.as(r.token, "POST", "/v1/ops/system/resume", kind.Body{"reason": "test"})
	r.expect(resumed.refusal == token, "its token can resume: %s", resumed.text)
	r.expectRefusal(secret, "GET", vaultSecret+"/value", nil)
	r.expectRefusal(key, "POST", vaultKey+"/decrypt", r.ciphertext)
	r.expectConsumers(0)
}

// A deleted operator key ended observe mode, a destroyed version was readable, a disabled key decrypted, and a deleted
// consumer was back.
func TestARestoreRevivesNothingThatWasRevoked(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		r := grantRevocable(l)
		const hook, again, gone = demoProject + "/subscriptions/hook", demoProject + "/keys/again", demoProject + "/secrets/gone"
		l.ok("POST", demoProject+"/subscriptions", kind.Body{"name": "hook", "target": l.hookURL, "event_types": []string{"vm.*"}})
		l.ok("POST", demoProject+"/ssh-keys", kind.Body{"name": "laptop", "public_key": sshkeys.Kind().Example["public_key"]})
		l.ok("POST", demoProject+"/keys", kind.Body{"name": "again"})
		l.ok("POST", demoProject+"/secrets", kind.Body{"name": "short", "value": "old", "keep_versions": 1})
		goneID := l.ok("POST", demoProject+"/secrets", kind.Body{"name": "gone", "value": "v", "deletion_protection": true}).resource["id"]
		n.takeBackup()
		r.revoke()
		l.ok("PATCH", hook, kind.Body{"disabled": true})
		l.ok("DELETE", demoProject+"/ssh-keys/laptop", nil)
		l.ok("POST", demoProject+"/secrets/short/put", kind.Body{"value": "new"})
		l.ok("PATCH", gone, kind.Body{"deletion_protection": false})
		l.ok("POST", gone+"/delete-version", kind.Body{"version": 1})
		l.ok("DELETE", gone, nil)
		l.ok("POST", again+"/disable", nil)
		l.ok("POST", again+"/enable", nil)
		l.ok("POST", "/v1/ops/users", kind.Body{"subject": "other@local", "disabled": true, "reason": "left"})

		for range 2 { // The journal also covers the same backup after the first restore.
			n.restore()
			r.expectRefused("bad_access_key", "key_revoked", "version_destroyed", "key_disabled")
			l.expect(l.ok("GET", hook, nil).resource["disabled"] == true, "the subscription is enabled again")
			l.expect(!l.send("GET", demoProject+"/ssh-keys/laptop", nil).succeeded(), "the SSH key is back")
			l.expectRefusal("version_destroyed", "GET", demoProject+"/secrets/short/value", nil)
			l.expectRefusal("secret_deleted", "GET", gone+"/value", nil)
			l.expect(r.as(l.OtherToken, "GET", "/v1/whoami", nil).refusal == "disabled", "the user is enabled again")
			l.encrypt(again, "it was enabled again")
			audit := l.ok("GET", "/v1/ops/audit?action="+revocation.ActionReplay, nil).text
			l.expect(strings.Contains(audit, fmt.Sprint(goneID)) && strings.Contains(audit, "was replayed"), "the audit log has %s", audit)
			n.resume()
			l.expect(len(l.ok("GET", "/v1/ops/system/withheld", nil).resource["items"].([]any)) == 0, "something is withheld")
			n.ok(fmt.Sprint("secret undelete ", goneID))
			l.expectRefusal("version_deleted", "GET", gone+"/value", nil)
			l.ok("DELETE", gone, nil)
			drift := l.ok("GET", demoProject+"/quota/verify", nil)
			l.expect(fmt.Sprint(drift.resource["drift"]) == "0", "the quota has drifted: %s", drift.text)
		}

		l.ok("POST", vaultKey+"/enable", nil)
		l.must(l.stop())
		l.start()
		l.ok("POST", vaultKey+"/decrypt", r.ciphertext)
	})
}

// The same happened on a new server, and system withheld listed nothing.
func TestARestoreWithoutAJournalWithholdsEverything(t *testing.T) {
	for name, restore := range map[string]func(n *restorable, l *lab, revoke func()){
		"lost journal": func(n *restorable, l *lab, revoke func()) {
			n.takeBackup()
			revoke()
			l.must(l.stop())
			l.must(os.RemoveAll(filepath.Join(l.data, revocation.Directory)))
			l.hcpd("backup", "restore", n.backup, "--replace")
		},
		"disk snapshot": func(_ *restorable, l *lab, revoke func()) {
			snapshot := filepath.Join(l.t.TempDir(), "snapshot")
			l.must(l.stop())
			l.must(os.CopyFS(snapshot, os.DirFS(l.data)))
			l.start()
			revoke()
			l.must(l.stop())
			l.data = snapshot
			l.must(os.Chmod(filepath.Join(snapshot, "hcp.key"), 0o600))
			l.hcpd("restore")
		},
	} {
		t.Run(name, func(t *testing.T) {
			runInLab(t, func(n *restorable, l *lab) {
				r := grantRevocable(l)
				restore(n, l, r.revoke)
				l.start()
				l.must(l.stop()) // The entries of this start prove nothing.
				l.start()
				n.readyFile = l.readyFile
				r.expectRefused("key_withheld", "key_withheld", "not_found", "not_found") // The owner has no role, and so sees no project.
				n.ok("ops system withheld", r.keyID, "cloud-operator", "leaver", "dev@local")
				l.expect(strings.Contains(l.ok("GET", "/v1/ops/system", nil).text, "revocation journal"), "the status does not say why")
				n.resume()

				for _, item := range l.ok("GET", "/v1/ops/system/withheld", nil).resource["items"].([]any) {
					if w := item.(map[string]any); w["name"] == "dev@local" {
						n.ok(fmt.Sprint("ops system apply-withheld --reason reviewed --yes ", w["id"]))
					}
				}
				r.expectRefused("key_withheld", "key_withheld", "secret_withheld", "key_withheld")
				l.ok("POST", demoProject+"/keys", kind.Body{"name": "newer"})
				l.encrypt(demoProject+"/keys/newer", "hi")

				n.backup += "-later"
				n.takeBackup() // A later restore that the journal covers confirms nothing.
				n.restore()
				r.expectRefused("key_withheld", "key_withheld", "secret_withheld", "key_withheld")
				n.resume()

				l.ok("POST", "/v1/ops/system/withheld/apply", kind.Body{"all": true, "reason": "reviewed"})
				l.ok("POST", "/v1/ops/restored-keys/acknowledge", nil)
				l.expect(r.exchange().succeeded(), "the applied key gives %s", r.exchange().text)
				l.ok("GET", vaultSecret+"/value", nil)
				l.ok("POST", vaultKey+"/decrypt", r.ciphertext)
				r.expectConsumers(1)
			})
		})
	}
}

func TestARevocationTakesEffectWhenTheJournalCannotBeWritten(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		r, dir := grantRevocable(l), filepath.Join(l.data, revocation.Directory)
		isReported := func() bool {
			return strings.Contains(l.ok("GET", "/v1/ops/system", nil).text, "revocation_journal_failing")
		}
		n.takeBackup()
		l.await("a file is in the way", func() bool { return os.RemoveAll(dir) == nil && os.WriteFile(dir, nil, 0o600) == nil })
		r.revoke()
		l.expect(r.exchange().refusal == "bad_access_key", "the access key gives %s", r.exchange().text)
		l.await("the status reports the journal", isReported)

		l.must(os.Remove(dir))
		l.await("the journal has caught up", func() bool { return !isReported() })
		n.restore()
		r.expectRefused("bad_access_key", "key_revoked", "version_destroyed", "key_disabled")
	})
}

func TestAKeyThatTheRestoredStoreStillUsesIsDisabled(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		l.ok("POST", demoProject+"/keys", kind.Body{"name": "k"})
		n.ok("volume create data --size-gib 1 --zone local --key k")
		n.takeBackup()
		n.ok("volume delete data --yes")
		l.ok("DELETE", vaultKey, nil)
		n.restore()
		l.expectRefusal("key_disabled", "POST", vaultKey+"/encrypt", kind.Body{"plaintext": toBase64("hi")})
	})
}
