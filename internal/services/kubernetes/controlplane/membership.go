package controlplane

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// peerURL has a name instead of an address, so that a member can get a new VM while etcd has no quorum.
func peerURL(member string) string { return origin(member, peerPort) }

func (s *spec) initialCluster() string {
	var members []string
	for _, peer := range s.Peers {
		members = append(members, peer.Name+"="+peerURL(peer.Name))
	}
	return strings.Join(members, ",")
}

func (r *role) startEtcd(ctx context.Context, s *spec) error {
	if r.started[etcd] {
		return nil
	}
	clusterState := "existing"
	if isAbsent(etcdDir + "/member/wal") {
		if err := r.stop(ctx, etcd); err != nil { // A pending restart must not join while the membership changes.
			return err
		}
		isFounder, err := s.enter(ctx)
		if err != nil {
			return err
		}
		if isFounder {
			clusterState = "new"
		}
		if err := setAside(); err != nil {
			return err
		}
	}
	heartbeat := 150 // milliseconds
	if len(s.Peers) == 1 {
		heartbeat = 30 // It only delays the start.
	}
	settings := environment(map[string]any{
		"MEMBER":                     s.Member,
		"ETCD_INITIAL_CLUSTER":       s.initialCluster(),
		"ETCD_INITIAL_CLUSTER_STATE": clusterState,
		"ETCD_INITIAL_CLUSTER_TOKEN": digest(s.Group),
		"ETCD_QUOTA_BACKEND_BYTES":   int64(quota),
		"ETCD_HEARTBEAT_INTERVAL":    heartbeat,
		"ETCD_ELECTION_TIMEOUT":      10 * heartbeat,
	})
	err := cmp.Or(
		writeConfig("etcd.env", settings),
		run(ctx, "install", "--directory", "--mode=700", etcdDir),
		run(ctx, "chown", "--recursive", "etcd:", etcdDir)) // Another image may have had another user ID.
	if err != nil {
		return err
	}
	return r.start(ctx, etcd)
}

type etcdMember struct {
	ID uint64
	// Name is empty for a member that was added later, and ClientURLs for any member, until it has run.
	Name                 string
	PeerURLs, ClientURLs []string
}

// roster is the membership as one peer knows it.
type roster []etcdMember

func (r roster) find(member string) etcdMember {
	for _, m := range r {
		if slices.Contains(m.PeerURLs, peerURL(member)) {
			return m
		}
	}
	return etcdMember{}
}

// rosters returns those of the other members that answer, which they also do without a quorum.
func (s *spec) rosters(ctx context.Context) map[protocol.Peer]roster {
	answers := map[protocol.Peer]roster{}
	for _, peer := range s.Peers {
		var members roster
		limited, cancel := context.WithTimeout(ctx, probeTimeout)
		if peer.Name != s.Member && s.call(limited, origin(peer.Address, peerPort)+"/members", nil, &members) == nil {
			answers[peer] = members
		}
		cancel()
	}
	return answers
}

// mayFound reports whether a member without data may start as one of the first members of an empty cluster.
func (s *spec) mayFound(rosters map[protocol.Peer]roster) bool {
	for _, members := range rosters {
		if self := members.find(s.Member); self.Name == "" || len(self.ClientURLs) > 0 {
			return false
		}
	}
	return s.MayInitialize && (s.Restore == nil || !s.Restore.IsCommitted)
}

// enter finds a place in etcd for a member without data.
func (s *spec) enter(ctx context.Context) (isFounder bool, _ error) {
	rosters := s.rosters(ctx)
	if s.mayFound(rosters) {
		return true, nil
	}
	err := errors.New("no other member answers")
	for peer, members := range rosters {
		if err = s.join(ctx, peer, members.find(s.Member)); err == nil {
			return false, nil
		}
	}
	return false, fault("data_missing",
		"the member has no data and cannot copy it (%v); if most members have lost theirs, restore a backup", err)
}

// join gives a member that has lost its log a new identity, because it could otherwise vote twice.
func (s *spec) join(ctx context.Context, peer protocol.Peer, self etcdMember) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if len(self.ClientURLs) > 0 {
		if err := s.call(ctx, etcdURL(peer.Address, "cluster/member/remove"), object{"ID": self.ID}, nil); err != nil {
			return err
		}
	} else if self.ID != 0 {
		return nil
	}
	return s.call(ctx, etcdURL(peer.Address, "cluster/member/add"), object{"peerURLs": []string{peerURL(s.Member)}}, nil)
}

func (r *role) callPeers(ctx context.Context, s *spec) error {
	var silent []string
	rosters := s.rosters(ctx)
	for _, peer := range s.Peers {
		if peer.Name != s.Member && rosters[peer] == nil {
			silent = append(silent, peer.Name)
		}
	}
	r.update(func(st *state) { st.unreachable = silent })
	return nil
}
