package guest

import (
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/etcd"
	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/databases/postgres"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// spec leaves its Machine zero.
type spec struct {
	member.Spec
	client etcd.Client // for etcd and Patroni
}

func parse(d protocol.Document, dial agent.Dial) (*spec, error) {
	s, err := member.Parse(d, postgres.Engine())
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		DialContext: dial, TLSClientConfig: s.ClientTLS, TLSHandshakeTimeout: 10 * time.Second, IdleConnTimeout: time.Minute,
	}
	return &spec{Spec: *s, client: etcd.Client{HTTP: &http.Client{Transport: transport}}}, nil
}
