// Package customevent reads the CloudEvents that projects publish, and wraps them for the event log. Start reading at Read.
package customevent

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/events/eventcatalog"
)

// The limits, which docs/users/events.md#publish-your-own-events lists.
const (
	MaxSize       = 64 << 10 // CloudEvents requires intermediaries to forward this much.
	MaxBatch      = 100
	maxAttribute  = 1024
	maxExtensions = 16
	maxNesting    = 32
)

// Event is a valid CloudEvent.
type Event struct {
	id, typ string
	pointer string            // its place in the request
	labels  map[string]string // the source, the subject and the extensions
	encoded json.RawMessage
}

// MarshalJSON returns the event in the JSON format of CloudEvents.
func (e Event) MarshalJSON() ([]byte, error) { return e.encoded, nil }

// Identity is the same for all events with the same source and id.
func (e Event) Identity() string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(e.labels["source"]+"\n"+e.id)))
}

// Cost is what the event counts toward its project's rate limit: one for each KiB or part of one.
func (e Event) Cost() int { return (len(e.encoded) + 1023) / 1024 }

func (e Event) storedType() hcp.EventType {
	return hcp.EventType(hcp.CustomEventPrefix + strings.TrimPrefix(e.typ, hcp.CustomEventPrefix))
}

// CheckOwn refuses an event that a receiver could take for HCP's after unwrapping it.
func (e Event) CheckOwn(all eventcatalog.Catalog) error {
	for _, t := range all {
		if string(t.Name) == e.typ {
			return hcp.InvalidField(e.pointer+"/type", "reserved_type",
				fmt.Sprintf("%s is one of HCP's event types; use another, such as %s", t.Name, e.storedType()))
		}
	}
	if source := e.labels["source"]; source == "/v1/ops" || strings.HasPrefix(source, "/v1/projects/") {
		return hcp.InvalidField(e.pointer+"/source", "reserved_source",
			"the sources /v1/ops and /v1/projects/... are HCP's; name your application, such as /shop")
	}
	return nil
}

// Wrap returns the entry for the event log, without its ID, actor and time. The subject is always the project, because
// HCP's own followers act on the resource that a subject names.
func (e Event) Wrap(project hcp.Project) hcp.Event {
	return hcp.Event{
		Type:    e.storedType(),
		Subject: hcp.LRNOf("project", string(project.ID)),
		Org:     project.Org,
		Project: project.ID,
		Data:    hcp.EventData{Name: e.labels["subject"], Custom: &e.encoded}.WithLabels(e.labels),
	}
}
