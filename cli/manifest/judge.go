package manifest

import (
	"context"
	"maps"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Rights refuses the changes with a call that the caller may not make, before any is made.
func Rights(ctx context.Context, at Clients, changes []Change) error {
	asked := map[string]map[string]bool{} // actions, by project; an operator's have none
	for _, c := range changes {
		for _, s := range c.Steps {
			if asked[c.Project] == nil {
				asked[c.Project] = map[string]bool{}
			}
			asked[c.Project][c.action(s)] = true
		}
	}
	for project, actions := range asked {
		answer, err := permissions(ctx, at, project, slices.Sorted(maps.Keys(actions)))
		if hcp.IsCode(err, hcp.CodeNotFound) {
			continue // a project that this plan makes
		} else if err != nil {
			return err
		}
		for i, c := range changes {
			if c.Project != project {
				continue
			}
			for _, s := range c.Steps {
				if slices.Contains(answer.Denied, c.action(s)) {
					changes[i] = c.refuse(hcp.Errorf(hcp.CodeForbidden, "missing_action", "%s requires the %s permission, which you do not have", c.Title(), c.action(s)))
					break
				}
			}
		}
	}
	return nil
}

func permissions(ctx context.Context, at Clients, project string, actions []string) (v1.Permissions, error) {
	if project == "" {
		return at.Ops.TestPermissions(ctx, actions...)
	}
	return at.Project(project).TestPermissions(ctx, actions...)
}

// action is what the API calls the right to make the call.
func (c Change) action(s Step) string {
	if spec, ok := c.Document.Spec.(*Resource); ok {
		return spec.Kind.Action(s.Verb)
	}
	switch c.Kind {
	case "VM", "Volume", kindIndependentVolume, kindVolumeAttachment:
		return "vm." + strings.NewReplacer("update volume", "create_volume", " ", "_").Replace(s.Verb)
	case "PlacementGroup":
		return "placement_group.write"
	case "RoleBinding":
		return "ops.role_binding.write"
	}
	return "ops." + strings.ToLower(c.Kind) + ".write"
}

// Room refuses a plan that asks for more than the quota of a project has, although each
// change alone would fit. What is reserved is judged by the server alone.
func Room(ctx context.Context, at Clients, changes []Change) error {
	asks := map[string]map[hcp.Resource]int64{}
	for _, c := range changes {
		if c.Kind == "Quota" && c.Verb == Update {
			return nil // the limits will be others
		}
		for r, n := range c.asks {
			if asks[c.Project] == nil {
				asks[c.Project] = map[hcp.Resource]int64{}
			}
			asks[c.Project][r] += n
		}
	}
	for project, more := range asks {
		p := at.Project(project)
		quota, err := p.Quota(ctx)
		if err != nil {
			continue // not to be seen, or not there yet: the server judges each change
		}
		short := shortfall(quota, more)
		if short == nil {
			continue
		}
		if reserved, err := p.ListReservations(ctx); err != nil || len(reserved.Items) > 0 {
			continue
		}
		return short
	}
	return nil
}

func shortfall(q v1.Quota, more map[hcp.Resource]int64) error {
	for _, s := range q.Subjects {
		for _, line := range s.Lines {
			limit, _ := s.EffectiveLimit(line)
			if n := more[line.Resource]; n > 0 && !limit.Allows(line.Used, n) {
				return hcp.QuotaRefusal(hcp.QuotaSubject{Scope: s.Scope, ID: s.ID}, line.Resource, limit, line.Used, n)
			}
		}
	}
	return nil
}

// ask counts what a change will use beyond what is used.
func (c *Change) ask(r hcp.Resource, n int) {
	if c.asks == nil {
		c.asks = map[hcp.Resource]int64{}
	}
	c.asks[r] += int64(n)
}

// askVM counts a new VM of that flavor; of one that is not known the server judges.
func (c *Change) askVM(flavors []v1.Flavor, want *VM) {
	f, _ := named(flavors, want.Flavor, flavorKey)
	c.ask(hcp.ResourceVMs, 1)
	c.ask(hcp.ResourceVCPUs, f.VCPUs)
	c.ask(hcp.ResourceMemoryMiB, f.MemoryMiB)
	c.ask(hcp.ResourceGPUs, f.GPUs)
	c.ask(hcp.ResourceStorageGiB, max(f.DiskGiB, want.DiskGiB))
	if want.Power != hcp.PowerStopped {
		c.ask(hcp.ResourceRunningVMs, 1)
	}
}
