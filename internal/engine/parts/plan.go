package parts

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// want is a part whose bodies have IDs instead of slots.
type want struct {
	kind.Part
	owner string
}

func (w want) project(owners hcp.ProjectID) hcp.ProjectID {
	if w.IsVisible {
		return owners
	}
	return owners.System()
}

func (w want) replaces(has resource.Part) bool {
	return has.Revision != w.Revision || has.Kind != w.Kind
}

// plan returns the next request about a part, and records in has what that puts in doubt. It returns nil if the part is as
// wanted, or with an error if that must wait or cannot be.
func (w want) plan(kinds kind.Registry, has *resource.Part, seen kind.Seen) (*resource.PartChange, error) {
	k, _ := kinds.Named(has.Kind)
	isReplaced := w.replaces(*has)
	switch {
	case !seen.Exists() && has.IsCreated && k.HoldsData() && !isReplaced:
		return nil, hcp.Errorf(hcp.CodeConflict, "part_lost", "the part %s no longer exists, and a new one would not have its data", w.Slot).
			WithHint("restore the resource from a backup, or replace the part")
	case !seen.Exists():
		*has = resource.Part{Slot: has.Slot, Kind: w.Kind, Revision: w.Revision, Fields: w.digests(kinds), Settings: map[string]string{}}
		for _, s := range w.Settings {
			if s.IsInCreate {
				has.Settings[s.Name] = w.digest(s.Requests)
			}
		}
		return &resource.PartChange{Verb: resource.Create}, nil
	case isReplaced && k.HoldsData() && seen.IsWhole():
		return nil, hcp.Errorf(hcp.CodeConflict, "part_has_data", "the part %s cannot be replaced, because its data would be lost", w.Slot)
	case !isReplaced && !has.IsCreated && !seen.IsWhole() && seen.IsBusy(): // An earlier job has left its create or its delete running.
		return nil, kind.Pending{}
	case isReplaced, !has.IsCreated && !seen.IsWhole():
		return &resource.PartChange{Verb: resource.Delete}, nil
	}
	has.IsCreated = true
	if changed := changedKeys(has.Fields, w.digests(kinds)); len(changed) > 0 {
		has.Fields = inDoubt(has.Fields, changed...)
		return &resource.PartChange{Verb: resource.Update}, nil
	}
	for _, s := range w.Settings {
		if has.Settings[s.Name] != w.digest(s.Requests) {
			has.Settings = inDoubt(has.Settings, s.Name)
			return &resource.PartChange{Verb: s.Requests[0].Verb, Setting: s.Name}, nil
		}
	}
	return nil, nil
}

func inDoubt(digests map[string]string, names ...string) map[string]string {
	doubted := map[string]string{}
	maps.Copy(doubted, digests)
	for _, name := range names {
		doubted[name] = ""
	}
	return doubted
}

// changedKeys returns the keys that only one map has, or whose values differ.
func changedKeys(applied, wanted map[string]string) (keys []string) {
	for key, digest := range wanted {
		if applied[key] != digest {
			keys = append(keys, key)
		}
	}
	for key := range applied {
		if _, isWanted := wanted[key]; !isWanted {
			keys = append(keys, key)
		}
	}
	return keys
}

// succeeded records the success of the part's request, and returns the next one of the same setting.
func (w want) succeeded(kinds kind.Registry, has *resource.Part) *resource.PartChange {
	switch c := *has.Change; {
	case c.Setting != "":
		requests := w.setting(c.Setting).Requests
		if c.Index+1 < len(requests) {
			return &resource.PartChange{Verb: requests[c.Index+1].Verb, Setting: c.Setting, Index: c.Index + 1}
		}
		has.Settings[c.Setting] = w.digest(requests)
	case c.Verb == resource.Update:
		has.Fields = w.digests(kinds)
	default:
		has.IsCreated = true
	}
	return nil
}

func (w want) setting(name string) kind.Setting {
	return w.Settings[slices.IndexFunc(w.Settings, func(s kind.Setting) bool { return s.Name == name })]
}

// bodyOf returns the body of the part's request. An update has the fields in doubt, and resets those that are no longer wanted.
func (w want) bodyOf(kinds kind.Registry, has resource.Part) kind.Body {
	switch c := has.Change; {
	case c.Setting != "":
		return w.setting(c.Setting).Requests[c.Index].Body
	case c.Verb == resource.Create:
		return w.Body
	}
	body, empty := kind.Body{}, kind.Body{"description": "", "labels": map[string]string{}}
	for _, name := range changedKeys(has.Fields, w.digests(kinds)) {
		value, isWanted := w.Body[name]
		if !isWanted {
			value = empty[name]
		}
		body[name] = value
	}
	return body
}

// digests returns those of the fields that an update can change.
func (w want) digests(kinds kind.Registry) map[string]string {
	k, _ := kinds.Named(w.Kind)
	digests := map[string]string{}
	for name, value := range w.Body {
		isMutable := slices.ContainsFunc(k.Fields, func(f v1.KindField) bool { return f.Name == name && !f.Immutable })
		if isMutable || slices.Contains([]string{"name", "description", "labels"}, name) {
			digests[name] = w.digest(value)
		}
	}
	return digests
}

// digest stands for a value in the owner's row, which must not have a secret.
func (w want) digest(value any) string {
	text, _ := json.Marshal(value) // A value that does not encode fails its request.
	sum := sha256.Sum256(append(text, w.owner...))
	return hex.EncodeToString(sum[:8])
}
