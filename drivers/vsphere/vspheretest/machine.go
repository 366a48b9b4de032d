package vspheretest

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/vmware/govmomi/simulator"
	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/soap"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// CloneVMTask: unlike the simulator a vCenter keeps firmware, notes, advanced settings and vApp settings, and an ESXi host
// does not clone. Places that do not exist would make the simulator panic.
func (l *launcher) CloneVMTask(ctx *simulator.Context, r *types.CloneVM_Task) soap.HasFault {
	body := &methods.CloneVM_TaskBody{}
	r.This = l.target
	if l.s.opts.IsESX {
		return reply(body, l.Self, &types.NotSupported{})
	}
	at := r.Spec.Location
	for _, place := range []*types.ManagedObjectReference{&r.Folder, at.Datastore, at.Host, at.Pool} {
		if place != nil && l.s.model.Map().Get(*place) == nil {
			return reply(body, l.Self, &types.ManagedObjectNotFound{Obj: *place})
		}
	}
	if at.DiskMoveType == string(types.VirtualMachineRelocateDiskMoveOptionsCreateNewChildDiskBacking) && r.Spec.Snapshot == nil {
		return reply(body, l.Self, &types.InvalidArgument{InvalidProperty: "spec.snapshot"})
	}
	task, fault := l.launch(ctx, "clone", false, func() (any, types.BaseMethodFault) { return l.s.clone(r) })
	return reply(body, task, fault)
}

func (s *Server) clone(r *types.CloneVM_Task) (any, types.BaseMethodFault) {
	source := s.machine(r.This)
	if c := r.Spec.Config; c != nil {
		if f := s.refuseSizes(source.Config.Hardware, c); f != nil {
			return nil, f
		}
		c.ExtraConfig = mergeKeys(source.Config.ExtraConfig, c.ExtraConfig)
	}
	if r.Spec.Location.Host == nil { // as DRS does; the simulator would take the template's
		host := s.emptiest(r.Spec.Location.Datastore)
		r.Spec.Location.Host = &host
	}
	if f := s.refuseHost(*r.Spec.Location.Host, r.Spec.Location.Datastore); f != nil {
		return nil, f
	}
	if f := s.refuseSource(source); f != nil {
		return nil, f
	}
	removed := takeRemovals(r.Spec.Config)
	res, err := methods.CloneVM_Task(context.Background(), s.inside, r)
	if err != nil {
		return nil, said(err)
	}
	result, fault := s.finish(res.Returnval, nil)
	if ref, ok := result.(types.ManagedObjectReference); ok && fault == nil {
		kept := []types.PropertyChange{{Name: "config.firmware", Val: source.Config.Firmware}}
		if c := r.Spec.Config; c != nil && c.Annotation != "" {
			kept = append(kept, types.PropertyChange{Name: "config.annotation", Val: c.Annotation})
		}
		s.update(ref, kept...)
		modify(s, ref, func(m *simulator.VirtualMachine) { m.Config.VAppConfig = source.Config.VAppConfig })
		s.applyOmitted(ref, r.Spec.Config)
		s.copyContents(source.Config, s.machine(ref).Config)
		fault = s.finishClone(ref, r.Spec, removed)
	}
	return result, fault
}

// mergeKeys applies changes to advanced settings. An empty value removes a key.
func mergeKeys(have, changes []types.BaseOptionValue) (merged []types.BaseOptionValue) {
	for _, o := range have {
		isChanged := func(c types.BaseOptionValue) bool { return c.GetOptionValue().Key == o.GetOptionValue().Key }
		if !slices.ContainsFunc(changes, isChanged) {
			merged = append(merged, o)
		}
	}
	return slices.DeleteFunc(append(merged, changes...), func(o types.BaseOptionValue) bool { return o.GetOptionValue().Value == "" })
}

// applyOmitted applies the parts of a specification that the simulator ignores.
func (s *Server) applyOmitted(ref types.ManagedObjectReference, c *types.VirtualMachineConfigSpec) {
	modify(s, ref, func(m *simulator.VirtualMachine) {
		if c != nil && c.NumCoresPerSocket != nil {
			m.Config.Hardware.NumCoresPerSocket = c.NumCoresPerSocket
		}
		provisionTPM(m, false)
		if c != nil && c.VAppConfigRemoved != nil && *c.VAppConfigRemoved {
			m.Config.VAppConfig = nil
		}
	})
}

