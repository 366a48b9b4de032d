package vsphere

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/internal/providerid"
)

// settleTime is how long a clone whose answer was lost may take to show: the machine
// appears when it is done, and a running clone is waited for.
const settleTime = 30 * time.Second

var uuidForm = regexp.MustCompile(`^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$`)

func isUUID(s string) bool { return uuidForm.MatchString(s) }

func checkSpec(s drivers.Spec) error {
	bad := func(why string) error {
		return hcp.Errorf(hcp.CodeInvalidRequest, "invalid_spec", "the VM cannot be created: %s", why)
	}
	switch {
	case slices.Contains(s.Networks, hcp.OnOVN):
		return drivers.NoSubnets()
	case s.VM == "" || s.Name == "":
		return bad("its ID or name is missing")
	case len(s.Name) > 80:
		return bad("its name is longer than 80 characters")
	case s.VCPUs < 1 || s.MemoryMiB < 4:
		return bad("it requires at least 1 vCPU and 4 MiB of memory")
	case s.MemoryMiB%4 != 0:
		return bad("its memory is not a multiple of 4 MiB")
	case (s.SecureBoot || s.TPM) && s.Firmware != hcp.FirmwareUEFI:
		return bad("Secure Boot and a TPM require UEFI firmware")
	case len(s.GPUs) > 0 && s.Host == "":
		return bad("it has GPUs but no host")
	}
	_, err := seedOf(s)
	return err
}

// Prepare chooses the instance uuid. Where nobody chose the host, the vCenter does, or it
// is chosen when the machine is made.
func (d *Driver) Prepare(ctx context.Context, _ drivers.Token, spec drivers.Spec, taken []string) (hcp.ProviderRef, error) {
	if err := checkSpec(spec); err != nil {
		return hcp.ProviderRef{}, err
	}
	ref := hcp.ProviderRef{ID: providerid.Free(spec.VM, taken)}
	if spec.Host == "" && len(spec.Cordoned) == 0 {
		return ref, nil
	}
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	host, err := d.chooseHost(ctx, spec)
	if err != nil {
		return hcp.ProviderRef{}, err
	}
	ref.Host = host
	return ref, nil
}

// chooseHost returns the pinned host, or else the one with the most free memory. It must take VMs, not be
// cordoned and have access to the VM's datastore. The choice cannot be left to DRS, which ignores cordons.
func (d *Driver) chooseHost(ctx context.Context, spec drivers.Spec) (string, error) {
	s, at, err := d.placeOf(ctx, spec)
	if err != nil {
		return "", err
	}
	var t *template
	if !spec.BlankDisk {
		if t, err = d.template(ctx, spec.Image); err != nil {
			return "", err
		}
	}
	var able []types.ManagedObjectReference
	var refusal error = noRoom.WithCause(errText("every host that could take the VM is cordoned or unavailable"))
	for _, h := range s.hostsOf(at.compute) {
		if spec.Host != "" && h.Name != spec.Host || !s.takesVMs(h) || slices.Contains(spec.Cordoned, h.Name) {
			continue
		}
		at.host = &h
		if _, err := d.cloneTarget(s, at, t, spec.DiskGiB); err != nil {
			refusal = err
		} else {
			able = append(able, h.Self)
		}
	}
	if len(able) == 0 {
		return "", refusal
	}
	if spec.Host != "" {
		return spec.Host, nil
	}
	best, err := d.mostFreeMemory(ctx, s, able, refusal)
	return s.parents[best].name, err
}

// placeOf is where a machine is made.
func (d *Driver) placeOf(ctx context.Context, spec drivers.Spec) (*site, home, error) {
	s, err := d.site(ctx)
	if err != nil {
		return nil, home{}, err
	}
	at, err := s.home(d.opts)
	if err == nil {
		at, err = at.on(s, spec.Host)
	}
	return s, at, err
}

func refTaken() *hcp.Error {
	return hcp.Errorf(hcp.CodeConflict, "ref_taken", "the provider ID chosen for the VM is already in use")
}

