package libvirt

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/internal/hoststats"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

var _ drivers.StatsReader = (*Driver)(nil)

const (
	allStats = golibvirt.DomainStatsCPUTotal | golibvirt.DomainStatsBalloon | golibvirt.DomainStatsInterface | golibvirt.DomainStatsBlock
	// Without the flag for backing chains, libvirt reports each disk once.
	statsFlags = golibvirt.ConnectGetAllDomainsStatsRunning | golibvirt.ConnectGetAllDomainsStatsNowait

	statsTimeout  = 10 * time.Second // How long Stats waits for the QEMU processes of a host.
	maxStatsCalls = 2                // How many libvirtd workers those processes can block.

	balloonPeriod = 10 // Seconds between a guest's memory reports.
	balloonMaxAge = 2 * time.Minute
)

// Stats reads all hosts at once.
func (d *Driver) Stats(ctx context.Context, yield func(drivers.Stats) error) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	samples := make([][]drivers.Stats, len(d.hosts))
	errs := each(d.hosts, func(i int, h *host) (err error) {
		samples[i], err = d.hostStats(ctx, h)
		faultlog.Warn(d.log, err, "failed to read VM metrics", "host", h.name)
		return err
	})
	if !slices.Contains(errs, nil) {
		return fail(errs[0], opRead)
	}
	return hoststats.Yield(samples, yield)
}

func (d *Driver) hostStats(ctx context.Context, h *host) ([]drivers.Stats, error) {
	records, err := d.statsRecords(ctx, h)
	if err != nil {
		return nil, err
	}
	var samples []drivers.Stats
	for _, rec := range records {
		f, isCached := h.facts.get(rec.Dom.UUID)
		if !isCached || d.now().Sub(f.at) >= watchedFor {
			f.mark, err = readMarker(ctx, h, rec.Dom) // Unlike factsOf, this never waits for a busy domain.
			if err != nil && !isAnswer(err) {
				return nil, err
			}
		}
		if f.mark.ID != "" {
			s := parseStats(rec, d.now())
			s.Ref, s.VM = hcp.ProviderRef{ID: formatUUID(rec.Dom.UUID), Host: h.name}, f.mark.ID
			samples = append(samples, s)
		}
	}
	return samples, nil
}

// statsRecords reads the running domains. NOWAIT skips a domain that another call has locked, but a call that takes
// the lock waits for a hung QEMU forever, and keeps a libvirtd worker even if its client disconnects. Such calls are
// therefore limited and left to finish, and the billed network counters, which need no QEMU, are then read alone.
func (d *Driver) statsRecords(ctx context.Context, h *host) ([]golibvirt.DomainStatsRecord, error) {
	read := func(ctx context.Context, l *link, types golibvirt.DomainStatsTypes) ([]golibvirt.DomainStatsRecord, error) {
		return on(ctx, l, func(lv *golibvirt.Libvirt) ([]golibvirt.DomainStatsRecord, error) {
			return lv.ConnectGetAllDomainStats(nil, uint32(types), uint32(statsFlags))
		})
	}
	brief, cancel := context.WithTimeout(ctx, min(statsTimeout, d.timeout/2))
	defer cancel()
	select {
	case h.statsCalls <- struct{}{}:
		var records []golibvirt.DomainStatsRecord
		done := make(chan error, 1)
		go func() {
			var err error
			records, err = read(d.done, h.stats, allStats)
			<-h.statsCalls
			done <- err
		}()
		select {
		case err := <-done:
			return records, err
		case <-brief.Done():
		}
	default:
	}
	return read(ctx, h.control, golibvirt.DomainStatsInterface)
}

// statsFields are the typed parameters of one domain, by name.
type statsFields map[string]any

func parseStats(rec golibvirt.DomainStatsRecord, now time.Time) drivers.Stats {
	f := make(statsFields, len(rec.Params))
	for _, p := range rec.Params {
		f[p.Field] = p.Value.I
	}
	s := drivers.Stats{
		// Each QEMU process gets a new domain ID, which survives a restart of libvirtd. The host's boot is left out
		// because it cannot always be read, and a Run that changed without a reset would bill the traffic twice.
		Run:           strconv.Itoa(int(rec.Dom.ID)),
		MemoryBytes:   f.memoryBytes(now),
		DiskReadBytes: f.sum("block", "rd.bytes"), DiskWrittenBytes: f.sum("block", "wr.bytes"),
	}
	if nanoseconds, ok := f["cpu.time"].(uint64); ok {
		s.CPUSeconds.Total = new(float64(nanoseconds) / 1e9)
	}
	if f.hasEveryNIC() { // libvirt has already swapped a tap device's counters to the guest's point of view.
		s.NetworkReceivedBytes, s.NetworkSentBytes = f.sum("net", "rx.bytes"), f.sum("net", "tx.bytes")
	}
	return s
}

// sum adds a counter over the devices of a group that have it.
func (f statsFields) sum(group, counter string) (flow drivers.Flow) {
	count, _ := f[group+".count"].(uint32)
	var total float64
	for i := range count {
		if n, ok := f[fmt.Sprintf("%s.%d.%s", group, i, counter)].(uint64); ok {
			total += float64(n)
			flow.Total = &total
		}
	}
	return flow
}

// hasEveryNIC reports whether libvirt could read each NIC that has a host device. A partial sum would look like a reset.
func (f statsFields) hasEveryNIC() bool {
	count, _ := f["net.count"].(uint32)
	for i := range count {
		if f[fmt.Sprintf("net.%d.name", i)] != nil && f[fmt.Sprintf("net.%d.rx.bytes", i)] == nil {
			return false
		}
	}
	return true
}

// memoryBytes prefers the guest's own report to the resident size of QEMU. A domain without a statistics period
// keeps the report from its boot, so the age matters. libvirt's "available" is the guest's total, and sizes are in KiB.
func (f statsFields) memoryBytes(now time.Time) *int64 {
	total, _ := f["balloon.available"].(uint64)
	usable, isReported := f["balloon.usable"].(uint64)
	updated, _ := f["balloon.last-update"].(uint64)
	if isReported && usable <= total && now.Sub(time.Unix(int64(updated), 0)).Abs() < balloonMaxAge {
		return new(int64(total-usable) << 10)
	}
	resident, _ := f["balloon.rss"].(uint64)
	size, _ := f["balloon.current"].(uint64)
	if resident == 0 || size == 0 {
		return nil
	}
	return new(int64(min(resident, size)) << 10)
}
