package parts

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

type spec struct {
	Size int    `json:"size,omitempty" doc:"Size"`
	Near string `json:"near,omitempty" kind:"immutable" doc:"Near"`
}

// kinds has a disk, which holds data, and a cache, which does not.
func kinds() kind.Registry {
	cache := kind.Definition[spec, struct{}]{Name: "cache", Summary: "A cache"}
	disk := kind.Definition[spec, struct{}]{Name: "disk", Summary: "A disk",
		HasData: func(context.Context, *kind.Object[spec, struct{}]) (bool, error) { return true, nil }}
	return kind.Registry{kind.Define(cache), kind.Define(disk)}
}

func seenAs(m resource.Meta) kind.Seen { return kind.Seen{Resource: &resource.Resource{Meta: m}} }

func TestAPartWithDataIsNeverReplacedSilently(t *testing.T) {
	whole, gone := seenAs(resource.Meta{State: hcp.ResourceActive, ObservedGeneration: 1}), kind.Seen{}
	failed, creating := seenAs(resource.Meta{State: hcp.ResourceError}), seenAs(resource.Meta{Activity: "disk.create"})
	for _, c := range []struct {
		why, kind string
		isCreated bool
		revision  int
		seen      kind.Seen
		want      string
	}{
		{"it is as wanted", "disk", true, 0, whole, "<nil>"},
		{"it has vanished", "disk", true, 0, gone, "part_lost"},
		{"it has vanished, but had no data", "cache", true, 0, gone, "create"},
		{"it has vanished, and the kind asks for another", "disk", true, 1, gone, "create"},
		{"the kind asks for another", "disk", true, 1, whole, "part_has_data"},
		{"the kind asks for another, and it has no data", "cache", true, 1, whole, "delete"},
		{"its create was never sent", "disk", false, 0, gone, "create"},
		{"its create is still running", "disk", false, 0, creating, "not finished"},
		{"its create has failed", "disk", false, 0, failed, "delete"},
		{"its create succeeded after its owner's job was cancelled", "disk", false, 0, whole, "<nil>"},
	} {
		w := want{Part: kind.Part{Slot: "data", Kind: c.kind, Revision: c.revision}}
		next, err := w.plan(kinds(), &resource.Part{Slot: "data", Kind: c.kind, ID: "id", IsCreated: c.isCreated}, c.seen)
		got := fmt.Sprint(err)
		if next != nil {
			got = next.Verb
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.why, got, c.want)
		}
	}
}

func TestAnUpdateHasOnlyTheFieldsInDoubt(t *testing.T) {
	has, whole := &resource.Part{}, seenAs(resource.Meta{State: hcp.ResourceActive, ObservedGeneration: 1})
	apply := func(body kind.Body, seen kind.Seen, succeeds bool) (sent kind.Body) {
		w := want{Part: kind.Part{Kind: "disk", Body: body}}
		if has.Change, _ = w.plan(kinds(), has, seen); has.Change == nil {
			return nil
		}
		sent = w.bodyOf(kinds(), *has)
		if succeeds {
			w.succeeded(kinds(), has)
		}
		return sent
	}
	apply(kind.Body{"size": 1, "near": "a", "description": "d"}, kind.Seen{}, true)
	for _, c := range []struct {
		body, want kind.Body
		succeeds   bool
	}{
		{kind.Body{"size": 1, "near": "b", "description": "d"}, nil, true},
		{kind.Body{"size": 2, "description": "d"}, kind.Body{"size": 2}, false},
		{kind.Body{"size": 1, "description": "d"}, kind.Body{"size": 1}, true}, // The part has kept the spec that failed.
		{kind.Body{}, kind.Body{"size": nil, "description": ""}, true},
		{kind.Body{}, nil, true},
	} {
		if got := apply(c.body, whole, c.succeeds); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%v: sent %v, want %v", c.body, got, c.want)
		}
	}
}

func TestMistakesInADeclarationAreRefused(t *testing.T) {
	for want, declared := range map[string][]kind.Part{
		"twice":             {{Slot: "a", Kind: "cache"}, {Slot: "a", Kind: "cache"}},
		"registered kind":   {{Slot: "a", Kind: "unknown"}},
		"not listed before": {{Slot: "a", Kind: "cache", Body: kind.Body{"near": kind.Slot("b")}}, {Slot: "b", Kind: "cache"}},
		`"a" cannot be vis`: {{Slot: "a", Kind: "disk", IsVisible: true}},
		"protect its owner": {{Slot: "a", Kind: "disk", Body: kind.Body{"deletion_protection": true}}},
		"needs a name":      {{Slot: "a", Kind: "cache", Settings: []kind.Setting{{Name: "empty"}}}},
	} {
		if err := validate(kinds(), declared); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
