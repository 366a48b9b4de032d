package proxmox

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var (
	_ drivers.Opener            = Open
	_ drivers.Driver            = (*Driver)(nil)
	_ drivers.Checker           = (*Driver)(nil)
	_ drivers.ArtefactChecker   = (*Driver)(nil)
	_ drivers.ArtefactInspector = (*Driver)(nil)
	_ drivers.Adopter           = (*Driver)(nil)
	_ drivers.ImageImporter     = (*Driver)(nil)
	_ drivers.Resizer           = (*Driver)(nil)
	_ drivers.DiskManager       = (*Driver)(nil)
	_ drivers.VolumeKeeper      = (*Driver)(nil)
	_ drivers.VolumeCopier      = (*Driver)(nil)
	_ drivers.Snapshotter       = (*Driver)(nil)
	_ drivers.Pauser            = (*Driver)(nil)
	_ drivers.Suspender         = (*Driver)(nil)
	_ drivers.Migrator          = (*Driver)(nil)
	_ drivers.DiskReader        = (*Driver)(nil)
	_ drivers.DiskWriter        = (*Driver)(nil)
	_ drivers.ConsoleOpener     = (*Driver)(nil)
	_ drivers.DiskCloner        = (*Driver)(nil)
	_ drivers.NICManager        = (*Driver)(nil)
	_ drivers.ISOManager        = (*Driver)(nil)
	_ drivers.ImagePruner       = (*Driver)(nil)
	_ drivers.Grower            = (*Driver)(nil)
	_ drivers.GPULister         = (*Driver)(nil)
)

// Driver drives one Proxmox VE cluster.
type Driver struct {
	cluster hcp.ClusterID
	api     *client
	ssh     *sshAccess // nil unless the credentials have a private key
	opts    options
	timeout time.Duration
	now     func() time.Time
	log     *slog.Logger
	finish  context.CancelFunc

	turns  drivers.Turns // one changing call per VM
	clones *clones
	agents *agents
	facts  *facts
	boots  boots
	copies volumeCopies

	firewalls     firewallAges
	templates     templateCache
	formatEnabled func(hcp.Format) bool

	mu       sync.Mutex
	reserved map[int]reservation // ids that were prepared lately
	warned   string              // what the last probe found wrong
}

// Open makes a driver of the cluster whose nodes cfg.Endpoint lists, comma-separated:
// https://pve1.example.com:8006. Any one of them speaks for all. Nothing is dialled yet.
func Open(_ context.Context, cfg drivers.Config) (drivers.Driver, error) {
	opts, err := parseOptions(cfg.Options)
	if err != nil {
		return nil, err
	}
	nodes, err := parseEndpoints(cfg.Endpoint)
	if err != nil {
		return nil, err
	}
	creds, err := parseCredentials(cfg.Credentials)
	if err != nil {
		return nil, err
	}
	access, err := newSSHAccess(creds, nodes)
	if err != nil {
		return nil, err
	}
	cfg = cfg.WithDefaults()
	d := &Driver{cluster: cfg.Cluster, ssh: access, opts: opts, timeout: cfg.CallTimeout, now: cfg.Now, log: cfg.Log, clones: newClones(),
		agents: newAgents(), facts: newFacts(), reserved: map[int]reservation{}, formatEnabled: cfg.FormatEnabled}
	d.boots.byNode = map[string]bootReading{}
	if opts.isInsecure {
		d.log.Warn("TLS certificate verification is disabled for the hypervisor; a man-in-the-middle attacker can read the token", "option", insecureOption)
	}
	done, finish := context.WithCancel(context.Background())
	d.finish = finish
	if d.api, err = newClient(nodes, creds, opts.isInsecure, d.now, done); err != nil {
		finish()
		return nil, err
	}
	d.api.silence.patience = min(patience, max(d.timeout/3, time.Second))
	return d, nil
}

// Close ends all connections; calls in flight end with an error.
func (d *Driver) Close() error {
	d.finish()
	d.copies.workers.Wait()
	d.api.close()
	return nil
}

// bounded gives a method its deadline.
func (d *Driver) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, d.timeout)
}

// turn waits until no other changing call of the key is in flight.
func (d *Driver) turn(ctx context.Context, key string) (release func(), err error) {
	if release, err = d.turns.Take(ctx, key); err != nil {
		return nil, busy.WithCause(err) // nothing was sent
	}
	return release, nil
}
