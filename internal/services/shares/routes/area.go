// Package routes reports orphaned shares.
package routes

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/shares"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
)

// Area returns what the service adds to the API.
func Area(*rest.Server) rest.Area {
	return rest.Area{
		Checks:       []rest.Check{{Rank: rest.RankProvider, Find: orphanTrouble}},
		Orphans:      []rest.OrphanSource{{List: rest.AtProvider(filestore.Service, listOrphans)}},
		RestoreSteps: []rest.RestoreStep{rest.AdoptionStep("shares_orphaned", "shares")},
	}
}

const adoptHint = "in its project with hcpctl share create NAME --adopt ID --subnet SUBNET --size-gib SIZE"

func listOrphans(s *rest.Server, ctx context.Context, provider backend.Provider) ([]orphan.Object, error) {
	found, err := shares.FindOrphans(ctx, s.Backends, provider)
	for i := range found {
		found[i].Remedy = "adopt it " + adoptHint
	}
	return found, err
}

func orphanTrouble(s *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	const mostNamed = 20
	provider, _, err := backend.Find(ctx, s.Store, filestore.Service)
	if hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	orphans, err := shares.Orphans(ctx, s.Store, provider)
	if len(orphans) == 0 {
		return nil, err
	}
	var named []string
	for _, o := range orphans[:min(len(orphans), mostNamed)] {
		named = append(named, fmt.Sprintf("%s of project %s", o.ID, cmp.Or(o.Project, "unknown")))
	}
	return []v1.Attention{{
		Severity: v1.HealthWarning, Reason: "shares_orphaned", Subject: provider.Name, Count: len(orphans),
		Message: fmt.Sprintf("provider %s has %s that the database has no record of: %s",
			provider.Name, rest.Several(len(orphans), "share", "shares"), strings.Join(named, ", ")),
		Hint: "adopt them with hcpctl system adopt, or else each " + adoptHint,
	}}, err
}
