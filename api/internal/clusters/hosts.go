package api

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
	"github.com/lotuscloud/hcp/persistence"
)

func hostRoutes() []Route {
	const one = "/clusters/{cluster}/hosts/{host}"
	list := opsRoute("ops.hosts.list", "GET", "/hosts", auth.ClusterRead, "host list", "List the hosts of all clusters",
		nil, v1.Page[v1.OpsHost]{}, (*Server).listHosts)
	list.Query = []Param{{Name: "cluster", Type: "string", Doc: "Name, ID or LRN"}, {Name: "name", Type: "string", Doc: "Exact name of the host"}}
	get := opsRoute("ops.hosts.get", "GET", one, auth.ClusterRead, "host get", "Show a host", nil, v1.OpsHost{}, (*Server).getHost)
	cordon := opsRoute("ops.hosts.cordon", "POST", one+"/cordon", auth.HostCordon, "host cordon", "Place no new VMs on a host",
		v1.CordonHost{}, hcp.ClusterView{}, (*Server).cordonHost)
	cordon.BodyOptional = true
	uncordon := opsRoute("ops.hosts.uncordon", "POST", one+"/uncordon", auth.HostCordon, "host uncordon", "Allow new VMs on a host again",
		nil, hcp.ClusterView{}, (*Server).uncordonHost)
	for _, r := range []*Route{&cordon, &uncordon} {
		r.Audit, r.Status, r.Observing = AuditActor, http.StatusOK, true
	}
	return []Route{list, get, cordon, uncordon}
}

func (s *Server) listHosts(c *call) (answer, error) {
	cluster, err := c.idOf("cluster", c.query.Get("cluster"), "?cluster")
	if err != nil {
		return answer{}, err
	}
	hosts, err := s.findHosts(c.ctx, hcp.ClusterID(cluster), c.word("name"))
	if err != nil {
		return answer{}, err
	}
	return all(hosts, func(h v1.OpsHost) v1.OpsHost { return h })
}

func (s *Server) getHost(c *call) (answer, error) {
	cl, err := c.theCluster()
	if err != nil {
		return answer{}, err
	}
	hosts, err := s.findHosts(c.ctx, cl.ID, c.params["host"])
	switch {
	case err != nil:
		return answer{}, err
	case len(hosts) == 0:
		return answer{}, hcp.UnknownHost(cl.Name, c.params["host"])
	}
	return ok(hosts[0])
}

// findHosts returns hosts sorted by cluster and name. An empty argument does not filter.
func (s *Server) findHosts(ctx context.Context, cluster hcp.ClusterID, name string) (hosts []v1.OpsHost, err error) {
	p, err := s.infra.Get(ctx, true)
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
		counts, err := s.countByHost(ctx, persistence.VMFilter{Cluster: cl.ID, Where: onHost(nil, name)})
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

func (s *Server) countByHost(ctx context.Context, f persistence.VMFilter) (map[string]int, error) {
	counts := map[string]int{}
	for f.Page.Limit = maxPageSize; ; {
		rows, err := s.Store.ListVMs(ctx, f)
		for _, k := range rows {
			counts[k.CurrentHost()]++
		}
		if err != nil || len(rows) < f.Page.Limit {
			return counts, err
		}
		last := positionIn(f.Order)(rows[len(rows)-1])
		f.Page.After = &last
	}
}

// onHost narrows a VM filter to one host, unless host is empty.
func onHost(e filter.Expr, host string) filter.Expr {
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

func (s *Server) cordonHost(c *call) (answer, error) {
	var in v1.CordonHost
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if strings.TrimSpace(in.Reason) != "" {
		if err := c.because(&in.Reason); err != nil {
			return answer{}, err
		}
	}
	return s.changeHost(c, func(ctx context.Context, a *admission.Attempt, cluster hcp.ClusterID, host string) (hcp.Answer, error) {
		return s.Admission.Cordon(ctx, a, cluster, host, c.reason)
	})
}

func (s *Server) uncordonHost(c *call) (answer, error) { return s.changeHost(c, s.Admission.Uncordon) }

func (s *Server) changeHost(c *call, send func(context.Context, *admission.Attempt, hcp.ClusterID, string) (hcp.Answer, error)) (answer, error) {
	cl, err := c.theCluster()
	if err != nil {
		return answer{}, err
	}
	attempt := c.attempt()
	a, err := send(c.ctx, attempt, cl.ID, c.params["host"])
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}
