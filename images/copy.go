package images

import (
	"context"
	"io"
	"os"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/imagereplica"
)

// copies begins what the clusters of an image lack.
func (k *Keeper) copies(ctx context.Context, i hcp.Image, now time.Time) {
	for cluster, c := range i.Copies {
		what := string(i.ID) + " to " + string(cluster)
		switch c.State {
		case hcp.CopyPending, hcp.CopyCopying: // copying, and nobody does: the node was restarted
			if isCopyDue(i, cluster, now) && k.sends() < atOnce && k.deps.MaySend(cluster) {
				k.begin("copy "+what, func() { k.copy(ctx, i.ID, cluster) })
			}
		case hcp.CopyReady:
			k.mu.Lock()
			last, asked := k.checked[what]
			if !asked || now.Sub(last).Abs() >= checkEvery {
				k.checked[what] = now
			}
			k.mu.Unlock()
			if asked && now.Sub(last) >= checkEvery { // a new one is not asked at once
				k.begin("check "+what, func() { k.check(ctx, i.ID, cluster, i.CopyRef(cluster)) })
			}
		}
	}
}

// isCopyDue reports whether a cluster waits for the image, and the pause after a failed copy is over.
func isCopyDue(i hcp.Image, cluster hcp.ClusterID, now time.Time) bool {
	c := i.Copies[cluster]
	isWanted := c.State == hcp.CopyPending || c.State == hcp.CopyCopying
	return isWanted && (!now.Before(c.NextAt) || clock.IsFuture(c.UpdatedAt, now))
}

// chooseClusters asks for a copy on every cluster that can take the image, if its file is whole and asks for that.
func (k *Keeper) chooseClusters(ctx context.Context, i *hcp.Image) error {
	if !i.File.IsWhole() || !i.File.ToAllClusters {
		return nil
	}
	clusters, err := k.deps.Store.ListClusters(ctx)
	i.File.ToAllClusters, i.Copies = false, nil
	for _, c := range clusters {
		if info := c.Cluster.Info; info != nil && !c.Cluster.Deleted && info.Capabilities.Has(i.CopyCapability()) {
			i.Ask(c.Cluster.ID, k.deps.Clock.Now())
		}
	}
	return err
}

// sends counts the copies that are under way.
func (k *Keeper) sends() (n int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for what := range k.busy {
		if len(what) > 5 && what[:5] == "copy " {
			n++
		}
	}
	return n
}

// copy brings the file to one cluster and notes how far it is.
func (k *Keeper) copy(ctx context.Context, id hcp.ImageID, cluster hcp.ClusterID) {
	i, err := k.get(ctx, id) // Another copy may have ended since the image was listed.
	if err != nil || !isCopyDue(i, cluster, k.deps.Clock.Now()) || !i.File.IsWhole() {
		return
	}
	if !k.isSource(ctx, i) {
		return
	}
	ref, err := k.send(ctx, i, cluster)
	if ctx.Err() != nil {
		return // the next start takes it up
	}
	now := k.deps.Clock.Now()
	_, err = k.change(ctx, id, true, func(i *hcp.Image) error {
		if _, wanted := i.Copies[cluster]; !wanted || !k.distributes(*i) {
			return errSame
		}
		if err != nil {
			tries := min(i.Copies[cluster].Tries, 6)
			i.NotCopied(cluster, hcp.AsError(err), 5*time.Second<<tries, now)
			return nil
		}
		i.Copied(cluster, ref, now)
		return nil
	})
	if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
		k.deps.Log.Warn("cannot record the result of an image copy", "image", id, "cluster", cluster, "err", err)
	}
}

// distributes reports whether this node is the one that copies the image to clusters. Another can take over at any time.
func (k *Keeper) distributes(i hcp.Image) bool { return i.File != nil && i.File.Node == k.deps.Node }

// isSource reports whether this node should send its file. It leaves a missing or corrupt one to a replica, if there is one.
func (k *Keeper) isSource(ctx context.Context, i hcp.Image) bool {
	if !k.distributes(i) {
		return false
	}
	return len(i.File.Replicas) == 0 || imagereplica.Holds(i.File, k.deps.Node) && k.readFile(ctx, i, io.Discard) == nil
}

