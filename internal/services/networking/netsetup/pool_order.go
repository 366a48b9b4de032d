package netsetup

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// orderPool puts a new pool after the others, and returns the change of the pool that it replaces as the default.
func (s *Service) orderPool(ctx context.Context, p *network.Pool, isNew, takesDefault bool) ([]persistence.RecordChange, error) {
	installation, _, err := persistence.ReadInstallation(ctx, s.Store)
	if err != nil {
		return nil, err
	}
	if !installation.FormatEnabled(hcp.FormatPoolSelection) {
		if p.IsDefault || p.IsLimited() {
			return nil, catalog.UpgradeIncomplete("an IP pool cannot be the default or be limited to projects")
		}
		return nil, nil
	}
	records, err := s.Store.ListRecords(ctx, persistence.RecordIPPool, "")
	if err != nil {
		return nil, err
	}
	var changes []persistence.RecordChange
	for _, r := range records {
		var other network.Pool
		if err := json.Unmarshal(r.Body, &other); err != nil {
			return nil, err
		}
		if isNew {
			p.Sequence = max(p.Sequence, other.Sequence+1)
		}
		if !areRivals(*p, other) {
			continue
		}
		if p.IsLimited() || !takesDefault {
			return nil, conflict("default_taken", "set default to false on one of the two pools",
				"IP pool %s is already the default of a project that would have this one as its default too", other.Name)
		}
		other.IsDefault = false
		change, err := poolRecord(other, r.Version)
		if err != nil {
			return nil, err
		}
		changes = append(changes, change)
	}
	return changes, nil
}

// areRivals reports whether two pools would both be the first choice of some project.
func areRivals(a, b network.Pool) bool {
	if a.ID == b.ID || !a.IsDefault || !b.IsDefault || a.Is4() != b.Is4() || a.IsLimited() != b.IsLimited() {
		return false
	}
	return !a.IsLimited() || slices.ContainsFunc(a.Projects, b.IsOpenTo)
}
