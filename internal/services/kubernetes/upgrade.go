package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

// minorOf returns 34 for 1.34 and for 1.34.3, and zero for a text that is no version.
func minorOf(version string) (minor int) {
	_, _ = fmt.Sscanf(version, "1.%d", &minor)
	return minor
}

func minorVersion(minor int) string { return fmt.Sprint("1.", minor) }

func compareVersions(a, b string) int { return minorOf(a) - minorOf(b) }

// versions returns those of the control plane. They differ during an upgrade, and are empty for a cluster that is not stored yet.
func (p private) versions() (oldest, newest string) {
	all := slices.SortedFunc(maps.Values(p.Versions), compareVersions)
	if len(all) == 0 {
		return "", ""
	}
	return all[0], all[len(all)-1]
}

func (p private) checkVersion(version string) error {
	oldest, newest := p.versions()
	switch minor := minorOf(version); {
	case version == "", version == newest:
	case version != minorVersion(minor):
		return hcp.InvalidField("/version", "invalid_version", "version must be a minor version: "+strings.Join(k8s.Versions(), " or "))
	case minor < minorOf(newest):
		return hcp.InvalidField("/version", "downgrade", "the cluster runs "+newest+", and Kubernetes cannot be downgraded; create a new cluster")
	case oldest != "" && minor > minorOf(oldest)+1:
		return hcp.InvalidField("/version", "version_skipped",
			"the cluster runs "+oldest+", and an upgrade cannot skip a minor version; upgrade to "+minorVersion(minorOf(oldest)+1)+" first")
	case !slices.Contains(k8s.Versions(), version):
		return hcp.InvalidField("/version", "unknown_version", "version must be "+strings.Join(k8s.Versions(), " or "))
	}
	return nil
}

// checkNodeVersions keeps every node within one minor version of the control plane.
func checkNodeVersions(ctx context.Context, store persistence.Store, c *Cluster) error {
	pools, err := poolsOf(ctx, store, c.Meta)
	for _, p := range pools {
		if slices.ContainsFunc(p.Status.Private.Nodes, func(n node) bool { return compareVersions(c.Spec.Version, n.Template.Version) > 1 }) {
			return hcp.Errorf(hcp.CodeConflict, "nodes_outdated", "node pool %s has not finished the previous upgrade", p.Name).
				WithHint("wait for that; hcpctl node-pool explain shows what holds it up")
		}
	}
	return err
}

// upgradeSteps upgrade the control plane. Each pool follows by itself.
func upgradeSteps() []step {
	backUpFirst := func(ctx context.Context, c *Cluster) error {
		if _, newest := c.Status.Private.versions(); c.Status.Archive == "" || compareVersions(c.Spec.Version, newest) <= 0 {
			return nil
		}
		return backUp(ctx, c)
	}
	return []step{{Name: "backup", Do: backUpFirst}, {Name: "upgrade_members", Do: upgradeMembers, Undo: endTurn}}
}

// upgradeMembers takes one member at a time, and the leader last.
func upgradeMembers(ctx context.Context, c *Cluster) error {
	p := &c.Status.Private
	_, newest := p.versions()
	version := cmp.Or(c.Spec.Version, newest)
	if p.Turn != "" {
		return cmp.Or(upgradeMember(ctx, c, version), error(kind.Pending{Renew: true}))
	}
	view, err := group().Look(ctx, c)
	next := view.Next(func(m servicevms.Member) bool { return p.Versions[m.Name] != version }).Name
	if err != nil || next == "" {
		return err
	}
	if err := view.AwaitOthers(c.Job, ""); err != nil {
		return err
	}
	p.Turn = next
	return kind.Pending{}
}

func upgradeMember(ctx context.Context, c *Cluster, version string) error {
	name := c.Status.Private.Turn
	view, err := role().Change(ctx, c.Job, c.ID, func(to *desired) { to.Config.Avoid = name })
	if err != nil {
		return err
	}
	if len(view.Members) > 1 && view.Leader().Name == name {
		return view.Wait(c.Job, "no other member has taken over the endpoint")
	}
	view, err = role().Change(ctx, c.Job, c.ID, func(to *desired) { to.Config.Versions[name] = version })
	if err := cmp.Or(err, view.Await(c.Job, name)); err != nil {
		return err
	}
	if compareVersions(statusOf(view.Member(name)).Version, version) != 0 {
		return view.Wait(c.Job, "member "+name+" does not run "+version+" yet")
	}
	c.Status.Private.Versions[name] = version
	return endTurn(ctx, c)
}
