package vsphere

import (
	"context"
	"slices"
	"sync"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	// waitSeconds bounds one wait for news: a session that was ended does not always end it.
	waitSeconds = 45
	maxHints    = 1024 // beyond so many machines one look at everything is cheaper
	lookAtAll   = hcp.VMID("")
)

// Watch is one stream of changes for all machines of the vCenter. Whatever comes is a
// hint: what a machine is, the next read says. It returns when the stream breaks.
func (d *Driver) Watch(ctx context.Context, hint func(hcp.VMID)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(d.api.done, cancel)()
	box := newMailbox()
	ended := make(chan error, 1)
	go func() { ended <- d.listen(ctx, box) }()
	for {
		ids, err := box.wait(ctx, ended)
		for _, id := range ids {
			hint(id)
		}
		if err != nil {
			cancel()
			return hcp.Errorf(hcp.CodeProviderUnavailable, "closed", "the hypervisor's event stream ended").WithCause(err)
		}
	}
}

// listen has a collector of its own in the vCenter. The first answers are what there is, in
// pages; each object may come again at any time.
func (d *Driver) listen(ctx context.Context, box *mailbox) error {
	s, err := d.subscribe(ctx, []string{"runtime.powerState", "runtime.connectionState", "runtime.host", "runtime.question", "config.changeVersion", "guest.ipAddress"})
	if err != nil {
		return err
	}
	defer d.unsubscribe(s)
	limit := int32(waitSeconds)
	isSynced := false
	for version := ""; ; {
		res, err := methods.WaitForUpdatesEx(ctx, d.api.reads, &types.WaitForUpdatesEx{This: s.collector, Version: version, Options: &types.WaitOptions{MaxWaitSeconds: &limit}})
		if err != nil {
			return err
		}
		if res.Returnval == nil { // nothing new in all that time
			continue
		}
		version = res.Returnval.Version
		if isSynced {
			d.tell(ctx, res.Returnval, box)
		} else if res.Returnval.Truncated == nil || !*res.Returnval.Truncated {
			isSynced = true
			box.put(lookAtAll) // what came before this was missed
		}
	}
}

// tell turns news into hints; whose a machine is that nobody knows yet is read for all at
// once.
func (d *Driver) tell(ctx context.Context, news *types.UpdateSet, box *mailbox) {
	var strangers []types.ManagedObjectReference
	for _, f := range news.FilterSet {
		for _, o := range f.ObjectSet {
			vm, isKnown := d.facts.owner(o.Obj)
			switch {
			case isKnown && vm != "":
				box.put(vm)
			case o.Kind == types.ObjectUpdateKindLeave && !isKnown:
				box.put(lookAtAll)
			case o.Kind != types.ObjectUpdateKindLeave && !slices.Contains(strangers, o.Obj):
				strangers = append(strangers, o.Obj)
			}
		}
	}
	if len(strangers) == 0 {
		return
	}
	seen := map[types.ManagedObjectReference]fact{}
	if err := d.learn(ctx, strangers, seen); err != nil {
		box.put(lookAtAll)
		return
	}
	for _, f := range seen {
		if f.vm != "" {
			box.put(f.vm)
		}
	}
}

// owner is whose a machine was at the last sweep.
func (f *facts) owner(ref types.ManagedObjectReference) (vm hcp.VMID, isKnown bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	one, isKnown := f.known[ref]
	return one.vm, isKnown
}

// mailbox holds hints without growing: a machine is in it once.
type mailbox struct {
	mu    sync.Mutex
	ids   map[hcp.VMID]bool
	ready chan struct{}
}

func newMailbox() *mailbox { return &mailbox{ids: map[hcp.VMID]bool{}, ready: make(chan struct{}, 1)} }

func (b *mailbox) put(id hcp.VMID) {
	b.mu.Lock()
	if len(b.ids) >= maxHints {
		clear(b.ids)
		id = lookAtAll
	}
	b.ids[id] = true
	b.mu.Unlock()
	select {
	case b.ready <- struct{}{}:
	default:
	}
}

// wait gives what is there; err is why no more will come.
func (b *mailbox) wait(ctx context.Context, ended <-chan error) (ids []hcp.VMID, err error) {
	select {
	case <-b.ready:
	case err = <-ended:
	case <-ctx.Done():
		err = <-ended // the listener leaves nothing behind
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for id := range b.ids {
		ids = append(ids, id)
	}
	clear(b.ids)
	return ids, err
}
