package containers

import (
	"cmp"
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/kubernetes"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

func clusterSlot(build string) kind.Slot { return kind.Slot("cluster" + build) }

func poolSlot(build string) kind.Slot { return kind.Slot("nodes" + build) }

// clusterParts has one member and no backups, because the gateways serve without it, and can make all its objects again.
func clusterParts(e Environment) []kind.Part {
	spec, state := e.Spec, e.Status.Private
	return []kind.Part{{
		Slot: clusterSlot(state.Build), Kind: kubernetes.KindCluster,
		Body: kind.Body{
			"subnet":             spec.Subnet,
			"flavor":             state.ControlFlavor,
			"members":            1,
			"no_backups":         true,
			"pod_cidr":           state.PodCIDR,
			"service_cidr":       state.ServiceCIDR,
			"registry_mirror":    spec.RegistryMirror,
			"maintenance_window": spec.MaintenanceWindow,
		},
	}, {
		Slot: poolSlot(state.Build), Kind: kubernetes.KindPool,
		Body: kind.Body{
			"cluster": clusterSlot(state.Build),
			"flavor":  state.NodeFlavor.ID,
			"count":   spec.MinNodes,
			"min":     spec.MinNodes,
			"max":     spec.MaxNodes,
		},
	}}
}

// clusterSteps make the cluster of the present build as declared, give it to the gateways, and delete the others.
func clusterSteps() []environmentStep {
	isOfBuild := func(e Environment, slot kind.Slot) bool {
		return slot == clusterSlot(e.Status.Private.Build) || slot == poolSlot(e.Status.Private.Build)
	}
	isOfAnyBuild := func(_ Environment, slot kind.Slot) bool {
		return strings.HasPrefix(string(slot), string(clusterSlot(""))) || strings.HasPrefix(string(slot), string(poolSlot("")))
	}
	return []environmentStep{
		{Name: "apply_cluster", Parts: isOfBuild},
		connectStep(),
		{Name: "delete_old_clusters", Do: deleteOldClusters},
		{Name: "forget_old_clusters", Parts: isOfAnyBuild},
	}
}

func planBuild(_ context.Context, e *Environment) error {
	state, job := &e.Status.Private, string(e.Job.ID)
	next := "-" + job[len(job)-6:]
	state.Builds = slices.Compact(slices.Sorted(slices.Values(append(state.Builds, state.Build, next))))
	state.Build = next
	return nil
}

// returnToBuildInUse follows the gateways' documents. The next job deletes the other clusters.
func returnToBuildInUse(ctx context.Context, e *Environment) error {
	config, err := role().Config(ctx, kind.Instance[*servicevms.Hub](e.Job.Services), e.ID)
	for _, build := range e.Status.Private.Builds {
		if id := e.PartID(clusterSlot(build)); id != "" && id == config.Cluster.ID {
			e.Status.Private.Build = build
		}
	}
	return err
}

// deleteOldClusters forces that, because their members may be lost.
func deleteOldClusters(ctx context.Context, e *Environment) (err error) {
	state, job := &e.Status.Private, children.Of(e.Job)
	job.ForcesParts = true
	for _, build := range state.Builds {
		for _, part := range []resource.Part{
			{Kind: kubernetes.KindPool, ID: e.PartID(poolSlot(build)), Project: e.Project.System()},
			{Kind: kubernetes.KindCluster, ID: e.PartID(clusterSlot(build)), Project: e.Project.System()},
		} {
			if build != state.Build && part.ID != "" {
				if err := requestOfPart(ctx, job, part, resource.Delete); err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
					return err
				}
			}
		}
	}
	state.Builds = nil
	return nil
}

// requestOfPart returns nil once the request's job has succeeded.
func requestOfPart(ctx context.Context, job children.Job, part resource.Part, verb string) error {
	job.Parts = []resource.Part{part}
	status, err := job.Follow(ctx, kind.Child{Slot: part.Kind, Kind: part.Kind, Verb: verb, Target: part.ID}, part.ID)
	return outcomeOf(status, err, "the "+verb+" of its "+part.Kind+" is running")
}

// outcomeOf takes the results of a Follow.
func outcomeOf(status children.Status, err error, wait string) error {
	switch {
	case err != nil:
		return err
	case !status.State.Final():
		return kind.Pending{Wait: wait, Renew: true}
	case status.State != hcp.JobSucceeded:
		return children.Failure{Child: status, IsOwn: true}
	}
	return nil
}

// accessTo issues a certificate that lasts as long as the cluster's authority, because the gateways must outlive hcpd.
func accessTo(ctx context.Context, e *Environment) (workload.Cluster, error) {
	id := e.PartID(clusterSlot(e.Status.Private.Build))
	c, getErr := kind.Get[kubernetes.Spec, kubernetes.Status](ctx, e.Job.Store, e.Project.System(), kubernetes.KindCluster, id)
	config, err := servicevms.Role[k8s.Config]{}.Config(ctx, kind.Instance[*servicevms.Hub](e.Job.Services), id)
	if err := cmp.Or(getErr, err); err != nil {
		return workload.Cluster{}, err
	}
	identity, err := servicevms.KeyPair(config.Keys.CA).Issue(&x509.Certificate{
		Subject:     pkix.Name{CommonName: "hcp:gateway", Organization: []string{k8s.GroupAdmins}},
		NotAfter:    e.Job.Now.AddDate(30, 0, 0),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, e.Job.Now)
	return workload.Cluster{
		ID:             id,
		Endpoint:       c.Status.Endpoint,
		CA:             config.Keys.CA.Certificate,
		Certificate:    identity.Certificate,
		Key:            identity.Key,
		PodCIDR:        config.PodCIDR,
		RegistryMirror: e.Spec.RegistryMirror,
		DNSServers:     config.DNSServers,
	}, err
}

// connectStep ends when the active gateway has read the cluster's pods.
func connectStep() environmentStep {
	return environmentStep{Name: "connect_gateways", Do: func(ctx context.Context, e *Environment) error {
		next, err := accessTo(ctx, e)
		if err != nil {
			return err
		}
		view, err := role().Change(ctx, e.Job, e.ID, func(to *desired) {
			if c := &to.Config.Cluster; c.ID != next.ID || c.RegistryMirror != next.RegistryMirror || !slices.Equal(c.DNSServers, next.DNSServers) {
				*c = next
			}
		})
		if err := cmp.Or(err, view.Await(e.Job)); err != nil {
			return err
		}
		if statusOf(view.Leader()).Cluster != next.ID {
			return view.Wait(e.Job, "the active gateway has not reached the Kubernetes cluster")
		}
		return nil
	}}
}
