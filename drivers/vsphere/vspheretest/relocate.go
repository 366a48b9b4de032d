package vspheretest

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/simulator"
	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/soap"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// vmotionRequest sets how migrations behave.
type vmotionRequest struct {
	Unlicensed bool `json:"unlicensed,omitempty"`
}

// localDatastoresRequest names a shared datastore that stays mounted.
type localDatastoresRequest struct {
	Keep string `json:"keep,omitempty"`
}

// addLocalDatastores gives each host a datastore of its own, named "local-<host>", and unmounts all others.
// The templates stay readable.
func (s *Server) addLocalDatastores(r localDatastoresRequest) (simapi.OK, *simapi.Error) {
	for i, host := range s.place.hosts {
		dir := filepath.Join(s.datastore(s.Datastore).Summary.Url+"-local", s.Hosts[i])
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return simapi.OK{}, bad("%v", err)
		}
		system, err := object.NewHostSystem(s.inside, host).ConfigManager().DatastoreSystem(background())
		if err != nil {
			return simapi.OK{}, bad("%v", err)
		}
		created, err := system.CreateLocalDatastore(background(), "local-"+s.Hosts[i], dir)
		if err != nil {
			return simapi.OK{}, bad("%v", err)
		}
		ref := created.Reference()
		mounted := []types.ManagedObjectReference{ref}
		if shared := s.datastore(r.Keep); r.Keep != "" && shared != nil {
			mounted = append(mounted, shared.Self)
		}
		modify(s, host, func(h *simulator.HostSystem) { h.Datastore = mounted })
		modify(s, s.model.Map().Any("ClusterComputeResource").Reference(), func(c *simulator.ClusterComputeResource) {
			if !slices.Contains(c.Datastore, ref) {
				c.Datastore = append(slices.Clone(c.Datastore), ref)
			}
		})
	}
	s.enlarge()
	return simapi.OK{}, nil
}

// destinationOf returns the datastore that a file is on after a relocation. Without a locator, a disk goes to the
// specification's datastore if there is one.
func (s *Server) destinationOf(spec types.VirtualMachineRelocateSpec, device int32, file string) *simulator.Datastore {
	to := spec.Datastore
	if i := slices.IndexFunc(spec.Disk, func(l types.VirtualMachineRelocateSpecDiskLocator) bool { return l.DiskId == device }); i >= 0 {
		to = &spec.Disk[i].Datastore
	}
	if to == nil {
		return s.datastoreOf(file)
	}
	return s.model.Map().Get(*to).(*simulator.Datastore)
}

// refuseRelocation returns the fault that the checker reports and that the relocation fails with.
func (s *Server) refuseRelocation(m simulator.VirtualMachine, spec types.VirtualMachineRelocateSpec) types.BaseMethodFault {
	if m.Config == nil {
		return &types.InvalidState{}
	}
	spec.Host = cmp.Or(spec.Host, m.Runtime.Host)
	s.mu.Lock()
	isDown, isUnlicensed := s.hosts[s.hostName(spec.Host)] || s.hosts[s.hostName(m.Runtime.Host)], s.vmotion.Unlicensed
	s.mu.Unlock()
	if isDown {
		return &types.HostNotConnected{}
	}
	if isUnlicensed && m.Runtime.PowerState == types.VirtualMachinePowerStatePoweredOn {
		return &types.VMotionNotLicensed{}
	}
	fault := s.refuseHost(*spec.Host, &s.destinationOf(spec, 0, m.Config.Files.VmPathName).Self)
	for _, device := range m.Config.Hardware.Device {
		switch _, isDisk := device.(*types.VirtualDisk); {
		case fault != nil || s.datastoreOf(fileOf(device)) == nil:
		case isDisk:
			fault = s.refuseHost(*spec.Host, &s.destinationOf(spec, device.GetVirtualDevice().Key, fileOf(device)).Self)
		case s.refuseHost(*spec.Host, &s.datastoreOf(fileOf(device)).Self) != nil: // An ISO image does not move.
			fault = &types.CannotAccessVmDevice{Backing: fileOf(device)}
		}
	}
	return fault
}

func (l *launcher) CheckRelocateTask(ctx *simulator.Context, r *types.CheckRelocate_Task) soap.HasFault {
	task, fault := l.launch(ctx, "checkRelocate", false, func() (any, types.BaseMethodFault) {
		result := types.CheckResult{Vm: &r.Vm, Host: r.Spec.Host}
		if f := l.s.refuseRelocation(l.s.machine(r.Vm), r.Spec); f != nil {
			result.Error = []types.LocalizedMethodFault{{Fault: f, LocalizedMessage: fmt.Sprintf("%T", f)}}
		}
		return types.ArrayOfCheckResult{CheckResult: []types.CheckResult{result}}, nil
	})
	return reply(&methods.CheckRelocate_TaskBody{}, task, fault)
}

