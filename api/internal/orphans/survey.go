package orphans

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// survey is one comparison of the store with all providers and with the recovery log.
type survey struct {
	all        []orphan.Orphan
	uncompared []string
	sources    map[*orphan.Object]rest.OrphanSource
	projects   map[hcp.ProjectID]string // names, also of the lost ones
	refused    refusals
}

func takeSurvey(s *rest.Server, c *rest.Call) (*survey, error) {
	v := &survey{uncompared: []string{}, sources: map[*orphan.Object]rest.OrphanSource{}, projects: map[hcp.ProjectID]string{}}
	var found []orphan.Object
	var sources []rest.OrphanSource
	for _, area := range s.Areas {
		for _, source := range area.Orphans {
			scan, err := source.List(s, c)
			if err != nil {
				return nil, err
			}
			found, v.uncompared = append(found, scan.Objects...), append(v.uncompared, scan.Uncompared...)
			sources = append(sources, slices.Repeat([]rest.OrphanSource{source}, len(scan.Objects))...)
		}
	}
	slices.Sort(v.uncompared)
	v.uncompared = slices.Compact(v.uncompared)
	for i := range found {
		v.sources[&found[i]] = sources[i]
	}

	lost, lostErr := recovery.List(c.Ctx, s.Store)
	projects, projectsErr := s.Store.ListRecords(c.Ctx, persistence.RecordProject, "")
	refused, err := readRefusals(c.Ctx, s.Store)
	v.all, v.refused = orphan.Compare(lost, found), refused
	for _, p := range projects {
		v.projects[hcp.ProjectID(p.ID)] = p.Name
	}
	for _, o := range v.all {
		if o.ID == string(o.Project) {
			v.projects[o.Project] = o.Name
		}
	}
	return v, cmp.Or(lostErr, projectsErr, err)
}

func (v *survey) view(o orphan.Orphan) v1.ProviderOrphan {
	project := o.Project.Tenant()
	view := v1.ProviderOrphan{ID: o.ID, Kind: o.Kind, Name: o.Name, Project: project, ProjectName: v.projects[project], Owner: o.Owner,
		Parent: o.Parent, CreatedAt: o.CreatedAt, HasRecord: o.Lost != nil, Obstacle: v.refused.byID[o.ID]}
	if o.Found != nil {
		view.Provider = o.Found.Provider
	}
	if o.Lost == nil {
		view.Obstacle = obstacleOf(o, "")
	}
	return view
}

// obstacleOf returns why an orphan without a lost record cannot be adopted, given the project that a request names.
func obstacleOf(o orphan.Orphan, into string) string {
	switch {
	case o.Found.Remedy != "":
		return "HCP lacks its record; " + o.Found.Remedy
	case into != "":
		return ""
	case o.Project == "":
		return "its project is unknown; adopt it by its ID, and name the project"
	case o.Project.IsSystem():
		return "it was a part of a managed resource whose record HCP lacks; to save its data, adopt it by its ID, and name the project"
	}
	return ""
}

// checkNamed refuses an ID that is not in the survey.
func (v *survey) checkNamed(ids []string) error {
	for _, id := range ids {
		_, isOrphan := slices.BinarySearchFunc(v.all, id, func(o orphan.Orphan, id string) int { return cmp.Compare(o.ID, id) })
		if !isOrphan {
			return hcp.AsError(rest.BadField("/ids", "not_an_orphan", id+" is not the ID of an orphan")).
				WithHint("hcpctl system orphans lists them; it may have been adopted already")
		}
	}
	return nil
}

func listOrphans(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	v, err := takeSurvey(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	list := v1.ProviderOrphans{Items: make([]v1.ProviderOrphan, len(v.all)), Uncompared: v.uncompared}
	for i, o := range v.all {
		list.Items[i] = v.view(o)
	}
	return rest.OK(list)
}

// recordRefusals is the kind and the ID of the record that has refusals.byID.
const recordRefusals = "orphan_refusals"

// refusals says why the last adoption of each lost record has failed.
type refusals struct {
	byID    map[string]string
	version int64
}

func readRefusals(ctx context.Context, store persistence.Store) (refusals, error) {
	r := refusals{byID: map[string]string{}}
	record, err := store.GetRecord(ctx, recordRefusals, recordRefusals)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return r, nil
	} else if err != nil {
		return r, err
	}
	r.version = record.Version
	err = json.Unmarshal(record.Body, &r.byID)
	return r, err
}

func (r refusals) change() (persistence.RecordChange, error) {
	return rest.Record(recordRefusals, recordRefusals, "", "", r.version, r.byID)
}
