package clusters

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	hostdrain "github.com/lotuscloud/hcp/internal/compute/drain"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func hostRoutes() []rest.Route {
	const one = "/clusters/{cluster}/hosts/{host}"
	list := rest.OpsRoute("ops.hosts.list", "GET", "/hosts", auth.ClusterRead, "host list", "List the hosts of all clusters",
		nil, v1.Page[v1.OpsHost]{}, listHosts)
	list.Query = []rest.Param{{Name: "cluster", Type: "string", Doc: "Name, ID or LRN"},
		{Name: "name", Type: "string", Doc: "Exact name of the host"}}
	get := rest.OpsRoute("ops.hosts.get", "GET", one, auth.ClusterRead, "host get", "Show a host", nil, v1.OpsHost{}, getHost)
	cordon := rest.OpsRoute("ops.hosts.cordon", "POST", one+"/cordon", auth.HostCordon, "host cordon", "Place no new VMs on a host",
		v1.CordonHost{}, hcp.ClusterView{}, cordonHost)
	cordon.BodyOptional = true
	uncordon := rest.OpsRoute("ops.hosts.uncordon", "POST", one+"/uncordon", auth.HostCordon, "host uncordon", "Allow new VMs on a host again",
		nil, hcp.ClusterView{}, uncordonHost)
	for _, r := range []*rest.Route{&cordon, &uncordon} {
		r.Audit, r.Status, r.Observing = rest.AuditActor, http.StatusOK, true
	}
	return []rest.Route{list, get, cordon, uncordon}
}

func listHosts(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	cluster, err := c.IDOf("cluster", c.Query.Get("cluster"), "?cluster")
	if err != nil {
		return rest.Answer{}, err
	}
	hosts, err := findHosts(s, c.Ctx, hcp.ClusterID(cluster), c.Word("name"))
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(hosts, func(h v1.OpsHost) v1.OpsHost { return h })
}

func getHost(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	cl, err := c.TheCluster()
	if err != nil {
		return rest.Answer{}, err
	}
	hosts, err := findHosts(s, c.Ctx, cl.ID, c.Params["host"])
	switch {
	case err != nil:
		return rest.Answer{}, err
	case len(hosts) == 0:
		return rest.Answer{}, hcp.UnknownHost(cl.Name, c.Params["host"])
	}
	return rest.OK(hosts[0])
}

// findHosts returns hosts sorted by cluster and name. An empty argument does not filter.
func findHosts(s *rest.Server, ctx context.Context, cluster hcp.ClusterID, name string) (hosts []v1.OpsHost, err error) {
	p, err := s.Catalog.Infra.Get(ctx, true)
	if err != nil {
		return nil, err
	}
	draining, err := hostdrain.Running(ctx, s.Store)
	if err != nil {
		return nil, err
	}
	for _, cl := range slices.SortedFunc(maps.Values(p.Clusters), func(a, b hcp.Cluster) int { return cmp.Compare(a.Name, b.Name) }) {
		names := slices.DeleteFunc(cl.HostNames(), func(n string) bool { return name != "" && n != name })
		if len(names) == 0 || cl.Deleted || cluster != "" && cl.ID != cluster {
			continue
		}
		counts, err := countByHost(s, ctx, persistence.VMFilter{Cluster: cl.ID, Where: OnHost(nil, name)})
		if err != nil {
			return nil, err
		}
		for _, n := range names {
			h := hostView(cl, p.Reach[cl.ID], n, counts[n])
			h.Draining = draining[hostdrain.Spec{Cluster: cl.ID, Host: n}]
			hosts = append(hosts, h)
		}
	}
	return hosts, nil
}

func countByHost(s *rest.Server, ctx context.Context, f persistence.VMFilter) (map[string]int, error) {
	counts := map[string]int{}
	for f.Page.Limit = rest.MaxPageSize; ; {
		rows, err := s.Store.ListVMs(ctx, f)
		for _, k := range rows {
			counts[k.CurrentHost()]++
		}
		if err != nil || len(rows) < f.Page.Limit {
			return counts, err
		}
		last := rest.PositionIn(f.Order)(rows[len(rows)-1])
		f.Page.After = &last
	}
}

// OnHost narrows a VM filter to one host, unless host is empty.
func OnHost(e filter.Expr, host string) filter.Expr {
	if host == "" {
		return e
	}
	test := filter.Test{Field: "host", Kind: filter.Name, Op: filter.Is, Text: host}
	switch e := e.(type) {
	case nil:
		return test
	case filter.And: // The store uses its indexes only for the tests of the outermost And.
		return append(e, test)
	}
	return filter.And{e, test}
}

func hostView(cl hcp.Cluster, reach hcp.Reachability, name string, vms int) v1.OpsHost {
	v := v1.OpsHost{Name: name, Cluster: cl.ID, ClusterName: cl.Name, State: v1.HostMissing, Cordon: cl.CordonOf(name), VMs: vms}
	i := slices.IndexFunc(cl.Info.Hosts, func(h hcp.Host) bool { return h.Name == name }) // Only a probed cluster has hosts.
	if i < 0 {
		return v
	}
	h := cl.Info.Hosts[i]
	v.State, v.Message, v.Capacity, v.Accelerator = v1.HostReady, h.Message, h.Capacity, h.Accelerator
	switch {
	case !reach.Reachable:
		v.State, v.Message = v1.HostUnreachable, "the cluster is unreachable"
	case h.Maintenance:
		v.State = v1.HostMaintenance
	case !h.Reachable:
		v.State = v1.HostUnreachable
	case cl.Maintenance:
		v.State, v.Message = v1.HostMaintenance, "the cluster is in maintenance mode"
	}
	if reach.Reachable && h.Reachable {
		used := h.Capacity.Minus(h.Free)
		v.Used = &used
	}
	return v
}

func cordonHost(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CordonHost
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if strings.TrimSpace(in.Reason) != "" {
		if err := c.Because(&in.Reason); err != nil {
			return rest.Answer{}, err
		}
	}
	return changeHost(s, c, func(ctx context.Context, a *admission.Attempt, cluster hcp.ClusterID, host string) (hcp.Answer, error) {
		return s.Admission.Cordon(ctx, a, cluster, host, c.Reason)
	})
}

func uncordonHost(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	return changeHost(s, c, s.Admission.Uncordon)
}

func changeHost(s *rest.Server, c *rest.Call, send func(context.Context, *admission.Attempt, hcp.ClusterID, string) (hcp.Answer,
	error)) (rest.Answer, error) {
	cl, err := c.TheCluster()
	if err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	a, err := send(c.Ctx, attempt, cl.ID, c.Params["host"])
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}
