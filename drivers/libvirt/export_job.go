package libvirt

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const (
	codeNoBackup = 104

	backupPoll = 100 * time.Millisecond
	// pollsPerSpaceCheck limits how often a pool is refreshed, which reads the header of each of its files.
	pollsPerSpaceCheck = 30

	// The first versions that can run a backup job.
	backupLibvirt, backupQEMU = 7_002_000, 4_002_000
	noBackupJobs              = "a host has a libvirt older than 7.2 or a QEMU older than 4.2, which cannot copy the disks of a running VM; upgrade it"
)

func hasEncrypted(copies []exportDisk) bool {
	return slices.ContainsFunc(copies, func(c exportDisk) bool { return c.source.isEncrypted() })
}

// prepareCopies creates the files of a job that copies an encrypted disk, and lets QEMU open them until relock is called.
// libvirt would give such a copy a new header, and it creates either all files of a job or none.
func (d *Driver) prepareCopies(ctx context.Context, m *machine, copies []exportDisk) (relock func(), err error) {
	if !hasEncrypted(copies) {
		return func() {}, nil
	}
	var sources []block
	for _, c := range copies {
		if err := d.createCopy(ctx, m.host, c); err != nil {
			return nil, fail(err, opVolume)
		}
		sources = append(sources, c.source)
	}
	return d.unlock(ctx, m.host, m.host, sources)
}

func (d *Driver) createCopy(ctx context.Context, h *host, c exportDisk) error {
	pool, err := d.diskPool(ctx, h, c.Pool)
	if err != nil {
		return err
	}
	if !c.source.isEncrypted() {
		_, err := renewEmpty(ctx, h, pool, path.Base(c.File), "qcow2", c.capacity)
		return err
	}
	source, err := d.encryptedLayer(ctx, h, c.source)
	if err != nil {
		return err
	}
	return createLike(ctx, source, h, pool, path.Base(c.File), c.capacity)
}

// startBackupJob starts a backup job in push mode. Unless prepareCopies has made the files, libvirt creates them, and
// deletes them if the job fails.
func startBackupJob(ctx context.Context, m *machine, r *exportRecord) error {
	copies := r.copies()
	if len(copies) == 0 {
		return nil
	}
	disks := &libvirtxml.DomainBackupPushDisks{}
	var tracked []string
	for _, c := range copies { // libvirt skips the disks that are not listed.
		target := fileSource(c.File)
		if c.source.isEncrypted() {
			target = withSecretOf(c.source.file, *target)
		}
		disk := libvirtxml.DomainBackupPushDisk{Name: c.Target, Backup: "yes",
			Driver: &libvirtxml.DomainBackupDiskDriver{Type: volumeFormat(c.File)}, Target: target}
		if c.Since != "" && !r.IsWhole {
			disk.BackupMode, disk.Incremental = "incremental", c.Since
		}
		if c.IsTracked {
			tracked = append(tracked, c.Target)
		}
		disks.Disks = append(disks.Disks, disk)
	}
	var checkpoint golibvirt.OptString
	if len(tracked) > 0 {
		checkpoint = golibvirt.OptString{checkpointXML(r.Point, tracked...)}
	}
	var flags golibvirt.DomainBackupBeginFlags
	if hasEncrypted(copies) {
		flags = golibvirt.DomainBackupBeginReuseExternal
	}
	raw, err := (&libvirtxml.DomainBackup{Push: &libvirtxml.DomainBackupPush{Disks: disks}}).Marshal()
	if err == nil {
		err = run(ctx, m.host, func(lv *golibvirt.Libvirt) error {
			// This discards the result of the previous job, which could be taken for that of the new one.
			if _, _, err := lv.DomainGetJobStats(m.dom, golibvirt.DomainJobStatsCompleted); err != nil {
				return err
			}
			return lv.DomainBackupBegin(m.dom, raw, checkpoint, flags)
		})
	}
	if isCode(err, codeUnsupported, codeOpUnsupported) {
		return errNotCopyable.WithCause(err)
	}
	return fail(err, opChange)
}

var errNotCopyable = hcp.Errorf(hcp.CodeConflict, "not_stopped", "the disks of this VM can be read only while it is stopped").WithHint("stop it first")

// backupJob is the state of an export's job. It is zero if libvirtd does not know the result, as after its restart.
type backupJob struct {
	isRunning, isComplete bool
	failure               error
}

func backupJobOf(lv *golibvirt.Libvirt, dom golibvirt.Domain, vm hcp.VMID) (backupJob, error) {
	if isRunning, err := isBackupJobRunning(lv, dom, vm); isRunning || err != nil {
		return backupJob{isRunning: isRunning}, err
	}
	kind, stats, err := lv.DomainGetJobStats(dom, golibvirt.DomainJobStatsCompleted|golibvirt.DomainJobStatsKeepCompleted)
	if err != nil || !isBackup(kind, stats) {
		return backupJob{}, err
	}
	if golibvirt.DomainJobType(kind) == golibvirt.DomainJobCompleted {
		return backupJob{isComplete: true}, nil
	}
	said := "it was canceled"
	if p := first(stats, func(p golibvirt.TypedParam) bool { return p.Field == "errmsg" }); p != nil {
		said = fmt.Sprint(p.Value.I)
	}
	cause := fmt.Errorf("the libvirt backup job of domain %s failed: %s", dom.Name, said)
	if classifyAnswer(golibvirt.Error{Message: said}, opChange).Code == hcp.CodeNoCapacity {
		return backupJob{failure: errNoExportSpace.WithCause(cause)}, nil
	}
	return backupJob{failure: hcp.Errorf(hcp.CodeConflict, "operation_failed", "the hypervisor failed to copy the disks of the VM").
		WithHint("try again, or ask the operator to check the host's storage").WithCause(cause)}, nil
}

