package regions

import (
	"context"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// recordDiscarded lists the changes that this region had and a promoted home did not, until an operator acknowledges them.
const recordDiscarded persistence.RecordKind = "region_discarded"

const discardedID = "discarded"

// Discarded returns the descriptions of the changes that a promotion has undone, and their record.
func Discarded(ctx context.Context, store persistence.Catalogue) (changes []string, r persistence.Record, err error) {
	r, err = store.GetRecord(ctx, recordDiscarded, discardedID)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, r, nil
	}
	if err == nil {
		err = json.Unmarshal(r.Body, &changes)
	}
	return changes, r, err
}

// noteDiscarded returns the records that list what loading the snapshot undoes. A user who was disabled or logged out by
// such a change stays so in this region.
func (s *Service) noteDiscarded(ctx context.Context, state region.State, home snapshot) ([]persistence.RecordChange, error) {
	if state.Position.Seq == 0 {
		return nil, nil
	}
	journal, err := persistence.ReadRecords[region.Entry](ctx, s.Store, region.RecordEntry, "")
	if err != nil {
		return nil, err
	}
	listed, record, err := Discarded(ctx, s.Store)
	if err != nil {
		return nil, err
	}
	entries, isComplete := forked(state.Position, journal, home)
	if !isComplete {
		listed = append(listed, "earlier changes that the journal no longer has; see the audit log of region "+state.Position.Term.Home)
	}
	var lost []region.Change
	for _, entry := range entries {
		lost = append(lost, entry.Changes...)
	}
	if slices.ContainsFunc(entries, func(e region.Entry) bool { return e.Regions != nil }) {
		listed = append(listed, describeRegions(state, home.State)...)
	}
	wanted := map[recordKey]region.Change{}
	for _, r := range home.Records {
		wanted[recordKey{r.Kind, r.ID}] = r
	}
	subjects := map[string]hcp.Subject{}
	for _, change := range lost {
		if string(wanted[recordKey{change.Kind, change.ID}].Body) == string(change.Body) {
			continue
		}
		listed = append(listed, describeChange(change))
		var subject hcp.Subject
		if change.Kind == persistence.RecordSubject && json.Unmarshal(change.Body, &subject) == nil {
			subjects[subject.Name] = subject
		}
	}
	if len(listed) == 0 {
		return nil, nil
	}
	records := []persistence.RecordChange{region.Put(recordDiscarded, discardedID, record.Version, slices.Compact(listed))}
	for _, name := range slices.Sorted(maps.Keys(subjects)) {
		local, version, err := region.ReadSubject(ctx, s.Store, region.RecordLocalSubject, name)
		if err != nil {
			return nil, err
		}
		if subject := subjects[name]; version == 0 {
			local = hcp.Subject{ID: subject.ID, Name: name, Kind: subject.Kind, CreatedAt: subject.CreatedAt, Reason: subject.Reason}
		}
		records = append(records, region.SaveSubject(region.RecordLocalSubject, region.Restrict(local, subjects[name]), version))
	}
	return records, nil
}

// forked returns the entries of a journal that the home's history does not have, oldest first. It goes back from the
// position until the hashes agree, which can be long before the promotion if either side was restored.
func forked(at region.Position, journal []region.Entry, home snapshot) (entries []region.Entry, isComplete bool) {
	first, differs := firstDiscarded(home.State.Promotions, at), false
	for seq, hash := at.Seq, at.Hash; seq > 0; seq-- {
		theirs, isKnown := home.Hashes[seq]
		differs = differs || isKnown && theirs != hash
		if theirs == hash || !differs && seq < first {
			break
		}
		i := slices.IndexFunc(journal, func(e region.Entry) bool { return e.Seq == seq })
		if i < 0 {
			return entries, false
		}
		entries, hash = slices.Insert(entries, 0, journal[i]), journal[i].Previous
	}
	return entries, true
}

// describeRegions lists how this region's list of regions differs from the one that replaces it.
func describeRegions(own, home region.State) (changes []string) {
	for _, r := range home.Regions {
		if _, exists := own.Named(r.Name); !exists {
			changes = append(changes, "deleted region "+r.Name)
		}
	}
	for _, r := range own.Regions {
		if theirs, _ := home.Named(r.Name); !reflect.DeepEqual(theirs, r) {
			changes = append(changes, "joined or changed region "+r.Name)
		}
	}
	return changes
}

func describeChange(c region.Change) string {
	if c.IsDelete() {
		return "deleted " + describeRecord(c)
	}
	return "created or changed " + describeRecord(c)
}

// describeRecord returns a record's kind and name, such as "project shop".
func describeRecord(c region.Change) string {
	if c.Kind == persistence.RecordBinding { // Its name has the subject, the role and where that applies.
		return "role binding " + strings.Join(strings.FieldsFunc(c.Name, func(r rune) bool { return r == '|' }), " ")
	}
	return strings.TrimSpace(strings.ReplaceAll(string(c.Kind), "_", "-") + " " + c.Name)
}