// Create copies the image's template. Instance uuid and marker are in that one call:
// there is no moment at which a machine of ours has neither.
func (d *Driver) Create(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, spec drivers.Spec) (drivers.Task, error) {
	if err := checkSpec(spec); err != nil {
		return drivers.Task{}, err
	}
	if !isUUID(ref.ID) || tok.VM != spec.VM {
		return drivers.Task{}, foreign()
	}
	m, ctx, end, err := d.begin(ctx, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	switch {
	case m != nil && !m.isWhole():
		return drivers.Task{}, stillMaking()
	case m != nil && m.marker() == spec.VM && spec.BlankDisk && m.key(blankKey) == "":
		return drivers.Task{}, unsupported.WithCause(errText(sameVCenter))
	case m != nil && m.marker() == spec.VM:
		d.mu.Lock()
		delete(d.lost, spec.VM)
		d.mu.Unlock()
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	case m != nil:
		return drivers.Task{}, refTaken()
	}
	spec.Host = cmp.Or(spec.Host, ref.Host) // Prepare chooses one if hosts are cordoned.
	if spec.BlankDisk {
		return d.createBlank(ctx, ref, spec)
	}
	t, err := d.template(ctx, spec.Image)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	if err := d.mayClone(ctx, tok, ref, t); err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	clone, err := d.cloneOf(ctx, t, ref, spec)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	res, err := methods.CloneVM_Task(context.WithValue(ctx, types.ID{}, tok.String()), d.api.changes, clone)
	if err != nil {
		e := classify(err, opChange)
		if e.Code == hcp.CodeOutcomeUnknown {
			d.mu.Lock()
			d.lost[tok.VM] = true
			d.mu.Unlock()
		}
		if e.Reason == exists.Reason {
			return drivers.Task{}, nameTaken.WithCause(e)
		}
		return drivers.Task{}, e
	}
	d.mu.Lock()
	d.began[res.Returnval.Value] = tok.VM
	delete(d.lost, tok.VM)
	d.mu.Unlock()
	return promised(res.Returnval, nil, opTaskCreate)
}

// stillMaking: the id is ours by reservation, and whoever works on it is most likely an
// earlier call of ours.
func stillMaking() error {
	return hcp.Errorf(hcp.CodeOutcomeUnknown, "still_making", "the hypervisor is still creating the VM")
}

// mayClone: while the vCenter copies, the new machine is nowhere to be found. A clone of
// the same template that nobody here began may be the one whose answer was lost, by this
// driver or by the process before it: then another one has to wait until it is over.
func (d *Driver) mayClone(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, t *template) error {
	d.mu.Lock()
	isLost := d.lost[tok.VM] || tok.Attempt > 1
	d.mu.Unlock()
	if !isLost && d.now().Sub(d.opened) > settleTime {
		return nil
	}
	content, err := d.content(ctx)
	if err != nil {
		return fail(err, opRead)
	}
	tasks, err := d.recentTasks(ctx, *content.TaskManager)
	if err != nil {
		return err
	}
	mayHaveFinished := isLost
	for _, info := range tasks {
		d.mu.Lock()
		_, isKnown := d.began[info.Key]
		d.mu.Unlock()
		isClone := info.Entity != nil && *info.Entity == t.Self && strings.HasSuffix(info.DescriptionId, ".clone")
		if !isClone || isKnown || !isLost && !info.QueueTime.Before(d.opened) {
			continue
		}
		if isActive(info) {
			return busy.WithCause(errText("a running clone task of the template may be creating this VM: " + info.Key))
		}
		mayHaveFinished = true
	}
	if !mayHaveFinished {
		return nil
	}
	// The caller searched for the VM before the tasks were read, and the clone may have finished in between.
	found, err := d.withUUID(ctx, ref.ID)
	if len(found) > 0 {
		return busy.WithCause(errText("an earlier clone task has just created this VM"))
	}
	return err
}

// recentTasks returns those of the task manager or of hosts, in one call. One that is forgotten
// in between is left out.
func (d *Driver) recentTasks(ctx context.Context, of ...types.ManagedObjectReference) (list []types.TaskInfo, err error) {
	spec := types.PropertyFilterSpec{PropSet: []types.PropertySpec{{Type: "Task", PathSet: []string{"info"}}}}
	for _, ref := range of {
		spec.ObjectSet = append(spec.ObjectSet, types.ObjectSpec{Obj: ref, Skip: new(true),
			SelectSet: []types.BaseSelectionSpec{&types.TraversalSpec{Type: ref.Type, Path: "recentTask"}}})
	}
	found, err := d.retrieve(ctx, spec)
	var tasks []mo.Task
	if err == nil {
		err = mo.LoadObjectContent(found, &tasks)
	}
	for _, t := range tasks {
		list = append(list, t.Info)
	}
	return list, fail(err, opRead)
}

// destination is where a new VM is created. A nil host leaves the choice to DRS.
type destination struct {
	folder, pool types.ManagedObjectReference
	host         *types.ManagedObjectReference
	datastore    mo.Datastore
}

// destinationOf places a clone of t, or a blank VM if t is nil.
func (d *Driver) destinationOf(ctx context.Context, t *template, spec drivers.Spec) (to destination, err error) {
	s, at, err := d.placeOf(ctx, spec)
	if err != nil {
		return to, err
	}
	if to.pool, err = d.poolFor(ctx, s, at, spec); err != nil {
		return to, err
	}
	if to.datastore, err = d.cloneTarget(s, at, t, spec.DiskGiB); err != nil {
		return to, err
	}
	s.give(to.datastore, spec.DiskGiB)
	if to.host, err = d.hostFor(ctx, s, at, to.datastore); err != nil {
		return to, err
	}
	to.folder, err = d.folderFor(ctx, s, at, spec.Project)
	return to, err
}

// newConfig returns the identity and the memory of a new VM.
func newConfig(ref hcp.ProviderRef, spec drivers.Spec, disks int) *types.VirtualMachineConfigSpec {
	keys := append(markerKeys(spec.VM, spec.Project, disks), showsSerials(), installationOption(spec.Installation, spec.VM))
	return &types.VirtualMachineConfigSpec{InstanceUuid: ref.ID, MemoryMB: int64(spec.MemoryMiB), Annotation: notes(spec.VM), ExtraConfig: keys}
}

// cloneOf is the whole request: place, identity and sizes.
func (d *Driver) cloneOf(ctx context.Context, t *template, ref hcp.ProviderRef, spec drivers.Spec) (*types.CloneVM_Task, error) {
	to, err := d.destinationOf(ctx, t, spec)
	if err != nil {
		return nil, err
	}
	config := newConfig(ref, spec, len(disksOf(t.Config.Hardware.Device)))
	setVCPUs(config, t.Config, spec.VCPUs)
	where := types.VirtualMachineRelocateSpec{Pool: &to.pool, Datastore: &to.datastore.Self, Host: to.host}
	clone := types.VirtualMachineCloneSpec{Location: where, Config: config}
	d.replaceTPM(&clone, t, spec.VM)
	return &types.CloneVM_Task{This: t.Self, Folder: to.folder, Name: spec.Name, Spec: clone}, nil
}

func (s *site) pool(at home, o options, zone string) (types.ManagedObjectReference, error) {
	name, key := o.pool, "resource_pool"
	if zone != "" {
		name, key = zone, "pool"
	}
	if name == "" {
		if at.compute.ResourcePool == nil {
			return types.ManagedObjectReference{}, badSite("cluster", "none of its resource pools is visible to the account")
		}
		return *at.compute.ResourcePool, nil
	}
	var names []string
	for _, p := range s.pools {
		if p.Owner == at.compute.Self {
			if names = append(names, p.Name); p.Name == name {
				return p.Self, nil
			}
		}
	}
	return types.ManagedObjectReference{}, badSite(key, "the cluster has no resource pool "+name+"; available pools: "+listed(names))
}
