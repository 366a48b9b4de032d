// Package selfservice withholds access after a restore that the revocation journal does not cover. Anybody may have
// revoked it after the backup, and no operator would know. Start at ReadWithheld.
package selfservice

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

const recordWithheld persistence.RecordKind = "withheld_access"

const withheldID = "withheld-access"

// Withheld says which role bindings, access keys, event consumers and resources grant nothing.
type Withheld struct {
	// IDs are those that existed when observe mode ended, and that no operator has applied since.
	IDs map[string]bool `json:"ids"`
	// Resources are the same for the kinds with kind.Definition.Grants.
	Resources map[string]bool `json:"resources,omitempty"`
	Since     time.Time       `json:"since"`
	// Uncovered counts the restores that have ended without a journal, for services that withhold their own data.
	Uncovered int `json:"uncovered,omitempty"`
	// ConfirmedFor is the restore during which this region has caught up with the home region.
	ConfirmedFor string `json:"confirmed_for,omitempty"`
	// Reason says why the journal did not cover the restore. It may be empty.
	Reason string `json:"reason,omitempty"`

	// restore identifies the present observe mode, unless the journal covers it.
	restore string
	version int64
}

// ReadWithheld returns what is withheld now. In an observe mode that the journal does not cover, that is everything but
// the access of the admin.
func ReadWithheld(ctx context.Context, store persistence.Catalogue) (w Withheld, _ error) {
	// The freeze is read first, because the commit that deletes it writes the record.
	freezes, err := persistence.ReadRecords[hcp.Freeze](ctx, store, persistence.RecordFreeze, "")
	if err != nil {
		return w, err
	}
	r, err := store.GetRecord(ctx, recordWithheld, withheldID)
	if err == nil {
		w.version = r.Version
		err = json.Unmarshal(r.Body, &w)
	}
	if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
		return w, err
	}
	f := hcp.Freezes(freezes).Observing()
	if f == nil {
		return w, nil
	}
	coverage, err := ReadCoverage(ctx, store)
	if coverage.Freeze != f.ID {
		coverage = Coverage{}
	}
	if !coverage.IsCovered {
		w.restore, w.Since, w.Reason = string(f.ID)+"/"+coverage.Generation, f.Since, coverage.Reason
	}
	return w, err
}

// IsUncovered reports whether HCP is in observe mode after a restore that the journal does not cover.
func (w Withheld) IsUncovered() bool { return w.restore != "" }

func (w Withheld) hasAllShared() bool { return w.IsUncovered() && w.ConfirmedFor != w.restore }

// HasBinding reports whether the binding is withheld.
func (w Withheld) HasBinding(b hcp.RoleBinding) bool {
	return b.Subject != region.Admin && (w.hasAllShared() || w.IDs[b.ID])
}

// HasKey reports whether the access key with that ID is withheld.
func (w Withheld) HasKey(id string) bool { return id != "" && (w.hasAllShared() || w.IDs[id]) }

// HasConsumer reports whether the event consumer with that ID is withheld.
func (w Withheld) HasConsumer(id string) bool { return w.IsUncovered() || w.IDs[id] }

// CheckKey refuses a key that is withheld.
func (w Withheld) CheckKey(id string) error {
	if !w.HasKey(id) {
		return nil
	}
	return hcp.Errorf(hcp.CodeUnauthorized, "key_withheld",
		"the access key is withheld, because it may have been revoked after the backup that HCP's database was restored from").
		WithHint("ask an operator to end observe mode and run hcpctl system apply-withheld " + id + ", or use a new key")
}

// Keep returns the change after which, of the grants that List returns, only these are withheld.
func (w Withheld) Keep(grants []Grant) persistence.RecordChange {
	w.IDs = map[string]bool{}
	for _, g := range grants {
		w.IDs[g.ID] = true
	}
	return w.change()
}

func (w Withheld) change() persistence.RecordChange {
	body, _ := json.Marshal(w) // Strings and times always encode.
	return persistence.RecordChange{Record: persistence.Record{Kind: recordWithheld, ID: withheldID, Version: w.version, Body: body}}
}

// The kinds of grants, as in the subjects of their events.
const (
	KindBinding  = "role-binding"
	KindKey      = "access-key"
	KindConsumer = "event-consumer"
)

// Grant is a role binding, an access key, an event consumer or a resource that is withheld.
type Grant struct {
	ID      string
	Kind    string
	Subject string
	Project hcp.ProjectID
	// Permission describes what it would allow.
	Permission string

	isResource bool
}

// List returns the withheld grants that still exist and have not expired.
func (w Withheld) List(ctx context.Context, store persistence.Catalogue, now time.Time) (grants []Grant, _ error) {
	if !w.IsUncovered() && len(w.IDs) == 0 {
		return nil, nil
	}
	bindings, err := persistence.ReadRecords[hcp.RoleBinding](ctx, store, persistence.RecordBinding, "")
	if err != nil {
		return nil, err
	}
	for _, b := range bindings {
		if !w.HasBinding(b) || b.ExpiresAt != nil && !now.Before(*b.ExpiresAt) {
			continue
		}
		permission := "role " + b.Role
		if b.Resource != "" {
			permission += " on " + b.ResourceID()
		}
		grants = append(grants, Grant{ID: b.ID, Kind: KindBinding, Subject: b.Subject, Project: b.Project, Permission: permission})
	}
	accounts, err := persistence.ReadRecords[hcp.Subject](ctx, store, persistence.RecordSubject, "")
	if err != nil {
		return nil, err
	}
	for _, a := range accounts {
		keys := slices.DeleteFunc(a.Keys, func(k hcp.AccessKey) bool { return !w.HasKey(k.ID) || k.IsOver(now) })
		for _, k := range keys {
			grants = append(grants, Grant{ID: k.ID, Kind: KindKey, Subject: a.Name, Project: a.Project, Permission: "access key"})
		}
	}
	consumers, err := w.listConsumers(ctx, store)
	return append(grants, consumers...), err
}

func (w Withheld) listConsumers(ctx context.Context, store persistence.Catalogue) (grants []Grant, _ error) {
	// This is the part of an eventconsumer.Set that matters here. That package links the event bus.
	type set struct {
		Project   hcp.ProjectID `json:"project"`
		Consumers []struct {
			ID   string `json:"id"`
			Name string `json:"name"`
		} `json:"consumers"`
	}
	sets, err := persistence.ReadRecords[set](ctx, store, persistence.RecordEventConsumers, "")
	for _, s := range sets {
		for _, c := range s.Consumers {
			if w.HasConsumer(c.ID) {
				grants = append(grants, Grant{ID: c.ID, Kind: KindConsumer, Subject: c.Name, Project: s.Project, Permission: "event bus access"})
			}
		}
	}
	return grants, err
}
