package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/kubeapi"
)

const probeTimeout = 10 * time.Second

type condition struct {
	Type    string    `json:"type"`
	Status  string    `json:"status"`
	Reason  string    `json:"reason"`
	Message string    `json:"message"`
	Since   time.Time `json:"lastTransitionTime"`
}

// networkCondition returns the condition that keeps new pods off a node with a problem, and whether it is news. It accepts
// any reason for a healthy network, because Cilium insists on its own.
func networkCondition(present []condition, problem error, now time.Time) (condition, bool) {
	c := condition{Type: "NetworkUnavailable", Status: "False", Reason: "PodNetworkReady", Since: now}
	if problem != nil {
		c.Status, c.Reason, c.Message = "True", "PodNetworkNotReady", strings.ReplaceAll(problem.Error(), "\n", "; ")
	}
	return c, !slices.ContainsFunc(present, func(old condition) bool {
		return old.Type == c.Type && old.Status == c.Status && (problem == nil || old.Message == c.Message)
	})
}

func (n *network) report(ctx context.Context, own peer, problem error) error {
	c, isNews := networkCondition(own.Status.Conditions, problem, n.clock.Now())
	if !isNews {
		return nil
	}
	defer n.pause(ctx, retryInterval, nil) // The write wakes the caller, and an add-on may undo it at once.
	patch := map[string]any{"apiVersion": "v1", "kind": "Node", "status": map[string]any{"conditions": []condition{c}}}
	return n.api.Do(ctx, kubeapi.Apply, nodesPath+"/"+n.Name+"/status", patch, nil)
}

func checkProxy(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodHead, "http://127.0.0.1:10256/livez", nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return errors.New("kube-proxy does not answer")
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return errors.New("kube-proxy cannot update its rules")
	}
	return nil
}

// checkDNS leaves out the resolver's error, whose source port would change the condition at every check.
func checkDNS(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, dnsAddress+":53")
	}}
	if _, err := resolver.LookupNetIP(ctx, "ip4", "kubernetes.default.svc.cluster.local."); err != nil {
		return errors.New("the cluster DNS does not resolve kubernetes.default")
	}
	return nil
}

// checkServices proves that kube-proxy has written its first rules. It calls itself healthy before that.
func checkServices(ctx context.Context, services netip.Prefix) error {
	dialer := net.Dialer{Timeout: time.Second / 2} // A connection that began before the rules never gets an answer.
	conn, err := dialer.DialContext(ctx, "tcp", netip.AddrPortFrom(services.Addr().Next(), 443).String())
	if err != nil {
		return fmt.Errorf("the Service of the API server does not answer: %w", err)
	}
	return conn.Close()
}
