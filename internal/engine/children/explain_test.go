package children_test

import (
	"context"
	"encoding/json"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
)

// The job engine and Blocking must agree on how a job names its steps and its failed child.
func TestBlockingFollowsAJobThroughItsRollback(t *testing.T) {
	type none = struct{}
	type step = kind.Step[none, none]
	var mayFail, mayDelete atomic.Bool
	after := func(isOpen *atomic.Bool, result error) []step {
		return []step{{Name: "work", Do: func(context.Context, *kind.Object[none, none]) error {
			if !isOpen.Load() {
				return kind.Pending{}
			}
			return result
		}}}
	}
	w := kindtest.NewWorld(t, kind.Registry{
		kind.Define(kind.Definition[none, none]{Name: "part", Plural: "parts", Summary: "A child",
			Create: after(&mayFail, hcp.Errorf(hcp.CodeInvalidRequest, "rejected", "it was rejected")), Delete: after(&mayDelete, nil)}),
		kind.Define(kind.Definition[none, none]{Name: "whole", Plural: "wholes", Summary: "A parent",
			Create: []step{{Name: "parts", Children: func(kind.Object[none, none]) []kind.Child {
				return []kind.Child{{Slot: "a", Kind: "part", Body: map[string]string{"name": "a"}}}
			}}}}),
	})
	answer, err := w.Submit("whole", "create", "", map[string]any{"name": "p"})
	if err != nil {
		t.Fatal(err)
	}
	awaitBlocking := func(want hcp.JobKind, hasFailed bool) {
		w.Await("the blocking child is a "+string(want), func() bool {
			var x hcp.Explanation
			explained, err := w.Command(hcp.VerbExplain, w.Job(answer.Job))
			if err != nil || json.Unmarshal(explained.Body, &x) != nil || x.Job == nil {
				return false
			}
			child, err := children.Blocking(t.Context(), w.Store, *x.Job, x.Step)
			return err == nil && child != nil && w.Job(child.Job).Kind == want && hasFailed == (child.State == hcp.JobFailed)
		})
	}
	awaitBlocking("part.create", false)
	mayFail.Store(true)
	awaitBlocking("part.delete", false)
	mayDelete.Store(true)
	awaitBlocking("part.create", true)
}
