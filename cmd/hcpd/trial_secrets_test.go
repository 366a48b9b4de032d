package main

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

func (w trial) expectPasswords(current string, former ...string) {
	w.t.Helper()
	r, err := datastoreKind(&guests{}, 0).Reveal(w.t.Context(), w.Store, w.Sealer(), w.row())
	if err != nil {
		w.t.Fatal(err)
	}
	d, err := kind.Decode[datastoreSpec, datastoreStatus](r)
	if got := d.FormerSecrets("password"); err != nil || d.Spec.Password != current || !slices.Equal(got, former) {
		w.t.Fatalf("the password is %q after %q (error: %v), want %q after %q", d.Spec.Password, got, err, current, former)
	}
}

// failWithPassword sends an update that needs more than the two VMs that the quota allows.
func (w trial) failWithPassword(password string) {
	w.t.Helper()
	w.run(hcp.JobFailed, "datastore", "update", "orders", kind.Body{"members": 3, "password": password})
}

func newTrialWithPassword(t *testing.T, password string) trial {
	w := newTrial(t, time.Hour)
	w.do("update", kind.Body{"password": password})
	project := hcp.QuotaSubject{Scope: hcp.QuotaProject, ID: string(w.Project.ID)}
	w.commit(persistence.Commit{Limits: []persistence.LimitChange{{Subject: project, Resource: hcp.ResourceVMs, Limit: hcp.LimitOf(2)}}})
	return w
}

func (w trial) expectNoStoredSecret(names ...string) {
	w.t.Helper()
	for _, name := range names {
		if _, err := w.Store.Secret(w.t.Context(), name); !hcp.IsCode(err, hcp.CodeNotFound) {
			w.t.Errorf("the store still has %s: %v", name, err)
		}
	}
}

func TestAReplacedSecretIsKeptUntilAnUpdateSucceeds(t *testing.T) {
	w := newTrialWithPassword(t, "applied")
	w.expectPasswords("applied")
	for _, password := range []string{"second", "second", "third"} {
		w.failWithPassword(password)
	}
	w.do("failover", kind.Body{"member": "m1"})
	w.expectPasswords("third", "applied", "second")

	r := w.row()
	w.do("update", kind.Body{"members": 2})
	w.expectPasswords("third")
	w.expectNoStoredSecret(r.SecretName("password/former"))

	w.failWithPassword("fourth")
	w.expectPasswords("fourth", "third")
	w.do("delete", nil)
	w.expectNoStoredSecret(r.SecretName("password"), r.SecretName("password/former"))
}

func TestASecretThatIsNeverAppliedDisplacesNoFormerOne(t *testing.T) {
	w := newTrialWithPassword(t, "0")
	var former []string
	for i := range kind.MaxFormerSecrets {
		former = append(former, fmt.Sprint(i))
		w.failWithPassword(fmt.Sprint(i + 1))
	}
	w.refused("secret_not_applied", "datastore", "update", "orders", kind.Body{"password": "one more"})
	w.expectPasswords(fmt.Sprint(kind.MaxFormerSecrets), former...)
	w.do("update", kind.Body{"members": 2})
	w.do("update", kind.Body{"password": "one more"})
	w.expectPasswords("one more")
}
