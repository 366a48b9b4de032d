package apply

import (
	"context"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// resolver replaces the ids and LRNs by which documents identify their resources with names, so
// that a resource has one key however the files spell it. A name cannot look like an id, so names
// need no request. A reference that the caller cannot see stays as it is, and the plan reports it.
type resolver struct {
	clients manifest.Clients
	api     *client.Client
	names   map[[2]string]string // by scope and reference
	err     error                // the first failed request
}

// document resolves the references that are part of the document's identity. The planner compares
// all other references by identity.
func (r *resolver) document(ctx context.Context, d *manifest.Document) {
	d.Meta.Project = r.project(ctx, d.Meta.Project)
	ops := r.clients.Ops
	if d.InProject() && r.clients.Project == nil || !d.InProject() && ops == nil {
		return // The plan refuses the document.
	}
	opsProject := func(ref string) string {
		return r.name("ops project", ref, func() (string, error) { p, err := ops.GetProject(ctx, ref); return p.Name, err })
	}
	switch spec := d.Spec.(type) {
	case *manifest.Volume:
		spec.VM = r.name("vm in "+d.Meta.Project, spec.VM, func() (string, error) {
			vm, err := r.clients.Project(d.Meta.Project).GetVM(ctx, spec.VM)
			if !(hcp.VM{Lifecycle: vm.Lifecycle, Activity: hcp.JobKind(vm.Activity)}).HoldsName() {
				return "", err // The name of a deleted VM may belong to another VM by now.
			}
			return vm.Name, err
		})
	case *manifest.Resource:
		field, parent, _ := spec.Scope()
		if ref, _ := spec.Fields[field].(string); hcp.IsID(hcp.IDKindOf(parent.Name), ref) || hcp.LooksLikeLRN(ref) {
			spec.Fields[field] = r.cached(parent.Name+" in "+d.Meta.Project, ref, func() (string, error) {
				found, _, err := r.clients.In(d.Meta.Project).Resources(parent).Get(ctx, ref)
				return found.Name, err
			})
		}
	case *manifest.Network:
		spec.Zone = r.name("zone", spec.Zone, func() (string, error) { z, err := ops.GetZone(ctx, spec.Zone); return z.Name, err })
	case *manifest.RoleBinding:
		spec.Project = opsProject(spec.Project)
		spec.Org = r.name("org", spec.Org, func() (string, error) { o, err := ops.GetOrg(ctx, spec.Org); return o.Name, err })
	case *manifest.Quota:
		if project, user, ok := strings.Cut(d.Meta.Name, "/"); ok {
			d.Meta.Name = opsProject(project) + "/" + user
		}
	}
}

// project returns the name of one of the caller's projects.
func (r *resolver) project(ctx context.Context, ref string) string {
	return r.name("project", ref, func() (string, error) {
		me, err := r.api.WhoAmI(ctx)
		for _, p := range me.Projects {
			if command.RefersTo(ref, p.ID, p.Name) {
				return p.Name, nil
			}
		}
		return "", err
	})
}

// name calls lookUp once for each id or LRN of a scope. lookUp returns "" for an unknown reference.
func (r *resolver) name(scope, ref string, lookUp func() (string, error)) string {
	if _, _, isID := hcp.ParseID(ref); !isID && !hcp.LooksLikeLRN(ref) {
		return norm.NFC.String(ref)
	}
	return r.cached(scope, ref, lookUp)
}

// cached is name for a reference that is known to be an ID or LRN.
func (r *resolver) cached(scope, ref string, lookUp func() (string, error)) string {
	if r.err != nil {
		return ref
	}
	key := [2]string{scope, ref}
	if name, ok := r.names[key]; ok {
		return name
	}
	name, err := lookUp()
	if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) && !hcp.IsCode(err, hcp.CodeForbidden) && !hcp.IsCode(err, hcp.CodeInvalidRequest) {
		r.err = err
	}
	if name == "" {
		name = ref
	}
	r.names[key] = name
	return name
}