func isBackup(kind int32, stats []golibvirt.TypedParam) bool {
	return golibvirt.DomainJobType(kind) != golibvirt.DomainJobNone &&
		golibvirt.DomainJobOperation(intParam(stats, "operation")) == golibvirt.DomainJobOperationStrBackup
}

// isBackupJobRunning ignores the jobs of other tools. The query waits for the domain's lock, which libvirtd holds until
// QEMU has closed the files of a job that has ended.
func isBackupJobRunning(lv *golibvirt.Libvirt, dom golibvirt.Domain, vm hcp.VMID) (bool, error) {
	kind, stats, err := lv.DomainGetJobStats(dom, 0)
	switch {
	case isCode(err, codeOperationInvalid): // The domain is off.
		return false, nil
	case isCode(err, codeInternal, codeOperationFailed, codeOpUnsupported): // A job is starting, or QEMU is exiting.
		return false, busy.WithCause(err)
	case err != nil || !isBackup(kind, stats):
		return false, err
	}
	raw, err := lv.DomainBackupGetXMLDesc(dom, 0)
	if isCode(err, codeNoBackup) { // It is just ending.
		return true, nil
	}
	return strings.Contains(raw, copyPrefix(vm)), err
}

// watchBackupJob returns a task that ends with the job. It cancels the job before a pool fills up, because a write
// that QEMU cannot copy first fails, and that pauses the guest.
func (d *Driver) watchBackupJob(ctx context.Context, m *machine, r *exportRecord) (drivers.Task, error) {
	task, err := d.send(ctx, m.place, "export", func(ctx context.Context, lv *golibvirt.Libvirt) error {
		defer d.exportSpace.hold(r)()
		for polls := 1; ; polls++ {
			if isRunning, err := isBackupJobRunning(lv, m.dom, m.mark.ID); err != nil || !isRunning {
				return err
			}
			if polls%pollsPerSpaceCheck == 0 {
				if err := d.abortIfPoolIsFull(ctx, m, r); err != nil {
					return err
				}
			}
			if !waited(d.done, backupPoll) {
				return &errLink{sent: true, err: d.done.Err()}
			}
		}
	})
	return task, fail(err, opChange)
}

func (d *Driver) abortIfPoolIsFull(ctx context.Context, m *machine, r *exportRecord) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	for pool := range r.space() {
		// A pool that is busy is measured the next time.
		if free, reserve, err := d.freeSpace(ctx, m.host, pool); err == nil && free < reserve/2 {
			if err := abortBackupJob(ctx, m.place, m.mark.ID); err != nil {
				return err
			}
			return errNoExportSpace.WithCause(fmt.Errorf("pool %s on host %s had only %d MiB left, so the copy was canceled", pool, m.host.name, free>>20))
		}
	}
	return nil
}

// abortBackupJob cancels the export's job if it is running, and waits for its end.
func abortBackupJob(ctx context.Context, p *place, vm hcp.VMID) error {
	for {
		isRunning, err := call(ctx, p.host, func(lv *golibvirt.Libvirt) (bool, error) { return isBackupJobRunning(lv, p.dom, vm) })
		if err != nil || !isRunning {
			return fail(err, opChange)
		}
		// libvirt refuses if the job has ended meanwhile, which the next round finds out.
		if err = run(ctx, p.host, func(lv *golibvirt.Libvirt) error { return lv.DomainAbortJob(p.dom) }); err != nil && libvirtCode(err) == 0 {
			return fail(err, opChange)
		}
		if !waited(ctx, backupPoll) {
			return busy.WithCause(errors.Join(fmt.Errorf("the backup job of domain %s has not ended yet", p.dom.Name), err))
		}
	}
}

// deleteCopies removes the VM's copies from a pool. The pool learns of them, and of their removal by QEMU, only by a refresh.
func deleteCopies(ctx context.Context, h *host, name string, vm hcp.VMID) error {
	pool, err := call(ctx, h, func(lv *golibvirt.Libvirt) (golibvirt.StoragePool, error) { return lv.StoragePoolLookupByName(name) })
	if isCode(err, codeNoPool) {
		return nil
	}
	if err == nil {
		err = refreshPool(ctx, h, pool)
	}
	if isCode(err, codeOperationInvalid) {
		return drivers.StorageOffline(name, h.name, err)
	}
	var vols []golibvirt.StorageVol
	if err == nil {
		vols, err = listCopies(ctx, h, name)
	}
	for _, vol := range vols {
		if err == nil && strings.HasPrefix(vol.Name, copyPrefix(vm)) {
			err = deleteVolume(ctx, h, name, vol)
		}
	}
	return fail(err, opDelete)
}

// deleteOrphanedCopies searches the last host of a VM whose definition, and with it the record, was removed by hand.
func (d *Driver) deleteOrphanedCopies(ctx context.Context, ref hcp.ProviderRef, vm hcp.VMID) error {
	i := slices.IndexFunc(d.hosts, func(h *host) bool { return h.name == ref.Host })
	if i < 0 {
		return nil
	}
	pools, err := d.poolsToSearch(ctx, d.hosts[i])
	for _, pool := range pools {
		if err == nil {
			err = deleteCopies(ctx, d.hosts[i], pool.Name, vm)
		}
	}
	return fail(err, opDelete)
}
