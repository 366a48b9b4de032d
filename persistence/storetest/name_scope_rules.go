package storetest

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

func scopedTo(parent resource.Resource) func(*resource.Resource) {
	return func(r *resource.Resource) { r.NameScope = parent.ID }
}

func (s *suite) TestAScopedNameIsUniqueInItsScope(t *testing.T) {
	w := s.world(t)
	a, b, c := w.stored("a"), w.stored("b"), w.stored("c")
	find := func(ref string) string {
		return ok(w.resources().GetResource(w.ctx, projectP, "widget", ref))(w).Resource.ID
	}
	// The previous release stores only edges.
	old := w.stored("ssh", edgeTo(a, false), func(r *resource.Resource) {
		r.Edges = append(r.Edges, resource.Edge{Type: hcp.EdgeConnectedTo, Target: b.ID})
	})
	w.same("the only one", old.ID, find("ssh"))
	_ = w.refused(w.save(w.widget("ssh", scopedTo(a)), 0), persistence.RefusedName)

	inB := w.stored("ssh", scopedTo(b))
	_ = w.refused(w.save(w.widget("ssh", scopedTo(b)), 0), persistence.RefusedName)
	_ = w.refused(w.save(w.widget("ssh"), 0), persistence.RefusedName)
	w.same("qualified", []string{old.ID, inB.ID}, []string{find(a.ID + "/ssh"), find(b.ID + "/ssh")})
	w.wantCode(second(w.resources().GetResource(w.ctx, projectP, "widget", "ssh")), hcp.CodeConflict, "an ambiguous name")
	w.wantCode(second(w.resources().GetResource(w.ctx, projectP, "widget", c.ID+"/ssh")), hcp.CodeNotFound, "another scope's")
	w.wantCode(second(w.resources().GetResource(w.ctx, projectQ, "widget", b.ID+"/ssh")), hcp.CodeNotFound, "another project's")

	renamed := w.stored("http", edgeTo(c, false))
	renamed.Name, renamed.NameScope = "ssh", c.ID
	w.must(w.save(renamed, 1))
	w.same("pages", []string{"a", "b", "c", "ssh", "ssh", "ssh"}, w.names(persistence.ResourceFilter{Order: persistence.ByName}))

	w.same("concurrent creates", []string{"ok", "ok", string(persistence.RefusedName)}, w.outcomes(
		w.save(w.widget("dns", scopedTo(a)), 0), w.save(w.widget("dns", scopedTo(b)), 0), w.save(w.widget("dns", scopedTo(a)), 0)))
}
