package services_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/internal/services/vpn"
	"github.com/lotuscloud/hcp/internal/services/vpn/tunnel"
)

func vpnKinds() kind.Registry {
	return slices.Concat(networking.Kinds(), servicevms.Kinds(), vpn.Kinds())
}

// vpnWorld has the gateway orders.
type vpnWorld struct {
	*pairWorld[tunnel.Config]
	handshakes map[string]time.Time
}

func newVPNWorld(t *testing.T) *vpnWorld {
	w := &vpnWorld{}
	w.pairWorld = newPairWorld(newPlayedWorld(t, vpnKinds(), tunnel.Service, vpn.KindGateway), func(c tunnel.Config) any {
		return tunnel.Status{MTU: 1328, Peers: c.Digests(), Handshakes: w.handshakes}
	})
	w.run("", "vpn-gateway create orders", body{"subnet": "db", "client_cidr": "10.200.0.0/29"})
	w.awaitConditions()
	return w
}

func (w *vpnWorld) gateway() vpn.Gateway {
	g, _ := kind.Decode[vpn.GatewaySpec, vpn.GatewayStatus](w.owner())
	return g
}

func (w *vpnWorld) peer(name string) vpn.Peer {
	p, _ := kind.Decode[vpn.PeerSpec, vpn.PeerStatus](w.row(vpn.KindPeer, name))
	return p
}

func (w *vpnWorld) addPeer(want, name string, fields body) {
	w.t.Helper()
	b := body{"gateway": "orders", "public_key": tunnel.NewKey().Public()}
	maps.Copy(b, fields)
	w.run(want, "vpn-peer create "+name, b)
}

// expectPeers checks what both members enforce.
func (w *vpnWorld) expectPeers(names ...string) {
	w.t.Helper()
	var want []string
	for _, name := range names {
		want = append(want, w.peer(name).ID)
	}
	for member, c := range w.configs {
		if got := slices.Sorted(maps.Keys(c.Peers)); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
			w.t.Fatalf("%s has the peers %v, want %v, which are %v", member, got, want, names)
		}
	}
}

