package command

import (
	"context"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

// Referrers returns the resources that refer to one, given by its LRN. It omits those that the user may not read.
func (a *App) Referrers(ctx context.Context, lrn string) (referrers []v1.ResourceSummary, err error) {
	p, err := a.ProjectFor(lrn)
	if err != nil {
		return nil, err
	}
	g, err := client.WholeGraph(ctx, p.Graph, client.GraphQuery{From: lrn, Depth: 1, Direction: "in"})
	for _, n := range g.Nodes {
		if n.Depth > 0 {
			referrers = append(referrers, n.ResourceSummary)
		}
	}
	return referrers, err
}
