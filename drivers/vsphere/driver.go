package vsphere

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vmware/govmomi/vim25/types"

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
	_ drivers.Suspender         = (*Driver)(nil)
	_ drivers.ConsoleOpener     = (*Driver)(nil)
	_ drivers.DiskReader        = (*Driver)(nil)
	_ drivers.DiskWriter        = (*Driver)(nil)
	_ drivers.LiveReader        = (*Driver)(nil)
	_ drivers.VolumeTransferrer = (*Driver)(nil)
	_ drivers.Migrator          = (*Driver)(nil)
	_ drivers.Watcher           = (*Driver)(nil)
	_ drivers.DiskCloner        = (*Driver)(nil)
	_ drivers.NICManager        = (*Driver)(nil)
	_ drivers.ISOManager        = (*Driver)(nil)
	_ drivers.ImagePruner       = (*Driver)(nil)
	_ drivers.Grower            = (*Driver)(nil)
	_ drivers.BootLogReader     = (*Driver)(nil)
	_ drivers.GPULister         = (*Driver)(nil)
)

// Driver drives one vCenter, or one ESXi host.
type Driver struct {
	api     *link
	opts    options
	cluster hcp.ClusterID
	timeout time.Duration
	now     func() time.Time
	log     *slog.Logger
	finish  context.CancelFunc
	opened  time.Time

	turns drivers.Turns // one changing call per VM
	facts *facts
	sites *sites

	changes   changes
	abandoned sync.Map // Its keys are the subscriptions that could not be destroyed.

	counters   atomic.Pointer[perfCounters]
	isoImports sync.Map // When ImportISO last returned, by checksum.

	mu     sync.Mutex
	began  map[string]hcp.VMID // clones that this driver began, by task
	lost   map[hcp.VMID]bool   // VMs of which the answer to a clone was lost
	warned string              // what the last probe found wrong

	destroyed  map[string][]string                   // the disk files that a running destroy is to remove, by task
	unquiesced map[types.ManagedObjectReference]bool // VMs whose last snapshot failed to quiesce

	templates map[string]types.ManagedObjectReference // by the names under which they were found
}

// Open makes a driver of the vCenter at cfg.Endpoint: https://vcenter.example.com.
// Nothing is dialled yet.
func Open(_ context.Context, cfg drivers.Config) (drivers.Driver, error) {
	opts, err := parseOptions(cfg.Options)
	if err != nil {
		return nil, err
	}
	endpoint, err := parseEndpoint(cfg.Endpoint)
	if err != nil {
		return nil, err
	}
	creds, err := parseCredentials(cfg.Credentials)
	if err != nil {
		return nil, err
	}
	cfg = cfg.WithDefaults()
	d := &Driver{opts: opts, cluster: cfg.Cluster, timeout: cfg.CallTimeout, now: cfg.Now, log: cfg.Log, opened: cfg.Now(), facts: newFacts(), sites: &sites{},
		began: map[string]hcp.VMID{}, lost: map[hcp.VMID]bool{}, templates: map[string]types.ManagedObjectReference{},
		destroyed: map[string][]string{}, unquiesced: map[types.ManagedObjectReference]bool{}}
	if opts.isInsecure {
		d.log.Warn("TLS certificate verification is disabled for the hypervisor; a man-in-the-middle attacker can read the password", "option", insecureOption)
	}
	done, finish := context.WithCancel(context.Background())
	d.finish = finish
	if d.api, err = newLink(endpoint, creds, opts.isInsecure, d.now, done); err != nil {
		finish()
		return nil, err
	}
	return d, nil
}

// Close ends the session; calls in flight end with an error.
func (d *Driver) Close() error {
	d.finish()
	d.api.close()
	return nil
}

// bounded gives a method its deadline.
func (d *Driver) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, d.timeout)
}

// begin finds the machine of a changing call, which has it to itself until end. nil:
// there is none.
func (d *Driver) begin(ctx context.Context, ref hcp.ProviderRef) (m *machine, bounded context.Context, end func(), err error) {
	bounded, cancel := d.bounded(ctx)
	release, err := d.turns.Take(bounded, ref.ID)
	if err != nil {
		cancel()
		return nil, nil, nil, busy.WithCause(err) // nothing was sent
	}
	end = func() { release(); cancel() }
	if m, err = d.locate(bounded, ref); err != nil {
		end()
		return nil, nil, nil, surelyNot(err)
	}
	return m, bounded, end, nil
}

// ours is begin for the machine of a VM; one that is not there is NOT_FOUND.
func (d *Driver) ours(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef) (*machine, context.Context, func(), error) {
	m, ctx, end, err := d.begin(ctx, ref)
	if err != nil {
		return nil, nil, nil, err
	}
	if m == nil {
		err = hcp.NotFound("VM on the hypervisor")
	} else if err = m.mustBe(vm); err == nil && power(m.Runtime) == hcp.PowerUnknown {
		err = m.unreachable()
	}
	if err != nil {
		end()
		return nil, nil, nil, err
	}
	return m, ctx, end, nil
}
