package api

import (
	"encoding/json"
	"net/http"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// refuseFrozen refuses a command that a freeze covers. A node that has not heard
// of the freeze yet may accept it: then its job is held. To look, to cancel and to
// end a job goes on.
func (s *Server) refuseFrozen(c *call, cmd hcp.Command) error {
	kind, covered := freezable(cmd.Verb)
	if !covered {
		return nil
	}
	standing, err := s.standingFreezes(c)
	if err != nil || len(standing) == 0 {
		return err
	}
	project, err := s.projectOf(c, cmd)
	if err != nil {
		return err
	}
	if f := standing.Of(cmd.Cluster, project, kind); f != nil {
		return f.Refusal()
	}
	return nil
}

// freezable reports whether a freeze stops the verb, and of what kind its job is;
// what a retry repeats is known to the job's owner, who holds it.
func freezable(v hcp.Verb) (kind hcp.JobKind, is bool) {
	switch v {
	case hcp.VerbCreate:
		return hcp.JobCreate, true
	case hcp.VerbStart:
		return hcp.JobStart, true
	case hcp.VerbStop:
		return hcp.JobStop, true
	case hcp.VerbReboot:
		return hcp.JobReboot, true
	case hcp.VerbDelete:
		return hcp.JobDelete, true
	case hcp.VerbAdopt, hcp.VerbRebind:
		return hcp.JobAdopt, true
	case hcp.VerbUnmanage:
		return hcp.JobUnmanage, true
	case hcp.VerbResize, hcp.VerbSnapshot, hcp.VerbRevert, hcp.VerbDeleteSnapshot, hcp.VerbPause, hcp.VerbSuspend, hcp.VerbResume:
		return hcp.JobKind(v), true
	case hcp.VerbRetry, hcp.VerbRetryUndo:
		return "", true
	}
	return "", false
}

// projectOf is the project that a command works in; an operator's call names none.
func (s *Server) projectOf(c *call, cmd hcp.Command) (hcp.ProjectID, error) {
	switch {
	case cmd.Create != nil:
		return cmd.Create.VM.Project, nil
	case c.project.ID != "":
		return c.project.ID, nil
	}
	k, err := s.Store.GetVM(c.ctx, "", string(cmd.VM))
	return k.VM.Project, err
}

func (s *Server) standingFreezes(c *call) (hcp.Freezes, error) {
	rows, err := s.freezes.list(c.ctx)
	if err != nil {
		return nil, err
	}
	list := make(hcp.Freezes, len(rows))
	for i, r := range rows {
		list[i] = r.value
	}
	return list, nil
}

// refuseObserving refuses every mutation in observe mode but those that an
// operator needs to judge what happened and to end it.
func (s *Server) refuseObserving(c *call) error {
	if !c.route.Mutates() || c.route.Observing {
		return nil
	}
	standing, err := s.standingFreezes(c)
	if err != nil {
		return err
	}
	if f := standing.Observing(); f != nil {
		return f.Refusal()
	}
	return nil
}

func (s *Server) listFreezes(c *call) (answer, error) {
	rows, err := s.freezes.list(c.ctx)
	if err != nil {
		return answer{}, err
	}
	return all(rows, func(r row[hcp.Freeze]) hcp.Freeze { return r.value })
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
	defer s.freezes.forget()
	defer s.infra.forget()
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
	if r.value.Observe {
		return answer{}, hcp.Errorf(hcp.CodeConflict, "observe_mode", "observe mode cannot be lifted like a freeze").
			WithHint("review the differences, then run hcpctl system resume")
	}
	defer s.freezes.forget()
	defer s.infra.forget()
	return s.commit(c, change{records: []persistence.RecordChange{dropRecord(persistence.RecordFreeze, r.id, r.name, r.version)},
		event: hcp.EventResourceDeleted, subject: hcp.LRNOf("freeze", r.id), status: http.StatusNoContent})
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
		f, err := s.freezes.decode(r)
		if err != nil {
			return answer{}, err
		}
		if f.value.Observe {
			drops = append(drops, dropRecord(persistence.RecordFreeze, r.ID, r.Name, r.Version))
			out.Freezes = append(out.Freezes, f.value)
		}
	}
	if len(drops) == 0 {
		return answer{}, hcp.Errorf(hcp.CodeConflict, "not_observing", "the system is not in observe mode")
	}
	judged, err := s.judge(c, out.Freezes)
	if err != nil {
		return answer{}, err
	}
	defer s.freezes.forget()
	defer s.infra.forget()
	return s.commit(c, change{records: append(drops, judged...), event: hcp.EventResourceUpdated, subject: hcp.LRNOf("system", "mode"), status: http.StatusOK, body: out})
}

// judge remembers that operators have compared the records with the hypervisors, and
// that what was made until now is an orphan and no sign of a restore: ids grow with time.
func (s *Server) judge(c *call, ended []hcp.Freeze) ([]persistence.RecordChange, error) {
	now := hcp.Judged{At: c.now(), Marker: id[hcp.VMID](s, hcp.KindVM)}
	for _, f := range ended {
		now.Marker = max(now.Marker, f.Marker)
	}
	rows, err := s.Store.ListRecords(c.ctx, persistence.RecordJudged, "")
	if err != nil {
		return nil, err
	}
	var version int64
	for _, r := range rows {
		var j hcp.Judged
		if err := json.Unmarshal(r.Body, &j); err != nil {
			return nil, err
		}
		now.Marker, version = max(now.Marker, j.Marker), r.Version
	}
	rec, err := record(persistence.RecordJudged, hcp.JudgedID, "", "", version, now)
	return []persistence.RecordChange{rec}, err
}
