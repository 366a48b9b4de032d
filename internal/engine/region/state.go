// Package region has what the core of HCP needs when an installation is one region of a cloud: which records the regions
// share, the journal in which the home region numbers their changes, and what a region restricts on its own.
// internal/services/regions does the talking. Start at State, then Commit.
package region

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// RecordState is the kind of the one record that has the State.
const RecordState persistence.RecordKind = "region"

const stateID = "region"

// Region is an installation as the others know it.
type Region struct {
	Name string `json:"name"`
	// Endpoint is where users reach the region's API, and PeerURL where the other regions do.
	Endpoint string `json:"endpoint"`
	PeerURL  string `json:"peer_url"`
	// Key signs the region's messages to other regions, and TokenKey the tokens that it issues.
	Key      ed25519.PublicKey `json:"key"`
	TokenKey ed25519.PublicKey `json:"token_key"`
}

// Term is the time during which one region is the home. Each promotion begins one with a higher epoch.
type Term struct {
	Epoch int64  `json:"epoch"`
	Home  string `json:"home"`
}

// IsAfter orders terms. Of two regions that were promoted at the same time, the later name wins.
func (t Term) IsAfter(other Term) bool {
	return cmp.Or(cmp.Compare(t.Epoch, other.Epoch), cmp.Compare(t.Home, other.Home)) > 0
}

// Position identifies an entry of the journal, and so a version of the shared records. The zero value is no version.
type Position struct {
	Seq  int64 `json:"seq"`
	Term Term  `json:"term"`
	// Hash covers the entry and all before it, so that it tells two histories of the same length apart.
	Hash string `json:"hash"`
}

// State is what an installation knows of its cloud. It is zero in one that has joined none. It is a single record, and
// every change of a shared record updates it in the same commit, which orders those changes.
type State struct {
	Self    string   `json:"self"`
	Term    Term     `json:"term"`
	Regions []Region `json:"regions"`
	// Position is the version of the shared records in this store. It is zero while a snapshot is being loaded.
	Position Position `json:"position"`
	// Promotions has the first position of each term.
	Promotions []Position `json:"promotions"`
	// Oldest is the first entry that the journal still has.
	Oldest int64 `json:"oldest"`
	// IsJoining is true until the home region has confirmed that it has this installation's own identities.
	IsJoining bool `json:"joining,omitempty"`
	// Ahead names a region that has changes which this home has lost, for example in a restore.
	Ahead string `json:"ahead,omitempty"`

	Version int64 `json:"-"`
}

// Read returns the current state.
func Read(ctx context.Context, store persistence.Catalogue) (s State, _ error) {
	r, err := store.GetRecord(ctx, RecordState, stateID)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return s, nil
	}
	if err == nil {
		s.Version = r.Version
		err = json.Unmarshal(r.Body, &s)
	}
	return s, err
}

// Save returns the change that stores the state in place of the version that was read.
func (s State) Save() persistence.RecordChange { return Put(RecordState, stateID, s.Version, s) }

// Delete returns the change after which the installation belongs to no cloud.
func (s State) Delete() persistence.RecordChange {
	change := s.Save()
	change.Delete = true
	return change
}

// Put returns the change that stores a record without a name. Its body must be plain data, which always encodes.
func Put(kind persistence.RecordKind, id string, version int64, body any) persistence.RecordChange {
	encoded, _ := json.Marshal(body)
	return persistence.RecordChange{Record: persistence.Record{Kind: kind, ID: id, Version: version, Body: encoded}}
}

// IsJoined reports whether the installation is a region of a cloud.
func (s State) IsJoined() bool { return s.Self != "" }

// IsHome reports whether this region is the home, as far as it knows.
func (s State) IsHome() bool { return s.IsJoined() && s.Term.Home == s.Self }

// IsFollower reports whether this region keeps a copy of another's shared records.
func (s State) IsFollower() bool { return s.IsJoined() && !s.IsHome() && !s.IsJoining }

// Named returns a region of the cloud.
func (s State) Named(name string) (Region, bool) {
	i := slices.IndexFunc(s.Regions, func(r Region) bool { return r.Name == name })
	if i < 0 {
		return Region{}, false
	}
	return s.Regions[i], true
}

// Home returns the home region, which Regions always has.
func (s State) Home() Region {
	home, _ := s.Named(s.Term.Home)
	return home
}

// Without returns all regions but one.
func (s State) Without(name string) []Region {
	return slices.DeleteFunc(slices.Clone(s.Regions), func(r Region) bool { return r.Name == name })
}

// With returns the regions with r in place of the one of that name, sorted by name.
func (s State) With(r Region) []Region {
	all := append(s.Without(r.Name), r)
	slices.SortFunc(all, func(a, b Region) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// CheckWritable says why this installation cannot commit a change of a shared record.
func (s State) CheckWritable() error {
	switch {
	case s.IsJoining:
		return hcp.Errorf(hcp.CodeConflict, reasonJoining, "identities cannot be changed while region %q joins the cloud", s.Self).
			WithHint("an operator must finish hcpctl region join, or undo it with hcpctl region leave")
	case s.IsFollower():
		return hcp.Errorf(hcp.CodeConflict, ReasonNotHome, "only the home region %q can make this change", s.Term.Home).
			WithHint("send the request to " + s.Home().Endpoint)
	case s.Ahead != "":
		return hcp.Errorf(hcp.CodeUnavailable, reasonBehind,
			"identities cannot be changed, because the home region %q has lost changes that region %q has", s.Self, s.Ahead).
			WithHint("an operator must run hcpctl region promote in region " + s.Ahead)
	}
	return nil
}

// IsReadOnly reports whether the error is one of CheckWritable.
func IsReadOnly(err error) bool {
	return err != nil && slices.Contains([]string{ReasonNotHome, reasonJoining, reasonBehind}, hcp.AsError(err).Reason)
}

const reasonJoining, reasonBehind = "region_joining", "home_region_behind"

// ReasonNotHome is the reason of the error for a change that only the home region can make.
const ReasonNotHome = "not_home_region"
