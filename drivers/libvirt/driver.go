package libvirt

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"
	"golang.org/x/sync/singleflight"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var (
	_ drivers.Opener        = Open
	_ drivers.Driver        = (*Driver)(nil)
	_ drivers.Checker       = (*Driver)(nil)
	_ drivers.ImagePruner   = (*Driver)(nil)
	_ drivers.Watcher       = (*Driver)(nil)
	_ drivers.ImageImporter = (*Driver)(nil)
	_ drivers.Adopter       = (*Driver)(nil)
	_ drivers.Resizer       = (*Driver)(nil)
	_ drivers.Snapshotter   = (*Driver)(nil)
	_ drivers.DiskManager   = (*Driver)(nil)
	_ drivers.Migrator      = (*Driver)(nil)
	_ drivers.Pauser        = (*Driver)(nil)
	_ drivers.Suspender     = (*Driver)(nil)
	_ drivers.ConsoleOpener = (*Driver)(nil)
)

// Driver drives the hosts of one cluster.
type Driver struct {
	cluster hcp.ClusterID
	hosts   []*host
	opts    options
	timeout time.Duration
	now     func() time.Time
	log     *slog.Logger

	isProbeOnly bool

	done   context.Context // ends at Close
	finish context.CancelFunc

	placing    sync.Mutex    // held while a host is chosen
	turns      drivers.Turns // one mutating call per VM
	errands    errands
	migrations migrationRuns
	diskCopies migrationRuns // The latest copy of a disk of each stopped domain.
	traces     traces
	imageUsers imageUsers
	rbdSizes   rbdSizes
	rbdLookups singleflight.Group

	exportSpace exportSpace

	surveys  atomic.Pointer[[]survey] // The hosts that the last successful probe reached.
	imported map[string]time.Time     // When each artifact was last imported; guarded by imagesTurn.
}

// Open makes a driver of the hosts that cfg.Endpoint lists, comma-separated:
// qemu:///system, qemu+unix:///system?socket=PATH, qemu+ssh://user@host/system, qemu+tls://host/system
// (qemu+tcp on this machine only, for tests). A parameter name=X gives a host its name. Nothing is
// dialled yet.
func Open(_ context.Context, cfg drivers.Config) (drivers.Driver, error) {
	opts, err := parseOptions(cfg.Options)
	if err != nil {
		return nil, err
	}
	creds, err := parseCredentials(cfg.Credentials)
	if err != nil {
		return nil, err
	}
	eps, err := parseEndpoints(cfg.Endpoint, creds)
	if err != nil {
		return nil, err
	}
	cfg = cfg.WithDefaults()
	d := &Driver{cluster: cfg.Cluster, imported: map[string]time.Time{}, imageUsers: imageUsers{creates: map[hcp.VMID]string{}},
		opts: opts, isProbeOnly: cfg.ProbeOnly, timeout: cfg.CallTimeout, now: cfg.Now, log: cfg.Log, traces: traces{of: map[string]trace{}}}
	d.done, d.finish = context.WithCancel(context.Background())
	for _, ep := range eps {
		ep.timeout = opts.connectTimeout
		ep.othersAnswer = func() bool {
			return slices.ContainsFunc(d.hosts, func(h *host) bool { return h.name != ep.name && h.control.isConnected() })
		}
		d.hosts = append(d.hosts, newHost(ep, d.now))
	}
	return d, nil
}

// Close ends all sessions; calls in flight end with an error.
func (d *Driver) Close() error {
	d.finish()
	for _, h := range d.hosts {
		h.close()
	}
	return nil
}

// bounded gives a method its deadline.
func (d *Driver) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, d.timeout)
}

// turn waits until no other mutating call on the VM is in flight.
func (d *Driver) turn(ctx context.Context, key string) (release func(), err error) {
	if release, err = d.turns.Take(ctx, key); err != nil {
		return nil, busy.WithCause(err) // nothing was sent
	}
	return release, nil
}

