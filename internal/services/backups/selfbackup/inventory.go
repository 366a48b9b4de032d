package selfbackup

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/backup"
)

// found is a backup in one place.
type found struct {
	Name string `json:"name"`
	// Node is empty on the target.
	Node  string `json:"node,omitempty"`
	Bytes int64  `json:"bytes,omitempty"`
	KeyID string `json:"key_id,omitempty"`
	Flaw  string `json:"flaw,omitempty"`

	IsDamaged bool `json:"damaged,omitempty"`
	IsHeld    bool `json:"held,omitempty"`
	// IsDeleted says that an operator has deleted it. The entry goes once its node, or the leader, has removed the files.
	IsDeleted bool `json:"deleted,omitempty"`
}

// keptBegun is enough for a restored store to know its backup until it has seen the target.
const keptBegun = 20

func (s *state) begin(name, keyID string) {
	s.Begun = append(s.Begun[max(len(s.Begun)+1-keptBegun, 0):], found{Name: name, KeyID: keyID})
}

func (s state) places() []found { return slices.Concat(s.Locals, s.Copies) }

// isHeld reports whether a backup is not from this store's own past. One from after the restore point may have the only
// copy of later keys, and no newer backup replaces it, so only an operator removes it. No clock is involved.
func (s state) isHeld(name string) bool {
	isOwn := func(f found) bool { return f.Name == name && !f.IsHeld }
	return name != s.Local.Name && !slices.ContainsFunc(s.Begun, isOwn) && !slices.ContainsFunc(s.places(), isOwn)
}

func (s state) isDeleted(name string) bool {
	return slices.ContainsFunc(s.places(), func(f found) bool { return f.Name == name && f.IsDeleted })
}

// complete adds what the state knows of a backup.
func (s state) complete(f found) found {
	if f.Name == s.Local.Name {
		f.KeyID, f.Flaw = cmp.Or(f.KeyID, s.Local.KeyID), s.Local.Flaw
	}
	for _, other := range slices.Concat(s.places(), s.Begun) {
		if other.Name == f.Name {
			f.KeyID, f.Flaw = cmp.Or(f.KeyID, other.KeyID), cmp.Or(f.Flaw, other.Flaw)
		}
	}
	f.IsHeld, f.IsDeleted = s.isHeld(f.Name), s.isDeleted(f.Name)
	return f
}

func (s *state) setLocals(node string, present []found) {
	next := slices.DeleteFunc(slices.Clone(s.Locals), func(f found) bool { return f.Node == node })
	for _, f := range present {
		next = append(next, s.complete(f))
	}
	slices.SortFunc(next, func(a, b found) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node)) })
	s.Locals = next
}

func (s *state) setCopies(labels map[string]label) {
	var next []found
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		l := labels[name]
		next = append(next, s.complete(found{Name: name, Bytes: l.Bytes, KeyID: l.KeyID, IsDamaged: l.Password == nil}))
	}
	s.Copies = next
}

// Survey removes the backups of this node that an operator has deleted, and tells the other nodes which ones it has.
func (k *Keeper) Survey(ctx context.Context) error {
	s, _, err := readState(ctx, k.Store)
	if err != nil {
		return err
	}
	for _, f := range s.Locals {
		if f.IsDeleted && f.Node == k.Config.Node {
			err = cmp.Or(err, k.removeDeleted(ctx, f.Name))
		}
	}
	return cmp.Or(k.recordLocals(ctx, func(*state) {}), err)
}

func (k *Keeper) removeDeleted(ctx context.Context, name string) error {
	if isObserving, err := persistence.IsObserving(ctx, k.Store); isObserving || err != nil {
		return err
	}
	return k.remove(name)
}

// recordLocals stores a change together with the list of this node's backups.
func (k *Keeper) recordLocals(ctx context.Context, change func(*state)) error {
	k.surveying.Lock()
	defer k.surveying.Unlock()
	names, listErr := k.present()
	var present []found
	for _, name := range names {
		present = append(present, k.examine(name))
	}
	err := k.update(ctx, func(s *state) {
		change(s)
		if listErr == nil {
			s.setLocals(k.Config.Node, present)
		}
	})
	return cmp.Or(err, listErr)
}

// examine reads only the head of the file, which was restored as a test when it was written.
func (k *Keeper) examine(name string) found {
	f, file := found{Name: name, Node: k.Config.Node}, filepath.Join(k.dir, name, StoreFile)
	if info, err := os.Stat(file); err == nil {
		f.Bytes = info.Size()
	}
	_, err := backup.ReadHead(file)
	f.IsDamaged = err != nil
	return f
}

// forgetLostNodes drops the deleted and the expired entries of nodes that are not running. One that returns holds its backups.
func (k *Keeper) forgetLostNodes(ctx context.Context, now time.Time) error {
	members, err := k.Store.ListMembers(ctx)
	if err != nil {
		return err
	}
	isLost := func(f found) bool {
		isRunning := slices.ContainsFunc(members, func(m persistence.Member) bool { return m.Node == f.Node && !m.Gone })
		return !isRunning && f.Node != k.Config.Node && (f.IsDeleted || !f.IsHeld && k.policy.isOld(f.Name, now))
	}
	return k.update(ctx, func(s *state) { s.Locals = slices.DeleteFunc(s.Locals, isLost) })
}
