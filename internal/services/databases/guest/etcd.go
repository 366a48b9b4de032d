package guest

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
)

const loopback = "127.0.0.1"

// etcdTimeout exceeds etcd's own. Giving up closes the connection, and a new one makes a slow member slower.
const etcdTimeout = 10 * time.Second

type object = map[string]any

// post calls etcd or Patroni. The response may be nil.
func (s *spec) post(ctx context.Context, url string, request, response any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	return s.send(req, response)
}

func (s *spec) send(req *http.Request, response any) error {
	resp, err := s.client.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(resp.Body, mib))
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

func (s *spec) etcd(ctx context.Context, address, method string, request, response any) error {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	return s.post(ctx, "https://"+address+":2379/v3/"+method, request, response)
}

// checkEtcdVersion fails while a new cluster still claims version 3.0. Patroni asks once, and would use that API for good.
func (s *spec) checkEtcdVersion(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+loopback+":2379/version", nil)
	if err != nil {
		return err
	}
	var version struct{ EtcdCluster string }
	if err := s.send(req, &version); err != nil {
		return err
	}
	if version.EtcdCluster == "not_decided" || version.EtcdCluster == "3.0.0" {
		return agent.Fault{Reason: "waiting_for_members", Message: "the member is waiting for all others to start for the first time"}
	}
	return nil
}

func peerURL(member string) string { return "https://" + member + ":2380" }

// startEtcd never reloads, because etcd reads its certificate for each connection.
func (r *role) startEtcd(ctx context.Context, s *spec) error {
	if s.checkEtcdVersion(ctx) == nil || member.Systemctl(ctx, "is-active", etcdUnit) == nil { // The first is much cheaper.
		return nil
	}
	// A pending restart must not join while the membership changes.
	if err := member.Systemctl(ctx, "stop", etcdUnit); err != nil {
		return err
	}
	clusterState := "existing"
	if member.IsAbsent(etcdDir + "/member/wal") {
		err := s.joinEtcd(ctx)
		if errors.Is(err, errAlone) && s.MayInitialize {
			clusterState = "new"
		} else if err != nil {
			return err
		}
		if err := os.RemoveAll(etcdDir); err != nil {
			return err
		}
	}
	var members []string
	for _, peer := range s.Peers {
		members = append(members, peer.Name+"="+peerURL(peer.Name))
	}
	err := writeConfig("etcd.env", lines("%s=%s\n", map[string]string{
		"ETCD_INITIAL_CLUSTER":       strings.Join(members, ","),
		"ETCD_INITIAL_CLUSTER_STATE": clusterState,
		"ETCD_INITIAL_CLUSTER_TOKEN": member.Digest(s.Group),
	}))
	if err != nil {
		return err
	}
	return member.Systemctl(ctx, "start", etcdUnit)
}

var errAlone = errors.New("the data volume is empty, and no other member is available to copy from")

// joinEtcd makes the other members expect this one without data. A member that has lost its log must get a new identity,
// or it could vote twice.
func (s *spec) joinEtcd(ctx context.Context) error {
	for _, peer := range s.Peers {
		var list struct {
			Members []struct {
				ID                   string
				PeerURLs, ClientURLs []string
			}
		}
		if peer.Name == s.Member || s.etcd(ctx, peer.Address, "cluster/member/list", object{}, &list) != nil {
			continue
		}
		for _, member := range list.Members {
			if !slices.Contains(member.PeerURLs, peerURL(s.Member)) {
				continue
			}
			if hasRun := len(member.ClientURLs) > 0; !hasRun {
				return nil
			}
			if err := s.etcd(ctx, peer.Address, "cluster/member/remove", object{"ID": member.ID}, nil); err != nil {
				return fmt.Errorf("remove this member's predecessor from etcd: %w", err)
			}
		}
		return s.etcd(ctx, peer.Address, "cluster/member/add", object{"peerURLs": []string{peerURL(s.Member)}}, nil)
	}
	return errAlone
}
