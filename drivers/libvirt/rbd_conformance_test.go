package libvirt_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/drivertest"
)

func TestDriverKeepsTheContractOnRBD(t *testing.T) {
	ceph, cutter := newCephLab(t), newRBDCutter(t)
	env := conformanceEnv(t, ceph.importRaw(t), onCeph)
	commands := map[drivertest.Call]string{drivertest.CallGrow: " resize ", drivertest.CallGrowVolume: " resize ",
		drivertest.CallCreateVolume: " rename ", drivertest.CallCopyVolume: " rename "}
	orRBD := func(when string, cutLibvirt func(testing.TB, drivertest.Call)) func(testing.TB, drivertest.Call) {
		return func(t testing.TB, call drivertest.Call) {
			if command, is := commands[call]; is {
				cutter.cut(t, when, command)
			} else {
				cutLibvirt(t, call)
			}
		}
	}
	env.Hooks.CutBefore, env.Hooks.CutAfter = orRBD("before", env.Hooks.CutBefore), orRBD("after", env.Hooks.CutAfter)
	env.Hooks.RebootHost = func(t testing.TB, ref hcp.ProviderRef) {
		p, two := hosts(t)
		if ref.Host == conformanceNames[1] {
			p = two
		}
		p.reboot(t)
		ceph.Join(t, peers.dir, p.name)
	}
	// The libvirt pool is not started, so virsh finds no storage to remove.
	env.Hooks.DeleteKeepingVolumes, env.Hooks.DeleteWithVolumes = env.Hooks.DeleteWithVolumes, nil
	env.Hooks.Secrets = append(env.Hooks.Secrets, ceph.Monitor, ceph.key, "vms/")
	drivertest.Run(t, env)
	if left := ceph.leftovers(t); len(left) > 0 {
		t.Errorf("the pool still has %q", left)
	}
}
