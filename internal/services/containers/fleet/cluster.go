package fleet

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"maps"
	"net/http"
	"net/netip"
	"time"

	"github.com/lotuscloud/hcp/internal/services/containers/activator"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/kubeapi"
)

const nodesPath = "/api/v1/nodes"

// cluster is the connection to an API server.
type cluster struct {
	workload.Cluster
	api     *kubeapi.Client
	streams *http.Transport
	pods    netip.Prefix

	// Only the fleet's passes use these.
	stopWatch context.CancelFunc
	routes    map[netip.Prefix]netip.Addr
	routedAt  time.Duration
	logins    map[string]bool // the Secrets that exist; nil until they have been read
}

func newCluster(c workload.Cluster, dial activator.Dial) (*cluster, error) {
	identity, identityErr := tls.X509KeyPair([]byte(c.Certificate), []byte(c.Key))
	pods, err := netip.ParsePrefix(c.PodCIDR)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(c.CA))
	config := &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{identity}}
	return &cluster{
		Cluster: c,
		api:     kubeapi.New(c.Endpoint, config, dial),
		streams: &http.Transport{DialContext: dial, TLSClientConfig: config, TLSHandshakeTimeout: 10 * time.Second, DisableKeepAlives: true},
		pods:    pods,
	}, errors.Join(identityErr, err)
}

// route gives the member a route to the pods of each node. It reads the nodes only for a new pod range, or once a minute.
func (f *Fleet) route(ctx context.Context, c *cluster, pods []pod) error {
	isCurrent := c.routes != nil && f.Clock.Mono()-c.routedAt < time.Minute
	for _, p := range pods {
		if ip, err := netip.ParseAddr(p.Status.PodIP); err == nil && !f.replicas[p.Metadata.Name].isConnected() && !p.hasEnded() {
			isCurrent = isCurrent && c.routes[netip.PrefixFrom(ip, 24).Masked()].IsValid()
		}
	}
	if isCurrent {
		return nil
	}
	nodes, err := kubeapi.List[struct {
		Spec   struct{ PodCIDR string }
		Status struct {
			Addresses []struct{ Type, Address string }
		}
	}](ctx, c.api, nodesPath)
	if err != nil {
		return err
	}
	routes := map[netip.Prefix]netip.Addr{}
	for _, node := range nodes {
		for _, a := range node.Status.Addresses {
			pods, _ := netip.ParsePrefix(node.Spec.PodCIDR) // Route ignores an invalid one.
			if ip, err := netip.ParseAddr(a.Address); err == nil && a.Type == "InternalIP" {
				routes[pods] = ip
			}
		}
	}
	if c.routes == nil || !maps.Equal(routes, c.routes) {
		if err := f.Route(ctx, c.pods, routes); err != nil {
			return err
		}
	}
	c.routes, c.routedAt = routes, f.Clock.Mono()
	return nil
}

func (r *replica) isConnected() bool { return r != nil && r.served.Load() != nil }

// syncLogins gives each revision with a private image its Secret, and deletes the others.
func (c *cluster) syncLogins(ctx context.Context, apps map[string]App) error {
	if c.logins == nil {
		found, err := kubeapi.ListMetadata[struct{ Metadata struct{ Name string } }](ctx, c.api, secretsPath+"?labelSelector="+revisionLabel)
		if err != nil {
			return err
		}
		c.logins = map[string]bool{}
		for _, secret := range found {
			c.logins[secret.Metadata.Name] = true
		}
	}
	unused := maps.Clone(c.logins)
	for _, app := range apps {
		for key, r := range app.Revisions {
			delete(unused, key)
			if r.Login != nil && !c.logins[key] {
				if err := c.api.Do(ctx, kubeapi.Apply, secretsPath+"/"+key, loginSecret(key, r), nil); err != nil {
					return err
				}
				c.logins[key] = true
			}
		}
	}
	for key := range unused {
		if err := c.remove(ctx, secretsPath+"/"+key, nil); err != nil {
			return err
		}
		delete(c.logins, key)
	}
	return nil
}

func (c *cluster) remove(ctx context.Context, path string, options any) error {
	if err := c.api.Do(ctx, http.MethodDelete, path, options, nil); kubeapi.Code(err) != http.StatusNotFound {
		return err
	}
	return nil
}