func (d *Driver) host(name string) (*host, error) {
	for _, h := range d.hosts {
		if h.name == name {
			return h, nil
		}
	}
	return nil, hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the VM's host is no longer part of the cluster").
		WithHint("ask the operator to add the host back to the cluster's endpoint under its previous name").
		WithCause(&drivers.LocalFault{Host: name, Err: fmt.Errorf("no host %q", name)})
}

// place is where a machine was found.
type place struct {
	host *host
	dom  golibvirt.Domain
}

// lookup asks one host for a domain; false is its positive "not there".
func lookup(ctx context.Context, h *host, id golibvirt.UUID) (golibvirt.Domain, bool, error) {
	dom, err := call(ctx, h, func(lv *golibvirt.Libvirt) (golibvirt.Domain, error) { return lv.DomainLookupByUUID(id) })
	if isCode(err, codeNoDomain) {
		return dom, false, nil
	}
	return dom, err == nil, err
}

// locate finds the machine of a ref: on its host, or, when that says no, on any
// other. nil without error means that every host said no but those which are silent and
// cannot have it. Of a host that is not part of the cluster any more nobody knows: it may
// have another name now, and then the machine leaves a trace under that.
func (d *Driver) locate(ctx context.Context, ref hcp.ProviderRef) (*place, error) {
	if d.done.Err() != nil {
		return nil, fail(&errLink{err: net.ErrClosed}, opRead)
	}
	id, err := parseUUID(ref.ID)
	if err != nil {
		return nil, hcp.NotFound("VM on the hypervisor").WithCause(err) // no host can have it
	}
	h, gone := d.host(ref.Host)
	if gone == nil {
		dom, ok, err := lookup(ctx, h, id)
		if err != nil {
			return nil, fail(err, opRead)
		}
		if ok {
			if p, err := d.follow(ctx, &place{h, dom}); p != nil || err != nil {
				return p, err
			}
		}
	}
	found := make([]*place, len(d.hosts))
	errs := each(d.hosts, func(i int, h *host) error {
		if h.name == ref.Host {
			return nil
		}
		dom, ok, err := lookup(ctx, h, id)
		if ok {
			found[i] = &place{h, dom}
		}
		return err
	})
	for _, p := range found {
		if p == nil {
			continue
		}
		if current, err := d.follow(ctx, p); current != nil || err != nil {
			return current, err
		}
		return d.locate(ctx, ref) // It has just left that host.
	}
	if err := d.unheard(errs, false, ofMachine(ref)); err != nil {
		return nil, err
	}
	if ref.Host != "" && gone != nil && len(d.traces.last(ref)) == 0 {
		return nil, gone
	}
	return nil, nil
}

// ours finds the machine of a ref and checks its marker; nil: it is nowhere.
func (d *Driver) ours(ctx context.Context, ref hcp.ProviderRef, vm hcp.VMID) (*place, error) {
	p, err := d.locate(ctx, ref)
	if err != nil || p == nil {
		return nil, err
	}
	mark, err := readMarker(ctx, p.host, p.dom)
	if isCode(err, codeNoDomain) { // It was deleted, or a migration has just ended.
		return d.ours(ctx, ref, vm)
	}
	if err != nil {
		return nil, fail(err, opRead)
	}
	if mark.ID != vm || vm == "" {
		return nil, foreign()
	}
	return p, nil
}

// begin is what all mutating methods on an existing machine share.
func (d *Driver) begin(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (p *place, bctx context.Context, end func(), err error) {
	bctx, cancel := d.bounded(ctx)
	release, err := d.turn(bctx, string(tok.VM))
	if err != nil {
		cancel()
		return nil, nil, nil, err
	}
	end = func() { release(); cancel() }
	if p, err = d.ours(bctx, ref, tok.VM); err != nil {
		end()
		return nil, nil, nil, surelyNot(err)
	}
	return p, bctx, end, nil
}

// surelyNot: a read that failed before a mutating call had no effect, so that
// call surely did nothing.
func surelyNot(err error) error {
	e := hcp.AsError(err)
	if e.Code == hcp.CodeProviderTimeout || e.Code == hcp.CodeOutcomeUnknown {
		return hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the hypervisor is unreachable").WithCause(err)
	}
	return err
}
