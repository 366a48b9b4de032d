package resources

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

func catalogTypes() []object.Type {
	return []object.Type{clusterType(), zoneType(), imageType(), flavorType(), networkType(), gpuPoolType()}
}

func catalogQueries() []object.Query {
	return slices.Concat(clusterListing().queries(), zoneListing().queries(), imageListing().queries(), flavorListing().queries(),
		networkListing().queries(), gpuPoolListing().queries(), []object.Query{gpusQuery()})
}

// sameCanonical compares two values of an attribute by the form that canonical gives them.
func sameCanonical[T any](name string, canonical func(context.Context, *session.Session, object.Values) (T, error)) object.SameFunc {
	return func(ctx context.Context, s *session.Session, have object.Values, want any) (bool, error) {
		old, err := canonical(ctx, s, have)
		if err != nil {
			return false, err
		}
		next, err := canonical(ctx, s, have.With(name, want))
		return reflect.DeepEqual(old, next), err
	}
}

// sameObject compares references to objects that belong to no project.
func sameObject(name string, resolve func(context.Context, *session.Session, string) (string, error)) object.SameFunc {
	return object.SameRef(name, func(ctx context.Context, s *session.Session, _ object.Values, ref string) (string, error) {
		return resolve(ctx, s, ref)
	})
}

// noteName tells the resources that are planned later about a name that the apply changes or creates.
// A new object has an empty ID.
func noteName(s *session.Session, kind string, p *object.Plan) {
	if p.Old == nil {
		s.Renames.Store(kind+"/"+p.New.String("name"), "")
	} else if p.Has("name") && len(p.Replace) == 0 {
		s.Renames.Store(kind+"/"+p.Old.String("name"), p.Old.String("id"))
		s.Renames.Store(kind+"/"+p.New.String("name"), p.Old.String("id"))
	}
}

// idOrRenamed completes the lookup of a reference: a name that HCP does not know may be part of a rename.
func idOrRenamed(s *session.Session, kind, ref, id string, err error) (string, error) {
	if !session.IsNotFound(err) {
		return id, err
	}
	if renamed, ok := s.Renames.Load(kind + "/" + ref); ok && renamed != "" {
		return renamed.(string), nil
	}
	return "", fmt.Errorf("%s %s: %w", kind, ref, err)
}

// checkReference refuses to delete an object whose replacement refers to something that will not exist.
func checkReference(ctx context.Context, s *session.Session, p *object.Plan, kind, ref string,
	resolve func(context.Context, *session.Session, string) (string, error)) error {
	if _, isPlanned := s.Renames.Load(kind + "/" + ref); isPlanned || ref == "" || len(p.Replace) == 0 {
		return nil
	}
	_, err := resolve(ctx, s, ref)
	return err
}

// respell makes an update record the configured form of these references. The form in the state may be a name that
// the same apply changes.
func respell(p *object.Plan, names ...string) {
	for _, name := range names {
		if len(p.Fields) > 0 && p.Config[name] != nil {
			p.New[name] = p.Config[name]
		}
	}
}

// warnIfDeleteFails only warns, because the same apply may remove what uses the object.
func warnIfDeleteFails(ctx context.Context, p *object.Plan, remove func(context.Context, string, ...client.CallOption) error, remedy string) {
	if len(p.Replace) == 0 {
		return
	}
	if err := remove(ctx, p.Old.String("id"), client.DryRun()); hcp.IsCode(err, hcp.CodeConflict) {
		p.Warnings = append(p.Warnings, "The plan replaces it, but it cannot be deleted now: "+hcp.AsError(err).Message+". "+remedy)
	}
}

// pollCatalog repeats check until it reports success or a lasting error. It outlasts a restart of the server.
func pollCatalog(ctx context.Context, what string, check func() (bool, error)) error {
	ticks, stop := clock.Real().NewTicker(300 * time.Millisecond)
	defer stop()
	for {
		isDone, err := check()
		if ctx.Err() == nil && !isTransient(err) && (isDone || err != nil) {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w", what, ctx.Err())
		case <-ticks:
		}
	}
}

func isTransient(err error) bool {
	return hcp.IsCode(err, hcp.CodeUnavailable) || hcp.IsCode(err, hcp.CodeRateLimited)
}
