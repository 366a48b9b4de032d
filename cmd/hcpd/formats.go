package main

import (
	"context"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/cluster"
)

// admitFormats gives the store its installation ID, and refuses a store with a format that this
// release does not support.
func (p *plane) admitFormats(ctx context.Context) error {
	id, err := auth.InstallationID(ctx, p.store, p.sealer)
	if err != nil {
		return err
	}
	p.formats, err = cluster.AdmitFormats(ctx, cluster.FormatSwitchDeps{
		Store: p.store, Clock: p.clock, NewID: p.ids.New, Log: p.log, InstallationID: id,
		Node: p.cfg.Node, Version: programVersion(), Formats: p.kinds.Formats(), Hold: p.cfg.HoldFormats, IsAlone: !p.cfg.IsShared(),
	})
	return err
}
