package images

import (
	"context"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/imagereplica"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

// Peers is how a keeper reaches the keepers of other nodes.
type Peers struct {
	// Running lists the running nodes. It is empty while this node cannot tell, and until the format image-replicas is enabled.
	Running func(ctx context.Context) imagereplica.Nodes
	// Open returns what SendFile writes on that node. A read must fail if the stream stalls, or when ctx ends.
	Open func(ctx context.Context, node string, id hcp.ImageID) (io.ReadCloser, error)
	// Confirm calls ConfirmFile on that node.
	Confirm func(ctx context.Context, node string, id hcp.ImageID) error
}

const (
	// downGrace is how long a node may be down before its copies are replaced, so that a reboot moves no files.
	downGrace = 5 * time.Minute
	// scrubEvery is how long a verification counts, so that decay is found while the other copy is still intact.
	scrubEvery = 7 * 24 * time.Hour
	// The pause after a failed action doubles from replicaRetry to about 20 minutes.
	replicaRetry     = 5 * time.Second
	replicaDoublings = 8
)

func replicaWork(id hcp.ImageID) string { return "replicate " + string(id) }

// running is Peers.Running. A node without peers keeps its record true in the same way as the last node of several.
func (k *Keeper) running(ctx context.Context) imagereplica.Nodes {
	if k.deps.Peers == nil {
		return imagereplica.Nodes{{Name: k.deps.Node}}
	}
	return k.deps.Peers.Running(ctx)
}

// replicate begins what this node must do so that two nodes have each file. The directory was read after the records.
func (k *Keeper) replicate(ctx context.Context, all []hcp.Image, files []fs.DirEntry) {
	if len(all) == 0 {
		return
	}
	running := k.running(ctx)
	if !running.Has(k.deps.Node) {
		return
	}
	present, exists := map[string]bool{}, map[hcp.ImageID]bool{}
	for _, f := range files {
		present[f.Name()] = true
	}
	for _, i := range all {
		exists[i.ID] = true
		if !i.File.IsWhole() {
			continue
		}
		if imagereplica.ShouldPromote(i.File, k.deps.Node, running) {
			k.promote(ctx, i.ID, running)
		}
		isPresent := present[filepath.Base(k.storedFile(i).path)]
		if !isPresent && k.restoreChecksum(ctx, i) {
			continue
		}
		if k.nextAction(i, running, isPresent) != imagereplica.None {
			k.begin(replicaWork(i.ID), func() { k.runAction(ctx, i.ID) })
		}
	}
	k.replicas.prune(exists, running)
}

func (k *Keeper) promote(ctx context.Context, id hcp.ImageID, running imagereplica.Nodes) {
	err := k.changeFile(ctx, id, func(i *hcp.Image) error {
		if !imagereplica.ShouldPromote(i.File, k.deps.Node, running) {
			return errSame
		}
		imagereplica.Promote(i.File, k.deps.Node)
		return nil
	})
	faultlog.Warn(k.deps.Log, err, "cannot take over the distribution of an image", "image", id)
}

// nextAction is None during the pause after a failure of the action that is due.
func (k *Keeper) nextAction(i hcp.Image, running imagereplica.Nodes, isPresent bool) imagereplica.Action {
	if k.isDiskHung() { // The page cache could still pass a verification.
		return imagereplica.None
	}
	state, now := k.replicas.of(i.ID), k.deps.Clock.Mono()
	s := imagereplica.Situation{
		Self:         k.deps.Node,
		Running:      running,
		IsPresent:    isPresent,
		IsVerified:   isUnchanged(k.storedFile(i).path, state.verified) && now-state.verifiedAt < scrubEvery,
		IsCorrupt:    isUnchanged(k.storedFile(i).path, state.corrupt),
		IsUnreadable: state.isUnreadable,
		KeepsSurplus: k.keepsOrphans(),
	}
	for _, node := range imagereplica.Holders(i.File) {
		if !running.Has(node) && k.replicas.downtime(node, now) < downGrace {
			s.AwaitsHolder = true
		}
	}
	if action := imagereplica.Next(i, s); action != state.failed || now >= state.retryAt {
		return action
	}
	return imagereplica.None
}

func isUnchanged(path string, before fs.FileInfo) bool {
	if before == nil {
		return false
	}
	now, err := os.Stat(path)
	return err == nil && os.SameFile(before, now) && now.Size() == before.Size() && now.ModTime().Equal(before.ModTime())
}

// decideAfresh reads the record, the nodes and the file again.
func (k *Keeper) decideAfresh(ctx context.Context, id hcp.ImageID) (hcp.Image, imagereplica.Nodes, imagereplica.Action) {
	i, err := k.get(ctx, id)
	if err != nil || !i.File.IsWhole() {
		return i, nil, imagereplica.None
	}
	running := k.running(ctx)
	_, err = os.Stat(k.storedFile(i).path)
	return i, running, k.nextAction(i, running, err == nil)
}

// runAction waits for a slot, and then carries the next action out if it is still due.
func (k *Keeper) runAction(ctx context.Context, id hcp.ImageID) {
	_, _, action := k.decideAfresh(ctx, id)
	if action == imagereplica.None {
		return
	}
	select {
	case k.replicas.slots[action] <- struct{}{}:
		defer func() { <-k.replicas.slots[action] }()
	case <-ctx.Done():
		return
	}
	i, running, due := k.decideAfresh(ctx, id)
	if due != action {
		return
	}
	var err error
	switch action {
	case imagereplica.Fetch:
		err = k.fetchReplica(ctx, i, running)
	case imagereplica.Release:
		err = k.releaseFile(ctx, i, running)
	default:
		err = k.verifyFile(ctx, i)
	}
	if err != nil && ctx.Err() == nil {
		k.deps.Log.Warn("image file replication failed", "image", id, "action", string(action), "why", describe(err))
	}
	k.replicas.update(id, func(s *replicaState) {
		if err == nil || action != s.failed {
			s.failed, s.tries = imagereplica.None, 0
		}
		if err != nil {
			s.failed, s.retryAt = action, k.deps.Clock.Mono()+replicaRetry<<min(s.tries, replicaDoublings)
			s.tries++
		}
	})
}
