package resources

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

const quotaIDForm = "org/ORG, project/PROJECT or user/PROJECT/SUBJECT"

func quota() object.Type {
	return object.Type{
		Name: "quota", Noun: "quota", IDForm: "SCOPE/ID",
		Doc: "A quota limits an organization, a project, or one user in a project. The resource manages only the limits " +
			"that it lists, and an import lists all that are set. Removing a limit or destroying the resource restores " +
			"the default, which is unlimited. Its ID is `org/ORG`, `project/PROJECT` or `user/PROJECT/SUBJECT`. " +
			"It needs an operator's credentials.",
		Example: `resource "lotuscloud_quota" "shop" {
  project = "shop"
  limits  = { vms = 20, vcpus = 64, gpus = 0 }
}`,
		Fields: []object.Field{
			orgRef(object.Optional, "The name, ID or LRN of the organization. Set exactly one of `org` and `project`."),
			projectRef("The name, ID or LRN of the project."),
			{Name: "user", Replace: true, Doc: "The subject of a user. The quota then applies to that user's resources in `project`."},
			{Name: "limits", Kind: object.IntMap, Use: object.Required,
				Doc: "The limits by resource, such as `vms`, `vcpus`, `memory_mib`, `storage_gib` or `ssh_keys`. A limit of 0 allows none."},
		},
		Plan: planQuota,
		Read: func(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
			managed, _ := key["limits"].(map[string]any)
			return readQuota(ctx, s, key.String("id"), managed)
		},
		Create: func(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
			id, err := quotaID(want)
			if err == nil {
				id, err = setQuota(ctx, s, id, nil, want)
			}
			return id, nil, err
		},
		Update: func(ctx context.Context, s *session.Session, c object.Change) error {
			_, err := setQuota(ctx, s, c.Old.String("id"), c.Old, c.New)
			return err
		},
		Delete: func(ctx context.Context, s *session.Session, have object.Values) error {
			_, err := setQuota(ctx, s, have.String("id"), have, nil)
			return err
		},
	}
}

func quotaQuery() object.Query {
	q := object.Query{Name: "quota", Noun: "quota", Doc: "Reads the limits and usage of an organization, a project, or one user in a project.",
		Example: `data "lotuscloud_quota" "shop" {
  project = "shop"
}`,
		Fields: []object.Field{
			{Name: "id", Use: object.Computed, Doc: "The ID of the quota."},
			{Name: "limits", Kind: object.IntMap, Use: object.Computed, Doc: "The limits by resource. An unlimited resource is absent."},
			{Name: "used", Kind: object.IntMap, Use: object.Computed, Doc: "The usage by resource."},
		},
		Read: func(ctx context.Context, s *session.Session, config object.Values) (object.Values, error) {
			id, err := quotaID(config)
			if err != nil {
				return nil, err
			}
			return readQuota(ctx, s, id, nil)
		}}
	for _, f := range quota().Fields {
		if f.Use == object.Optional {
			q.Fields = append(q.Fields, object.Field{Name: f.Name, Doc: f.Doc, Use: object.OptionalComputed})
		}
	}
	return q
}

// quotaID returns an ID of quotaIDForm.
func quotaID(v object.Values) (string, error) {
	switch org, project, user := v.String("org"), v.String("project"), v.String("user"); {
	case (org == "") == (project == ""), org != "" && user != "":
		return "", errors.New("set either org, or project, or project and user")
	case org != "":
		return "org/" + org, nil
	case user != "":
		return "user/" + project + "/" + user, nil
	default:
		return "project/" + project, nil
	}
}

// parseQuotaID also accepts the LRN of an organization or a project.
func parseQuotaID(id string) (hcp.QuotaScope, string, error) {
	scope, subject, _ := strings.Cut(id, "/")
	if lrn, err := hcp.ParseLRN(id); err == nil {
		scope = lrn.Type
	}
	if subject == "" || !slices.Contains([]hcp.QuotaScope{hcp.QuotaOrg, hcp.QuotaProject, hcp.QuotaUser}, hcp.QuotaScope(scope)) {
		return "", "", fmt.Errorf("the ID of a quota must have the form %s", quotaIDForm)
	}
	return hcp.QuotaScope(scope), subject, nil
}

// readQuota returns the limits that are set among the managed ones, or all that are set if managed is nil.
func readQuota(ctx context.Context, s *session.Session, id string, managed map[string]any) (object.Values, error) {
	scope, subject, err := parseQuotaID(id)
	if err != nil {
		return nil, err
	}
	q, err := s.Ops().GetQuota(ctx, scope, subject)
	if err != nil {
		return nil, err
	}
	limits, used := map[hcp.Resource]int64{}, map[hcp.Resource]int64{}
	for _, line := range q.Lines {
		used[line.Resource] = line.Used
		if !line.Limit.Unlimited && (managed == nil || managed[string(line.Resource)] != nil) {
			limits[line.Resource] = line.Limit.Max
		}
	}
	read := object.Values{"id": string(scope) + "/" + q.ID, "limits": limits, "used": used}
	if scope == hcp.QuotaUser {
		read["project"], read["user"], _ = strings.Cut(q.ID, "/")
	} else {
		read[string(scope)] = q.ID
	}
	return object.From(read, nil)
}

// setQuota sets the limits of want, lifts those that only old has, and returns the canonical ID.
func setQuota(ctx context.Context, s *session.Session, id string, old, want object.Values, opts ...client.CallOption) (string, error) {
	in := v1.SetQuota{Limits: map[hcp.Resource]hcp.Limit{}}
	for name := range limitsOf(old) {
		in.Limits[hcp.Resource(name)] = hcp.NoLimit()
	}
	for name := range limitsOf(want) {
		in.Limits[hcp.Resource(name)] = hcp.LimitOf(int64(limitsOf(want).Int(name)))
	}
	scope, subject, err := parseQuotaID(id)
	if err != nil || len(in.Limits) == 0 {
		return id, err
	}
	q, err := s.Ops().SetQuota(ctx, scope, subject, in, opts...)
	return string(scope) + "/" + q.ID, err
}

func limitsOf(v object.Values) object.Values {
	limits, _ := v["limits"].(map[string]any)
	return limits
}

func planQuota(ctx context.Context, s *session.Session, p *object.Plan) error {
	want := limitsOf(p.New)
	for name := range want {
		if want.Int(name) < 0 {
			return fmt.Errorf("the limit for %s is negative; to leave it unlimited, remove it from limits", name)
		}
	}
	if !allKnown(p.New, "org", "project", "user") {
		return nil
	}
	id, err := quotaID(p.New)
	if err != nil || len(want) == 0 || p.Old != nil && (!p.Has("limits") || len(p.Replace) > 0) {
		return err
	}
	// The diff of a limit that is new to this resource does not show the value that it overwrites.
	if current, err := readQuota(ctx, s, id, want); err == nil {
		for name, limit := range limitsOf(current) {
			if limitsOf(p.Old)[name] == nil && limit != want[name] {
				p.Warnings = append(p.Warnings, fmt.Sprintf("The limit for %s of %s is already set to %v, and will be overwritten.", name, id, limit))
			}
		}
		slices.Sort(p.Warnings)
	}
	return certainRefusal(setQuota(ctx, s, id, nil, p.New, client.DryRun()))
}
