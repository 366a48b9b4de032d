package region

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Admin is the subject of the token that hcpd writes at each start. Its token, roles and revocations stay in their region.
const Admin = "admin@local"

// SharedKinds lists the kinds of records that all regions have in common, each after those that it refers to.
func SharedKinds() []persistence.RecordKind {
	return []persistence.RecordKind{
		persistence.RecordOrg,
		persistence.RecordProject,
		persistence.RecordRole,
		persistence.RecordSubject,
		persistence.RecordGroup,
		persistence.RecordBinding,
		persistence.RecordPolicy,
		persistence.RecordSelfService,
	}
}

// IsShared reports whether the home region writes the record for all regions. It does not need the record's body.
func IsShared(r persistence.Record) bool {
	switch r.Kind {
	case persistence.RecordProject:
		return !hcp.ProjectID(r.ID).IsSystem()
	case persistence.RecordSubject:
		return r.Name != Admin
	case persistence.RecordBinding:
		return !strings.HasPrefix(r.Name, Admin+"|")
	}
	return slices.Contains(SharedKinds(), r.Kind)
}

// HasShared reports whether any of the changes is that of a shared record.
func HasShared(changes []persistence.RecordChange) bool {
	return slices.ContainsFunc(changes, func(c persistence.RecordChange) bool { return IsShared(c.Record) })
}

// ReadShared returns all shared records, in the order of SharedKinds. It takes one read for each kind.
func ReadShared(ctx context.Context, store persistence.Catalogue) (all []persistence.Record, _ error) {
	for _, kind := range SharedKinds() {
		records, err := store.ListRecords(ctx, kind, "")
		if err != nil {
			return nil, err
		}
		all = append(all, slices.DeleteFunc(records, func(r persistence.Record) bool { return !IsShared(r) })...)
	}
	return all, nil
}

// Change is a shared record as it travels between regions, each of which counts its own versions.
type Change struct {
	Kind   persistence.RecordKind `json:"kind"`
	ID     string                 `json:"id"`
	Name   string                 `json:"name,omitempty"`
	Parent string                 `json:"parent,omitempty"`
	// Body is empty if the record was deleted.
	Body json.RawMessage `json:"body,omitempty"`
}

// ChangeOf returns the change that gives another region this record.
func ChangeOf(r persistence.Record) Change {
	return Change{Kind: r.Kind, ID: r.ID, Name: r.Name, Parent: r.Parent, Body: r.Body}
}

// IsDelete reports whether the record was deleted.
func (c Change) IsDelete() bool { return len(c.Body) == 0 }

// Over returns the change for a store that has that version of the record, which is 0 if it has none.
func (c Change) Over(version int64) persistence.RecordChange {
	record := persistence.Record{Kind: c.Kind, ID: c.ID, Name: c.Name, Parent: c.Parent, Version: version, Body: c.Body}
	return persistence.RecordChange{Record: record, Delete: c.IsDelete()}
}

func sharedChanges(records []persistence.RecordChange) (changes []Change) {
	for _, r := range records {
		if !IsShared(r.Record) {
			continue
		}
		change := ChangeOf(r.Record)
		if r.Delete {
			change.Body = nil
		}
		changes = append(changes, change)
	}
	return changes
}
