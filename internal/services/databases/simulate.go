package databases

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// simulate stands for the guests in hcpd --dev, which finish every task at once and have no data.
func simulate(c contract.Config, sim *servicevms.Simulation, now time.Time) {
	var s contract.Status
	_ = json.Unmarshal(sim.Status, &s) // It is empty at first.
	finished, backUp := s.Results, c.Backups != nil && len(s.Backups) == 0
	s.Version, s.IsSynchronous, s.Results = "simulated", c.IsSynchronous, map[string]string{}
	s.Databases = slices.Sorted(maps.Keys(c.Databases))
	for _, task := range c.Tasks {
		s.Results[task.ID] = ""
		switch _, isFinished := finished[task.ID]; {
		case isFinished:
		case task.Type == contract.TaskSwitchover:
			sim.Leader = task.Target
		case task.Type == contract.TaskBackup:
			backUp = true
		case task.Type == contract.TaskVerify:
			s.VerifiedAt = now
		}
	}
	if backUp {
		s.Backups = append(s.Backups, contract.Backup{Label: now.UTC().Format("20060102-150405F"), FinishedAt: now})
	} else if c.Backups == nil {
		s.Backups = nil
	}
	sim.Status, _ = json.Marshal(s) // Its fields always encode.
}
