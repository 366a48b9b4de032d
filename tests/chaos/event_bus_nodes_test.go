package chaos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestTheReplicatedStreamSurvivesAnUpgradeAndTheLossOfEachNode(t *testing.T) {
	fromEachRelease(t, upgradeTheReplicatedStream)
}

func upgradeTheReplicatedStream(t *testing.T, opt harness.PlaneOptions) {
	p := harness.StartPlane(t, opt)
	stop := togglePower(t, p, 1)
	addresses := []string{harness.FreeAddress(t), harness.FreeAddress(t), harness.FreeAddress(t)}
	for i, n := range p.Nodes {
		must(t, n.Terminate(30*time.Second))
		n.Upgrade()
		must(t, n.Start("--nats.listen", addresses[i]))
		p.AwaitMembers(3)
		if i == 1 { // Two servers suffice.
			awaitHealthyBus(t, n)
		}
	}
	var created v1.EventConsumer
	must(t, p.Nodes[0].Ops.Post("/v1/ops/event-consumers", "all", v1.CreateEventConsumer{Name: "all"}).Into(&created))
	c := created.Connection
	js := connectJetStream(t, strings.Join(addresses, ","), nats.UserInfo(c.User, c.Password), nats.CustomInboxPrefix(c.InboxPrefix))
	var consumer jetstream.Consumer
	harness.Eventually(t, busPatience, "the consumer has three replicas", func() string {
		var err error
		if consumer, err = js.Consumer(t.Context(), c.Stream, c.Consumer); err != nil {
			return err.Error()
		}
		if peers := consumer.CachedInfo().Cluster.Replicas; len(peers) != 2 || !peers[0].Current || !peers[1].Current {
			return fmt.Sprintf("it has %d followers, or they are behind", len(peers))
		}
		return ""
	})
	seen := consume(t, consumer)
	for i, n := range p.Nodes {
		n.Kill()
		rows, err := p.Stored()
		must(t, err)
		seen.await(len(rows.Events) + 20) // These happened while the node was down.
		must(t, n.Start("--nats.listen", addresses[i]))
		p.AwaitMembers(3)
		awaitHealthyBus(t, n)
	}
	stop()
	// A durable consumer redelivers what was in flight, so only the stream has a strict order.
	checkEvents(t, p, seen, func(arrived []delivery) []delivery {
		slices.SortFunc(arrived, func(a, b delivery) int { return cmp.Compare(a.streamSeq, b.streamSeq) })
		return slices.Compact(arrived)
	})
}
