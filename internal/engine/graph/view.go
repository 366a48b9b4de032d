// Package graph answers questions about the resources of one project and their relations, with only what the caller
// may see. It knows no HTTP and writes nothing. Start reading at View.Walk.
package graph

import (
	"context"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

// The kinds of nodes that are not registered kinds.
const (
	kindVM             = "vm"
	kindVolume         = "volume"
	kindPlacementGroup = "placement-group"
	kindReservation    = "reservation"
	kindNetwork        = "network"
	kindZone           = "zone"
	kindProject        = "project"
	kindOrg            = "org"
	kindUser           = "user"
	kindGroup          = "group"
)

// Caller is who asks. Grants are those that hold in the project, or at ops scope.
type Caller struct {
	Identity auth.Identity
	Grants   auth.Grants
}

// mayRead reports whether the caller may see the things of a kind. It is false for a kind that it does not know.
func (c Caller) mayRead(name string, kinds kind.Registry) bool {
	var tenant, operator auth.Action
	switch name {
	case kindVM, persistence.DependentMove:
		tenant, operator = auth.VMList, auth.OpsVMRead
	case kindVolume:
		tenant, operator = auth.VMVolumes, auth.OpsVMRead
	case kindPlacementGroup:
		tenant, operator = auth.PlacementGroupRead, auth.OpsVMRead
	case kindReservation:
		tenant, operator = auth.QuotaRead, auth.OpsQuotaRead
	case kindNetwork:
		tenant, operator = auth.NetworkRead, auth.OpsNetworkRead
	case kindZone:
		tenant, operator = auth.ZoneRead, auth.OpsZoneRead
	case kindProject:
		tenant, operator = auth.GraphRead, auth.ProjectRead
	case kindOrg:
		tenant, operator = auth.GraphRead, auth.OrgRead
	case kindUser, kindGroup: // Tenants without AuditRead see only themselves; see loadSubjects.
		tenant, operator = auth.GraphRead, auth.BindingRead
	case "job":
		tenant, operator = auth.JobGet, auth.OpsJobRead
	case string(persistence.RecordFlavor):
		operator = auth.OpsFlavorRead
	case "role-binding":
		operator = auth.BindingRead
	default:
		if k, isRegistered := kinds.Named(name); isRegistered {
			tenant, operator = auth.Action(k.Action("read")), auth.OpsVMRead
			if k.OpsScope {
				operator = tenant
			}
		}
	}
	return c.allows(tenant, operator)
}

func (c Caller) allows(tenant, operator auth.Action) bool {
	if c.Identity.Scope == hcp.ScopeOps {
		return c.Grants.Allow(operator)
	}
	return c.Grants.Allow(tenant)
}

// View is the graph as one caller sees it from one project. It caches what it reads, so it serves one request.
type View struct {
	Store   persistence.Store
	Kinds   kind.Registry
	Project hcp.Project // zero for Dependents of an operator
	Caller  Caller
	Now     time.Time

	nodes    map[string]*node // by ID; nil if there is none that the caller may see
	members  map[hcp.PlacementGroupID][]hcp.GroupMember
	subjects map[string]*node
}

// node is a resource with the edges that start at it.
type node struct {
	v1.ResourceSummary
	edges    []v1.GraphEdge
	position persistence.Position // in the list that it was read from
	vm       *hcp.Known           // only of a VM
}

func (n *node) link(typ hcp.EdgeType, target string) *node {
	n.edges = append(n.edges, v1.GraphEdge{Source: n.ID, Type: typ, Target: target})
	return n
}

// searchKinds lists the kinds that Search covers, in the order of its results.
func (v *View) searchKinds() []string {
	names := []string{kindVM, kindVolume, kindPlacementGroup, kindReservation, kindNetwork}
	for _, k := range v.Kinds {
		names = append(names, k.Name)
	}
	return names
}

func (v *View) graphKinds() []string {
	return append(v.searchKinds(), kindZone, kindProject, kindOrg, kindUser, kindGroup)
}

// checkKinds rejects a name that is not in known. pointer names the parameter.
func checkKinds(pointer string, known []string, names ...string) error {
	for _, name := range names {
		if !slices.Contains(known, name) {
			return hcp.InvalidField(pointer, "not_allowed", "the kind must be one of "+strings.Join(known, ", "))
		}
	}
	return nil
}

// kindOf returns the kind of the node with this ID, or "" if it is not the ID of a node.
func (v *View) kindOf(id string) string {
	if name, _, hasSlash := strings.Cut(id, "/"); hasSlash && (name == kindUser || name == kindGroup) {
		return name
	}
	for _, name := range v.graphKinds() {
		if name != kindUser && name != kindGroup && hcp.IsID(hcp.IDKindOf(name), id) {
			return name
		}
	}
	return ""
}

// find resolves an LRN, an ID or KIND/NAME. What is hidden and what does not exist give the same error.
func (v *View) find(ctx context.Context, ref string) (*node, error) {
	kindName, name, isPair := strings.Cut(ref, "/")
	isElsewhere := false
	switch {
	case ref == "":
		kindName, name = kindProject, string(v.Project.ID)
	case hcp.LooksLikeLRN(ref):
		l, err := hcp.ParseLRN(ref)
		if err != nil {
			return nil, err
		}
		kindName, name = l.Kind(), l.ID
		if isElsewhere, err = catalog.IsElsewhere(ctx, v.Store, v.Project.ID, l); err != nil {
			return nil, err
		}
		isElsewhere = isElsewhere || l.Project != "" && l.Project != v.Project.ID
	case !isPair:
		kindName, name = v.kindOf(ref), ref
	}
	if kindName == "" || name == "" {
		return nil, hcp.InvalidField("?from", "malformed", "from must be an LRN, an ID or KIND/NAME, such as vm/web-1")
	}
	if err := checkKinds("?from", v.graphKinds(), kindName); err != nil {
		return nil, err
	}
	var found *node
	var err error
	switch {
	case isElsewhere || !v.Caller.mayRead(kindName, v.Kinds):
	case kindName == kindUser || kindName == kindGroup:
		found, err = v.get(ctx, kindName+"/"+name)
	case v.kindOf(name) == kindName:
		found, err = v.get(ctx, name)
	default:
		found, err = v.named(ctx, kindName, norm.NFC.String(name))
	}
	switch {
	case found != nil || err != nil:
		return found, err
	case kindName == kindUser || kindName == kindGroup:
		return nil, hcp.NotFound("resource").WithHint("the graph has only users and groups with a role in the project, and tenants need audit.read to see others")
	}
	return nil, hcp.NotFound("resource")
}

// named returns the only node of a kind with this name, or nil if there is none.
func (v *View) named(ctx context.Context, kindName, name string) (*node, error) {
	if kindName == kindVM { // The VM that holds the name comes before those in the recycle bin.
		if n, err := v.load(ctx, kindVM, name); n != nil || err != nil {
			return n, err
		}
	}
	if k, isGeneric := v.Kinds.Named(kindName); isGeneric || kindName == kindVolume { // An independent volume comes before those of VMs.
		k.Name = kindName
		st, err := v.Kinds.Get(ctx, v.Store, v.Project.ID, k, name)
		if err == nil {
			return v.get(ctx, st.Resource.ID)
		} else if !hcp.IsCode(err, hcp.CodeNotFound) {
			return nil, err
		}
	}
	var found []*node
	var ids []string
	err := scan([]list{v.listOf(ctx, kindName, nameIs(name))}, nil, persistence.MaxLimit, func(n *node, _ persistence.Position) bool {
		found, ids = append(found, n), append(ids, n.ID)
		return len(found) < 10
	})
	switch {
	case err != nil || len(found) == 0:
		return nil, err
	case len(found) > 1:
		return nil, hcp.Errorf(hcp.CodeConflict, "ambiguous", "more than one %s has this name, including %s", kindName, strings.Join(ids, ", ")).
			WithHint("use the ID")
	}
	return found[0], nil
}

// get returns the node with this ID, or nil if there is none that the caller may see.
func (v *View) get(ctx context.Context, id string) (n *node, err error) {
	n, isCached := v.nodes[id]
	if kindName := v.kindOf(id); !isCached && v.Caller.mayRead(kindName, v.Kinds) {
		if n, err = v.load(ctx, kindName, id); err == nil {
			v.remember(id, n)
		}
	}
	return n, err
}

func (v *View) remember(id string, n *node) {
	if v.nodes == nil {
		v.nodes = map[string]*node{}
	}
	v.nodes[id] = n
}
