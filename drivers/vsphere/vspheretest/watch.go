package vspheretest

import (
	"fmt"
	"slices"
	"time"

	"github.com/vmware/govmomi/simulator"
	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/soap"
	"github.com/vmware/govmomi/vim25/types"
)

const (
	newsPage = 100 // objects in one answer, as a vCenter's default
	newsTick = 50 * time.Millisecond

	newsPerMachine = 200 * time.Microsecond // all are compared each time
)

// watch is one stream of changes. The simulator's own locks itself up for good when
// machines come into being while it is read: a view waits for its filter and the filter
// for the view.
type watch struct {
	known   map[types.ManagedObjectReference]string
	pending []types.ObjectUpdate
	version int
}

// CreateFilter begins a stream for all machines; which properties were asked for is of no
// account: whoever hears of a change reads the machine.
func (l *launcher) CreateFilter(ctx *simulator.Context, _ *types.CreateFilter) soap.HasFault {
	defer ctx.Session.Registry.Remove(ctx, l.Self)
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	l.s.watches[l.target] = &watch{known: map[types.ManagedObjectReference]string{}}
	return &methods.CreateFilterBody{Res: &types.CreateFilterResponse{Returnval: types.ManagedObjectReference{Type: "PropertyFilter", Value: "filter-" + l.target.Value}}}
}

// WaitForUpdatesEx answers with what has changed, in pages, or with nothing when the time
// is over. The first answers are all there is.
func (l *launcher) WaitForUpdatesEx(ctx *simulator.Context, r *types.WaitForUpdatesEx) soap.HasFault {
	defer ctx.Session.Registry.Remove(ctx, l.Self)
	s := l.s
	s.mu.Lock()
	w, expired := s.watches[l.target], s.expired
	s.mu.Unlock()
	body := &methods.WaitForUpdatesExBody{Res: &types.WaitForUpdatesExResponse{}}
	if w == nil {
		return reply(body, l.Self, &types.InvalidCollectorVersion{})
	}
	limit := time.Hour
	if r.Options != nil && r.Options.MaxWaitSeconds != nil {
		limit = time.Duration(*r.Options.MaxWaitSeconds) * time.Second
	}
	pause := newsTick
	for waited := time.Duration(0); ; waited += pause {
		if len(w.pending) == 0 {
			w.pending = w.news(s.machines(), s.listFaults)
		}
		if n := min(len(w.pending), newsPage); n > 0 || r.Version == "" {
			w.version++
			isCut := len(w.pending) > n
			body.Res.Returnval = &types.UpdateSet{Version: fmt.Sprint(w.version), Truncated: &isCut,
				FilterSet: []types.PropertyFilterUpdate{{Filter: types.ManagedObjectReference{Type: "PropertyFilter", Value: "filter-" + l.target.Value}, ObjectSet: slices.Clone(w.pending[:n])}}}
			w.pending = w.pending[n:]
			return body
		}
		select {
		case <-expired:
			return reply(body, l.Self, &types.NotAuthenticated{})
		default:
		}
		pause = newsTick + time.Duration(len(w.known))*newsPerMachine
		if waited >= limit || !s.rest(pause) {
			return body
		}
	}
}

// listFaults describes the faults that change how a machine is listed.
func (s *Server) listFaults(id string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fmt.Sprint(s.omit[id], s.dark[id])
}

// news compares all machines with what was told of them.
func (w *watch) news(all []simulator.VirtualMachine, faults func(id string) string) (list []types.ObjectUpdate) {
	there := map[types.ManagedObjectReference]bool{}
	for _, m := range all {
		ip := ""
		if m.Guest != nil {
			ip = m.Guest.IpAddress
			for _, nic := range m.Guest.Net {
				ip += fmt.Sprint(nic.IpAddress)
			}
		}
		is := fmt.Sprint(m.Runtime.PowerState, m.Runtime.ConnectionState, m.Runtime.Host, m.Config.ChangeVersion, ip,
			m.Name, m.Config.Template, m.Runtime.Question != nil, m.Runtime.DasVmProtection, faults(m.Self.Value))
		was, isKnown := w.known[m.Self]
		there[m.Self], w.known[m.Self] = true, is
		switch {
		case !isKnown:
			list = append(list, types.ObjectUpdate{Obj: m.Self, Kind: types.ObjectUpdateKindEnter})
		case was != is:
			list = append(list, types.ObjectUpdate{Obj: m.Self, Kind: types.ObjectUpdateKindModify,
				ChangeSet: []types.PropertyChange{{Name: "runtime.powerState", Op: types.PropertyChangeOpAssign, Val: m.Runtime.PowerState}}})
		}
	}
	for ref := range w.known {
		if !there[ref] {
			delete(w.known, ref)
			list = append(list, types.ObjectUpdate{Obj: ref, Kind: types.ObjectUpdateKindLeave})
		}
	}
	return list
}
