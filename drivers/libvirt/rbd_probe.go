package libvirt

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// rbdSurvey is what a probe found out about one RBD pool.
type rbdSurvey struct {
	hostErrs       []error // Why each host's definition cannot be used.
	cephErr        error
	capacity, free uint64
}

func (d *Driver) surveyRBDPool(ctx context.Context, hosts []*host, name string) (s rbdSurvey) {
	pools := make([]*rbdPool, len(hosts))
	s.hostErrs = each(hosts, func(i int, h *host) (err error) {
		pools[i], err = d.rbdPoolOn(ctx, h, name)
		return err
	})
	if i := slices.Index(s.hostErrs, nil); i >= 0 {
		if _, s.cephErr = pools[i].List(ctx); s.cephErr == nil { // Space asks only the monitors.
			s.capacity, s.free, s.cephErr = pools[i].Space(ctx)
		}
	}
	return s
}

// surveyRBD adds the RBD pools to the surveys of the hosts that responded, and returns the warnings about them.
func (d *Driver) surveyRBD(ctx context.Context, found []survey, errs []error) (warnings []string) {
	if d.isProbeOnly {
		return nil
	}
	var hosts []*host
	var surveys []*survey
	for i, h := range d.hosts {
		if errs[i] == nil {
			hosts, surveys = append(hosts, h), append(surveys, &found[i])
		}
	}
	pools := make([]rbdSurvey, len(d.opts.rbdPools))
	var wg sync.WaitGroup
	for i, name := range d.opts.rbdPools {
		wg.Go(func() { pools[i] = d.surveyRBDPool(ctx, hosts, name) })
	}
	wg.Wait()
	for i, name := range d.opts.rbdPools {
		pool := pools[i]
		if pool.cephErr != nil {
			warnings = append(warnings, fmt.Sprintf("Storage pool %s is offline: %v.", name, rootCause(pool.cephErr)))
		} else if pool.capacity > 0 && pool.free == 0 {
			warnings = append(warnings, fmt.Sprintf("Storage pool %s is full, so the writes of its VMs are blocked.", name))
		}
		for j, s := range surveys {
			err := pool.hostErrs[j]
			if err != nil {
				warnings = append(warnings, fmt.Sprintf("Storage pool %s on host %s cannot be used: %v.", name, s.host, rootCause(err)))
			} else {
				err = pool.cephErr
			}
			if name != d.opts.pool {
				continue
			}
			if s.poolErr = err; err == nil {
				s.size.capacity.DiskGiB, s.size.free.DiskGiB = int64(pool.capacity>>30), int64(pool.free>>30)
			}
		}
	}
	return warnings
}

// describeRBD corrects what the probe assumes for file pools.
func (d *Driver) describeRBD(info *hcp.ClusterInfo) {
	if len(d.opts.rbdPools) > 0 {
		info.Capabilities[hcp.CapCopyAttachedVolumes] = hcp.CapabilityState{Supported: true}
	}
	if !d.isRBDPool(d.opts.pool) {
		return
	}
	info.ImageFormats = []hcp.ImageFormat{hcp.FormatRaw}
	info.Capabilities[hcp.CapMigrateDisk] = hcp.CapabilityState{
		Reason: "boot disks are on Ceph RBD, and HCP migrates disks only between file pools"}
	info.Capabilities[hcp.CapSnapshot] = hcp.CapabilityState{Reason: "libvirt cannot snapshot a VM whose disks are on Ceph RBD; snapshot its volumes instead"}
	info.Capacity.DiskGiB = 0 // All hosts show the same pool.
	for _, h := range info.Hosts {
		info.Capacity.DiskGiB = max(info.Capacity.DiskGiB, h.Capacity.DiskGiB)
	}
}
