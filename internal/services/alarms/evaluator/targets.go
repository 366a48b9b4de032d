package evaluator

import (
	"context"
	"errors"
	"path"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/vmmetrics"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/internal/services/alarms"
	"github.com/lotuscloud/hcp/persistence"
)

// target is a source that should have a sample now.
type target struct {
	alarms.Series
	labels map[string]string
	vm     *vmmetrics.VM // is set if the hypervisor has the sample.
	isRate bool          // The sample is still a total.
}

func (e *Evaluator) resourceTargets(ctx context.Context, project hcp.ProjectID, kindName, name string) (targets []target, _ error) {
	k, _ := e.Kinds.Named(kindName)
	i := slices.IndexFunc(k.Metrics, func(m kind.Metric) bool { return m.Name == name })
	if i < 0 { // A newer node has admitted the alarm.
		return nil, nil
	}
	all, err := kind.List[struct{}, struct{}](ctx, e.Store, persistence.ResourceFilter{Project: project, Kind: kindName})
	for _, r := range all {
		if r.ObservedGeneration == 0 || !r.AcceptsReferences() {
			continue
		}
		samples, err := k.Metrics[i].Sample(ctx, r.Meta, kind.Sight{Store: e.Store, Now: e.Clock.Now(), Services: e.Shared()})
		if errors.Is(err, kind.ErrNoSuchMetric) {
			continue
		}
		if err != nil {
			faultlog.Warn(e.Log.With("resource", r.ID), err, "failed to sample a metric")
		}
		if err != nil || len(samples) == 0 {
			samples = []kind.Sample{{}}
		}
		for _, s := range samples {
			t := target{labels: r.Labels, isRate: k.Metrics[i].IsRate}
			t.Source, t.Name = alarms.Source{Resource: r.ID, Member: s.Member}, path.Join(r.Name, s.Member)
			t.Value, t.At = s.Value, s.At
			if s.VM != nil {
				t.vm = vmmetrics.NewVM(*s.VM)
			}
			targets = append(targets, t)
		}
	}
	return targets, err
}
