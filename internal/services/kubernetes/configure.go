package kubernetes

import (
	"cmp"
	"context"
	"net"
	"strconv"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// initial is the only document that lets the members start an empty cluster.
func initial(_ context.Context, c *Cluster) (desired, error) {
	ca, caErr := servicevms.NewAuthority("kubernetes", c.Job.Now)
	proxy, proxyErr := servicevms.NewAuthority("front-proxy-ca", c.Job.Now)
	accounts, err := servicevms.NewAuthority("service-accounts", c.Job.Now)
	return desired{Config: k8s.Config{
		MayInitialize: true,
		Versions:      c.Status.Private.Versions,
		PodCIDR:       c.Spec.PodCIDR,
		ServiceCIDR:   c.Spec.ServiceCIDR,
		Names:         c.Spec.APINames,
		Keys:          k8s.Keys{CA: k8s.KeyPair(ca), FrontProxyCA: k8s.KeyPair(proxy), ServiceAccount: accounts.Key},
	}}, cmp.Or(caErr, proxyErr, err)
}

// configureStep does not wait for the add-ons, which need nodes. A condition names each until it is ready.
func configureStep() step {
	return step{Name: "configure", Do: func(ctx context.Context, c *Cluster) error {
		view, err := sendSpec(ctx, c)
		if err != nil {
			return err
		}
		return view.Await(c.Job)
	}}
}

// reopen does not wait for the members, which may need a restore.
func reopen(ctx context.Context, c *Cluster) error {
	view, err := sendSpec(ctx, c)
	if err == nil && !view.Exists() {
		return hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the cluster's members are already deleted").
			WithHint("delete it again, and restore its archive into a new cluster")
	}
	c.Status.Private.IsArchived = false
	return err
}

func sendSpec(ctx context.Context, c *Cluster) (servicevms.View, error) {
	names, namesErr := apiNames(ctx, c)
	view, viewErr := servicevms.Look(ctx, c.Job.Store, c.ID, c.Job.Now)
	addons, err := addonsOf(ctx, c.Job.Store, c.Spec.Addons)
	if err := cmp.Or(namesErr, viewErr, err); err != nil {
		return servicevms.View{}, err
	}
	return role().Change(ctx, c.Job, c.ID, func(to *desired) {
		config := &to.Config
		config.MayInitialize, config.Avoid, config.Addons = false, "", nil
		config.Versions, config.Names, config.DNSServers = c.Status.Private.Versions, names, view.DNSServers()
		if config.Backups != nil {
			config.Backups.RetentionDays = c.Spec.BackupRetentionDays
		}
		c.Status.CACertificate, c.Status.Private.Releases = config.Keys.CA.Certificate, map[string]bool{}
		for _, a := range addons {
			config.Addons = append(config.Addons, releaseOf(a))
			c.Status.Private.Releases[a.Status.Release] = a.Spec.EnforcesNetworkPolicy
		}
	})
}

// apiNames adds the floating IP to those of the spec, and to the status.
func apiNames(ctx context.Context, c *Cluster) ([]string, error) {
	if c.PartID(slotPublicIP) == "" {
		c.Status.PublicEndpoint = ""
		return c.Spec.APINames, nil
	}
	ip, err := kind.Get[struct{}, networking.FloatingIPStatus](ctx, c.Job.Store, c.Project.System(),
		networking.KindFloatingIP, c.PartID(slotPublicIP))
	if err != nil {
		return nil, err
	}
	c.Status.PublicEndpoint = urlOf(ip.Status.IPAddress)
	return append([]string{ip.Status.IPAddress}, c.Spec.APINames...), nil
}

func urlOf(ip string) string { return "https://" + net.JoinHostPort(ip, strconv.Itoa(k8s.Port)) }

// handOverStep moves the endpoint to another member.
func handOverStep() step {
	return step{Name: "hand_over", Undo: endTurn, Do: func(ctx context.Context, c *Cluster) error {
		turn := &c.Status.Private.Turn
		view, err := role().Change(ctx, c.Job, c.ID, func(to *desired) { to.Config.Avoid = *turn })
		switch leader := view.Leader().Name; {
		case err != nil:
			return err
		case *turn == "", leader == "", leader == *turn:
			*turn = cmp.Or(*turn, leader)
			return view.Wait(c.Job, "no other member has taken over the endpoint")
		}
		return endTurn(ctx, c)
	}}
}

// endTurn also returns a member to its former version, unless it has served in the new one.
func endTurn(ctx context.Context, c *Cluster) error {
	err := role().Send(ctx, c.Job, c.ID, func(to *desired) { to.Config.Avoid, to.Config.Versions = "", c.Status.Private.Versions })
	if err == nil {
		c.Status.Private.Turn = ""
	}
	return err
}

// awaitCluster holds up a step until its cluster has been created, because a create that fails takes its documents along.
func awaitCluster(ctx context.Context, job *kind.Job, id string) (Cluster, error) {
	switch c, err := kind.Get[Spec, Status](ctx, job.Store, job.Project, KindCluster, id); {
	case err != nil || c.ObservedGeneration > 0:
		return c, err
	case c.State == hcp.ResourceCreating:
		return c, kind.Pending{Wait: "the cluster is being created", Renew: true}
	default:
		return c, hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the cluster's create has failed").WithHint("retry that job first")
	}
}
