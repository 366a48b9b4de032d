package provider

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// pruneImages deletes unused image copies. It changes nothing in the store, and repeating it is safe.
func (a *Actor) pruneImages(m Ask) {
	if a.driver == nil {
		m.Reply(refuse(a.notOpen()))
		return
	}
	pruner, is := drivers.As[drivers.ImagePruner](a.driver)
	if !is || m.Command.Prune == nil {
		m.Reply(refuse(hcp.Errorf(hcp.CodeFeatureNotSupported, "image_prune", "the cluster's driver does not support pruning images").
			WithHint("delete unused templates with the hypervisor's own tools")))
		return
	}
	s, prune := a.session(), *m.Command.Prune
	a.lend(func() {
		ctx, cancel := context.WithTimeout(drivers.WithPermit(context.Background(), s.MaySend), s.CallTimeout)
		defer cancel()
		unused, err := pruner.PruneImages(ctx, prune.Keep, prune.DryRun)
		if err != nil {
			m.Reply(refuse(err))
			return
		}
		answerWith(m, unused)
	})
}
