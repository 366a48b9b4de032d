package orphans

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// A request begins no further unit once it has adopted mostPerRequest orphans, or has less than timeToFinish left.
const (
	mostPerRequest = 2000
	timeToFinish   = 15 * time.Second
)

// adoption is one request to adopt orphans.
type adoption struct {
	*survey
	s  *rest.Server
	c  *rest.Call
	in v1.AdoptOrphans

	project  hcp.ProjectID   // that in.Project names
	isComing map[string]bool // The unit at hand, and in a dry run also the earlier ones.
	out      v1.AdoptedOrphans
}

func adoptOrphans(s *rest.Server, c *rest.Call) (_ rest.Answer, err error) {
	a := adoption{s: s, c: c, isComing: map[string]bool{}}
	if err := c.Decode(&a.in); err != nil {
		return rest.Answer{}, err
	}
	if err := a.prepare(); err != nil {
		return rest.Answer{}, err
	}
	a.out = v1.AdoptedOrphans{Adopted: []v1.ProviderOrphan{}, Refused: []v1.ProviderOrphan{}, Uncompared: a.uncompared}
	for _, unit := range orphan.Plan(a.all, a.isChosen) {
		if a.out.HasMore = a.isAtLimit(); a.out.HasMore {
			break
		}
		a.adoptUnit(unit)
	}
	if len(a.out.Adopted) > 0 && !a.out.HasMore && !c.IsDryRun {
		_, _ = takeSurvey(s, c) // This updates the status. If it fails, the next regular scans do.
	}
	refused, err := a.refused.change()
	if err != nil {
		return rest.Answer{}, err
	}
	return s.Commit(c, rest.Change{
		Records: []persistence.RecordChange{refused}, Subject: hcp.LRNOf("system", "orphans"), Status: http.StatusOK, Body: a.out,
	})
}

func (a *adoption) prepare() (err error) {
	switch in := a.in; {
	case in.All == (len(in.IDs) > 0 || in.Project != ""):
		return rest.BadField("/all", "invalid_selection", "set either ids, project or all")
	case in.Name != "" && len(in.IDs) != 1:
		return rest.BadField("/name", "invalid_selection", "a name requires exactly one ID")
	case in.Name != "":
		if a.in.Name, err = rest.CleanName(in.Name); err != nil {
			return err
		}
	}
	if a.survey, err = takeSurvey(a.s, a.c); err != nil {
		return err
	}
	if err := a.checkNamed(a.in.IDs); err != nil || a.in.Project == "" {
		return err
	}
	a.project, err = a.findProject(a.in.Project)
	return err
}

// findProject also finds a lost one. A name that both a stored and a lost project have is ambiguous.
func (a *adoption) findProject(ref string) (hcp.ProjectID, error) {
	stored, err := rest.FindTenant(a.c, ref, "/project")
	i := slices.IndexFunc(a.all, func(o orphan.Orphan) bool { return o.ID == string(o.Project) && (o.ID == ref || o.Name == ref) })
	switch {
	case i < 0:
		return stored.ID, err
	case err == nil:
		return "", rest.BadField("/project", "ambiguous", "both a project and an orphan have this name; use the ID")
	}
	return a.all[i].Project, nil
}

func (a *adoption) isChosen(o orphan.Orphan) bool {
	if len(a.in.IDs) > 0 {
		return slices.Contains(a.in.IDs, o.ID)
	}
	return a.in.All || o.Project.Tenant() == a.project
}

// isAtLimit is false until something has been adopted, so that every repetition makes progress.
func (a *adoption) isAtLimit() bool {
	end, hasEnd := clock.EndOf(a.c.Ctx, a.s.Clock)
	isLate := hasEnd && end.Sub(a.s.Clock.Now()) < timeToFinish
	return len(a.out.Adopted) > 0 && isLate || len(a.out.Adopted) >= mostPerRequest && !a.c.IsDryRun
}

// adoptUnit tries every member first, so that a refusal leaves all of them orphans.
func (a *adoption) adoptUnit(unit orphan.Unit) {
	for i, o := range unit {
		a.isComing[o.ID] = true
		if a.in.Name != "" && o.ID == a.in.IDs[0] {
			unit[i].Name = a.in.Name
		}
	}
	var err error
	for _, o := range unit {
		if err == nil && len(unit) > 1 && !a.c.IsDryRun {
			_, err = a.adopt(o, true)
		}
	}
	for _, o := range unit {
		view := a.view(o)
		if err == nil {
			view.Job, err = a.adopt(o, a.c.IsDryRun)
		}
		a.note(o, view, err)
	}
	for _, o := range unit {
		a.isComing[o.ID] = err == nil && a.c.IsDryRun
	}
}

func (a *adoption) note(o orphan.Orphan, view v1.ProviderOrphan, err error) {
	delete(a.refused.byID, o.ID)
	if err == nil {
		view.Obstacle = ""
		if o.Lost == nil && len(a.in.IDs) > 0 && a.project != "" {
			view.Project, view.ProjectName = a.project, a.projects[a.project]
		}
		a.out.Adopted = append(a.out.Adopted, view)
		return
	}
	refusal := hcp.AsError(err)
	view.Obstacle = refusal.Message
	if hint := cmp.Or(hintFor(refusal), refusal.Hint); hint != "" {
		view.Obstacle += "; " + hint
	}
	if o.Lost != nil {
		a.refused.byID[o.ID] = view.Obstacle
	}
	a.out.Refused = append(a.out.Refused, view)
}

