package system

import (
	"net/http"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func listFreezes(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	rows, err := s.Catalog.Freezes.List(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(rows, func(r rest.Row[hcp.Freeze]) hcp.Freeze { return r.Value })
}

func createFreeze(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CreateFreeze
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if err := c.Because(&in.Reason); err != nil {
		return rest.Answer{}, err
	}
	f := hcp.Freeze{
		ID:     rest.NewID[hcp.FreezeID](s, hcp.KindFreeze),
		Scope:  in.Scope,
		Reason: in.Reason,
		By:     c.Identity.Subject,
		Since:  c.Now(),
	}
	if err := aimFreeze(s, c, &f, in.Target); err != nil {
		return rest.Answer{}, err
	}
	standing, err := s.Store.ListRecords(c.Ctx, persistence.RecordFreeze, "")
	if err != nil {
		return rest.Answer{}, err
	}
	if slices.ContainsFunc(standing, func(r persistence.Record) bool { return r.Name == f.Key() }) {
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "already_frozen",
			"the target is already frozen").WithHint("lift the existing freeze first")
	}
	rec, err := rest.Record(persistence.RecordFreeze, string(f.ID), f.Key(), "", 0, f)
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Catalog.Freezes.Forget()
	defer s.Catalog.Infra.Forget()
	return s.Commit(c, rest.Change{Records: []persistence.RecordChange{rec}, Event: hcp.EventResourceCreated,
		Subject: hcp.LRNOf("freeze", string(f.ID)), Status: http.StatusCreated, Body: f})
}

// aimFreeze resolves what is to be frozen.
func aimFreeze(s *rest.Server, c *rest.Call, f *hcp.Freeze, target string) error {
	if (f.Scope == hcp.FreezeAll) != (target == "") {
		return rest.BadField("/target", "invalid_target", "target must be omitted for scope all and is required for every other scope")
	}
	switch f.Scope {
	case hcp.FreezeCluster:
		cl, err := c.ClusterNamed(target)
		if err != nil {
			return err
		}
		f.Target, f.Name = string(cl.ID), cl.Name
	case hcp.FreezeProject:
		p, err := rest.FindIn(c, s.Catalog.Projects, target, "project", "/target")
		if err != nil {
			return err
		}
		f.Target, f.Name = string(p.ID), p.Name
	case hcp.FreezeVerb:
		i := slices.IndexFunc(hcp.JobKinds(), func(k hcp.JobKind) bool { return string(k) == target || k.Word() == target })
		if i < 0 {
			return rest.BadField("/target", "unknown_verb", "unknown operation; valid examples are create, start, stop and delete")
		}
		f.Target, f.Name = string(hcp.JobKinds()[i]), hcp.JobKinds()[i].Word()
	}
	return nil
}

func deleteFreeze(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := rest.FindFresh(c, s.Catalog.Freezes, "freeze", "freeze")
	if err != nil {
		return rest.Answer{}, err
	}
	if r.Value.Observe {
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "observe_mode", "observe mode cannot be lifted like a freeze").
			WithHint("review the differences, then run hcpctl system resume")
	}
	defer s.Catalog.Freezes.Forget()
	defer s.Catalog.Infra.Forget()
	return s.Commit(c, rest.Change{Records: []persistence.RecordChange{rest.DropRecord(persistence.RecordFreeze, r.ID, r.Name, r.Version)},
		Event: hcp.EventResourceDeleted, Subject: hcp.LRNOf("freeze", r.ID), Status: http.StatusNoContent})
}

// resumeSystem ends observe mode: from now on HCP makes true what its store says.
func resumeSystem(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.Resume
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if err := c.Because(&in.Reason); err != nil {
		return rest.Answer{}, err
	}
	records, err := s.Store.ListRecords(c.Ctx, persistence.RecordFreeze, "")
	if err != nil {
		return rest.Answer{}, err
	}
	var drops []persistence.RecordChange
	out := v1.Resumed{Freezes: []hcp.Freeze{}}
	for _, r := range records {
		f, err := s.Catalog.Freezes.Decode(r)
		if err != nil {
			return rest.Answer{}, err
		}
		if f.Value.Observe {
			drops = append(drops, rest.DropRecord(persistence.RecordFreeze, r.ID, r.Name, r.Version))
			out.Freezes = append(out.Freezes, f.Value)
		}
	}
	if len(drops) == 0 {
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "not_observing", "the system is not in observe mode")
	}
	judged, err := judge(s, c, out.Freezes)
	if err != nil {
		return rest.Answer{}, err
	}
	access, warnings, err := selfservice.AtResume(c.Ctx, s.Store, s.Kinds, c.Now())
	if err != nil {
		return rest.Answer{}, err
	}
	lost, err := recovery.List(c.Ctx, s.Store)
	if err != nil {
		return rest.Answer{}, err
	} else if len(orphan.Compare(lost, nil)) > 0 {
		warnings = append(warnings, "newer resources have not been adopted, so their security group rules and DNS records are removed "+
			"until you run hcpctl system adopt")
	}
	defer s.Catalog.Freezes.Forget()
	defer s.Catalog.Infra.Forget()
	defer s.Access.Forget()
	return s.Commit(c, rest.Change{
		Records:  slices.Concat(drops, judged, access),
		Event:    hcp.EventResourceUpdated,
		Subject:  hcp.LRNOf("system", "mode"),
		Status:   http.StatusOK,
		Body:     out,
		Warnings: warnings,
	})
}

// judge remembers that operators have compared the records with the hypervisors, and
// that what was made until now is an orphan and no sign of a restore: ids grow with time.
func judge(s *rest.Server, c *rest.Call, ended []hcp.Freeze) ([]persistence.RecordChange, error) {
	now := hcp.Judged{At: c.Now(), Marker: rest.NewID[hcp.VMID](s, hcp.KindVM)}
	for _, f := range ended {
		now.Marker = max(now.Marker, f.Marker)
	}
	newest, err := newestResource(s, c)
	if err != nil {
		return nil, err
	}
	if clock.IsFuture(newest, now.At) {
		now.At = newest.Add(time.Minute) // Version numbers count from it, and the last write may have used some in advance.
	} else if !newest.Before(now.At) {
		now.At = newest.Add(time.Millisecond)
	}
	rec, err := catalog.NextResume(c.Ctx, s.Store, now)
	return []persistence.RecordChange{rec}, err
}

// newestResource returns when a resource of a kind without jobs was last written. Services tell what the backup had by
// comparing its age with the resume, which a clock that is behind must therefore not date any earlier.
func newestResource(s *rest.Server, c *rest.Call) (newest time.Time, _ error) {
	note := func(r resource.Resource) error {
		newest = slices.MaxFunc([]time.Time{newest, r.CreatedAt, r.UpdatedAt}, time.Time.Compare)
		return nil
	}
	for _, k := range s.Kinds {
		if k.HasJobs() { // catalog.NextResume looks at those.
			continue
		}
		if err := kind.Each(c.Ctx, s.Store, persistence.ResourceFilter{AllProjects: true, Kind: k.Name}, note); err != nil {
			return newest, err
		}
		if !k.KeepsDeleted {
			continue
		}
		deleted, err := kind.ListDeleted(c.Ctx, s.Store, "", k.Name)
		if err != nil {
			return newest, err
		}
		for _, d := range deleted {
			_ = note(d.Resource) // It never fails.
		}
	}
	return newest, nil
}

func getFreeze(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := rest.FindFresh(c, s.Catalog.Freezes, "freeze", "freeze")
	return rest.OKOr(r.Value, err)
}
