package kind

import "encoding/json"

// AlsoNeeds returns the further actions for the body of a create, or of an update of a stored spec.
func (k Kind) AlsoNeeds(stored, body json.RawMessage) []string {
	if k.alsoNeeds == nil {
		return nil
	}
	return k.alsoNeeds(stored, body)
}

// VerbAlsoNeeds returns the further actions for a verb.
func (k Kind) VerbAlsoNeeds(verb string) []string { return k.verbs[verb].alsoNeeds }

// alsoNeeds ignores errors, because a create has no stored spec, and admission refuses a body of the wrong types.
func (d Definition[S, T]) alsoNeeds(storedSpec, body json.RawMessage) []string {
	var stored, next S
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(storedSpec, &stored)
	_ = json.Unmarshal(storedSpec, &fields)
	_ = json.Unmarshal(body, &fields)
	_ = convert(fields, &next)
	return d.AlsoNeeds(stored, next)
}
