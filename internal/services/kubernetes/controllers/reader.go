package controllers

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/kubeapi"
)

// objects is one reading of the API server. Each list has its oldest object first.
type objects struct {
	nodes    []node
	tokens   []secret
	requests []signingRequest

	services  []service
	endpoints []endpointSlice

	drivers          []object
	classes          []storageClass
	claims           []claim
	volumes          []persistentVolume
	attachments      []attachment
	endingNamespaces []object

	// pods has those that have not ended, and is read only for a drain, a deleted node or new scaling advice.
	pods          []pod
	unschedulable []pod
	budgets       []budget
	daemonSets    []workload

	releases  []object
	workloads []workload
}

// reader lists what a plan needs, and watches whatever its last reading has followed.
type reader struct {
	api     *kubeapi.Client
	changed chan<- struct{}
	tasks   *sync.WaitGroup

	watches  map[string]context.CancelFunc
	followed []string
	err      error
}

func (r *reader) read(ctx context.Context, in *input) error {
	r.followed, r.err = nil, nil
	in.tokens = list[secret](ctx, r, secrets.in(systemNamespace)+"?labelSelector="+tokenLabel)
	in.requests = follow[signingRequest](ctx, r, signingRequests.all())
	in.services = follow[service](ctx, r, services.all()+"?fieldSelector=spec.type=LoadBalancer")
	if names := localServiceNames(in.services); len(names) > 0 {
		selector := serviceNameLabel + " in (" + strings.Join(names, ",") + ")"
		in.endpoints = follow[endpointSlice](ctx, r, endpointSlices.all()+"?labelSelector="+url.QueryEscape(selector))
	}

	in.drivers = list[object](ctx, r, csiDrivers.all())
	in.classes = follow[storageClass](ctx, r, storageClasses.all())
	if in.restore != "" {
		in.endingNamespaces = list[object](ctx, r, namespaces.all()+"?fieldSelector=status.phase=Terminating")
	}
	in.claims = follow[claim](ctx, r, claims.all())
	in.volumes = follow[persistentVolume](ctx, r, persistentVolumes.all())
	in.attachments = follow[attachment](ctx, r, attachments.all())
	// In this order, the mounts are newer than the attachments, and the pods are newer than a cordon.
	in.nodes = follow[node](ctx, r, nodes.all())
	r.readPods(ctx, in)

	in.releases = list[object](ctx, r, secrets.all()+"?labelSelector=owner=helm")
	if len(in.config.Addons) > 0 {
		for _, k := range []kind{deployments, statefulSets, daemonSets} {
			in.workloads = append(in.workloads, follow[workload](ctx, r, k.all()+"?labelSelector=app.kubernetes.io/managed-by=Helm")...)
		}
	}
	if r.err != nil {
		return r.err
	}
	r.updateWatches(ctx)
	return in.checkGeneration()
}

func (r *reader) readPods(ctx context.Context, in *input) {
	active := pods.all() + "?fieldSelector=status.phase!=Succeeded,status.phase!=Failed"
	if in.hasScalingPool() {
		in.unschedulable = filter(follow[pod](ctx, r, active+",spec.nodeName="), pod.needsNode)
	}
	if in.isAdviceDue() {
		in.budgets = list[budget](ctx, r, budgets.all())
		in.daemonSets = list[workload](ctx, r, daemonSets.all())
	}
	if in.isAdviceDue() || in.hasLeavingNode() || len(in.last.goneNodes) > 0 {
		in.pods = list[pod](ctx, r, active)
	}
}

func (r *reader) updateWatches(ctx context.Context) {
	previous := r.watches
	r.watches = map[string]context.CancelFunc{}
	for _, path := range r.followed {
		if stop, ok := previous[path]; ok {
			r.watches[path] = stop
			delete(previous, path)
			continue
		}
		watching, stop := context.WithCancel(ctx)
		r.watches[path] = stop
		r.tasks.Go(func() { r.api.Watch(watching, path, r.changed) })
	}
	for _, stop := range previous {
		stop()
	}
}

func follow[T hasMeta](ctx context.Context, r *reader, path string) []T {
	r.followed = append(r.followed, path)
	return list[T](ctx, r, path)
}

func list[T hasMeta](ctx context.Context, r *reader, path string) (items []T) {
	if r.err != nil {
		return nil
	}
	read := kubeapi.List[T]
	if _, isBare := any(items).([]object); isBare {
		read = kubeapi.ListMetadata[T]
	}
	items, r.err = read(ctx, r.api, path)
	slices.SortFunc(items, func(a, b T) int {
		x, y := a.metadata(), b.metadata()
		return cmp.Or(x.CreationTimestamp.Compare(y.CreationTimestamp), cmp.Compare(x.UID, y.UID))
	})
	return items
}