func (k *Keeper) send(ctx context.Context, i hcp.Image, cluster hcp.ClusterID) (string, error) {
	if !imagereplica.Holds(i.File, k.deps.Node) {
		return "", noIntactFile()
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	clusters, err := k.deps.Store.ListClusters(ctx)
	if err != nil {
		return "", err
	}
	var takes []hcp.ImageFormat
	isKnown := false
	for _, c := range clusters {
		if c.Cluster.ID == cluster {
			isKnown = true
			if c.Cluster.Info != nil {
				takes = c.Cluster.Info.ImageFormats
			}
		}
	}
	if !isKnown {
		return "", hcp.NotFound("cluster")
	}
	a, err := k.artefactFor(ctx, i, takes)
	if err != nil {
		return "", err
	}
	f, err := os.Open(a.path)
	if err != nil {
		return "", diskTrouble(err)
	}
	defer f.Close()
	send := k.deps.Send
	if i.IsISO() {
		send = k.deps.SendISO
	}
	return send(ctx, cluster, i.NameOnClusters(), a.sum, a.size, &told{Reader: f, now: k.deps.Clock.Mono, tell: func(sent int64) {
		_, err := k.change(ctx, i.ID, false, func(i *hcp.Image) error {
			if !k.distributes(*i) {
				cancel()
				return errSame
			}
			c, wanted := i.Copies[cluster]
			if !wanted {
				return errSame
			}
			c.State, c.Sent, c.Size, c.UpdatedAt = hcp.CopyCopying, sent, a.size, k.deps.Clock.Now()
			i.Put(cluster, c)
			return nil
		})
		if err != nil {
			k.deps.Log.Debug("cannot record the progress of an image copy", "image", i.ID, "err", err)
		}
	}})
}

// told says each two seconds how much was read, from the first byte on.
type told struct {
	io.Reader
	now  func() time.Duration
	tell func(sent int64)
	sent int64
	last time.Duration
	any  bool
}

func (t *told) Read(p []byte) (int, error) {
	if now := t.now(); !t.any || now-t.last >= checkpointEvery {
		t.any, t.last = true, now
		t.tell(t.sent)
	}
	n, err := t.Reader.Read(p)
	t.sent += int64(n)
	return n, err
}

// check asks a cluster whether it still has what the record says.
func (k *Keeper) check(ctx context.Context, id hcp.ImageID, cluster hcp.ClusterID, ref hcp.ImageCopyRef) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := k.deps.Check(ctx, cluster, ref.Artefact); hcp.IsCode(err, hcp.CodeInvalidRequest) {
		k.deps.Log.Warn("image is missing from a cluster", "image", id, "cluster", cluster, "err", err)
		k.ReportLoss(ctx, id, cluster, ref)
	}
}

// ReportLoss records that a cluster does not have the copy seen, which the caller must have read
// before it asked the cluster. If another copy has replaced it, nothing changes and that copy is
// returned. Otherwise the file is copied once more, if HCP keeps it, and coming reports whether it
// is on its way.
func (k *Keeper) ReportLoss(ctx context.Context, id hcp.ImageID, cluster hcp.ClusterID,
	seen hcp.ImageCopyRef) (newer hcp.ImageCopyRef, coming bool) {
	_, err := k.change(ctx, id, true, func(i *hcp.Image) error {
		newer, coming = hcp.ImageCopyRef{}, false
		before := i.Copies[cluster]
		if current := i.CopyRef(cluster); current.Replaces(seen) {
			newer = current
			return errSame
		}
		coming = i.Lost(cluster, k.deps.Clock.Now())
		if i.Copies[cluster].State == before.State {
			return errSame
		}
		return nil
	})
	if err != nil {
		// The report is repeated after a database error. A deleted image will not come back.
		return hcp.ImageCopyRef{}, !hcp.IsCode(err, hcp.CodeNotFound)
	}
	k.Wake()
	return newer, coming
}