// hintFor replaces the hints that are meant for a create.
func hintFor(e *hcp.Error) string {
	const stale = "what has it may have been deleted after the backup; if so, resume, delete it again, and repeat the adoption"
	switch e.Reason {
	case "name_taken":
		return stale + "; otherwise adopt this orphan with --name"
	case hcp.AddressTaken().Reason, resource.ReasonClaimTaken, hcp.ReasonGPUTaken, "ref_taken":
		return stale
	case "observe_mode":
		return "HCP lacks its record, so adopt it after you have resumed"
	}
	return ""
}

func (a *adoption) adopt(o orphan.Orphan, isDryRun bool) (hcp.JobID, error) {
	c := a.c.Item(rest.NewID[hcp.RequestID](a.s, hcp.KindRequest))
	c.IsDryRun = isDryRun
	isNamed := slices.Contains(a.in.IDs, o.ID)
	switch {
	case o.Lost == nil:
		return a.adoptObject(o)
	case isNamed && a.project != "" && a.project != o.Project.Tenant():
		return "", hcp.Errorf(hcp.CodeConflict, "other_project", "it can return only to its former project").WithHint("omit the project")
	case o.Lost.Record != nil:
		return "", a.adoptRecord(c, o)
	}
	return "", a.s.Admission.Reinstate(c.Ctx, c.Attempt(), o, func(id string) bool { return a.isComing[id] })
}

// adoptRecord stores an organization or a project again.
func (a *adoption) adoptRecord(c *rest.Call, o orphan.Orphan) error {
	if err := c.AlsoNeeds("this orphan", auth.OrgWrite, auth.ProjectWrite); err != nil {
		return err
	}
	record := *o.Lost.Record
	record.Version = 0
	if o.Name != record.Name {
		var body map[string]any
		if err := json.Unmarshal(record.Body, &body); err != nil {
			return err
		}
		body["name"] = o.Name
		renamed, err := rest.Record(record.Kind, record.ID, o.Name, record.Parent, 0, body)
		if err != nil {
			return err
		}
		record = renamed.Record
	}
	if c.IsDryRun && a.isComing[record.Parent] { // Its commit would be refused for the lack of its organization.
		return nil
	}
	defer a.s.Catalog.Orgs.Forget()
	defer a.s.Catalog.Projects.Forget()
	change := rest.Change{Records: []persistence.RecordChange{{Record: record}}, Event: hcp.EventResourceCreated,
		Subject: hcp.LRNOf(o.Kind, o.ID), Status: http.StatusCreated, Data: hcp.EventData{Name: o.Name}}
	if _, err := a.s.Commit(c, change); err != nil || c.IsDryRun {
		return err
	}
	var settled persistence.Commit
	if err := recovery.Settle(c.Ctx, a.s.Store, *o.Lost, &settled); err != nil {
		return err
	}
	return a.s.Store.Commit(c.Ctx, settled)
}

// adoptObject has the service adopt an object from what its provider knows.
func (a *adoption) adoptObject(o orphan.Orphan) (_ hcp.JobID, err error) {
	as := rest.Adoption{Name: o.Name}
	if len(a.in.IDs) > 0 {
		as.Project = string(a.project)
	}
	if obstacle := obstacleOf(o, as.Project); obstacle != "" {
		return "", hcp.Errorf(hcp.CodeConflict, "not_adoptable", "%s", obstacle)
	}
	as.Project = cmp.Or(as.Project, string(o.Project))
	if o.Found.Cluster != "" {
		if as.Zone, err = a.zoneOf(o.Found.Cluster); err != nil {
			return "", err
		}
	}
	if hcp.IsID(hcp.KindVolume, o.ID) {
		a.awaitJobs() // The VM that has it takes no volume until its own adoption has ended.
	}
	answer, err := a.c.Delegate(a.sources[o.Found].Adopt(*o.Found, as))
	var accepted struct {
		Job hcp.JobID `json:"job_id"`
	}
	if err == nil && answer.Raw != nil && !a.c.IsDryRun {
		err = json.Unmarshal(answer.Raw, &accepted)
	}
	return accepted.Job, err
}

// awaitJobs waits for the adoptions that this request has begun, for as long as it has time.
func (a *adoption) awaitJobs() {
	const pause = 100 * time.Millisecond
	for _, adopted := range a.out.Adopted {
		for adopted.Job != "" && !a.isAtLimit() {
			job, err := a.s.Store.GetJob(a.c.Ctx, "", adopted.Job)
			if err != nil || job.State.Final() || !a.s.Pause(a.c.Ctx, pause) {
				break
			}
		}
	}
}

func (a *adoption) zoneOf(cluster hcp.ClusterID) (string, error) {
	if a.in.Zone != "" {
		return a.in.Zone, nil
	}
	zones, err := persistence.ReadRecords[hcp.Zone](a.c.Ctx, a.s.Store, persistence.RecordZone, "")
	zones = slices.DeleteFunc(zones, func(z hcp.Zone) bool {
		return !slices.ContainsFunc(z.Members, func(m hcp.ZoneCluster) bool { return m.Cluster == cluster })
	})
	if err != nil || len(zones) != 1 {
		return "", cmp.Or[error](err, hcp.Errorf(hcp.CodeConflict, "ambiguous", "its cluster is in %d zones", len(zones)).
			WithHint("name the zone"))
	}
	return string(zones[0].ID), nil
}
