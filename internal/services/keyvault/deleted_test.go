package keyvault_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/persistence"
)

// addDeleted stores copies of a deleted secret, which is much faster than creating and deleting each.
func (w world) addDeleted(model kind.Deleted, from, to int) {
	var commit persistence.Commit
	for i := from; i < to; i++ {
		model.Resource.ID, model.Resource.Name = fmt.Sprint("secret_", i), fmt.Sprint("preview-", i)
		raw, err := json.Marshal(model)
		w.must(err)
		record := persistence.Record{Kind: "deleted_secret", ID: model.Resource.ID + "/1", Parent: string(w.Project.ID), Body: raw}
		commit.Records = append(commit.Records, persistence.RecordChange{Record: record})
	}
	w.must(w.Store.Commit(w.t.Context(), commit))
}

func (w world) warningsOfCreate(name string) string {
	r := resource.Resource{Meta: resource.Meta{Name: name, Project: w.Project.ID}}
	w.must(keyvault.SecretKind().CompareWithDeleted(w.t.Context(), w.Store, &r))
	return strings.Join(r.Warnings, "; ")
}

// PF4: 1,000 deleted secrets locked a project out for a month, without a warning or a remedy.
func TestAQuotaRaisesTheLimitOfDeletedSecrets(t *testing.T) {
	w := newWorld(t)
	w.run("", "secret create", body{"name": "a<b", "value": "x"})
	w.run("", "secret delete a<b", nil)
	deleted, err := kind.DeletedAs(t.Context(), w.Store, w.Project.ID, keyvault.KindSecret, "a<b")
	if err != nil || len(deleted) != 1 {
		t.Fatalf("found %d deleted secrets by their name: %v", len(deleted), err)
	}
	w.addDeleted(deleted[0], 1, 900)
	if got := w.warningsOfCreate("prod"); !strings.Contains(got, "can create no more at 1000") {
		t.Errorf("near the limit, the warnings are %q", got)
	}
	w.addDeleted(deleted[0], 900, kind.MaxDeleted)
	w.run("too_many_deleted", "secret create", body{"name": "prod", "value": "x"})

	project := hcp.QuotaSubject{Scope: hcp.QuotaProject, ID: string(w.Project.ID)}
	raise := persistence.LimitChange{Subject: project, Resource: "secrets", Limit: hcp.LimitOf(5000)}
	w.must(w.Store.Commit(t.Context(), persistence.Commit{Limits: []persistence.LimitChange{raise}}))
	if got := w.warningsOfCreate("prod"); got != "" {
		t.Errorf("far from the limit, the warnings are %q", got)
	}
	w.run("", "secret create", body{"name": "prod", "value": "x"})
}
