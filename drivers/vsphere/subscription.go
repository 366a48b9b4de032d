package vsphere

import (
	"context"
	"errors"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/types"
)

// subscription is a property collector with one filter over all VMs. It ends with its session.
type subscription struct{ collector, view types.ManagedObjectReference }

func (d *Driver) subscribe(ctx context.Context, properties []string) (*subscription, error) {
	content, err := d.content(ctx)
	if err != nil {
		return nil, err
	}
	collector, err := methods.CreatePropertyCollector(ctx, d.api.reads, &types.CreatePropertyCollector{This: content.PropertyCollector})
	if err != nil {
		return nil, err
	}
	go d.destroyAbandoned()
	s := &subscription{collector: collector.Returnval}
	view, err := methods.CreateContainerView(ctx, d.api.reads, &types.CreateContainerView{This: *content.ViewManager,
		Container: content.RootFolder, Type: []string{"VirtualMachine"}, Recursive: true})
	if err == nil {
		s.view = view.Returnval
		_, err = methods.CreateFilter(ctx, d.api.reads, &types.CreateFilter{This: s.collector, Spec: types.PropertyFilterSpec{
			PropSet: []types.PropertySpec{{Type: "VirtualMachine", PathSet: properties}},
			ObjectSet: []types.ObjectSpec{{Obj: s.view, Skip: new(true),
				SelectSet: []types.BaseSelectionSpec{&types.TraversalSpec{Type: "ContainerView", Path: "view"}}}}}})
	}
	if err != nil {
		d.unsubscribe(s)
		return nil, err
	}
	return s, nil
}

// unsubscribe leaves s to the next subscribe if vCenter does not respond, because the session may outlive the outage.
// It ignores faults, such as that for an object whose session has ended.
func (d *Driver) unsubscribe(s *subscription) {
	ctx, cancel := context.WithTimeout(context.Background(), d.timeout/4)
	defer cancel()
	var viewErr error
	if s.view.Value != "" {
		_, viewErr = methods.DestroyView(ctx, d.api.reads, &types.DestroyView{This: s.view})
	}
	_, err := methods.DestroyPropertyCollector(ctx, d.api.reads, &types.DestroyPropertyCollector{This: s.collector})
	if _, isBroken := errors.AsType[*linkError](errors.Join(viewErr, err)); isBroken {
		d.abandoned.Store(s, nil)
	}
}

func (d *Driver) destroyAbandoned() {
	for s := range d.abandoned.Range {
		if _, isMine := d.abandoned.LoadAndDelete(s); isMine {
			d.unsubscribe(s.(*subscription))
		}
	}
}
