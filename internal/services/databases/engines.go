package databases

import (
	"cmp"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/mongodb"
	"github.com/lotuscloud/hcp/internal/services/databases/mysql"
	"github.com/lotuscloud/hcp/internal/services/databases/postgres"
	"github.com/lotuscloud/hcp/persistence"
)

func engines() []contract.Engine {
	return []contract.Engine{postgres.Engine(), mysql.Engine(), mongodb.Engine()}
}

// engineNamed returns PostgreSQL for a record that names no engine.
func engineNamed(name string) contract.Engine {
	all := engines()
	return all[max(slices.IndexFunc(all, func(e contract.Engine) bool { return e.Name == name }), 0)]
}

func engineOf(ctx context.Context, store persistence.Store, project hcp.ProjectID, database string) (contract.Engine, error) {
	d, err := kind.Get[Spec, Status](ctx, store, project, KindDatabase, database)
	return engineNamed(d.Spec.Engine), err
}

// ofSomeEngines limits a metric to the engines that list it.
func ofSomeEngines(metric kind.Metric) kind.Metric {
	sample := metric.Sample
	metric.Sample = func(ctx context.Context, d resource.Meta, see kind.Sight) ([]kind.Sample, error) {
		engine, err := engineOf(ctx, see.Store, d.Project, d.ID)
		if err != nil || !slices.Contains(engine.Metrics, metric.Name) {
			return nil, cmp.Or(err, kind.ErrNoSuchMetric)
		}
		return sample(ctx, d, see)
	}
	return metric
}

func unsupported(engine contract.Engine, feature string) *hcp.Error {
	return hcp.Errorf(hcp.CodeFeatureNotSupported, "engine_lacks_feature", "%s databases have no %s", engine.Title, feature)
}
