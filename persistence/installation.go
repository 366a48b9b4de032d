package persistence

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// ReadInstallation returns the installation and its record. If none is stored, it returns the zero
// value and a record that a commit can insert.
func ReadInstallation(ctx context.Context, store Catalogue) (inst hcp.Installation, r Record, err error) {
	const id = "installation"
	r, err = store.GetRecord(ctx, RecordInstallation, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return inst, Record{Kind: RecordInstallation, ID: id}, nil
	}
	if err == nil {
		err = json.Unmarshal(r.Body, &inst)
	}
	return inst, r, err
}

// FormatWaitsFor lists, by name, the nodes that keep a format from being enabled. A member that is
// gone counts until its row is purged, because it may only be down for its upgrade.
func FormatWaitsFor(f hcp.Format, inst hcp.Installation, members []Member) (nodes []string) {
	for name, n := range inst.Nodes {
		if n.Hold || !slices.Contains(n.Formats, f) {
			nodes = append(nodes, name)
		}
	}
	for _, m := range members {
		if inst.Nodes[m.Node].Incarnation != m.Incarnation {
			nodes = append(nodes, m.Node)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
