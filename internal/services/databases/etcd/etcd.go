// Package etcd starts the etcd of a database's member, in which the engine keeps who the primary is, and calls it. Each image
// has its own unit for it. Start reading at Server.Start.
package etcd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

const unit = "hcp-etcd"

// Local is the URL of the member's own etcd.
const Local = "https://127.0.0.1:2379"

// timeout exceeds etcd's own. Giving up closes the connection, and a new one makes a slow member slower.
const timeout = 10 * time.Second

type object = map[string]any

// Client exchanges JSON over HTTP.
type Client struct{ HTTP *http.Client }

// Post also suits other servers than etcd. The response may be nil.
func (c Client) Post(ctx context.Context, url string, request, response any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	return c.send(req, response)
}

func (c Client) send(req *http.Request, response any) error {
	resp, err := c.HTTP.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	switch {
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %s", resp.Status, bytes.TrimSpace(body))
	case response == nil:
		return nil
	case err != nil:
		return err
	}
	return json.Unmarshal(body, response)
}

// Call runs a method of the API, such as kv/range.
func (c Client) Call(ctx context.Context, url, method string, request, response any) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return c.Post(ctx, url+"/v3/"+method, request, response)
}

// CheckVersion fails while a new cluster still claims version 3.0. Patroni asks once, and would use that API for good.
func (c Client) CheckVersion(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, Local+"/version", nil)
	if err != nil {
		return err
	}
	var version struct{ EtcdCluster string }
	if err := c.send(req, &version); err != nil {
		return err
	}
	if version.EtcdCluster == "not_decided" || version.EtcdCluster == "3.0.0" {
		return agent.Fault{Reason: "waiting_for_members", Message: "the member is waiting for all others to start for the first time"}
	}
	return nil
}

func peerURL(member string) string { return "https://" + member + ":2380" }

// Server is the etcd of one member. Its Client has the member's certificate.
type Server struct {
	Client
	protocol.Document
	MayInitialize bool
	// Dir has the data, and the unit reads EnvironmentFile. Both belong to Account.
	Dir, EnvironmentFile string
	Account              member.Account
}

// Start never reloads, because etcd reads its certificate for each connection.
func (s Server) Start(ctx context.Context) error {
	if s.CheckVersion(ctx) == nil || member.Systemctl(ctx, "is-active", unit) == nil { // The first is much cheaper.
		return nil
	}
	// A pending restart must not join while the membership changes.
	if err := member.Systemctl(ctx, "stop", unit); err != nil {
		return err
	}
	clusterState := "existing"
	if member.IsAbsent(s.Dir + "/member/wal") {
		err := s.join(ctx)
		if errors.Is(err, errAlone) && s.MayInitialize {
			clusterState = "new"
		} else if err != nil {
			return err
		}
		if err := os.RemoveAll(s.Dir); err != nil {
			return err
		}
	}
	var members []string
	for _, peer := range s.Peers {
		members = append(members, peer.Name+"="+peerURL(peer.Name))
	}
	variables := fmt.Sprintf("ETCD_INITIAL_CLUSTER=%s\nETCD_INITIAL_CLUSTER_STATE=%s\nETCD_INITIAL_CLUSTER_TOKEN=%s\n",
		strings.Join(members, ","), clusterState, member.Digest(s.Group))
	if err := s.Account.WriteFile(s.EnvironmentFile, variables); err != nil {
		return err
	}
	return member.Systemctl(ctx, "start", unit)
}

var errAlone = errors.New("the data volume is empty, and no other member is available to copy from")

// join makes the other members expect this one without data. A member that has lost its log must get a new identity,
// or it could vote twice.
func (s Server) join(ctx context.Context) error {
	for _, peer := range s.Peers {
		var list struct {
			Members []struct {
				ID                   string
				PeerURLs, ClientURLs []string
			}
		}
		url := "https://" + peer.Address + ":2379"
		if peer.Name == s.Member || s.Call(ctx, url, "cluster/member/list", object{}, &list) != nil {
			continue
		}
		for _, member := range list.Members {
			if !slices.Contains(member.PeerURLs, peerURL(s.Member)) {
				continue
			}
			if hasRun := len(member.ClientURLs) > 0; !hasRun {
				return nil
			}
			if err := s.Call(ctx, url, "cluster/member/remove", object{"ID": member.ID}, nil); err != nil {
				return fmt.Errorf("remove this member's predecessor from etcd: %w", err)
			}
		}
		return s.Call(ctx, url, "cluster/member/add", object{"peerURLs": []string{peerURL(s.Member)}}, nil)
	}
	return errAlone
}
