package hyperv

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var (
	errCannotMigrate = hcp.Errorf(hcp.CodeConflict, drivers.ReasonCannotMigrate, "the VM cannot be migrated to that host")
	errNoDelegation  = errCannotMigrate.WithHint("ask the operator to set up Kerberos constrained delegation between the hosts")
)

func cannotMigrate(format string, a ...any) error {
	return errCannotMigrate.WithCause(fmt.Errorf(format, a...))
}

// migrationProblem says why a standalone host cannot take part in a migration, or is empty.
func (f hostFacts) migrationProblem() string {
	switch {
	case f.IsClusterNode:
	case !f.MigrationEnabled:
		return "live migration is disabled; run Enable-VMMigration"
	case f.MigrationAuth != "Kerberos":
		return "live migration uses CredSSP, which does not work remotely; run Set-VMHost -VirtualMachineMigrationAuthenticationType Kerberos"
	}
	return ""
}

// lacked returns the capabilities that the hosts do not have. A host that is down may have them.
func (s survey) lacked() map[hcp.Capability]string {
	able := slices.DeleteFunc(slices.Clone(s), func(r result[hostFacts]) bool {
		return r.err == nil && r.value.isServing() && r.value.migrationProblem() != ""
	})
	lacked := map[hcp.Capability]string{}
	if len(able) < 2 {
		lacked[hcp.CapMigrate] = "it needs a failover cluster, or two hosts with live migration and Kerberos authentication enabled"
	}
	if !slices.ContainsFunc(s, func(r result[hostFacts]) bool { return r.err == nil && r.value.IsClusterNode }) {
		lacked[hcp.CapHA] = noFailoverCluster
	}
	return lacked
}

// CheckMigration cannot see whether the hosts may delegate to each other. Only the migration shows that.
func (d *Driver) CheckMigration(ctx context.Context, id hcp.VMID, ref hcp.ProviderRef, target string) error {
	v, err := d.find(ctx, id, ref)
	if err == nil && v.host.name != target {
		_, _, err = d.checkMigration(ctx, v, target)
	}
	return err
}

func (d *Driver) checkMigration(ctx context.Context, v *vm, target string) (to *host, facts hostFacts, err error) {
	if to = d.host(target); to == nil {
		return nil, facts, cannotMigrate("the endpoint does not list %s", target)
	}
	both := onEach([]*host{v.host, to}, func(h *host) (hostFacts, error) { return d.readHost(ctx, h) })
	for _, r := range both {
		switch f := r.value; {
		case r.err != nil:
			return nil, facts, r.err
		case !f.isServing():
			return nil, facts, d.fault(r.host, errNoService, fmt.Errorf("%s does not run Hyper-V", r.host.name))
		case f.storage == nil:
			return nil, facts, drivers.StorageOffline(d.opts.path, r.host.name, nil)
		case f.migrationProblem() != "":
			return nil, facts, cannotMigrate("on %s, %s", r.host.name, f.migrationProblem())
		}
	}
	facts = both[1].value
	var h hardware
	if err := d.read(ctx, v.host, "read-hardware", v.target(nil), &h); err != nil {
		return nil, facts, err
	}
	if why := cmp.Or(d.hardwareObstacle(v, h), v.migrationObstacle(facts)); why != "" {
		return nil, facts, cannotMigrate("%s (target host %s)", why, to.name)
	}
	if err = d.checkISOs(ctx, v, to); err == nil && !v.IsClustered {
		err = d.checkTargetStorage(ctx, v, to, facts.storage.FreeBytes)
	}
	return to, facts, err
}

// hardwareObstacle says which device ties the VM to its host, or is empty. A TPM that an administrator
// added may have any guardian, so Hyper-V decides about it.
func (d *Driver) hardwareObstacle(v *vm, h hardware) string {
	switch {
	case h.PCIDevices > 0:
		return "the VM has a PCI device of its host (Discrete Device Assignment)"
	case h.TPM && v.marker().hasLocalTPM && d.opts.guardian == guardianLocal:
		return "only the local guardian of the VM's host can unlock its TPM; copy the guardian's certificates to all hosts, " +
			"and set the cluster option tpm_guardian=shared"
	}
	return ""
}

// migrationObstacle says why the VM cannot run on the host, or is empty.
func (v *vm) migrationObstacle(to hostFacts) string {
	switch {
	case v.isCritical():
		return "the VM is in a critical state"
	case to.isPaused():
		return "the cluster node is paused, or has not joined its cluster"
	case to.IsClusterNode && !v.IsClustered:
		return "the VM has no cluster role; add one with hcpctl vm ha enable"
	case int64(v.VCPUs) > to.VCPUs || v.MemoryBytes > to.MemoryBytes:
		return fmt.Sprintf("the host has only %d logical processors and %d MiB", to.VCPUs, to.MemoryBytes>>20)
	}
	for _, n := range v.NICs {
		if n.Switch != "" && !to.hasSwitch(n.Switch) {
			return fmt.Sprintf("the host has no virtual switch %q", n.Switch)
		}
	}
	for _, disk := range v.Disks {
		switch {
		case v.IsClustered && disk.Path != "" && !isCommonPath(disk.Path):
			return disk.Path + " is not on shared storage"
		case !v.IsClustered && (disk.Path == "" || disk.IsShared):
			return "the disk " + disk.slotName() + " is a pass-through or shared disk"
		}
	}
	return ""
}

// isCommonPath reports whether p means the same file on every host.
func isCommonPath(p string) bool { return isSharedPath(p) || strings.HasPrefix(p, `\\`) }

// checkTargetStorage requires space for the VM's folders. The paths of disks must be free,
// because Hyper-V does not overwrite a file and HCP deletes only its own.
func (d *Driver) checkTargetStorage(ctx context.Context, v *vm, to *host, freeBytes int64) error {
	var needed int64
	for _, dir := range d.foldersOf(ctx, v) {
		files, err := d.listFiles(ctx, v.host, dir)
		if err != nil {
			return err
		}
		for _, f := range files {
			if dir == v.dir(d.opts) || d.isOwnFile(ctx, v, dir+`\`+f.Name) {
				needed += f.SizeBytes
			}
		}
	}
	if needed > freeBytes {
		return cannotMigrate("%s has %d MiB of free storage, and the VM needs %d MiB", to.name, freeBytes>>20, needed>>20)
	}
	var disks []string
	for _, disk := range v.Disks {
		if !isCommonPath(disk.Path) && !d.isOwnFile(ctx, v, disk.Path) {
			disks = append(disks, disk.Path)
		}
	}
	disks, _, err := d.withParents(ctx, v.host, disks)
	if err != nil {
		return err
	}
	for _, path := range slices.DeleteFunc(disks, isCommonPath) {
		if exists, err := d.hasFile(ctx, to, path); err != nil || exists {
			return cmp.Or(err, cannotMigrate("%s already has %s; if no VM uses that file, rename or delete it there", to.name, path))
		}
	}
	return nil
}
