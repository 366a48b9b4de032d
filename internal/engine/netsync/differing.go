package netsync

import (
	"context"
	"reflect"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// recordDifferences has the Differences of the provider whose ID it has.
const recordDifferences persistence.RecordKind = "provider_differences"

// Differences says why a provider may not enforce what the store has.
type Differences struct {
	// Tenants have an object that is known to differ, and has not been repaired.
	Tenants []hcp.ProjectID `json:"tenants,omitempty"`
	// Objects has the IDs of up to maxDiffering of those objects. HasMore is set if there are others.
	Objects []string `json:"objects,omitempty"`
	HasMore bool     `json:"has_more,omitempty"`
	// IsUncompared is set while scans keep failing, so that a difference would not be found.
	IsUncompared bool `json:"uncompared,omitempty"`
}

// maxDiffering bounds the record, which is written again whenever one of its objects has been repaired.
const maxDiffering = 1000

// Affect reports whether one of a project's objects is known to differ.
func (d Differences) Affect(project hcp.ProjectID) bool {
	return slices.Contains(d.Tenants, project.Tenant())
}

// isUncompared tolerates one failed scan, which is retried after a second.
func (t *term) isUncompared() bool { return t.failed > 1 }

// storeDifferences lets every node tell a tenant that its resources may not be in force.
func (f *follower) storeDifferences(ctx context.Context) error {
	found := Differences{IsUncompared: f.isUncompared()}
	for _, t := range f.queue {
		if t.project != "" && (t.differs || t.failures > 0) {
			found.Tenants = append(found.Tenants, t.project.Tenant())
		}
		if t.project != "" && t.differs && !t.isLost {
			found.Objects = append(found.Objects, t.id)
		}
	}
	if slices.Sort(found.Objects); len(found.Objects) > maxDiffering {
		found.Objects, found.HasMore = found.Objects[:maxDiffering], true
	}
	slices.Sort(found.Tenants)
	found.Tenants = slices.Compact(found.Tenants)
	if last := f.storedDifferences; last != nil && reflect.DeepEqual(*last, found) {
		return nil
	}
	f.storedDifferences = nil
	err := UpdateRecord(ctx, f.Store, recordDifferences, f.provider.ID, func(recorded Differences) Differences {
		if !f.hasScanned { // The findings of the last leader still hold.
			recorded.IsUncompared = recorded.IsUncompared || found.IsUncompared
			return recorded
		}
		return found
	})
	if err == nil && f.hasScanned {
		f.storedDifferences = &found
	}
	return err
}

// Differences returns what the leader last stored for a provider.
func (r Reader) Differences(ctx context.Context, providerID string) (d Differences, err error) {
	_, err = r.ReadRecord(ctx, recordDifferences, providerID, &d)
	return d, err
}
