package admission

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// KindVM is the Kind of a request about a VM.
const KindVM = kind.VM

// submitVM admits a request about a VM whose body no schema has checked.
func (s *Service) submitVM(ctx context.Context, a *Attempt) (hcp.Answer, error) {
	if a.Verb == resource.Create {
		var in childVM
		if err := decode(a.Body, &in); err != nil {
			return hcp.Answer{}, err
		}
		if in.Power != "" && in.Power != hcp.PowerRunning && in.Power != hcp.PowerStopped {
			return hcp.Answer{}, hcp.InvalidField("/power", "not_allowed", "power must be running or stopped")
		}
		return s.createChildVM(ctx, a, in)
	}
	submit := vmVerbs()[hcp.Verb(KindVM+"."+a.Verb)]
	if submit == nil {
		return hcp.Answer{}, unknownVerb(a.Request)
	}
	ref, err := catalog.Ref(ctx, s.Store, a.In.ID, a.Target, KindVM)
	if err != nil {
		return hcp.Answer{}, err
	}
	k, err := s.Store.GetVM(ctx, a.In.ID, ref)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		err = hcp.NotFound("VM")
	}
	if err != nil {
		return hcp.Answer{}, err
	}
	a.Found, a.LRN = &k, hcp.LRNOfVM(k.VM.Region, k.VM.Project, k.VM.ID)
	return submit(s, ctx, a, k)
}

func decode(body json.RawMessage, into any) error {
	if len(body) == 0 {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return hcp.Errorf(hcp.CodeInvalidRequest, "invalid_body", "the body has an unknown field or a field of the wrong type").WithCause(err)
	}
	return nil
}

// defaultStopTimeout is how long a graceful stop may take when nothing is said.
const defaultStopTimeout = 60 * time.Second

// StopOptions applies the defaults to a request to stop a VM.
func StopOptions(in v1.StopVM) *hcp.StopVM {
	stop := hcp.StopVM{Mode: cmp.Or(in.Mode, hcp.StopGraceful), Timeout: time.Duration(in.TimeoutS) * time.Second}
	if stop.Timeout == 0 {
		stop.Timeout = defaultStopTimeout
	}
	return &stop
}
