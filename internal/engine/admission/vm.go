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
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// KindVM is the Kind of a request about a VM.
const KindVM = "vm"

// deleteOptions is the body of a request to delete a VM, as in v1.DeleteVMs.
type deleteOptions struct {
	Now           bool `json:"now"`
	DeleteVolumes bool `json:"delete_volumes"`
}

// submitVM admits a request about a VM whose body no schema has checked.
func (s *Service) submitVM(ctx context.Context, a *Attempt) (hcp.Answer, error) {
	if a.Verb == resource.Create {
		var in v1.CreateVM
		if err := decode(a.Body, &in); err != nil {
			return hcp.Answer{}, err
		}
		if in.Power != "" && in.Power != hcp.PowerRunning && in.Power != hcp.PowerStopped {
			return hcp.Answer{}, hcp.InvalidField("/power", "not_allowed", "power must be running or stopped")
		}
		return s.CreateVM(ctx, a, in)
	}
	cmd, err := commandOf(a)
	if err != nil {
		return hcp.Answer{}, err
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
	cmd.Cluster, cmd.VM = k.VM.Cluster, k.VM.ID
	if cmd.Delete != nil && k.VM.Parent != "" && k.VM.Parent == a.Call.Parent.Owner() {
		cmd.Delete = &hcp.DeleteVM{DropVolumes: true} // Nothing may outlive its owner.
	}
	return s.Send(ctx, a, cmd)
}

// commandOf returns the command for a verb on an existing VM, without its target.
func commandOf(a *Attempt) (cmd hcp.Command, err error) {
	switch cmd.Verb = hcp.Verb(KindVM + "." + a.Verb); cmd.Verb {
	case hcp.VerbStart, hcp.VerbReboot:
		err = decode(a.Body, &struct{}{})
	case hcp.VerbStop:
		var in v1.StopVM
		if err := decode(a.Body, &in); err != nil {
			return cmd, err
		}
		if cmd.Stop = StopOptions(in); cmd.Stop.Mode != hcp.StopGraceful && cmd.Stop.Mode != hcp.StopForce {
			err = hcp.InvalidField("/mode", "not_allowed", "mode must be graceful or force")
		}
	case hcp.VerbGrowVolume:
		cmd.Volume = &hcp.VolumeWish{}
		err = decode(a.Body, cmd.Volume)
	case hcp.VerbMigrateVolume:
		var in volumes.VMMigration
		err = decode(a.Body, &in)
		cmd.Volume, cmd.Storage = &hcp.VolumeWish{ID: in.Volume}, &in.To
	case hcp.VerbBackup:
		err = decode(a.Body, &cmd.Backup)
	case hcp.VerbDelete:
		var in deleteOptions
		err = decode(a.Body, &in)
		cmd.Delete = &hcp.DeleteVM{DropVolumes: in.DeleteVolumes}
		if !in.Now {
			cmd.Delete.Retention = a.In.Retention()
		}
	default:
		err = unknownVerb(a.Request)
	}
	return cmd, err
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
