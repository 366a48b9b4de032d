package persistence

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Reserve makes a reservation what it says: its record, and what is left of it as a hold and
// claims under its own id. version is what the record carries now, 0 inserts. A create that
// takes from it does both in one commit, so that the books judge the difference alone.
func (c *Commit) Reserve(r hcp.Reservation, version int64) error {
	body, err := json.Marshal(r)
	if err != nil {
		return err
	}
	c.Records = append(c.Records, RecordChange{Record: Record{Kind: RecordReservation, ID: string(r.ID), Parent: string(r.Project), Version: version, Body: body}})
	c.bookReservation(r)
	return nil
}

// EndReservation deletes the record and gives back what was left.
func (c *Commit) EndReservation(r hcp.Reservation, version int64) {
	c.Records = append(c.Records, RecordChange{Record: Record{Kind: RecordReservation, ID: string(r.ID), Version: version}, Delete: true})
	c.bookReservation(r.Empty())
}

func (c *Commit) bookReservation(r hcp.Reservation) {
	c.Holds = append(c.Holds, QuotaChange{VM: hcp.VMID(r.ID), Subjects: r.Subjects(), Amounts: r.Holds()})
	for _, cluster := range slices.Sorted(maps.Keys(r.Left)) {
		n, one := int64(r.Left[cluster]), r.Flavor.Sizes()
		c.Claims = append(c.Claims, CapacityChange{Cluster: cluster, VM: hcp.VMID(r.ID),
			Sizes: hcp.Sizes{VCPUs: n * one.VCPUs, MemoryMiB: n * one.MemoryMiB, DiskGiB: n * one.DiskGiB}})
	}
}

// Refill gives a VM's share back to its reservation, in the commit that ends its create, or
// takes it once more. What comes back was in use a moment ago: it is counted and not
// refused. A reservation that is over, or has nothing left, is no error.
type Refill struct {
	hcp.ReservationShare
	Org     hcp.OrgID
	Project hcp.ProjectID
	Take    bool
}

// Subjects are what the reservation counts against.
func (f Refill) Subjects() []hcp.QuotaSubject { return hcp.SubjectsOf(f.Org, f.Project, f.Owner) }
