package eventbus

import (
	"encoding/json"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/transport"
)

// cursor says that the stream, up to a sequence number, has the events up to a position.
type cursor struct {
	Generation string `json:"generation"`
	Seq        uint64 `json:"seq"`
	Position   int64  `json:"position"`
}

// at moves the cursor. Each message is one event.
func (c cursor) at(seq uint64) cursor {
	return cursor{c.Generation, seq, c.Position + int64(seq) - int64(c.Seq)}
}

// metadata is what HCP stores with the stream.
type metadata struct {
	Installation string `json:"installation"`
	// Origin is where the current run of consecutive events began. It locates the end of a stream whose messages
	// have expired, and changes only after a restore or a gap.
	Origin cursor `json:"origin"`
	// Applied are the limits that HCP last set. An operator's own change stays until HCP's settings change.
	Applied limits `json:"applied"`
	Gap     gap    `json:"gap,omitzero"`
}

// limits are transport.StreamLimits with stable names.
type limits struct {
	MaxAge   time.Duration `json:"max_age"`
	MaxBytes int64         `json:"max_bytes"`
	Replicas int           `json:"replicas"`
}

// gap is a range of positions that were purged from the database before they were published.
type gap struct {
	From int64     `json:"from"`
	To   int64     `json:"to"`
	Time time.Time `json:"time"`
}

const metadataKey = "hcp"

func (m metadata) encode() map[string]string {
	text, _ := json.Marshal(m) // It has only numbers, strings and a current time.
	return map[string]string{metadataKey: string(text)}
}

// metadataOf returns the zero value for a stream that HCP has not used yet, and refuses another installation's stream.
func (d Deps) metadataOf(state transport.StreamState) (m metadata, err error) {
	if json.Unmarshal([]byte(state.Metadata[metadataKey]), &m) != nil {
		return metadata{}, nil
	}
	if m.Installation != d.Installation {
		return m, foreignStream("belongs to installation " + m.Installation)
	}
	return m, nil
}

func foreignStream(why string) error {
	return hcp.Errorf(hcp.CodeUnavailable, "event_bus_foreign", "stream %s %s", transport.EventStreamName, why).
		WithHint("give each installation its own NATS account, or delete the stream if it is no longer needed")
}

// wantedLimits fills in the default number of replicas.
func (d Deps) wantedLimits() transport.StreamLimits {
	l := d.Limits
	if l.Replicas == 0 {
		if l.Replicas = 1; d.Stream.IsClustered() {
			l.Replicas = 3
		}
	}
	return l
}
