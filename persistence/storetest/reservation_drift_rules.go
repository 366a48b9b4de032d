package storetest

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Verification derived a reservation's usage from the holds and claims that it was checking,
// so it could not see one that was leaked or lost.
func (s *suite) TestVerificationComparesReservationHoldsWithTheirRecords(t *testing.T) {
	const reserved = 3
	for name, c := range map[string]struct {
		recorded, held int // VMs after the faulty commit; a reservation of 0 is deleted
	}{
		"hold outlives its reservation":  {0, reserved},
		"hold exceeds its reservation":   {1, reserved},
		"reservation is without a hold":  {reserved, 0},
		"hold matches its reservation":   {2, 2},
		"hold ends with its reservation": {0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			w := s.world(t)
			w.room(clusterC)
			flavor := w.vm().Flavor
			change := func(left int, version int64) (commit persistence.Commit) {
				r := hcp.Reservation{ID: "rsv_a", Org: orgA, Project: projectP, Owner: "alice", Zone: zoneZ, Flavor: flavor, Count: reserved,
					Left: map[hcp.ClusterID]int{clusterC: left}, ExpiresAt: w.at(3600), CreatedAt: w.at(0)}
				if left == 0 {
					commit.EndReservation(r, version)
				} else if err := commit.Reserve(r, version); err != nil {
					t.Fatal(err)
				}
				return commit
			}
			w.must(change(reserved, 0))
			w.noDrift()
			faulty := change(c.held, 1)
			faulty.Records = change(c.recorded, 1).Records
			w.must(faulty)
			if c.held == c.recorded {
				w.noDrift()
				return
			}

			vcpus := flavor.Sizes().VCPUs
			check := func(what string, drift []persistence.QuotaDrift, subjects int) {
				t.Helper()
				found := 0
				for _, d := range drift {
					if d.Resource == hcp.ResourceVCPUs && d.Counter == int64(c.held)*vcpus && d.Derived == int64(c.recorded)*vcpus {
						found++
					}
				}
				if found != subjects {
					t.Errorf("%s: %d subjects show the drift in vCPUs, want %d: %+v", what, found, subjects, drift)
				}
			}
			check("all quota", ok(w.store.VerifyQuota(w.ctx, ""))(w), 3)
			check("the project's quota", ok(w.store.VerifyQuota(w.ctx, projectP))(w), 2)
			check("capacity", ok(w.store.VerifyCapacity(w.ctx))(w), 1)
			w.same("drift in another project", 0, len(ok(w.store.VerifyQuota(w.ctx, "prj_other"))(w)))
		})
	}
}
