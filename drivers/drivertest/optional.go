package drivertest

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// can is the driver as the interface of a capability; the rule is skipped where
// the driver lacks it or the probed cluster does not support it.
func can[T any](s *suite, c hcp.Capability) T {
	s.Helper()
	t, is := drivers.As[T](s.d)
	if !is {
		s.Skipf("the driver does not have the interface of %s", c)
	}
	if st := s.capability(c); !st.Supported {
		s.Skipf("the cluster does not support %s: %s", c, st.Reason)
	}
	return t
}

func (s *suite) capability(c hcp.Capability) hcp.CapabilityState {
	s.Helper()
	info, err := s.d.Probe(s.Context())
	s.must(err, "probe")
	return info.Capabilities[c]
}

// verb is one optional call that changes something, on the machine of v.
type verb func(context.Context, drivers.Token, vm) (drivers.Task, error)

// verbs are all optional ones that the driver has and the cluster supports. They
// make what is called secondName, and change what is called firstName.
func (s *suite) verbs() map[string]verb {
	s.Helper()
	info, err := s.d.Probe(s.Context())
	s.must(err, "probe")
	all := map[string]verb{}
	if r, ok := drivers.As[drivers.Rebooter](s.d); ok && info.Capabilities.Has(hcp.CapReboot) {
		all["reboot"] = func(ctx context.Context, tok drivers.Token, v vm) (drivers.Task, error) {
			return r.Reboot(ctx, tok, v.ref)
		}
	}
	if r, ok := drivers.As[drivers.Resizer](s.d); ok && info.Capabilities.Has(hcp.CapResize) {
		all["resize"] = func(ctx context.Context, tok drivers.Token, v vm) (drivers.Task, error) {
			return r.Resize(ctx, tok, v.ref, v.spec.VCPUs+1, v.spec.MemoryMiB*2)
		}
		all["grow of the disk"] = func(ctx context.Context, tok drivers.Token, v vm) (drivers.Task, error) {
			return r.GrowDisk(ctx, tok, v.ref, v.spec.DiskGiB+7)
		}
	}
	if p, ok := drivers.As[drivers.Pauser](s.d); ok && info.Capabilities.Has(hcp.CapPause) {
		all["pause"] = func(ctx context.Context, tok drivers.Token, v vm) (drivers.Task, error) {
			return p.Pause(ctx, tok, v.ref)
		}
		all["resume"] = func(ctx context.Context, tok drivers.Token, v vm) (drivers.Task, error) {
			return p.Resume(ctx, tok, v.ref)
		}
	}
	if p, ok := drivers.As[drivers.Suspender](s.d); ok && info.Capabilities.Has(hcp.CapSuspend) {
		all["suspend"] = func(ctx context.Context, tok drivers.Token, v vm) (drivers.Task, error) {
			return p.Suspend(ctx, tok, v.ref)
		}
	}
	if t, ok := drivers.As[drivers.Snapshotter](s.d); ok && info.Capabilities.Has(hcp.CapSnapshot) {
		all["snapshot"] = func(ctx context.Context, tok drivers.Token, v vm) (drivers.Task, error) {
			return t.TakeSnapshot(ctx, tok, v.ref, secondName, false)
		}
		all["revert"] = func(ctx context.Context, tok drivers.Token, v vm) (drivers.Task, error) {
			return t.RevertSnapshot(ctx, tok, v.ref, firstName)
		}
		all["delete of a snapshot"] = func(ctx context.Context, tok drivers.Token, v vm) (drivers.Task, error) {
			return t.DeleteSnapshot(ctx, tok, v.ref, firstName)
		}
	}
	if m, ok := drivers.As[drivers.DiskManager](s.d); ok && info.Capabilities.Has(hcp.CapDisks) {
		all["create of a volume"] = func(ctx context.Context, tok drivers.Token, v vm) (drivers.Task, error) {
			return m.CreateVolume(ctx, tok, v.ref, secondName, 1)
		}
		all["attach"] = func(ctx context.Context, tok drivers.Token, v vm) (drivers.Task, error) {
			return m.AttachVolume(ctx, tok, v.ref, firstName)
		}
		all["detach"] = func(ctx context.Context, tok drivers.Token, v vm) (drivers.Task, error) {
			return m.DetachVolume(ctx, tok, v.ref, firstName)
		}
		all["grow of a volume"] = func(ctx context.Context, tok drivers.Token, v vm) (drivers.Task, error) {
			return m.GrowVolume(ctx, tok, v.ref, firstName, 9)
		}
	}
	return all
}

// Names of snapshots and volumes, in the form that the contract allows.
const (
	firstName  = "one_0193a5b2c4d87e0f9a1b2c3d4e5f6071"
	secondName = "two_0193a5b2c4d87e0f9a1b2c3d4e5f6072"
)

// sizes demands what the machine has.
func (s *suite) sizes(v vm, vcpus, memoryMiB, diskGiB int) {
	s.Helper()
	if o := s.get(v); o.VCPUs != vcpus || o.MemoryMiB != memoryMiB || o.DiskGiB != diskGiB {
		s.Fatalf("the machine has %d vCPUs, %d MiB, %d GiB; want %d, %d, %d", o.VCPUs, o.MemoryMiB, o.DiskGiB, vcpus, memoryMiB, diskGiB)
	}
}

// noted demands that a repeated call had no effect and says why.
func (s *suite) noted(task drivers.Task, err error, note, what string) {
	s.Helper()
	s.done(s.d, task, err, what)
	if task.Note != note {
		s.Fatalf("%s has note %q, want %q", what, task.Note, note)
	}
}
