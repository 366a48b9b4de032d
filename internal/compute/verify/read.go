package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func readChecks() []check {
	return []check{
		{"probe", (*lab).probe},
		{"settings", (*lab).checkSettings},
		{"transport", (*lab).checkTransport},
		{"inventory", (*lab).takeInventory},
		{"read_vm", (*lab).readVM},
		{"statistics", (*lab).readStatistics},
		{"list_volumes", (*lab).listVolumes},
		{"list_gpus", (*lab).listGPUs},
	}
}

// findings returns an error with the faults, or nil if there are none.
func findings(faults []string) error {
	if len(faults) == 0 {
		return nil
	}
	return errors.New(strings.Join(faults, "; "))
}

func unread(names []string, err error) error {
	if err == nil && len(names) > 0 {
		return fmt.Errorf("these could not be read: %s", strings.Join(names, ", "))
	}
	return err
}

// probe fails for anything that degrades the cluster.
func (l *lab) probe(ctx context.Context) error {
	info, err := l.Driver.Probe(ctx)
	if err != nil {
		l.broken = "the probe failed"
		return err
	}
	l.info = info
	l.update(func(p *Progress) { p.Version = info.Version })
	faults := info.Warnings
	for _, h := range info.Hosts {
		if !h.Reachable {
			faults = append(faults, fmt.Sprintf("host %s: %s", h.Name, cmp.Or(h.Message, "unreachable")))
		}
	}
	l.note = fmt.Sprintf("hosts: %d", len(info.Hosts))
	return findings(faults)
}

// checkSettings repeats the checks of the registration, such as those of the account's privileges.
func (l *lab) checkSettings(ctx context.Context) error {
	checker, is := drivers.As[drivers.Checker](l.Driver)
	if !is {
		return skipped("the driver has no settings to check")
	}
	return checker.Check(ctx)
}

func (l *lab) checkTransport(ctx context.Context) error {
	tester, is := drivers.As[drivers.TransportTester](l.Driver)
	if !is {
		return skipped("the driver uses the hypervisor's own protocol")
	}
	began := l.Clock.Mono()
	bytes, err := tester.TestTransport(ctx)
	l.moved, l.moving = bytes, l.Clock.Mono()-began
	return err
}

func (l *lab) takeInventory(ctx context.Context) error {
	count := 0
	err := unread(l.Driver.Inventory(ctx, func(o drivers.Observation) error {
		if count++; o.VM != "" && !o.Locked && o.Installation != installation {
			l.sample = o
		}
		return nil
	}))
	l.note = fmt.Sprintf("VMs: %d", count)
	return err
}

// readVM makes every read about one VM that exists anyway.
func (l *lab) readVM(ctx context.Context) error {
	if l.sample.VM == "" {
		return skipped("the cluster has no VM of HCP")
	}
	err := l.readAllOf(ctx, l.sample.VM, l.sample.Ref)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return skipped("the VM was deleted while it was read")
	}
	return err
}

func (l *lab) readAllOf(ctx context.Context, id hcp.VMID, ref hcp.ProviderRef) error {
	_, err := l.Driver.Get(ctx, ref)
	if err == nil {
		_, err = l.Driver.Find(ctx, id)
	}
	if d, has := capable[drivers.Adopter](l, hcp.CapAdopt); has && err == nil {
		_, err = d.Describe(ctx, ref)
	}
	if d, has := capable[drivers.Snapshotter](l, hcp.CapSnapshot); has && err == nil {
		_, err = d.Snapshots(ctx, ref)
	}
	if d, has := capable[drivers.DiskManager](l, hcp.CapDisks); has && err == nil {
		_, err = d.Volumes(drivers.WithVolumeRecords(ctx, nil), id, ref)
	}
	if d, has := capable[drivers.DiskReader](l, hcp.CapDiskExport); has && err == nil {
		_, err = d.Hardware(ctx, id, ref)
	}
	if d, has := capable[drivers.NICManager](l, hcp.CapNICs); has && err == nil {
		_, err = d.NICs(ctx, id, ref)
	}
	if d, has := capable[drivers.Grower](l, hcp.CapGrowLive); has && err == nil {
		_, err = d.GrowthLimits(ctx, id, ref)
	}
	return err
}

func (l *lab) readStatistics(ctx context.Context) error {
	reader, is := drivers.As[drivers.StatsReader](l.Driver)
	if !is {
		return skipped("the driver reports no statistics")
	}
	return reader.Stats(ctx, func(drivers.Stats) error { return nil })
}

func (l *lab) listVolumes(ctx context.Context) error {
	lister, is := drivers.As[drivers.VolumeLister](l.Driver)
	if !is {
		return skipped("the driver cannot search for volumes")
	}
	_, names, err := lister.ListVolumes(ctx, func(string, string) bool { return true })
	return unread(names, err)
}

func (l *lab) listGPUs(ctx context.Context) error {
	lister, has := capable[drivers.GPULister](l, hcp.CapGPU)
	if !has {
		return l.lacks(hcp.CapGPU)
	}
	gpus, err := lister.GPUs(ctx)
	l.note = fmt.Sprintf("GPUs: %d", len(gpus))
	return err
}
