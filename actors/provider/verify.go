package provider

import (
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/verify"
)

// verify starts the work of a verification's job, unless it has started, and responds with its progress.
func (a *Actor) verify(m Ask) {
	call, s := *m.Command.Verify, a.session()
	last := &a.readVerification
	if call.Write {
		last = &a.writeVerification
	}
	if r := *last; r == nil || r.Job != m.Command.Job || r.CleanUp < call.CleanUp {
		if a.driver == nil {
			m.Reply(refuse(a.notOpen()))
			return
		}
		id, deps := a.id, a.deps
		ctx := drivers.WithPermit(s.Uploads, func() error {
			if f := deps.Freezes().Of(id, "", verify.JobKind); f != nil {
				return f.Refusal()
			}
			return s.MaySend()
		})
		*last = verify.Start(ctx, verify.Config{
			VerifyCall: call,
			Job:        m.Command.Job,
			Driver:     s.Driver,
			Cordoned:   s.Cordoned,
			ClassPools: slices.Sorted(maps.Values(a.cluster.StorageClasses())),
			Settle:     s.Info.SettleTime,
			Copy:       deps.Copier.Copy,
			Clock:      deps.Clock,
		}, r)
	}
	progress := (*last).Progress()
	progress.Driver = s.DriverName
	answerWith(m, progress)
}

// hasTemporaryVolumes reports whether a verification may have volumes, which have no record.
func (a *Actor) hasTemporaryVolumes() bool {
	return a.writeVerification != nil && !a.writeVerification.Progress().IsDone
}
