package drain_test

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/drain"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

func TestADrainSurvivesCrashes(t *testing.T) {
	type action = func(context.Context, resource.Resource, *kind.Job) (json.RawMessage, error)
	var fakes sync.Map // Each job has its own cluster.
	withFake := func(act action) action {
		if act == nil {
			return nil
		}
		return func(ctx context.Context, r resource.Resource, job *kind.Job) (status json.RawMessage, err error) {
			f, _ := fakes.LoadOrStore(job.ID, drain.NewFake("a", "b", "c"))
			f.(*drain.Fake).Serve(job, func() { status, err = act(ctx, r, job) })
			return status, err
		}
	}
	k := drain.Kind().WithSteps(func(_ hcp.JobKind, s kind.JobStep) kind.JobStep {
		s.Do, s.Undo = withFake(s.Do), withFake(s.Undo)
		return s
	})
	kindtest.Prove(t, kind.Registry{k}, drain.Name, func(left []resource.Resource) (err error) {
		if len(left) > 0 {
			return errors.New("a finished drain has left its resource")
		}
		for _, f := range fakes.Range {
			err = errors.Join(err, f.(*drain.Fake).Check())
		}
		return err
	})
}
