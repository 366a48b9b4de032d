package controlplane

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/kubeapi"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/podroutes"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

const nodesPath = "/api/v1/nodes"

// routePods lets the API server reach webhooks and aggregated APIs. It takes the nodes' addresses only from HCP.
func (r *role) routePods(ctx context.Context, s *spec) error {
	if !r.current().health.isServing {
		return errWaiting
	}
	defer r.wait(ctx, time.Second, nil) // Busy nodes must not keep the agent busy.
	nodes, err := kubeapi.List[struct {
		Metadata struct{ Name string }
		Spec     struct{ PodCIDR string }
	}](ctx, s.api, nodesPath+"?resourceVersion=0")
	if err != nil {
		return err
	}
	routes := map[netip.Prefix]netip.Addr{}
	for _, node := range nodes {
		pods, _ := netip.ParsePrefix(node.Spec.PodCIDR)
		for _, pool := range s.Pools {
			if address, err := netip.ParseAddr(pool.Nodes[node.Metadata.Name].Address); err == nil && pods.IsValid() {
				routes[pods] = address
			}
		}
	}
	if r.routes != nil && maps.Equal(routes, r.routes) {
		return nil
	}
	r.routes = nil
	if err = podroutes.Sync(ctx, filepath.Base(agent.Namespace), s.pods, routes); err == nil {
		r.routes = routes
	}
	return err
}

// writeResolver lets the API server find the host in a webhook's URL, or in an ExternalName Service.
func (s *spec) writeResolver() error {
	var text []byte
	for _, server := range s.DNSServers {
		if address, _ := netip.ParseAddr(server); address.Is4() {
			text = fmt.Appendln(text, "nameserver", address)
		}
	}
	return writeConfig("kube-apiserver/stub-resolv.conf", string(text))
}

// publishEndpoint points the Service kubernetes at the virtual IP.
func publishEndpoint(ctx context.Context, s *spec) error {
	ports := []object{{"name": "https", "port": k8s.Port, "protocol": "TCP"}}
	return cmp.Or(
		s.api.Do(ctx, kubeapi.Apply, "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes", object{
			"apiVersion":  "discovery.k8s.io/v1",
			"kind":        "EndpointSlice",
			"metadata":    object{"name": "kubernetes", "labels": object{"kubernetes.io/service-name": "kubernetes"}},
			"addressType": "IPv4",
			"endpoints":   []object{{"addresses": []string{s.endpoint}, "conditions": object{"ready": true}}},
			"ports":       ports,
		}, nil),
		s.api.Do(ctx, kubeapi.Apply, "/api/v1/namespaces/default/endpoints/kubernetes", object{
			"apiVersion": "v1",
			"kind":       "Endpoints",
			"metadata":   object{"name": "kubernetes", "labels": object{"endpointslice.kubernetes.io/skip-mirror": "true"}},
			"subsets":    []object{{"addresses": []object{{"ip": s.endpoint}}, "ports": ports}},
		}, nil))
}
