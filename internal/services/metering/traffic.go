package metering

import (
	"context"
	"maps"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

const (
	trafficInterval = 5 * time.Minute
	trafficTimeout  = 10 * time.Second
	// trafficGrace is how long the end of a period waits for a reading in progress. It is below maxSilence, so that
	// the wait is not taken for an outage.
	trafficGrace = 2 * time.Minute
)

// Reading is one sample of a VM's traffic counters.
type Reading struct {
	VM hcp.VMID
	// Run changes when the counters restart from zero. It is empty if the hypervisor does not tell.
	Run string
	At  time.Time
	// Totals lacks what the hypervisor does not count.
	Totals map[hcp.Meter]int64
}

// counters are the last reading of a VM. Before the first, At is when its metering began.
type counters struct {
	Run    string              `json:"run,omitempty"`
	At     time.Time           `json:"at"`
	Totals map[hcp.Meter]int64 `json:"totals,omitempty"`
}

func zeroTotals() map[hcp.Meter]int64 {
	return map[hcp.Meter]int64{hcp.MeterNetworkReceivedBytes: 0, hcp.MeterNetworkSentBytes: 0}
}

// count adds the traffic since the last reading to the open interval. If that amount is in doubt, it adds nothing:
// a total that fell in the same run may be what remains after the removal of a NIC, which was counted before.
func (a *account) count(r Reading) {
	last := a.Traffic
	if a.Power == "" || !r.At.After(last.At) {
		return
	}
	totals, counts := map[hcp.Meter]int64{}, map[hcp.Meter]int64{}
	if r.Run != last.Run && r.Run != "" && last.Run != "" {
		maps.Copy(totals, zeroTotals())
	} else {
		maps.Copy(totals, last.Totals)
	}
	maps.Copy(counts, a.open.Counts)
	for meter, total := range r.Totals {
		previous, has := totals[meter]
		if !has {
			previous = total
		}
		counts[meter] += max(total-previous, 0)
		totals[meter] = total
	}
	if r.Run != last.Run || !maps.Equal(totals, last.Totals) || !maps.Equal(counts, a.open.Counts) {
		a.Traffic, a.open.Counts, a.isChanged = counters{r.Run, r.At, totals}, counts, true
	}
}

func (m *Meter) isReadingTraffic() bool { return len(m.readings) > 0 || m.trafficAfter != "" }

// awaitsTraffic reports whether a sweep has not begun and may still wait for the traffic of its intervals.
func (s sweep) awaitsTraffic(now time.Time, period time.Duration) bool {
	return !s.End && s.After == "" && now.Sub(s.At) < min(trafficGrace, period/2)
}

// readTraffic fetches the readings if they are due. One is due at the end of each period, before its intervals are
// closed. It reads one cluster at a time, so that neither its memory nor its duration grows with the fleet.
func (m *Meter) readTraffic(ctx context.Context, now time.Time) {
	if m.Traffic == nil || len(m.readings) > 0 {
		return
	}
	if m.trafficAfter == "" {
		slot := later(now.Truncate(trafficInterval), now.Truncate(m.Period))
		if m.cursor.Open == 0 || slot.Equal(m.trafficSlot) {
			return
		}
		m.trafficSlot = slot
	}
	ctx, cancel := context.WithTimeout(ctx, trafficTimeout)
	defer cancel()
	var err error
	m.readings = nil
	m.trafficAfter, err = m.Traffic(ctx, m.trafficAfter, func(r Reading) { m.readings = append(m.readings, r) })
	faultlog.Warn(m.Log, err, "failed to read the traffic counters of some VMs; the next reading includes their traffic", "cluster", m.trafficAfter)
}

// countTraffic applies the next page of readings.
func (m *Meter) countTraffic(ctx context.Context) error {
	page := m.readings[:min(len(m.readings), pageSize)]
	resources := make([]string, len(page))
	for i, r := range page {
		resources[i] = string(r.VM)
	}
	l, err := m.ledgerOf(ctx, resources)
	if err != nil {
		return err
	}
	page = limitLabelBytes(page, func(r Reading) map[string]string { return l.accounts[string(r.VM)].open.Labels })
	for _, r := range page {
		l.accounts[string(r.VM)].count(r)
	}
	if err := m.save(ctx, m.cursor, l); err != nil {
		return err
	}
	m.readings = m.readings[len(page):]
	return nil
}
