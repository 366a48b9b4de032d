package regions

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// merger is what a join does to the home region's records. It changes nothing that exists on either side, except that a
// user's logouts add up.
type merger struct {
	plan    v1.RegionJoinPlan
	changes []persistence.RecordChange
	// wasMember is true if the installation has an organization of the cloud, so it was once one of its regions.
	wasMember bool
}

func merge(home []persistence.Record, joining []region.Change) merger {
	known := map[recordKey]persistence.Record{}
	for _, r := range home {
		known[recordKey{r.Kind, r.ID}] = r
		known[recordKey{r.Kind, r.Name}] = r // No name looks like an ID.
	}
	m := merger{plan: v1.RegionJoinPlan{Additions: []string{}, Conflicts: []v1.RegionConflict{}}}
	for _, r := range joining {
		existing, exists := known[recordKey{r.Kind, r.ID}]
		m.wasMember = m.wasMember || exists && r.Kind == persistence.RecordOrg
		if !exists {
			existing, exists = known[recordKey{r.Kind, r.Name}]
		}
		switch {
		case r.Kind == persistence.RecordSelfService: // It is a setting of the cloud, and not an identity.
		case exists:
			m.match(existing, r)
		default:
			m.add(r, 0, describeRecord(r))
		}
	}
	return m
}

func (m *merger) add(r region.Change, version int64, what string) {
	m.changes = append(m.changes, r.Over(version))
	m.plan.Additions = append(m.plan.Additions, what)
}

func (m *merger) conflict(r region.Change, problem, hint string) {
	m.plan.Conflicts = append(m.plan.Conflicts, v1.RegionConflict{Identity: describeRecord(r), Problem: problem, Hint: hint})
}

// doubtAdditions makes each addition a conflict.
func (m *merger) doubtAdditions() {
	for _, identity := range m.plan.Additions {
		m.plan.Conflicts = append(m.plan.Conflicts, v1.RegionConflict{
			Identity: identity,
			Problem:  "this installation was a region before, so the cloud may have deleted this since",
			Hint:     "delete here what must not come back, and then join with --rejoin",
		})
	}
	m.plan.Additions = []string{}
}

// match handles a record that has the ID or the name of one in the home region.
func (m *merger) match(home persistence.Record, r region.Change) {
	const deleteOne = "delete it on one side, or make both the same"
	isOwner := r.Kind == persistence.RecordOrg || r.Kind == persistence.RecordProject
	isAccount := r.Kind == persistence.RecordSubject && strings.HasPrefix(r.Name, hcp.ServiceAccountPrefix)
	switch {
	case isOwner && home.ID != r.ID:
		m.conflict(r, "the cloud has another one of this name", fmt.Sprintf("join with --rename %s/%s=NEW-NAME", r.Kind, r.Name))
	case isAccount && home.ID != r.ID:
		m.conflict(r, "the cloud has another service account of this name", "replace one of them with an account of another name")
	case r.Kind == persistence.RecordSubject && !isAccount:
		m.matchUser(home, r)
	case !isEquivalent(home.Body, r.Body):
		m.conflict(r, "the cloud has it with other contents", deleteOne)
	}
}

func (m *merger) matchUser(home persistence.Record, r region.Change) {
	var there, here hcp.Subject
	if json.Unmarshal(home.Body, &there) != nil || json.Unmarshal(r.Body, &here) != nil || there.Disabled != here.Disabled {
		m.conflict(r, "the user is disabled on only one side", "disable or enable the user on both sides")
		return
	}
	merged := region.SaveSubject(r.Kind, region.Restrict(there, here), home.Version)
	if !bytes.Equal(merged.Body, home.Body) {
		m.add(region.ChangeOf(merged.Record), home.Version, "logouts of "+r.Name)
	}
}

// isEquivalent reports whether two bodies differ at most in their IDs and in when they were written.
func isEquivalent(a, b []byte) bool {
	var fields [2]map[string]any
	for i, body := range [][]byte{a, b} {
		if json.Unmarshal(body, &fields[i]) != nil {
			return false
		}
		for _, name := range []string{"id", "created_at", "updated_at"} {
			delete(fields[i], name)
		}
	}
	return reflect.DeepEqual(fields[0], fields[1])
}

// rename gives an organization or a project another name. Everything else refers to it by its ID.
func rename(r region.Change, name string) (_ region.Change, err error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(r.Body, &fields); err != nil {
		return r, err
	}
	r.Name = name
	fields["name"], _ = json.Marshal(name) // A string always encodes.
	r.Body, err = json.Marshal(fields)
	return r, err
}