// RelocateVMTask moves the files, which the simulator does not. A task that a control holds is half done, and can
// be canceled.
func (l *launcher) RelocateVMTask(ctx *simulator.Context, r *types.RelocateVM_Task) soap.HasFault {
	s := l.s
	l.canceled = make(chan struct{})
	task, fault := l.launch(ctx, "relocate", true, func() (any, types.BaseMethodFault) { return nil, s.relocate(s.machine(l.target), r.Spec) })
	if fault == nil && l.q.strike.lose == "" {
		s.mu.Lock()
		s.cancels[task] = l.canceled
		s.mu.Unlock()
		modify(s, task, func(t *simulator.Task) {
			t.Info.Reason, t.Info.Cancelable, t.Info.Progress = &types.TaskReasonUser{UserName: s.User}, true, 50
		})
		modify(s, l.target, func(m *simulator.VirtualMachine) { m.RecentTask = append(m.RecentTask, task) })
	}
	return reply(&methods.RelocateVM_TaskBody{}, task, fault)
}

// CancelTask only requests the cancellation. The simulator would report it at once, and let the work go on.
func (l *launcher) CancelTask(ctx *simulator.Context, _ *types.CancelTask) soap.HasFault {
	defer ctx.Session.Remove(ctx, l.Self)
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	canceled, ok := l.s.cancels[l.target]
	if !ok {
		return reply(&methods.CancelTaskBody{}, l.Self, &types.InvalidState{})
	}
	close(canceled)
	delete(l.s.cancels, l.target)
	return reply(&methods.CancelTaskBody{}, l.Self, nil)
}

// relocate puts each disk that changes datastores into the VM's directory there, under a name made from the VM's.
func (s *Server) relocate(m simulator.VirtualMachine, spec types.VirtualMachineRelocateSpec) types.BaseMethodFault {
	if f := s.refuseRelocation(m, spec); f != nil {
		return f
	}
	oldHome := m.Config.Files.VmPathName
	home := s.destinationOf(spec, 0, oldHome)
	spec.Host = cmp.Or(spec.Host, m.Runtime.Host)
	directory := path.Dir(oldHome)
	if home != s.datastoreOf(oldHome) {
		directory = s.freeDirectory(home.Name, m.Name)
	}
	used := []types.ManagedObjectReference{home.Self}
	for i, disk := range disksOf(m.Config) {
		backing, ok := disk.Backing.(*types.VirtualDiskFlatVer2BackingInfo)
		to := s.destinationOf(spec, disk.Key, fileOf(disk))
		if !slices.Contains(used, to.Self) {
			used = append(used, to.Self)
		}
		if !ok || to == s.datastoreOf(backing.FileName) {
			continue
		}
		stem := directory + "/" + m.Name
		if to != home {
			stem = s.freeDirectory(to.Name, m.Name) + "/" + m.Name
		}
		file := stem + ".vmdk"
		if i > 0 {
			file = fmt.Sprintf("%s_%d.vmdk", stem, i)
		}
		_ = os.MkdirAll(filepath.Dir(s.localPath(file)), 0o700) // Without it, the move fails.
		if f := s.moveDisk(backing.FileName, file, false); f != nil {
			return f
		}
		modify(s, m.Self, func(*simulator.VirtualMachine) {
			backing.FileName, backing.Datastore, backing.Parent = file, &to.Self, nil
		})
	}
	if home != s.datastoreOf(oldHome) {
		if err := s.moveHome(path.Dir(oldHome), directory); err != nil {
			return &types.CannotAccessFile{FileFault: types.FileFault{File: oldHome}}
		}
		s.update(m.Self, types.PropertyChange{Name: "config.files", Val: types.VirtualMachineFileInfo{VmPathName: directory + "/" + path.Base(oldHome),
			SnapshotDirectory: directory, SuspendDirectory: directory, LogDirectory: directory}})
	}
	modify(s, m.Self, func(vm *simulator.VirtualMachine) { vm.LayoutEx.File, vm.LayoutEx.Disk = nil, nil }) // They name the old paths.
	modify(s, *m.Runtime.Host, func(h *simulator.HostSystem) { simulator.RemoveReference(&h.Vm, m.Self) })
	modify(s, *spec.Host, func(h *simulator.HostSystem) { h.Vm = append(h.Vm, m.Self) })
	s.update(m.Self, types.PropertyChange{Name: "runtime.host", Val: spec.Host}, types.PropertyChange{Name: "summary.runtime.host", Val: spec.Host},
		types.PropertyChange{Name: "datastore", Val: used})
	return nil
}

// freeDirectory returns the directory for a VM that arrives on a datastore. vSphere adds a number to a name that is taken.
func (s *Server) freeDirectory(datastore, name string) string {
	directory := "[" + datastore + "] " + name
	for n := 1; ; n++ {
		if _, err := os.Stat(s.localPath(directory)); err != nil {
			return directory
		}
		directory = fmt.Sprintf("[%s] %s_%d", datastore, name, n)
	}
}

// moveHome moves all files of a VM's directory except disks. The simulator keeps writing to the old log file.
func (s *Server) moveHome(from, to string) error {
	from, to = s.localPath(from), s.localPath(to)
	files, err := os.ReadDir(from)
	if err == nil {
		err = os.MkdirAll(to, 0o700)
	}
	for _, f := range files {
		if ext := path.Ext(f.Name()); err == nil && ext != ".vmdk" && ext != ".log" {
			err = os.Rename(filepath.Join(from, f.Name()), filepath.Join(to, f.Name()))
		}
	}
	return err
}
