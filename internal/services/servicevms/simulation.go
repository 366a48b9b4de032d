package servicevms

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/persistence"
)

// Simulation stands for the guests of a group on the simulated hypervisor, which runs none. A member serves while its VM runs.
type Simulation struct {
	// Leader leads while it runs, and the first member that does otherwise.
	Leader string `json:"leader,omitempty"`
	// Status is what every member reports.
	Status json.RawMessage `json:"status,omitempty"`
}

// recordSimulation has the name of the zone in which every service is simulated.
const recordSimulation persistence.RecordKind = "service_simulation"

// SimulateIn returns the record that enables all services in a zone of simulated hypervisors.
func SimulateIn(zone string) persistence.Record {
	return persistence.Record{Kind: recordSimulation, ID: zone, Name: zone, Body: []byte("{}")}
}

func isSimulated(ctx context.Context, store persistence.Store, id hcp.ZoneID) (bool, error) {
	zone, _, err := read[hcp.Zone](ctx, store, persistence.RecordZone, string(id))
	if err != nil {
		return false, err
	}
	_, version, err := read[struct{}](ctx, store, recordSimulation, zone.Name)
	return version > 0, err
}

func simulatedSite() site { return site{Offering: Offering{Image: "tiny", SharesHosts: true}} }

func (v View) simulate() {
	if v.Simulation == nil {
		return
	}
	runs := func(m Member) bool {
		if !m.vm.IsLost() && !m.vm.VM.OnLostHost() { // Guests keep running while only the hypervisor's API is down.
			known := *m.vm.VM
			known.Reachability, m.vm.VM = nil, &known
		}
		return m.power() == hcp.PowerRunning && (len(m.vm.VM.VM.Volumes) > 0 || v.seatOf(m.Name).VolumeSerial == "")
	}
	leader := v.Simulation.Leader
	if i := slices.IndexFunc(v.Members, runs); i >= 0 && !runs(v.Member(leader)) {
		leader = v.Members[i].Name
	}
	var down []string
	for _, m := range v.Members {
		if !runs(m) {
			down = append(down, m.Name)
		}
	}
	for i, m := range v.Members {
		if runs(m) {
			v.Members[i].ReportedAt = v.now
			v.Members[i].Report = protocol.Report{
				Received: v.Generation(), Applied: v.Generation(), IsReady: true, IsLeader: m.Name == leader, Status: v.Simulation.Status,
				Unreachable: down,
			}
		}
	}
}
