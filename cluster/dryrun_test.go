package cluster

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/transport"
)

func TestADryRunReachesItsOwnerAsOne(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		a := l.answers("a", nil)
		l.answers("c", nil)
		var seen hcp.Command
		l.answers("b", func(c hcp.Command, reply func(hcp.Answer)) {
			seen = c
			reply(hcp.Answer{Status: 202})
		})
		got, err := a.Do(context.Background(), hcp.Command{Verb: hcp.VerbStop, Cluster: owned(t, "b"), DryRun: true})
		if err != nil || got.Fault != nil || !seen.DryRun || seen.Verb != hcp.VerbStop {
			t.Errorf("b saw %+v and answered %+v, %v", seen, got, err)
		}
	})
}

// A node of the release before drops what it does not know of a command. If the mark of a dry
// run were a field, it would do the thing.
func TestI10_ANodeWithoutDryRunsNeverDoesOne(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		a := l.answers("a", nil)
		l.answers("c", nil)
		old := func(payload []byte, reply func([]byte)) { // as the release before read an envelope, and what it answered to a verb it did not know
			var c struct {
				Verb hcp.Verb `json:"verb"`
			}
			if err := json.Unmarshal(payload[8:], &c); err != nil {
				t.Error(err)
			}
			answer := hcp.Answer{Fault: hcp.NotFound("VM").Wire()}
			if c.Verb == hcp.VerbStop {
				t.Error("the old node did what was to be tried")
				answer = hcp.Answer{Status: 202}
			}
			data, _ := json.Marshal(answer)
			reply(data)
		}
		if _, err := (&wire{mesh: l.mesh, node: "b"}).Serve(transport.SubjectNode("b", transport.KindCommand), old); err != nil {
			t.Fatal(err)
		}
		got, err := a.Do(context.Background(), hcp.Command{Verb: hcp.VerbStop, Cluster: owned(t, "b"), DryRun: true})
		if err != nil || got.Fault == nil || got.Fault.Code != hcp.CodeFeatureNotSupported || got.Fault.Reason != "other_release" {
			t.Errorf("answered %+v, %v", got, err)
		}
	})
}
