package controllers

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

const (
	maxListeners       = 32
	serviceNameLabel   = "kubernetes.io/service-name"
	loadBalancerFailed = "SyncLoadBalancerFailed"
)

// service is one of type LoadBalancer.
type service struct {
	meta `json:"metadata"`
	Spec struct {
		LoadBalancerClass, LoadBalancerIP      string
		ExternalTrafficPolicy, SessionAffinity string
		LoadBalancerSourceRanges               []string
		Ports                                  []servicePort
	}
	Status struct{ LoadBalancer struct{ Ingress []ingress } }
}

type servicePort struct {
	port
	NodePort int
}

type port struct {
	Port     int    `json:"port"`
	Protocol string `json:"protocol"`
}

type ingress struct {
	IP     string `json:"ip"`
	IPMode string `json:"ipMode"`
	Ports  []port `json:"ports"`
}

type endpointSlice struct {
	meta      `json:"metadata"`
	Endpoints []struct {
		NodeName   string
		Conditions struct{ Ready *bool }
	}
}

func (s service) isOurs() bool  { return s.Spec.LoadBalancerClass == "" && !s.isDeleting() }
func (s service) isLocal() bool { return s.Spec.ExternalTrafficPolicy == "Local" }

func localServiceNames(list []service) (names []string) {
	for _, s := range list {
		if s.isOurs() && s.isLocal() {
			names = append(names, s.Name)
		}
	}
	return names
}

func (p *plan) planLoadBalancers() {
	p.report.Demands.LoadBalancers = map[string]k8s.LoadBalancer{}
	addresses := p.config.Cloud.LoadBalancers
	for _, s := range preferring(filter(p.services, service.isOurs), func(s service) bool { return addresses[s.key()] != "" }) {
		var status []ingress
		if ports := p.demandLoadBalancer(s); len(ports) > 0 && addresses[s.key()] != "" {
			// With VIP, kube-proxy serves the address within the cluster. The load balancer keeps the client's address, so
			// the reply to a pod could bypass it.
			status = []ingress{{IP: addresses[s.key()], IPMode: "VIP", Ports: ports}}
		}
		if toJSON(status) != toJSON(s.Status.LoadBalancer.Ingress) {
			p.patch(serviceLane, services, s.meta, "/status", fields{"status": fields{"loadBalancer": fields{"ingress": status}}})
		}
	}
}

// demandLoadBalancer returns the ports that get a listener.
func (p *plan) demandLoadBalancer(s service) (ports []port) {
	warn := func(message string) { p.warn(services, s.meta, loadBalancerFailed, message) }
	if refusal := p.serviceRefusal(s); refusal != "" {
		warn("the Service gets no load balancer: " + refusal)
		return nil
	}
	warn(p.config.Cloud.Faults[s.key()])
	if s.Spec.SessionAffinity == "ClientIP" {
		warn("sessionAffinity holds only within each node; the load balancer may send a client to several nodes")
	}
	lb := k8s.LoadBalancer{Address: s.Spec.LoadBalancerIP, IsLocal: s.isLocal()}
	for _, next := range preferring(s.Spec.Ports, s.isListening) {
		switch {
		case next.Protocol != "TCP" && next.Protocol != "UDP":
			warn(next.Protocol + " ports are not forwarded; load balancers support TCP and UDP")
		case next.NodePort == 0:
			warn("ports without a node port are not forwarded; set allocateLoadBalancerNodePorts to true")
		case len(ports) == maxListeners:
			warn(fmt.Sprintf("only %d ports are forwarded; the status of the Service lists them", maxListeners))
		default:
			ports = append(ports, next.port)
			lb.Listeners = append(lb.Listeners, fmt.Sprintf("%s/%d:%d", strings.ToLower(next.Protocol), next.Port, next.NodePort))
		}
	}
	slices.Sort(lb.Listeners)
	if lb.IsLocal {
		lb.Nodes = p.nodesServing(s)
	}
	if len(ports) > 0 {
		p.report.Demands.LoadBalancers[s.key()] = lb
	}
	return ports
}

func (p *plan) serviceRefusal(s service) string {
	address, _ := netip.ParseAddr(s.Spec.LoadBalancerIP)
	switch {
	case s.restrictsSources():
		return "loadBalancerSourceRanges cannot be enforced"
	case s.Spec.LoadBalancerIP != "" && !address.Is4():
		return "loadBalancerIP is not an IPv4 address"
	case len(p.report.Demands.LoadBalancers) == k8s.MaxLoadBalancers:
		return fmt.Sprintf("the cluster has reached its limit of %d", k8s.MaxLoadBalancers)
	}
	return ""
}

func (s service) restrictsSources() bool {
	text := strings.Join(s.Spec.LoadBalancerSourceRanges, ",")
	if text == "" {
		text = s.Annotations["service.beta.kubernetes.io/load-balancer-source-ranges"]
	}
	ranges := strings.Fields(strings.ReplaceAll(text, ",", " "))
	return len(ranges) > 0 && !slices.Contains(ranges, "0.0.0.0/0")
}

func (s service) isListening(on servicePort) bool {
	return slices.ContainsFunc(s.Status.LoadBalancer.Ingress, func(i ingress) bool { return slices.Contains(i.Ports, on.port) })
}

func (p *plan) nodesServing(s service) []string {
	serving := map[string]bool{}
	for _, slice := range p.endpoints {
		if slice.Namespace != s.Namespace || slice.Labels[serviceNameLabel] != s.Name {
			continue
		}
		for _, e := range slice.Endpoints {
			if _, isListed := p.listed[e.NodeName]; isListed && (e.Conditions.Ready == nil || *e.Conditions.Ready) {
				serving[e.NodeName] = true
			}
		}
	}
	return sortedKeys(serving)
}
