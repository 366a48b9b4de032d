package provider

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// N1: only a proven reboot of the host on which a VM ran may explain why it is off.
func TestNextRun(t *testing.T) {
	t.Parallel()
	boot := func(d time.Duration) hcp.HostBoot {
		return hcp.HostBoot{At: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).Add(d)}
	}
	seen := func(power hcp.Power, host string, b hcp.HostBoot) drivers.Observation {
		return drivers.Observation{Power: power, Ref: hcp.ProviderRef{Host: host}, HostBoot: b}
	}
	on := func(d time.Duration) drivers.Observation { return seen(hcp.PowerRunning, "a", boot(d)) }
	off := func(d time.Duration) drivers.Observation { return seen(hcp.PowerStopped, "a", boot(d)) }
	byHost, underHA := off(0), off(time.Hour)
	byHost.StoppedByHost, underHA.HAManaged = true, true
	noBoot, ioError := seen(hcp.PowerStopped, "a", hcp.HostBoot{}), seen(hcp.PowerPaused, "a", boot(0))
	ioError.IOError = true
	for name, c := range map[string]struct {
		then        []drivers.Observation
		interrupted bool
	}{
		"power loss":                   {[]drivers.Observation{off(time.Hour)}, true},
		"unknown during the reboot":    {[]drivers.Observation{seen(hcp.PowerUnknown, "a", hcp.HostBoot{}), off(time.Hour)}, true},
		"host shutdown, not yet back":  {[]drivers.Observation{byHost, byHost}, false},
		"host shutdown, then boot":     {[]drivers.Observation{byHost, off(time.Hour)}, true},
		"guest shutdown":               {[]drivers.Observation{off(5 * time.Second)}, false},
		"guest shutdown, then reboot":  {[]drivers.Observation{off(0), off(time.Hour)}, false},
		"clock set back":               {[]drivers.Observation{off(-time.Hour)}, false},
		"boot unknown":                 {[]drivers.Observation{noBoot}, false},
		"boot unknown, then later":     {[]drivers.Observation{noBoot, off(time.Hour)}, true},
		"boot unknown, then the same":  {[]drivers.Observation{noBoot, off(0), off(time.Hour)}, false},
		"I/O error, then reboot":       {[]drivers.Observation{ioError, off(time.Hour)}, true},
		"I/O error, then stopped":      {[]drivers.Observation{ioError, off(0), off(time.Hour)}, false},
		"off on another host":          {[]drivers.Observation{seen(hcp.PowerStopped, "b", boot(time.Hour))}, false},
		"migrated, then reboot":        {[]drivers.Observation{seen(hcp.PowerRunning, "b", boot(0)), seen(hcp.PowerStopped, "b", boot(time.Hour))}, true},
		"autostart, then guest stops":  {[]drivers.Observation{on(time.Hour), off(time.Hour)}, false},
		"paused before the reboot":     {[]drivers.Observation{seen(hcp.PowerPaused, "a", boot(0)), off(time.Hour)}, false},
		"hypervisor high availability": {[]drivers.Observation{underHA}, false},
	} {
		run := NextRun(hcp.LastRun{}, on(0))
		for _, o := range c.then {
			run = NextRun(run, o)
		}
		if run.Interrupted != c.interrupted {
			t.Errorf("%s: %+v", name, run)
		}
	}
	if first := NextRun(hcp.LastRun{}, on(0)); NextRun(first, on(3*time.Second)) != first || NextRun(first, on(-3*time.Second)) != first {
		t.Error("jitter in the boot time changes the stored value")
	}
}
