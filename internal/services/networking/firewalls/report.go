package firewalls

import (
	"context"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

// reportRepair tells operators that a confirmed firewall had been changed on the hypervisor, so the VM may have been open.
func (s *Service) reportRepair(ctx context.Context, vm hcp.VM, changes []string) {
	s.Log.WarnContext(ctx, "repaired a firewall that was changed on the hypervisor",
		"vm", string(vm.ID), "project", string(vm.Project), "changes", strings.Join(changes, "; "))
	s.CountRepair()
	w := journal.Writer{Call: hcp.Call{Actor: journal.System}, Now: s.Clock.Now(), NewID: s.IDs.New}
	difference := hcp.Drift{
		Field:    "firewall",
		Desired:  "the rules of the VM's security groups",
		Observed: "other settings, which were repaired with: " + strings.Join(changes[:min(len(changes), maxReportedChanges)], "; "),
		Policy:   hcp.DriftRevert,
	}
	subject := journal.Subject{LRN: hcp.LRNOfVM(vm.Region, vm.Project, vm.ID)}
	w.AddEvent(subject, hcp.EventDriftRepaired, nil, hcp.EventData{Name: vm.Name, Drift: &difference})
	faultlog.Error(s.Log, s.Syncer.Store.Commit(ctx, w.Commit), "failed to save the event of a repaired firewall")
	s.PublishEvents()
}

// maxReportedChanges bounds the size of the event. The log has all changes.
const maxReportedChanges = 20
