package api

import (
	"net/http"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/persistence"
)

// refuseObserving refuses every mutation in observe mode but those that an
// operator needs to judge what happened and to end it.
func (s *Server) refuseObserving(c *call) error {
	if !c.route.Mutates() || c.route.Observing {
		return nil
	}
	standing, err := s.catalog.StandingFreezes(c.ctx)
	if err != nil {
		return err
	}
	if f := standing.Observing(); f != nil {
		return f.Refusal()
	}
	return nil
}

func (s *Server) listFreezes(c *call) (answer, error) {
	rows, err := s.freezes.List(c.ctx)
	if err != nil {
		return answer{}, err
	}
	return all(rows, func(r row[hcp.Freeze]) hcp.Freeze { return r.Value })
}

func (s *Server) createFreeze(c *call) (answer, error) {
	var in v1.CreateFreeze
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if err := c.because(&in.Reason); err != nil {
		return answer{}, err
	}
	f := hcp.Freeze{ID: id[hcp.FreezeID](s, hcp.KindFreeze), Scope: in.Scope, Reason: in.Reason, By: c.identity.Subject, Since: c.now()}
	if err := s.aimFreeze(c, &f, in.Target); err != nil {
		return answer{}, err
	}
	standing, err := s.Store.ListRecords(c.ctx, persistence.RecordFreeze, "")
	if err != nil {
		return answer{}, err
	}
	if slices.ContainsFunc(standing, func(r persistence.Record) bool { return r.Name == f.Key() }) {
		return answer{}, hcp.Errorf(hcp.CodeConflict, "already_frozen", "the target is already frozen").WithHint("lift the existing freeze first")
	}
	rec, err := record(persistence.RecordFreeze, string(f.ID), f.Key(), "", 0, f)
	if err != nil {
		return answer{}, err
	}
	defer s.freezes.Forget()
	defer s.infra.Forget()
	return s.commit(c, change{records: []persistence.RecordChange{rec}, event: hcp.EventResourceCreated,
		subject: hcp.LRNOf("freeze", string(f.ID)), status: http.StatusCreated, body: f})
}

// aimFreeze resolves what is to be frozen.
func (s *Server) aimFreeze(c *call, f *hcp.Freeze, target string) error {
	if (f.Scope == hcp.FreezeAll) != (target == "") {
		return badField("/target", "invalid_target", "target must be omitted for scope all and is required for every other scope")
	}
	switch f.Scope {
	case hcp.FreezeCluster:
		cl, err := c.clusterNamed(target)
		if err != nil {
			return err
		}
		f.Target, f.Name = string(cl.ID), cl.Name
	case hcp.FreezeProject:
		p, err := findIn(c, s.projects, target, "project", "/target")
		if err != nil {
			return err
		}
		f.Target, f.Name = string(p.ID), p.Name
	case hcp.FreezeVerb:
		i := slices.IndexFunc(hcp.JobKinds(), func(k hcp.JobKind) bool { return string(k) == target || k.Word() == target })
		if i < 0 {
			return badField("/target", "unknown_verb", "unknown operation; valid examples are create, start, stop and delete")
		}
		f.Target, f.Name = string(hcp.JobKinds()[i]), hcp.JobKinds()[i].Word()
	}
	return nil
}

func (s *Server) deleteFreeze(c *call) (answer, error) {
	r, err := theFresh(c, s.freezes, "freeze", "freeze")
	if err != nil {
		return answer{}, err
	}
	if r.Value.Observe {
		return answer{}, hcp.Errorf(hcp.CodeConflict, "observe_mode", "observe mode cannot be lifted like a freeze").
			WithHint("review the differences, then run hcpctl system resume")
	}
	defer s.freezes.Forget()
	defer s.infra.Forget()
	return s.commit(c, change{records: []persistence.RecordChange{dropRecord(persistence.RecordFreeze, r.ID, r.Name, r.Version)},
		event: hcp.EventResourceDeleted, subject: hcp.LRNOf("freeze", r.ID), status: http.StatusNoContent})
}

// resumeSystem ends observe mode: from now on HCP makes true what its store says.
func (s *Server) resumeSystem(c *call) (answer, error) {
	var in v1.Resume
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if err := c.because(&in.Reason); err != nil {
		return answer{}, err
	}
	records, err := s.Store.ListRecords(c.ctx, persistence.RecordFreeze, "")
	if err != nil {
		return answer{}, err
	}
	var drops []persistence.RecordChange
	out := v1.Resumed{Freezes: []hcp.Freeze{}}
	for _, r := range records {
		f, err := s.freezes.Decode(r)
		if err != nil {
			return answer{}, err
		}
		if f.Value.Observe {
			drops = append(drops, dropRecord(persistence.RecordFreeze, r.ID, r.Name, r.Version))
			out.Freezes = append(out.Freezes, f.Value)
		}
	}
	if len(drops) == 0 {
		return answer{}, hcp.Errorf(hcp.CodeConflict, "not_observing", "the system is not in observe mode")
	}
	judged, err := s.judge(c, out.Freezes)
	if err != nil {
		return answer{}, err
	}
	defer s.freezes.Forget()
	defer s.infra.Forget()
	return s.commit(c, change{records: append(drops, judged...), event: hcp.EventResourceUpdated, subject: hcp.LRNOf("system", "mode"), status: http.StatusOK, body: out})
}

// judge remembers that operators have compared the records with the hypervisors, and
// that what was made until now is an orphan and no sign of a restore: ids grow with time.
func (s *Server) judge(c *call, ended []hcp.Freeze) ([]persistence.RecordChange, error) {
	now := hcp.Judged{At: c.now(), Marker: id[hcp.VMID](s, hcp.KindVM)}
	for _, f := range ended {
		now.Marker = max(now.Marker, f.Marker)
	}
	rec, err := catalog.NextResume(c.ctx, s.Store, now)
	return []persistence.RecordChange{rec}, err
}
