package revocation

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/persistence"
)

// State is what an object allows.
type State struct {
	// Object identifies a record. It is a name wherever creating that name again grants the same access. A resource has its ID.
	Object string
	// Grants are revoked by removing them.
	Grants []string
	// Limits revoke by being added, or by changing their value.
	Limits map[string]string
}

// Exists is the grant whose revocation deletes the object. Every resource has it.
const Exists = "exists"

// Revoked has the grants that an object has lost, and the limits that it has gained with their values.
type Revoked map[string]string

// Has reports whether a grant was removed, or a limit added.
func (r Revoked) Has(item string) bool {
	_, has := r[item]
	return has
}

// Source is a kind of record or resource whose changes can take access away. Records and Resources declare one.
type Source struct {
	// name is the kind of the records or of the resources.
	name      string
	records   *recordSource
	resources *resourceSource
}

type recordSource struct {
	describe func(persistence.Record) (State, error)
	// narrow returns nil if the body stays as it is.
	narrow func(body []byte, revoked Revoked) ([]byte, error)
	// create returns a record to hold the limits of an object that the store lacks. It may be nil.
	create func(id, object string) (persistence.Record, bool)
}

// Records declares a kind of record with the body T. narrow applies what has been revoked, and must never allow more.
func Records[T any](kind persistence.RecordKind, describe func(T) State, narrow func(*T, Revoked)) Source {
	return Source{name: string(kind), records: &recordSource{
		describe: func(r persistence.Record) (State, error) {
			var value T
			err := json.Unmarshal(r.Body, &value)
			return describe(value), err
		},
		narrow: func(body []byte, revoked Revoked) ([]byte, error) {
			var value T
			if err := json.Unmarshal(body, &value); err != nil {
				return nil, err
			}
			before := encode(value)
			narrow(&value, revoked)
			if after := encode(value); !bytes.Equal(before, after) {
				return after, nil
			}
			return nil, nil
		},
	}}
}

// itemBody is the limit of a record that restricts as a whole. Its value is the record's body.
const itemBody = "body"

// Latest declares a kind of record without a name or a parent, of which each version revokes the one before it.
func Latest(kind persistence.RecordKind) Source {
	return Source{name: string(kind), records: &recordSource{
		describe: func(r persistence.Record) (State, error) {
			return State{Object: r.ID, Limits: map[string]string{itemBody: string(r.Body)}}, nil
		},
		narrow: func(body []byte, revoked Revoked) ([]byte, error) {
			if revoked[itemBody] == string(body) {
				return nil, nil
			}
			return []byte(revoked[itemBody]), nil
		},
		create: func(id, _ string) (persistence.Record, bool) { return persistence.Record{Kind: kind, ID: id}, true },
	}}
}

// encode is for plain data and for values that were decoded from JSON, which always encode.
func encode(value any) []byte {
	body, _ := json.Marshal(value)
	return body
}

// change revokes one item of an object, or lifts that revocation.
type change struct {
	Source   string `json:"source"`
	ID       string `json:"id"`
	Object   string `json:"object"`
	Item     string `json:"item"`
	Value    string `json:"value,omitempty"`
	IsLifted bool   `json:"lifted,omitempty"`
}

// compare returns the changes between two states. The zero State is an object that does not exist.
func compare(source, id string, before, after State) (changes []change) {
	if before.Object != "" && after.Object != "" && before.Object != after.Object {
		return slices.Concat(compare(source, id, before, State{}), compare(source, id, State{}, after))
	}
	add := func(item, value string, isLifted bool) {
		object := cmp.Or(after.Object, before.Object)
		changes = append(changes, change{Source: source, ID: id, Object: object, Item: item, Value: value, IsLifted: isLifted})
	}
	for _, item := range without(before.Grants, after.Grants) {
		add(item, "", false)
	}
	for _, item := range without(after.Grants, before.Grants) {
		add(item, "", true)
	}
	limits := slices.Sorted(maps.Keys(after.Limits))
	for _, item := range limits {
		if value, had := before.Limits[item]; !had || value != after.Limits[item] {
			add(item, after.Limits[item], false)
		}
	}
	for _, item := range without(slices.Sorted(maps.Keys(before.Limits)), limits) {
		add(item, "", true)
	}
	return changes
}

func without(items, others []string) []string {
	isOther := make(map[string]bool, len(others))
	for _, item := range others {
		isOther[item] = true
	}
	return slices.DeleteFunc(slices.Clone(items), func(item string) bool { return isOther[item] })
}

// changesOfRecord reads the stored record without a lock. If that changes meanwhile, its version refuses the commit.
func (s Source) changesOfRecord(ctx context.Context, store persistence.Catalogue, r persistence.RecordChange) ([]change, error) {
	var before, after State
	if r.Version > 0 {
		stored, exists, err := readRecord(ctx, store, r.Kind, r.ID)
		if exists {
			before, err = s.records.describe(stored)
		}
		if err != nil {
			return nil, err
		}
	}
	if !r.Delete {
		var err error
		if after, err = s.records.describe(r.Record); err != nil {
			return nil, err
		}
	}
	return compare(s.name, r.ID, before, after), nil
}

// target is an object with what is revoked of it.
type target struct {
	id      string
	revoked Revoked
}

// fold returns the targets by source and object. The last change of an item counts, so what was granted again is left alone.
func fold(entries []entry) map[string]map[string]target {
	bySource := map[string]map[string]target{}
	for _, e := range entries {
		for _, c := range e.Changes {
			if bySource[c.Source] == nil {
				bySource[c.Source] = map[string]target{}
			}
			t := target{id: c.ID, revoked: bySource[c.Source][c.Object].revoked}
			if t.revoked == nil {
				t.revoked = Revoked{}
			}
			t.revoked[c.Item] = c.Value
			if c.IsLifted {
				delete(t.revoked, c.Item)
			}
			bySource[c.Source][c.Object] = t
		}
	}
	for _, targets := range bySource {
		maps.DeleteFunc(targets, func(_ string, t target) bool { return len(t.revoked) == 0 })
	}
	return bySource
}
