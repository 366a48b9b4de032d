package parts

import (
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// validate finds the mistakes of a kind's declaration.
func validate(kinds kind.Registry, wanted []kind.Part) error {
	earlier := map[kind.Slot]string{}
	for _, p := range wanted {
		k, isRegistered := kinds.Named(p.Kind)
		_, isRepeated := earlier[p.Slot]
		switch missing := firstMissing(p, earlier); {
		case isRepeated: // Slots often come from the spec.
			return hcp.Errorf(hcp.CodeInvalidRequest, "repeated", "the part %q is requested twice", p.Slot)
		case p.Slot == "" || !isRegistered && p.Kind != kind.VM:
			return fmt.Errorf("the part %q needs a slot and a registered kind", p.Slot)
		case missing != "":
			return fmt.Errorf("the part %q needs %q, which is not listed before it", p.Slot, missing)
		case p.IsVisible && (k.HoldsData() || k.HasSecrets()):
			return fmt.Errorf("the part %q cannot be visible, because its tenant could copy or read it", p.Slot)
		case p.Body["deletion_protection"] != nil: // Neither a rollback nor a scale-in could remove it.
			return fmt.Errorf("the part %q cannot have deletion protection; protect its owner", p.Slot)
		case slices.ContainsFunc(p.Settings, func(s kind.Setting) bool { return s.Name == "" || len(s.Requests) == 0 }):
			return fmt.Errorf("each setting of the part %q needs a name and a request", p.Slot)
		}
		earlier[p.Slot] = ""
	}
	return nil
}

// namedBy returns the slots in a part's bodies.
func namedBy(p kind.Part) []kind.Slot {
	named := slotsIn(p.Body)
	for _, s := range p.Settings {
		for _, r := range s.Requests {
			named = append(named, slotsIn(r.Body)...)
		}
	}
	return named
}

// firstMissing returns a slot that a part needs and that ids does not have, or "".
func firstMissing(p kind.Part, ids map[kind.Slot]string) kind.Slot {
	for _, slot := range slices.Concat(p.After, namedBy(p)) {
		if _, has := ids[slot]; !has {
			return slot
		}
	}
	return ""
}

func slotsIn(body kind.Body) (slots []kind.Slot) {
	for _, value := range body {
		switch value := value.(type) {
		case kind.Slot:
			slots = append(slots, value)
		case []kind.Slot:
			slots = append(slots, value...)
		}
	}
	return slots
}

// nameDigits is how many of the random digits at the end of its owner's ID the default name of a part has.
const nameDigits = 12

// resolve replaces the slots in a part's bodies with IDs, and names it.
func resolve(p kind.Part, owner string, ids map[kind.Slot]string) want {
	w := want{p, owner}
	w.Body, w.Settings = withIDs(p.Body, ids), nil
	if w.Body["name"] == nil {
		w.Body["name"] = string(p.Slot) + "-" + w.owner[len(w.owner)-nameDigits:]
	}
	for _, s := range p.Settings {
		s.Requests = slices.Clone(s.Requests)
		for i, r := range s.Requests {
			s.Requests[i].Body = withIDs(r.Body, ids)
		}
		w.Settings = append(w.Settings, s)
	}
	return w
}

func withIDs(body kind.Body, ids map[kind.Slot]string) kind.Body {
	resolved := kind.Body{}
	for name, value := range body {
		switch slots := value.(type) {
		case kind.Slot:
			value = ids[slots]
		case []kind.Slot:
			list := []string{}
			for _, slot := range slots {
				list = append(list, ids[slot])
			}
			value = list
		}
		resolved[name] = value
	}
	return resolved
}
