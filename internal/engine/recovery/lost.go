// Package recovery keeps the latest records of projects, VMs and resources outside the store, so that a restore knows what
// it has lost: whose each object is, which addresses it has, and how to manage it again.
//
// Every node follows the store with a Log, and appends the rows that change to its own files. After a restore, the entries
// that the store has never had become Lost records. Start reading at Log.Step, and at Log.sweep for the way back.
package recovery

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	// RecordLost has a Lost under its ID.
	RecordLost persistence.RecordKind = "lost_record"
	// recordSettled has the ID of a former Lost, so that no node imports it again.
	recordSettled persistence.RecordKind = "lost_settled"
)

// Lost is the last known record of something that is newer than the backup from which the store was restored.
// Exactly one of Resource, VM and Record is set. Its secrets are in the store under their usual names.
type Lost struct {
	ID string `json:"id"`
	// At is when the record was read from the store that was lost.
	At time.Time `json:"at"`

	Resource *resource.Resource `json:"resource,omitempty"`
	VM       *hcp.VM            `json:"vm,omitempty"`
	// Record is that of an organization or a project. Its version is 0, so that it can be inserted.
	Record *persistence.Record `json:"record,omitempty"`

	// Attached are the records that belong to the resource; see Attachment. Settle inserts them.
	Attached []persistence.Record `json:"attached,omitempty"`
	// SecretNames are those of its secrets in the store. A VM's user data is among them, where a key rotation finds it.
	SecretNames []string `json:"secret_names,omitempty"`
}

func (l Lost) userDataName() string { return hcp.UserDataContext(hcp.VMID(l.ID)) }

// List returns the lost records that nobody has adopted or discarded.
func List(ctx context.Context, store persistence.Store) (listed []Lost, _ error) {
	all, err := persistence.ReadRecords[Lost](ctx, store, RecordLost, "")
	if err != nil {
		return nil, err
	}
	for _, l := range all {
		if successor, err := l.successor(ctx, store); err != nil {
			return nil, err
		} else if successor != "" {
			continue
		}
		if slices.Contains(l.SecretNames, l.userDataName()) {
			l.VM.UserData, err = store.Secret(ctx, l.userDataName())
		}
		if hcp.IsCode(err, hcp.CodeNotFound) { // It has just been settled.
			err = nil
			continue
		} else if err != nil {
			return nil, err
		}
		listed = append(listed, l)
	}
	return listed, nil
}

// successor returns the ID of the row that has or has had the record's ID, or has its provider ID, or an empty string.
func (l Lost) successor(ctx context.Context, store persistence.Store) (id string, err error) {
	switch id = l.ID; {
	case l.Record != nil:
		_, err = store.GetRecord(ctx, l.Record.Kind, l.ID)
	case l.Resource != nil:
		_, err = persistence.ResourcesOf(store).LoadResource(ctx, l.ID)
		if hcp.IsCode(err, hcp.CodeNotFound) { // Its events outlive its row.
			if events, err := store.VMHistory(ctx, hcp.VMID(l.ID), 0, 1); len(events) > 0 || err != nil {
				return l.ID, err
			}
		}
	default:
		var known hcp.Known
		known, err = store.GetVM(ctx, "", l.ID)
		if hcp.IsCode(err, hcp.CodeNotFound) && l.VM.Ref != nil {
			known, err = store.VMByRef(ctx, l.VM.Cluster, l.VM.Ref.ID)
			// Hypervisors use their IDs again, so a restored VM that was deleted later may have this one.
			if err == nil && (known.VM.Adoption == nil || known.VM.CreatedAt.Before(l.At)) {
				return "", nil
			}
		}
		id = string(known.VM.ID)
	}
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return "", nil
	}
	return id, err
}

// Settle adds to a commit that the record is no longer lost, and the records that are attached to it. What was reserved
// for it stays reserved under its ID.
func Settle(ctx context.Context, store persistence.Store, l Lost, c *persistence.Commit) error {
	for _, r := range l.Attached {
		isTaken, err := hasRecord(ctx, store, r.Kind, r.ID)
		if err != nil {
			return err
		}
		if !isTaken {
			r.Version = 0
			c.Records = append(c.Records, persistence.RecordChange{Record: r})
		}
	}
	if slices.Contains(l.SecretNames, l.userDataName()) { // It is in the VM's row again.
		c.Secrets = append(c.Secrets, persistence.SecretChange{Name: l.userDataName()})
	}
	return forget(ctx, store, l.ID, c)
}

// Discard adds to a commit that the record is no longer lost, and frees what was reserved for it.
func Discard(ctx context.Context, store persistence.Store, l Lost, c *persistence.Commit) error {
	l.free(c)
	return forget(ctx, store, l.ID, c)
}

func (l Lost) free(c *persistence.Commit) {
	c.Addresses = append(c.Addresses, changesOf(l.ID, l.addresses(), true)...)
	if l.Resource != nil {
		c.HeldClaims = append(c.HeldClaims, persistence.HeldClaims{Holder: l.ID})
	}
	l.dropSecrets(c)
}

func (l Lost) dropSecrets(c *persistence.Commit) {
	for _, name := range l.SecretNames {
		c.Secrets = append(c.Secrets, persistence.SecretChange{Name: name})
	}
}

func forget(ctx context.Context, store persistence.Store, id string, c *persistence.Commit) error {
	record, err := store.GetRecord(ctx, RecordLost, id)
	if err != nil {
		return err
	}
	c.Records = append(c.Records, persistence.RecordChange{Record: record, Delete: true}, put(recordSettled, id, 0, struct{}{}))
	return nil
}

// addresses returns those that the row holds.
func (l Lost) addresses() (all []resource.Address) {
	if l.Resource != nil {
		return l.Resource.Addresses
	}
	if l.VM == nil || !l.VM.Holding {
		return nil
	}
	for _, nic := range l.VM.NICs {
		if ip := nic.IP(); ip != "" {
			all = append(all, resource.Address{Network: nic.Network, IP: ip})
		}
	}
	return all
}

func put(kind persistence.RecordKind, id string, version int64, value any) persistence.RecordChange {
	body, _ := json.Marshal(value) // The values of this package were decoded from JSON, or are plain data.
	return persistence.RecordChange{Record: persistence.Record{Kind: kind, ID: id, Version: version, Body: body}}
}

// readRecord leaves value alone, and returns version 0, if there is no such record.
func readRecord(ctx context.Context, store persistence.Store, kind persistence.RecordKind, id string, value any) (int64, error) {
	r, err := store.GetRecord(ctx, kind, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	return r.Version, json.Unmarshal(r.Body, value)
}

func hasRecord(ctx context.Context, store persistence.Store, kind persistence.RecordKind, idOrName string) (bool, error) {
	_, err := store.GetRecord(ctx, kind, idOrName)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return false, nil
	}
	return err == nil, err
}

func isRefused(err error, kind persistence.RefusalKind) bool {
	refusal, is := persistence.RefusalOf(err)
	return is && refusal.Kind == kind
}
