package provider

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// migrationsPerHost is how many migrations may leave one host at a time. They share its network link.
const migrationsPerHost = 2

// checkMigration asks the driver whether the VM can migrate to a host, or its disks to a pool. The refusal of a host
// says in its message what prevents that.
func (a *Actor) checkMigration(m Ask) {
	if a.driver == nil {
		m.Reply(refuse(a.notOpen()))
		return
	}
	cmd := m.Command
	d := &Fenced{Inner: a.driver, Log: &CallLog{}, Now: a.deps.Clock.Now, Timeout: a.deps.Policy.CallTimeout, Admit: a.pace.admit}
	a.lend(func() {
		ctx, cancel := context.WithTimeout(context.Background(), d.Timeout)
		defer cancel()
		k, err := a.deps.Store.GetVM(ctx, "", string(cmd.VM))
		if err != nil {
			m.Reply(refuse(err))
			return
		}
		ctx = drivers.WithVolumesOf(ctx, k.VM)
		if cmd.Storage != nil {
			err = d.CheckDiskMigration(ctx, cmd.VM, *cmd.Machine, cmd.Storage.Pool)
		} else {
			err = d.CheckMigration(ctx, cmd.VM, *cmd.Machine, cmd.Migrate.To.Host)
		}
		switch {
		case err == nil:
			m.Reply(hcp.Answer{Status: http.StatusOK, Body: []byte("{}")})
		case cmd.Storage != nil:
			m.Reply(refuse(err))
		case hcp.AsError(err).Reason == drivers.ReasonCannotMigrate, drivers.IsLocal(err), hcp.IsCode(err, hcp.CodeNoCapacity):
			e := hcp.AsError(err)
			m.Reply(refuse(hcp.Errorf(hcp.CodeConflict, drivers.ReasonCannotMigrate, "%v", cmp.Or(e.Err, errors.New(e.Message)))))
		default:
			m.Reply(refuse(err))
		}
	})
}

// noteSource remembers which host the work that is starting migrates its VM from.
func (a *Actor) noteSource(w Work) {
	delete(a.sources, w.VM)
	if w.SourceHost != "" {
		a.sources[w.VM] = w.SourceHost
	}
}

// heldBySource keeps a migration from starting while its source host has reached its limit.
func (a *Actor) heldBySource(c class) *hcp.HeldBy {
	if c.sourceHost == "" || c.begun {
		return nil
	}
	leaving := 0
	for vm, host := range a.sources {
		if _, isSeated := a.seats[vm]; !isSeated && a.mutating[vm] == 0 {
			delete(a.sources, vm)
		} else if host == c.sourceHost {
			leaving++
		}
	}
	if leaving < migrationsPerHost {
		return nil
	}
	return &hcp.HeldBy{Kind: hcp.HoldCap, Text: fmt.Sprintf("the VM's host has reached its limit of %d outgoing migrations", migrationsPerHost)}
}

// mayBeMigrating reports whether a second VM with the same provider ID may be the other end of a migration.
func mayBeMigrating(vm hcp.VM, ref hcp.ProviderRef) bool {
	return vm.Ref != nil && vm.Ref.ID == ref.ID && (vm.Activity == hcp.JobMigrate || vm.Activity == hcp.ActivityUndo)
}

// reportsCopy reports whether operators hear of a copy that a scan saw. A scan that overlaps a migration can see the VM
// on both hosts, so it only keeps an earlier report.
func (a *Actor) reportsCopy(vm hcp.VM, ref hcp.ProviderRef, moment int64) bool {
	isTransient := mayBeMigrating(vm, ref) || vm.Ref.ID == ref.ID && a.stale(vm.ID, moment)
	return !isTransient || slices.Contains(a.cluster.Copied, vm.ID)
}
