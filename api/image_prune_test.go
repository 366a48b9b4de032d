package api_test

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func TestPruneKeepsWhatMayBeTheLastCopyOfAnImage(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	i := w.image
	i.ID, i.Name, i.Artefacts = hcp.ImageID(w.ids.New(hcp.KindImage)), "gold", nil
	i.File = &hcp.ImageFile{Node: "lost"}
	i.Copied(w.cluster.ID, "returned", w.clock.Now())
	i.NotCopied(w.cluster.ID, hcp.NotFound("file"), 0, w.clock.Now())
	w.commit(persistence.Commit{Records: []persistence.RecordChange{w.record(persistence.RecordImage, string(i.ID), i.Name, "", i)}})
	asked := make(chan hcp.PruneImages, 1)
	w.owner.refuse = func(c hcp.Command) (hcp.Answer, error, bool) {
		asked <- *c.Prune
		return hcp.Answer{Status: 200, Body: []byte(`[{"artefact":"returned"}]`)}, nil, true
	}
	for _, query := range []string{"?dry_run=true", ""} {
		r := w.do("POST", "/v1/ops/clusters/"+string(w.cluster.ID)+"/prune-images"+query, w.ops, "")
		if r.status != 200 || !strings.Contains(string(r.body), `"kept_because":"it may be the last copy of image gold`) {
			t.Fatalf("with %q: %d: %s", query, r.status, r.body)
		}
		if prune := <-asked; !prune.DryRun {
			t.Errorf("with %q, the cluster was told to delete", query)
		}
	}
}
