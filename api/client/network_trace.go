package client

import (
	"context"
	"net/url"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// TraceNetwork says whether a connection would be allowed, without sending a packet. from and to are VMs or IP
// addresses, and port is such as tcp/443 or icmp.
func (p *Project) TraceNetwork(ctx context.Context, from, to, port string) (v1.NetworkTrace, error) {
	return get[v1.NetworkTrace](ctx, p.c, p.path+"/network-trace", url.Values{"from": {from}, "to": {to}, "port": {port}})
}