// refuseSizes also refuses vCPUs that do not fill whole sockets.
func (s *Server) refuseSizes(have types.VirtualHardware, c *types.VirtualMachineConfigSpec) types.BaseMethodFault {
	cores := cmp.Or(c.NumCoresPerSocket, have.NumCoresPerSocket)
	if cores != nil && *cores > 0 && cmp.Or(c.NumCPUs, have.NumCPU)%*cores != 0 {
		return &types.InvalidArgument{InvalidProperty: "numCoresPerSocket"}
	}
	return s.noRoom(c)
}

// noRoom: the simulator takes any size.
func (s *Server) noRoom(c *types.VirtualMachineConfigSpec) types.BaseMethodFault {
	if c.NumCPUs > 768 || c.MemoryMB > 24<<20 {
		return &types.InsufficientResourcesFault{}
	}
	return nil
}

func (l *launcher) CreateVMTask(ctx *simulator.Context, r *types.CreateVM_Task) soap.HasFault {
	r.This = l.target
	task, fault := l.launch(ctx, "create", false, func() (any, types.BaseMethodFault) { return l.s.create(r) })
	return reply(&methods.CreateVM_TaskBody{}, task, fault)
}

func (s *Server) create(r *types.CreateVM_Task) (any, types.BaseMethodFault) {
	for _, m := range s.machines() {
		if m.Name == r.Config.Name && m.Parent != nil && *m.Parent == r.This {
			return nil, &types.DuplicateName{Name: m.Name, Object: m.Self}
		}
	}
	if f := s.noRoom(&r.Config); f != nil {
		return nil, f
	}
	var home *types.ManagedObjectReference
	if r.Config.Files != nil {
		if ds := s.datastoreOf(r.Config.Files.VmPathName); ds != nil {
			home = &ds.Self
		}
	}
	if r.Host == nil {
		r.Host = new(s.emptiest(home))
	}
	if f := s.refuseHost(*r.Host, home); f != nil {
		return nil, f
	}
	res, err := methods.CreateVM_Task(context.Background(), s.inside, r)
	if err != nil {
		return nil, said(err)
	}
	return s.finish(res.Returnval, nil)
}

// ReconfigVMTask refuses what was decided on an older configuration, and what a machine
// cannot do while it runs.
func (l *launcher) ReconfigVMTask(ctx *simulator.Context, r *types.ReconfigVM_Task) soap.HasFault {
	r.This = l.target
	l.askToUnlock(&r.Spec)
	task, fault := l.launch(ctx, "reconfigure", true, func() (any, types.BaseMethodFault) {
		m := l.s.machine(l.target)
		if r.Spec.ChangeVersion != "" && r.Spec.ChangeVersion != m.Config.ChangeVersion {
			return nil, &types.ConcurrentAccess{}
		}
		if f := cmp.Or(l.s.refuseHotChange(m, &r.Spec), l.s.refuseTPM(m, &r.Spec), refuseBootOrder(m, &r.Spec)); f != nil {
			return nil, f
		}
		if f := l.s.refuseSizes(m.Config.Hardware, &r.Spec); f != nil {
			return nil, f
		}
		if o := r.Spec.BootOptions; o != nil && o.BootOrder == nil && m.Config.BootOptions != nil { // The simulator would clear it.
			o.BootOrder = m.Config.BootOptions.BootOrder
		}
		l.s.useObjectPaths(r.Spec.DeviceChange)
		l.s.sizeOfAttached(r.Spec.DeviceChange)
		res, err := methods.ReconfigVM_Task(context.Background(), l.s.inside, r)
		if err != nil {
			return nil, said(err)
		}
		_, f := l.s.finish(res.Returnval, nil)
		if f == nil {
			l.s.keepSizes(r.Spec.DeviceChange)
			l.s.applyOmitted(l.target, &r.Spec)
		}
		return nil, f
	})
	return reply(&methods.ReconfigVM_TaskBody{}, task, fault)
}

