package eventbus

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/transport"
)

func TestLagIsReportedOnceItLasts(t *testing.T) {
	f := newFixture(t, embedded(t.TempDir()))
	f.catchUp()
	f.add(3)
	f.clock.elapsed += grace
	f.monitor.poll(t.Context())
	if s := f.monitor.Status(); !s.IsUp || *s.Lag != (Lag{3, grace}) || s.Attention != nil {
		t.Errorf("status = %+v, lag %+v", s, s.Lag)
	}
	if got := f.lastingProblems(); !strings.HasPrefix(got, "event_bus_lagging: the event bus is 3 events and 1m0s behind") {
		t.Errorf("status = %q", got)
	}
	f.catchUp()
	if got := f.lastingProblems(); got != "" || *f.monitor.Status().Lag != (Lag{}) {
		t.Errorf("status after catching up = %q", got)
	}
}

// degradedStream is a stream with offline replicas.
type degradedStream struct {
	Stream
	offline []string
}

func (s degradedStream) State(ctx context.Context) (transport.StreamState, error) {
	state, err := s.Stream.State(ctx)
	state.OfflineReplicas = slices.Clone(s.offline)
	return state, err
}

func TestOfflineReplicasAreReportedByNodeName(t *testing.T) {
	f := newFixture(t, embedded(t.TempDir()))
	f.catchUp()
	f.monitor.deps.Stream = degradedStream{f.Stream, []string{f.Stream.ServerName("gone"), "external-1"}}
	if got := f.lastingProblems(); !strings.Contains(got, "offline: gone, external-1") {
		t.Errorf("status = %q", got)
	}
}

func TestTheStatusNamesWhatAnExternalServerLacks(t *testing.T) {
	for want, config := range map[string]string{
		"enable JetStream":     "jetstream: disabled",
		"lower events.max_mib": "jetstream { max_file_store: 1MB }",
	} {
		f, _ := external(t, config)
		problem, _ := attentionOf(drain(t.Context(), f.publisher))
		announcement, _ := json.Marshal(problem)
		f.monitor.poll(t.Context())
		f.clock.elapsed += grace
		f.monitor.receive(announcement)
		f.monitor.poll(t.Context())
		if s := f.monitor.Status(); s.IsUp || len(s.Attention) != 1 || !strings.Contains(s.Attention[0].Hint, want) {
			t.Errorf("status = %+v, want the hint %q", s, want)
		}
	}
}

func TestTheDocumentedPermissionsSuffice(t *testing.T) {
	config := func(publish string) string {
		return `jetstream {}, authorization { users: [{user: admin, password: admin}, {user: hcp, password: hcp, permissions: {
			subscribe: ["hcp.>", "_INBOX.>"], publish: ["hcp.>", "_INBOX.>"` + publish + `]}}]}`
	}
	f, _ := external(t, config(`, "lotuscloud.events.>", "$JS.API.STREAM.*.HCP_EVENTS", "$JS.API.STREAM.MSG.GET.HCP_EVENTS"`))
	f.add(3)
	f.catchUp()
	f.restore("b", 2)
	f.add(1)
	f.catchUp()
	f.wantStream(ids("a", 1, 3), ids("b", 3, 3))

	f, _ = external(t, config(""))
	if problem, _ := attentionOf(drain(t.Context(), f.publisher)); !strings.Contains(problem.Hint, "allow it to publish to lotuscloud.events.>") {
		t.Errorf("without the permissions, the problem is %+v", problem)
	}
	f.check(f.conn.Flush(t.Context()))
}

func TestTheNodeStartsWithoutJetStreamAndRecovers(t *testing.T) {
	cfg := embedded(t.TempDir())
	obstacle := filepath.Join(cfg.Events.Dir, "jetstream")
	if err := os.WriteFile(obstacle, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	f := newFixture(t, cfg)
	f.check(f.conn.Flush(t.Context()))
	f.add(2)
	if got := f.lastingProblems(); !strings.Contains(got, "JetStream is not running") || !strings.Contains(got, cfg.Events.Dir) {
		t.Errorf("status = %q", got)
	}
	f.check(os.Remove(obstacle))
	f.lastingProblems()
	f.catchUp()
	f.Stream.RestartServer()
	f.add(1)
	f.catchUp()
	f.wantStream(ids("a", 1, 3))
	if got := f.lastingProblems(); got != "" {
		t.Errorf("status after the repair = %q", got)
	}
}

func TestASecondProcessDoesNotOpenTheStore(t *testing.T) {
	cfg := embedded(t.TempDir())
	newFixture(t, cfg)
	if got := newFixture(t, cfg).lastingProblems(); !strings.Contains(got, "is in use by another process") {
		t.Errorf("status = %q", got)
	}
}

func TestAPausedPublisherSaysWhyAndCatchesUpAfterwards(t *testing.T) {
	f, _ := external(t, "jetstream {}")
	f.add(2)
	f.catchUp()
	f.add(1)
	f.IsPaused = func(context.Context) (bool, error) { return true, nil }
	if problem, _ := attentionOf(drain(t.Context(), f.publisher)); problem.Reason != "event_bus_paused" {
		t.Errorf("problem = %+v", problem)
	}
	f.wantStream(ids("a", 1, 2))
	f.IsPaused = nil
	f.catchUp()
	f.wantStream(ids("a", 1, 3))
}
