package kubernetes

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/persistence"
)

var (
	labelValue = regexp.MustCompile(`^([A-Za-z0-9]([\w.-]{0,61}[A-Za-z0-9])?)?$`)
	taintForm  = regexp.MustCompile(`^([^=:]+)(?:=([^:]*))?:(NoSchedule|PreferNoSchedule|NoExecute)$`)
	// reservedPrefix has the labels and taints that Kubernetes and HCP set themselves.
	reservedPrefix = regexp.MustCompile(`^((beta\.|node\.)?kubernetes\.io|hcp\.lotuscloud)$`)
)

func isLabel(key, value string) bool {
	if prefix, name, hasPrefix := strings.Cut(key, "/"); hasPrefix {
		if !isDNSName(prefix) || reservedPrefix.MatchString(prefix) {
			return false
		}
		key = name
	}
	return key != "" && labelValue.MatchString(key) && labelValue.MatchString(value)
}

func admitPool(p *Pool) error {
	if p.Stored == nil {
		p.Status.NodeSecret = rand.Text()
	}
	s := p.Spec
	switch {
	case !isDNSLabel(p.Name):
		return hcp.InvalidField("/name", "invalid_name", "the name must be at most 63 lowercase letters, digits and hyphens")
	case len(s.NodeLabels) > 32:
		return hcp.InvalidField("/node_labels", "too_many", "a pool can have at most 32 node_labels")
	case s.Min > s.Max:
		return hcp.InvalidField("/max", "out_of_range", "max must be at least min")
	case setsCount(p) && s.Count != s.bound(s.Count):
		return hcp.InvalidField("/count", "out_of_range", "count must be between min and max")
	}
	for key, value := range s.NodeLabels {
		if !isLabel(key, value) {
			return hcp.InvalidField("/node_labels", "invalid_label",
				fmt.Sprintf("%.80q is not a valid Kubernetes label, or has a prefix that Kubernetes or HCP reserves", key+"="+value))
		}
	}
	isTaken := map[string]bool{}
	for _, taint := range s.Taints {
		parts := taintForm.FindStringSubmatch(taint)
		if parts == nil || !isLabel(parts[1], parts[2]) || isTaken[parts[1]+":"+parts[3]] {
			return hcp.InvalidField("/taints", "invalid_taint", fmt.Sprintf("%.80q must be a taint such as gpu=true:NoSchedule, with a key "+
				"of your own that is not repeated, and the effect NoSchedule, PreferNoSchedule or NoExecute", taint))
		}
		isTaken[parts[1]+":"+parts[3]] = true
	}
	return nil
}

func setsCount(p *Pool) bool { return p.Stored == nil || p.Stored.Count != p.Spec.Count }

// bound returns the size that the spec allows that is closest to another.
func (s PoolSpec) bound(size int) int {
	if s.Max == 0 {
		return s.Count
	}
	return min(max(size, s.Min), s.Max)
}

func preparePool(ctx context.Context, p *Pool, env kind.Env) error {
	c, err := kind.Get[Spec, Status](ctx, env.Store, p.Project, KindCluster, p.Spec.Cluster)
	if err != nil {
		return err
	}
	r := &p.Status.Private
	if setsCount(p) {
		r.Requested = p.Spec.Count
	} else if p.ObservedGeneration == p.Generation { // Otherwise it repeats an update that has failed.
		r.Requested = p.Status.Size
	}
	r.Requested, r.Subnet = p.Spec.bound(r.Requested), c.Spec.Subnet
	if p.Stored == nil || p.Stored.Flavor != p.Spec.Flavor {
		if err := pinFlavor(ctx, env.Store, p, c); err != nil {
			return err
		}
	}
	return checkNodeLimit(ctx, env.Store, *p, c)
}

func pinFlavor(ctx context.Context, store persistence.Store, p *Pool, c Cluster) error {
	ref, err := catalog.Ref(ctx, store, p.Project, p.Spec.Flavor, "flavor")
	if err != nil {
		return err
	}
	if _, err := role().ShapeOf(ctx, store, &c.Status.Private.Group, c.Status.Private.Group.Proven.Image, ref); err != nil {
		return err
	}
	var flavor hcp.Flavor
	_, err = netsync.Reader{Store: store}.ReadRecord(ctx, persistence.RecordFlavor, ref, &flavor)
	p.Status.Private.Flavor = flavor.Pin()
	return err
}

func checkNodeLimit(ctx context.Context, store persistence.Store, p Pool, c Cluster) error {
	pools, err := poolsOf(ctx, store, c.Meta)
	needed := 0
	for _, pool := range append(slices.DeleteFunc(pools, func(other Pool) bool { return other.ID == p.ID }), p) {
		needed += pool.Spec.bound(k8s.MaxNodes) + pool.Spec.MaxSurge
	}
	if limit := min(k8s.MaxNodes, 1<<(24-netip.MustParsePrefix(c.Spec.PodCIDR).Bits())); needed > limit {
		return hcp.InvalidField("/count", "too_many_nodes", fmt.Sprintf("the cluster's pools could have %d nodes with max_surge, "+
			"and a cluster with the pod_cidr %s can have %d; lower count or max", needed, c.Spec.PodCIDR, limit))
	}
	return err
}

func checkNode(p Pool) error {
	if p.Status.Private.node(kind.ArgsOf[ReplaceArgs](p).Node) == nil {
		return hcp.InvalidField("/node", "unknown_node", "the pool has no such node; its field nodes lists them")
	}
	return nil
}