func (l *launcher) DestroyTask(ctx *simulator.Context, r *types.Destroy_Task) soap.HasFault {
	r.This = l.target
	task, fault := l.launch(ctx, "destroy", true, func() (any, types.BaseMethodFault) {
		if l.target.Type == "VirtualMachine" && l.s.machine(l.target).Runtime.PowerState != types.VirtualMachinePowerStatePoweredOff {
			return nil, &types.InvalidPowerState{RequestedState: types.VirtualMachinePowerStatePoweredOff, ExistingState: types.VirtualMachinePowerStatePoweredOn}
		}
		defer l.s.setAside(l.target)()
		res, err := methods.Destroy_Task(context.Background(), l.s.inside, r)
		if err != nil {
			return nil, said(err)
		}
		return l.s.finish(res.Returnval, nil)
	})
	return reply(&methods.Destroy_TaskBody{}, task, fault)
}

// machine is a copy of what the simulator holds, taken under its lock; one that went is empty.
func (s *Server) machine(ref types.ManagedObjectReference) simulator.VirtualMachine {
	held, ok := s.model.Map().Get(ref).(*simulator.VirtualMachine)
	if !ok {
		return simulator.VirtualMachine{}
	}
	var m simulator.VirtualMachine
	ctx := s.fresh()
	ctx.WithLock(held, func() {
		m.VirtualMachine = held.VirtualMachine
		if held.Config != nil {
			c := *held.Config
			c.ExtraConfig, c.Hardware.Device = slices.Clone(c.ExtraConfig), slices.Clone(c.Hardware.Device)
			m.Config = &c
		}
	})
	return m
}

func (s *Server) fresh() *simulator.Context {
	return &simulator.Context{Context: context.Background(), Map: s.model.Map()}
}

// machines are all, the templates too, in the order in which they came.
func (s *Server) machines() (all []simulator.VirtualMachine) {
	for _, e := range s.model.Map().All("VirtualMachine") {
		if m := s.machine(e.Reference()); m.Config != nil {
			all = append(all, m)
		}
	}
	slices.SortFunc(all, func(a, b simulator.VirtualMachine) int { return number(a.Self.Value) - number(b.Self.Value) })
	return all
}

func number(moref string) int {
	n, _ := strconv.Atoi(moref[len("vm-"):])
	return n
}

// update changes properties of a machine and tells whoever watches.
func (s *Server) update(ref types.ManagedObjectReference, changes ...types.PropertyChange) {
	if held, ok := s.model.Map().Get(ref).(*simulator.VirtualMachine); ok {
		ctx := s.fresh()
		ctx.WithLock(held, func() { ctx.Update(held, changes) })
	}
}

// forbid checks the privileges, which the simulator does not know, and whether a VM can be powered on or off.
func (s *Server) forbid(user string, m *simulator.Method) types.BaseMethodFault {
	if user != s.Admin {
		if f := s.authorize(s.needsOf(m)); f != nil {
			return f
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if m.Name == "PowerOnVM_Task" || m.Name == "PowerOffVM_Task" {
		if vm, ok := s.model.Map().Get(m.This).(*simulator.VirtualMachine); ok && s.hosts[s.hostName(vm.Runtime.Host)] {
			return &types.HostNotConnected{}
		} else if ok && s.disabled[vm.Config.InstanceUuid] {
			return &types.MethodDisabled{}
		}
	}
	return nil
}

// AcquireTicket gives one for the console, which the simulator lacks.
func (l *launcher) AcquireTicket(ctx *simulator.Context, r *types.AcquireTicket) soap.HasFault {
	defer l.done(ctx, simapi.OpOpenConsole)
	body := &methods.AcquireTicketBody{}
	if r.TicketType != string(types.VirtualMachineTicketTypeWebmks) {
		return reply(body, l.Self, &types.InvalidArgument{InvalidProperty: "ticketType"})
	}
	m := l.s.machine(l.target)
	if m.Runtime.PowerState != types.VirtualMachinePowerStatePoweredOn {
		return reply(body, l.Self, &types.InvalidPowerState{RequestedState: types.VirtualMachinePowerStatePoweredOn, ExistingState: m.Runtime.PowerState})
	}
	body.Res = &types.AcquireTicketResponse{Returnval: l.s.ticket(l.target)}
	return body
}
