package sagatest

import (
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// grouped returns a VM with a volume, in a hard anti-affinity group of its own.
func grouped(w *World) hcp.VMID {
	v := w.NewVM("web")
	v.Host, v.Group = w.hosts()[0], &hcp.GroupPin{ID: hcp.PlacementGroupID(w.ground.newID(hcp.KindPlacementGroup)), Rule: hcp.RuleAntiAffinity, Hard: true}
	w.expect(w.Command(CreateOf(v, true)))
	w.Settle()
	volumeOf(hcp.VerbCreateVolume, 3)(w, v.ID)
	w.Settle()
	return v.ID
}

func (w *World) hosts() (names []string) {
	info, err := w.ground.Driver.Probe(context.Background())
	w.must(err)
	for _, h := range info.Hosts {
		names = append(names, h.Name)
	}
	return names
}

// migrateAway asks for a migration to another host. With isStale, the request names a source that the VM has left.
func migrateAway(isStale bool) func(*World, hcp.VMID) {
	return func(w *World, id hcp.VMID) {
		plan := hcp.MigrateVM{From: w.MachinesOf(id)[0].Host, IsTargetFixed: true}
		others := slices.DeleteFunc(w.hosts(), func(h string) bool { return h == plan.From })
		if plan.To.Host = others[0]; isStale {
			plan.From = others[1]
		}
		w.expect(w.Command(hcp.Command{Verb: hcp.VerbMigrate, VM: id, Migrate: &plan}))
	}
}

// checkHost requires that the VM's row and its placement group name the one host that has it after a migration.
func (w *World) checkHost(v hcp.VM) (wrong []string) {
	var last *hcp.Job
	for _, j := range w.JobsOf(v.ID) {
		if j.Kind == hcp.JobMigrate && !j.StartedAt.IsZero() {
			last = &j
		}
	}
	if last == nil {
		return nil
	}
	var want []hcp.GroupMember
	for _, m := range w.MachinesOf(v.ID) {
		isOnTarget := m.Host == last.Params.Migrate.To.Host
		if v.Ref == nil || v.Ref.Host != m.Host || isOnTarget != (last.State == hcp.JobSucceeded) {
			wrong = append(wrong, fmt.Sprintf("%s is on %s after a migration that is %s, and its row says %+v", v.ID.Short(), m.Host, last.State, v.Ref))
		}
		if v.Group != nil {
			want = append(want, hcp.GroupMember{Group: v.Group.ID, VM: v.ID, Cluster: v.Cluster, Host: m.Host, Zone: v.Zone})
		}
	}
	if v.Group != nil {
		members, err := w.ground.Store.GroupMembers(context.Background(), v.Group.ID, "")
		w.must(err)
		if !slices.Equal(members, want) {
			wrong = append(wrong, fmt.Sprintf("the group of %s has %+v, want %+v", v.ID.Short(), members, want))
		}
	}
	return wrong
}

var _ drivers.Migrator = (*spy)(nil)

func (s *spy) CheckMigration(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, host string) error {
	return optional[drivers.Migrator](s).CheckMigration(ctx, vm, ref, host)
}

func (s *spy) Migrate(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, host string) (drivers.Task, error) {
	return s.task(tok, "Migrate", func() (drivers.Task, error) { return optional[drivers.Migrator](s).Migrate(free(ctx), tok, ref, host) })
}

func (s *spy) AbortMigration(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, host string) (drivers.Task, error) {
	return s.task(tok, "AbortMigration", func() (drivers.Task, error) {
		return optional[drivers.Migrator](s).AbortMigration(free(ctx), tok, ref, host)
	})
}
