package object

import (
	"encoding/json"
	"maps"
)

// memory is the private state of a resource.
type memory struct {
	// Imported is true if the object was imported, so a null Unreadable attribute may have a value in HCP.
	Imported bool `json:"imported,omitempty"`
	// Refusal is the error of Type.PlanDelete. Terraform plans no destroy for -replace or replace_triggered_by. It plans
	// an update, and then a create that has no prior state, but receives the private state of the first plan.
	Refusal string `json:"refusal,omitempty"`
	// Region is where the object was last seen, in a cloud of several regions.
	Region string `json:"region,omitempty"`
	// Spellings has the attributes that HCP returned differently from how they were applied.
	Spellings map[string]spelling `json:"spellings,omitempty"`
}

type spelling struct {
	Configured json.RawMessage `json:"configured"`
	Returned   string          `json:"returned"` // a fingerprint
}

// refreshed returns the state that results from reading an object.
func refreshed(fields []Field, state, read Values, m memory) Values {
	next := maps.Clone(state)
	for _, f := range fields {
		have, value := state[f.Name], plain(read[f.Name])
		known, isRespelled := m.Spellings[f.Name]
		switch {
		case f.WriteOnly:
			value = nil
		case f.Unreadable && have == nil:
			value = f.defaultValue()
		case f.Unreadable && IsKnown(have), f.equal(have, value) && have != nil:
			value = have
		case isRespelled && known.Returned == f.fingerprint(value):
			value = plain(known.Configured)
		case isZero(value), f.Kind == Object && have == nil && isBlank(value):
			value = f.zero()
		}
		next[f.Name] = value
	}
	return next
}

// zero is the state of an attribute without a value. It is null wherever a configuration would leave it null.
func (f Field) zero() any {
	if f.Use == Optional && !f.isComputed() {
		return nil
	}
	switch f.Kind {
	case String, Object:
		return nil
	case Int, Float:
		return json.Number("0")
	case Bool:
		return false
	}
	if f.Use == OptionalComputed && !f.AllowEmpty { // A generated configuration could not set it to an empty value.
		return nil
	}
	switch f.Kind {
	case Map, IntMap:
		return map[string]any{}
	}
	return []any{}
}

// applied returns the state after a successful apply. Terraform requires every planned value to stay; if the object
// has changed in the meantime, the next plan reports the drift.
func applied(fields []Field, planned, read Values) (Values, memory) {
	next, m := refreshed(fields, planned, read, memory{}), memory{Spellings: map[string]spelling{}}
	for _, f := range fields {
		want := planned[f.Name]
		if !IsKnown(want) {
			continue
		}
		if f.Same != nil && want != nil && !f.equal(want, next[f.Name]) {
			configured, _ := json.Marshal(want)
			m.Spellings[f.Name] = spelling{configured, f.fingerprint(next[f.Name])}
		}
		next[f.Name] = want
	}
	return next, m
}

// withoutUnknowns is the state of an object that exists, but could not be read.
func withoutUnknowns(planned Values) Values {
	next := maps.Clone(planned)
	maps.DeleteFunc(next, func(_ string, value any) bool { return !IsKnown(value) })
	return next
}