// expectRoutes checks what the network provider sends to the gateway.
func (w *vpnWorld) expectRoutes(want ...string) {
	w.t.Helper()
	var got []string
	for _, o := range w.Objects(networking.Synced().Service) {
		if r, isRoute := o.(network.Route); isRoute && r.NextHop.String() == w.gateway().Status.IPAddress {
			got = append(got, r.Destination.CIDR.String())
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		w.t.Fatalf("the provider routes %v to the gateway, want %v", got, want)
	}
}

func TestAVPNGatewayKeepsItsKeyAndRoutes(t *testing.T) {
	t.Parallel()
	w := newVPNWorld(t)
	w.addPeer("", "office", body{"routes": []string{"192.168.1.0/24", "172.16.0.0/12"}, "allowed_destinations": []string{"10.0.1.5:tcp/443"}})
	w.expectRoutes("10.200.0.0/29", "172.16.0.0/12", "192.168.1.0/24")
	w.run("", "vpn-peer update office", body{"routes": []string{"192.168.0.0/16"}})
	before := w.gateway().Status

	w.run("", "vpn-gateway update orders", body{"flavor": "medium"})
	w.expectPeers("office")
	w.expectRoutes("10.200.0.0/29", "192.168.0.0/16")
	key := w.configs["m1"].PrivateKey
	if key.Public().String() != before.PublicKey || strings.Contains(string(w.owner().Status), key.String()) {
		t.Errorf("the new members have another key, or the status has it: %s", w.owner().Status)
	}

	peers, _ := vpnKinds().Named(vpn.KindPeer)
	read, err := peers.Read(t.Context(), "configuration", w.row(vpn.KindPeer, "office"), kind.Sight{Store: w.Store})
	w.must(err)
	for _, want := range []string{"Address = 10.200.0.2/32", "MTU = 1328", before.PublicKey, "Endpoint = 203.0.113.", "10.0.1.5/32"} {
		if text := read.(vpn.Configuration).Text; !strings.Contains(text, want) || strings.Contains(text, "PrivateKey") {
			t.Errorf("want %q and no private key in:\n%s", want, text)
		}
	}

	at := time.Now().UTC().Truncate(time.Minute)
	w.handshakes = map[string]time.Time{w.peer("office").ID: at}
	w.await("the handshake shows", func() bool { return w.peer("office").Status.LastHandshakeAt == at.Format(time.RFC3339) })

	w.run("", "vpn-gateway update orders", body{"private": true})
	if s := w.gateway().Status; s.Endpoint != s.IPAddress+":51820" {
		t.Errorf("a private gateway has the endpoint %s", s.Endpoint)
	}
	w.run("", "vpn-peer delete office", nil)
	w.expectRoutes("10.200.0.0/29")
	w.run("", "vpn-gateway delete orders", nil)
	w.run("", "subnet delete db", nil)
}

func TestVPNRequestsAreRefusedBeforeAJobStarts(t *testing.T) {
	t.Parallel()
	w := newVPNWorld(t)
	w.addPeer("", "office", body{"routes": []string{"192.168.1.0/24"}})
	w.run("", "route create other", body{"vpc": "prod", "destination": "172.16.0.0/16", "next_hop": "10.0.1.99"})
	for cidr, reason := range map[string]string{
		"10.0.200.0/24":  "cidr_overlaps",
		"10.200.0.0/24":  "cidr_overlaps",
		"192.168.0.0/16": "cidr_overlaps",
		"172.16.0.0/16":  "route_exists",
		"10.201.0.1/24":  "invalid_cidr",
	} {
		w.run(reason, "vpn-gateway create second", body{"subnet": "db", "client_cidr": cidr})
		w.addPeer(reason, "second", body{"routes": []string{cidr}})
	}
	w.addPeer("key_in_use", "second", body{"public_key": w.peer("office").Spec.PublicKey})
	w.addPeer("key_in_use", "second", body{"public_key": w.gateway().Status.PublicKey})
	w.addPeer("invalid_key", "second", body{"public_key": "short"})
	w.addPeer("invalid_destination", "second", body{"allowed_destinations": []string{""}})
	w.addPeer("invalid_endpoint", "second", body{"endpoint": "example.com:51820"})
	w.addPeer("invalid_peer", "second", body{"routes": []string{"192.168.2.0/24", "192.168.2.0/25"}})
	w.addPeer("in_the_past", "second", body{"expires_at": "2020-01-01T00:00:00Z"})

	for i := range 4 {
		w.addPeer("", fmt.Sprint("laptop", i), nil)
	}
	w.addPeer("gateway_full", "second", nil)
	w.expectPeers("office", "laptop0", "laptop1", "laptop2", "laptop3")
}

func TestAVPNPeerIsDeletedOnlyWhenBothMembersHaveDroppedIt(t *testing.T) {
	t.Parallel()
	w := newVPNWorld(t)
	w.addPeer("", "alice", nil)
	standby := w.silence("m2")

	answer, err := w.submit("vpn-peer delete alice", nil)
	w.must(err)
	w.await("the active member has dropped it", func() bool { return len(w.configs["m1"].Peers) == 0 })
	w.run("", "vpn-gateway update orders", body{"description": "This job needs only the active member."})
	if job := w.Job(answer.Job); job.State.Final() {
		t.Fatalf("the delete has ended without the standby member: %+v", job)
	}
	standby.isDown = false
	w.await("the delete has ended", func() bool { return w.peer("alice").ID == "" })
	w.expectPeers()
}

func TestASilentMemberThatLacksAChangeIsNamed(t *testing.T) {
	t.Parallel()
	w := newVPNWorld(t)
	w.addPeer("", "alice", body{"allowed_destinations": []string{"10.0.1.0/24"}})
	standby := w.silence("m2")
	w.awaitConditions("degraded")

	w.run("", "vpn-peer update alice", body{"allowed_destinations": []string{"10.0.1.5/32"}})
	w.awaitConditions("degraded", "member_behind")
	if c := w.peer("alice").Conditions; len(c) != 1 || c[0].Type != "member_behind" {
		t.Errorf("the peer has the conditions %+v", c)
	}
	standby.isDown = false
	w.awaitConditions()
}

func TestARestoreLetsNoRevokedVPNPeerBackIn(t *testing.T) {
	t.Parallel()
	w := newVPNWorld(t)
	for _, name := range []string{"kept", "revoked", "narrowed"} {
		w.addPeer("", name, body{"allowed_destinations": []string{"10.0.1.0/24", "10.0.2.0/24"}})
	}
	w.loseChange(func(_ *protocol.Network, c *tunnel.Config) {
		narrowed := c.Peers[w.peer("narrowed").ID]
		narrowed.Destinations = narrowed.Destinations[:1]
		c.Peers[w.peer("narrowed").ID] = narrowed
		delete(c.Peers, w.peer("revoked").ID)
	})
	w.expectPeers("kept", "narrowed")

	w.run("", "vpn-gateway reapply orders", nil)
	w.run("", "vpn-peer update revoked", body{"description": "changed"})
	w.expectPeers("kept")
	w.await("both peers say why", func() bool {
		return len(w.peer("revoked").Conditions) == 1 && len(w.peer("narrowed").Conditions) == 1
	})
	w.run("", "vpn-peer reinstate narrowed", nil)
	w.run("", "vpn-peer delete revoked", nil)
	w.expectPeers("kept", "narrowed")
	if c := w.peer("narrowed").Conditions; len(c) > 0 {
		t.Errorf("a reinstated peer has the conditions %+v", c)
	}
}

func TestVPNJobsRollBack(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes minutes")
	}
	for name, updates := range map[string][]body{
		vpn.KindGateway: {{"flavor": "medium", "private": true}},
		vpn.KindPeer:    {{"routes": []string{"192.168.1.0/24"}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kindtest.ProveRollback(t, vpnKinds(), name, nil, withSimulatedServices, kindtest.WithUpdates(updates...))
		})
	}
}
