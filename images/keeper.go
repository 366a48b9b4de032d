package images

import (
	"context"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/persistence"
)

// Store is what the keeper needs of one.
type Store interface {
	persistence.Committer
	persistence.Catalogue
	ListClusters(ctx context.Context) ([]persistence.ClusterState, error)
}

// Deps are what a keeper is made of.
type Deps struct {
	Store Store
	Clock clock.Clock
	NewID func(hcp.IDKind) string
	Log   *slog.Logger
	// Node is the stable name under which records find the files of this node.
	Node string
	// Dir is where the files are.
	Dir string
	// Send brings a file to a cluster, whoever governs it, and returns its reference there.
	Send func(ctx context.Context, cluster hcp.ClusterID, name, sha256 string, size int64, content io.Reader) (artefact string, err error)
	// SendISO is Send for an ISO image.
	SendISO func(ctx context.Context, cluster hcp.ClusterID, name, sha256 string, size int64, content io.Reader) (artefact string, err error)
	// Check is INVALID_REQUEST when the cluster says that it does not have the artefact;
	// any other error says nothing about it.
	Check func(ctx context.Context, cluster hcp.ClusterID, artefact string) error
	// MaySend is false while an operator holds back what goes to the cluster, and while HCP
	// only observes.
	MaySend func(cluster hcp.ClusterID) bool
	// KeepsOrphans is true while the files that no record accounts for must stay, because the database may be older than
	// they are. It may be nil.
	KeepsOrphans func() bool
	Limits       Limits
	// Peers is nil on a node that is alone with its store.
	Peers *Peers
}

// Limits bound what an import may take.
type Limits struct {
	// Size is the largest file in bytes, as it comes and after conversion.
	Size int64
	// Unpacked is the largest disk in bytes that a compressed file or an archive may expand to.
	// Zero means Size.
	Unpacked int64
	// Patience is how long an import lives without a byte.
	Patience time.Duration
	// Networks may be fetched from although they are private.
	Networks []netip.Prefix
}

const (
	lookEvery = time.Second
	// checkEvery is how often clusters are asked whether they still have their artefacts.
	checkEvery = 10 * time.Minute
	// atOnce is how many files a node sends at a time.
	atOnce = 4
	// maxUnpacking is how many files a node unpacks at a time, which bounds decoder memory.
	maxUnpacking = 2
)

// Keeper works from Start until Stop. Append and Lost need no Start.
type Keeper struct {
	deps  Deps
	wake  chan struct{}
	quit  func()
	ended sync.WaitGroup

	converting sync.Mutex
	unpacking  chan struct{} // semaphore
	replicas   *replicas
	orphans    map[hcp.ImageID]time.Duration // how long tidy has found no use for the files of an image
	tidiedAt   time.Duration                 // on the monotonic clock
	unanswered atomic.Int32                  // checks of the disk since it last responded

	mu      sync.Mutex
	turns   map[hcp.ImageID]*turn     // who writes a file
	busy    map[string]bool           // fetches, copies and conversions that are under way
	checked map[string]time.Time      // image and cluster: when it was asked last
	knownAt map[hcp.ImageID]time.Time // see noteRead
}

// New makes the folder. Nothing is done in the background before Start.
func New(deps Deps) (*Keeper, error) {
	if err := os.MkdirAll(deps.Dir, 0o700); err != nil {
		return nil, hcp.Errorf(hcp.CodeUnavailable, "images_dir", "cannot create the image directory").
			WithHint("check that hcpd can write to it, or set images.dir").WithCause(err)
	}
	return &Keeper{deps: deps, wake: make(chan struct{}, 1), turns: map[hcp.ImageID]*turn{}, busy: map[string]bool{},
		checked: map[string]time.Time{}, unpacking: make(chan struct{}, maxUnpacking), replicas: newReplicas(),
		knownAt: map[hcp.ImageID]time.Time{}}, nil
}

// Start begins to fetch, to copy and to tidy up.
func (k *Keeper) Start() {
	k.removeTempFiles()
	stopLooking := worker.Worker{
		Failure: "cannot reconcile image files",
		Every:   lookEvery,
		Wake:    k.wake,
		// It has no Timeout, because the transfers that a step starts use its context.
		Step: func(ctx context.Context) (bool, error) { return false, k.look(ctx) },
	}.Start(k.deps.Clock, k.deps.Log)
	stopChecking := worker.Worker{
		Failure:   "cannot use the image files",
		Every:     diskCheckEvery,
		IsDelayed: true,
		Step:      func(ctx context.Context) (bool, error) { return false, k.checkDisk(ctx, k.touchDir) },
	}.Start(k.deps.Clock, k.deps.Log)
	k.quit = func() {
		stopChecking()
		stopLooking()
	}
}

// Stop ends what is under way; the next start goes on with it.
func (k *Keeper) Stop() {
	if k.quit != nil {
		k.quit()
	}
	k.ended.Wait()
}

// Wake makes the keeper look at the records now.
func (k *Keeper) Wake() {
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

// look begins what is due. What takes long goes on beside it.
func (k *Keeper) look(ctx context.Context) error {
	all, err := k.list(ctx)
	if err != nil {
		return err
	}
	k.takeBack(all)
	now := k.deps.Clock.Now()
	for _, i := range all {
		f := i.File
		switch {
		case f == nil || i.State == hcp.ImageFailed:
		case f.IsUnpacking() && f.Node == k.deps.Node:
			k.begin("unpack "+string(i.ID), func() { k.unpack(ctx, i.ID) })
		case !f.IsWhole() && !clock.Lagging(k.deps.Clock, k.deps.Limits.Patience).Before(f.ExpiresAt):
			k.expire(ctx, i.ID)
		case f.Node != k.deps.Node:
		case !f.IsWhole() && f.URL != "":
			k.begin("fetch "+string(i.ID), func() { k.fetch(ctx, i.ID) })
		case f.IsWhole() && f.ToAllClusters: // A capture has ended.
			if _, err := k.change(ctx, i.ID, true, func(i *hcp.Image) error { return k.chooseClusters(ctx, i) }); err != nil {
				k.deps.Log.Warn("cannot choose the clusters for an image", "image", i.ID, "err", err)
			} else {
				k.Wake()
			}
		case i.CanTakeName(): // A request ended the wait, for example by registering an artifact.
			if _, err := k.change(ctx, i.ID, true, func(*hcp.Image) error { return nil }); err != nil {
				k.deps.Log.Warn("cannot move an image name to its new version", "image", i.ID, "err", err)
			}
		case f.IsWhole():
			k.copies(ctx, i, now)
		}
	}
	files, err := os.ReadDir(k.deps.Dir)
	k.replicate(ctx, all, files) // In a directory that cannot be read, every file counts as missing.
	if err != nil {
		return err
	}
	k.tidy(ctx, all, files)
	return nil
}

// begin does work beside the loop, unless it is under way.
func (k *Keeper) begin(what string, work func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.busy[what] {
		return
	}
	k.busy[what] = true
	k.ended.Go(func() {
		defer func() {
			k.mu.Lock()
			delete(k.busy, what)
			k.mu.Unlock()
		}()
		work()
	})
}

func (k *Keeper) isBusy(what string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.busy[what]
}

// pause reports whether ctx lasts longer than d.
func (k *Keeper) pause(ctx context.Context, d time.Duration) bool {
	over := make(chan struct{})
	defer k.deps.Clock.AfterFunc(d, func() { close(over) })()
	select {
	case <-over:
		return true
	case <-ctx.Done():
		return false
	}
}
