package cluster

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// A list of 7,000 foreign machines was more than a message may carry: it was dropped, and
// whoever asked at another node heard of a timeout each time.
func TestALongAnswerArrivesOrSaysWhyNot(t *testing.T) {
	machine := `{"ref":{"id":"vm-1","host":"host-1"},"name":"machine","power":"running","seen_at":"2026-01-01T00:00:00Z"}`
	random := make([]byte, 2<<20)
	_, _ = rand.Read(random)
	noise, err := json.Marshal(random)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		body   string
		reason string
	}{
		"short":          {`[` + machine + `]`, ""},
		"30,000":         {`[` + strings.Repeat(machine+",", 29999) + machine + `]`, ""},
		"incompressible": {string(noise), "message_too_large"},
	} {
		inLab(t, func(l *lab) {
			l.startAll("a", "b", "c")
			l.answers("a", func(_ hcp.Command, reply func(hcp.Answer)) {
				reply(hcp.Answer{Status: 200, Body: json.RawMessage(c.body)})
			})
			asker := l.answers("b", nil)
			began := time.Now()
			got, err := asker.Do(context.Background(), hcp.Command{Cluster: owned(t, "a")})
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if c.reason != "" && (got.Fault == nil || got.Fault.Reason != c.reason) || c.reason == "" && string(got.Body) != c.body {
				t.Errorf("%s: %d bytes came, %+v", name, len(got.Body), got.Fault)
			}
			if took := time.Since(began); took > time.Second {
				t.Errorf("%s: after %v", name, took)
			}
		})
	}
}
