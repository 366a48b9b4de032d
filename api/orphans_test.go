package api_test

import (
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

const lostProject = "prj_0193a5b2c4d87e0f9a1b2c3d4e5f6071"

// loseProject records that a restore has lost a project, and that no provider has anything of it.
func (w *world) loseProject() {
	resume, err := catalog.LastResume(w.t.Context(), w.store)
	must(w.t, err)
	providers, err := backend.List(w.t.Context(), w.store)
	must(w.t, err)
	for _, p := range providers {
		must(w.t, orphan.Report{Resumed: resume.At}.Store(w.t.Context(), w.store, p.ID))
	}
	if _, err := w.store.GetRecord(w.t.Context(), recovery.RecordLost, lostProject); err == nil {
		return
	}
	project := persistence.Record{Kind: persistence.RecordProject, ID: lostProject, Name: "lost", Body: []byte("{}")}
	lost := recovery.Lost{ID: lostProject, Record: &project}
	w.commit(persistence.Commit{Records: []persistence.RecordChange{w.record(recovery.RecordLost, lostProject, "", "", lost)}})
}
