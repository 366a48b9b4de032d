package selfbackup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

const recordState persistence.RecordKind = "self_backup"

const stateID = "self-backup"

// state is what the nodes report to each other, so that each gives the same status.
type state struct {
	Local result `json:"local"`
	Copy  result `json:"copy"`
	// ExportedKeys are the IDs of the master keys that hcpd key export has written.
	ExportedKeys []string `json:"exported_keys,omitempty"`

	// Locals are the backups on the nodes, and Copies those on the target of Copy.
	Locals []found `json:"locals,omitempty"`
	Copies []found `json:"copies,omitempty"`
	// Begun are the last attempts. Each is recorded before its snapshot, so that a backup knows itself.
	Begun []found `json:"begun,omitempty"`
	// Requests counts how often operators have asked for a backup.
	Requests int `json:"requests,omitempty"`
}

// result describes the last good backup in one place, and the failure since then.
type result struct {
	Name string    `json:"name,omitempty"`
	At   time.Time `json:"at,omitzero"`
	// Place is the name of the node, or the endpoint of the target.
	Place string `json:"place,omitempty"`
	// Target is the ID of the default target at that time, and KeyID that of the master key.
	Target string `json:"target,omitempty"`
	KeyID  string `json:"key_id,omitempty"`
	// Requests is that of the state when the backup began.
	Requests int `json:"requests,omitempty"`
	// CheckedAt is when all data on the target was last read.
	CheckedAt time.Time `json:"checked_at,omitzero"`
	// IsBesideStore says that the target is on the file system of the node's data directory.
	IsBesideStore bool `json:"beside_store,omitempty"`
	// Flaw says what is wrong with that backup, and Error why the last attempt has failed.
	Flaw  string `json:"flaw,omitempty"`
	Error string `json:"error,omitempty"`
}

// isRequested reports whether an operator is waiting for a backup.
func (s state) isRequested() bool { return s.Requests > s.Local.Requests }

func (s state) encode() []byte {
	body, _ := json.Marshal(s) // Strings and times always encode.
	return body
}

func (s state) save(version int64) persistence.RecordChange {
	return persistence.RecordChange{Record: persistence.Record{Kind: recordState, ID: stateID, Version: version, Body: s.encode()}}
}

func (r result) ended(err error) result {
	r.Error = describe(err)
	return r
}

// describe words an error for the status.
func describe(err error) string {
	if err == nil {
		return ""
	}
	text := err.Error()
	if e, ok := errors.AsType[*hcp.Error](err); ok {
		if text = e.Message; e.Err != nil {
			text += ": " + e.Err.Error()
		}
	}
	const limit = 400
	runes := []rune(text)
	return string(runes[:min(len(runes), limit)])
}

func readState(ctx context.Context, store persistence.Catalogue) (s state, version int64, _ error) {
	r, err := store.GetRecord(ctx, recordState, stateID)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return s, 0, nil
	} else if err != nil {
		return s, 0, err
	}
	err = json.Unmarshal(r.Body, &s)
	return s, r.Version, err
}

// update commits only a real change.
func (k *Keeper) update(ctx context.Context, change func(*state)) error {
	for {
		s, version, err := readState(ctx, k.Store)
		if err != nil {
			return err
		}
		before := s.encode()
		change(&s)
		if bytes.Equal(s.encode(), before) {
			return nil
		}
		err = k.Store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{s.save(version)}})
		if refusal, ok := persistence.RefusalOf(err); !ok || refusal.Kind != persistence.RefusedVersion {
			return err
		}
	}
}
