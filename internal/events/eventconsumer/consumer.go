// Package eventconsumer manages the subscribers of the event bus. Each is a credential in the store together with a
// durable consumer on the bus. The store is the source of truth, and never holds a password. Start reading at Set,
// and then Syncer.
package eventconsumer

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/internal/events/eventcatalog"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

// Kind is the type of a consumer in its LRN.
const Kind = "event-consumer"

// Max is how many consumers a project can have. The operators can have as many.
const Max = 10

// Consumer is one subscriber. Its ID is also its NATS user and the name of its durable consumer.
type Consumer struct {
	ID           string          `json:"id"`
	Name         string          `json:"name"`
	Types        []hcp.EventType `json:"types,omitempty"`
	Start        string          `json:"start"`
	PasswordHash []byte          `json:"password_hash"`
	CreatedBy    string          `json:"created_by"`
	CreatedAt    time.Time       `json:"created_at"`
}

// Set holds the consumers of one project, or the operators'. It is one record, so that concurrent requests can
// neither exceed Max nor take the same name.
type Set struct {
	Org       hcp.OrgID     `json:"org,omitempty"`
	Project   hcp.ProjectID `json:"project,omitempty"`
	Consumers []Consumer    `json:"consumers"`
	version   int64
}

func (s Set) key() string { return cmp.Or(string(s.Project), "ops") }

// Read returns the consumers of a project, or the operators' for the zero project.
func Read(ctx context.Context, store persistence.Store, project hcp.Project) (Set, error) {
	empty := Set{Org: project.Org, Project: project.ID}
	sets, err := list(ctx, store, empty.key())
	if len(sets) == 0 {
		return empty, err
	}
	return sets[0], err
}

// list returns the set with that key, or all sets for an empty key.
func list(ctx context.Context, store persistence.Store, key string) ([]Set, error) {
	records, err := store.ListRecords(ctx, persistence.RecordEventConsumers, key)
	if err != nil {
		return nil, err
	}
	sets := make([]Set, len(records))
	for i, r := range records {
		if sets[i], err = Decode(r); err != nil {
			return nil, err
		}
	}
	return sets, nil
}

// Decode reads a set from its record.
func Decode(r persistence.Record) (Set, error) {
	s := Set{version: r.Version}
	if err := json.Unmarshal(r.Body, &s); err != nil {
		return s, fmt.Errorf("decode the event consumers of %s: %w", r.ID, err)
	}
	return s, nil
}

// Record returns the change that stores the set, provided that nobody has changed it since it was read.
func (s Set) Record() (persistence.RecordChange, error) {
	body, err := json.Marshal(s)
	return persistence.RecordChange{Record: persistence.Record{Kind: persistence.RecordEventConsumers, ID: s.key(), Parent: s.key(),
		Version: s.version, Body: body}}, err
}

// Add validates a consumer and adds it with a new password.
func (s *Set) Add(c Consumer, all eventcatalog.Catalog) (added Consumer, password string, err error) {
	for i, name := range c.Types {
		if typ, known := all.Find(name); !known || s.Project != "" && !typ.Tenant {
			return c, "", hcp.Errorf(hcp.CodeInvalidRequest, "unknown_event_type", "types/%d is not an event type that this consumer can receive", i).
				WithHint("use exact names from the event catalog, such as vm.started, or omit types to receive all events")
		}
	}
	if eventcatalog.HasTooManyCustom(c.Types) {
		return c, "", hcp.InvalidField("/types", "too_many", eventcatalog.TooManyCustom)
	}
	if _, err := s.Find(c.Name); err == nil {
		return c, "", hcp.Errorf(hcp.CodeConflict, "name_taken", "the name is already in use")
	}
	if len(s.Consumers) >= Max {
		return c, "", hcp.Errorf(hcp.CodeConflict, "too_many_consumers", "the limit of %d event consumers has been reached", Max).
			WithHint("delete an unused consumer")
	}
	password = rand.Text()
	c.Types, c.Start = slices.Compact(slices.Sorted(slices.Values(c.Types))), cmp.Or(c.Start, v1.StartAll)
	c.PasswordHash = transport.PasswordHash(password)
	s.Consumers = append(s.Consumers, c)
	return c, password, nil
}

// Find returns the consumer with that ID or name.
func (s Set) Find(ref string) (Consumer, error) {
	for _, c := range s.Consumers {
		if isID(ref) && c.ID == ref || !isID(ref) && c.Name == ref {
			return c, nil
		}
	}
	return Consumer{}, hcp.NotFound("event consumer")
}

// Remove removes the consumer with that ID.
func (s *Set) Remove(id string) {
	s.Consumers = slices.DeleteFunc(s.Consumers, func(c Consumer) bool { return c.ID == id })
}

func isID(s string) bool { return hcp.IsID(hcp.IDKindOf(Kind), s) }

// View returns a consumer of the set as the API shows it.
func (s Set) View(c Consumer) v1.EventConsumer {
	return v1.EventConsumer{ID: c.ID, LRN: hcp.LRNOfResource(Kind, s.Project, c.ID), Name: c.Name, Types: c.Types, Start: c.Start,
		CreatedBy: c.CreatedBy, CreatedAt: c.CreatedAt}
}

// Connection returns what the consumer's client needs.
func (c Consumer) Connection(url, password string) *v1.EventConnection {
	publish, subscribe := transport.SubscriberPermissions(c.ID)
	return &v1.EventConnection{URL: url, User: c.ID, Password: password, Stream: transport.EventStreamName, Consumer: c.ID,
		InboxPrefix: transport.InboxPrefix(c.ID), Permissions: v1.EventPermissions{Publish: publish, Subscribe: subscribe}}
}

// PasswordHashes returns the password hash of every consumer by its ID, except those that are withheld after a restore.
func PasswordHashes(ctx context.Context, store persistence.Store) (map[string][]byte, error) {
	withheld, err := selfservice.ReadWithheld(ctx, store)
	if err != nil {
		return nil, err
	}
	sets, err := list(ctx, store, "")
	hashes := map[string][]byte{}
	for _, s := range sets {
		for _, c := range s.Consumers {
			if !withheld.HasConsumer(c.ID) {
				hashes[c.ID] = c.PasswordHash
			}
		}
	}
	return hashes, err
}
