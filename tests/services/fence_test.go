package services_test

import (
	"testing"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func TestAPrimaryOnAnUnreachableHostIsFencedAndReplaced(t *testing.T) {
	t.Parallel()
	c := startCloud(t, "postgres")
	d := c.createDatabase(t, "orders", object{"no_backups": true})
	w, name, old := d.startWriting(t), d.Primary, d.machines()[d.Primary]

	d.survives(t, w, "replace the primary while its VM runs out of reach", func() {
		must(t, c.hypervisor.Host(t.Context(), simapi.HostRequest{Name: old.Host, Down: new(true)}))
		reconnect := cutFromAll(t, d, old)
		await(t, "HCP has lost the host, and knows the new primary", func() bool {
			var vm struct{ Power string }
			must(t, c.Ops.Get("/v1/ops/vms/"+old.Marker).Into(&vm))
			must(t, c.P.Get(d.path).Into(&d.status))
			return vm.Power == "unknown" && d.Primary != name
		})
		d.change(t, "POST", "/replace", object{"member": name, "new_volume": true})
		reconnect()
	})
	d.survives(t, w, "replace another member beside the old VM", func() {
		d.change(t, "POST", "/replace", object{"member": d.Primary})
		d.expectEndpoints(t)
		await(t, "the old VM is a replica, or its agent has fenced it", func() bool {
			inRecovery, err := d.login.try(t.Context(), old.Addresses[1], "SELECT pg_is_in_recovery()")
			if err == nil {
				return inRecovery[0] == "t"
			}
			// The agent acts if Patroni demotes too slowly, and Patroni cannot start again without etcd.
			return old.do("exec", "sh", "-c", "journalctl --unit=hcp-agent | grep 'killing PostgreSQL'") == nil
		})
		d.login.awaitTrue(t, d.Endpoint, "count(*) = 2 FROM pg_stat_replication")
	})
	must(t, c.hypervisor.Host(t.Context(), simapi.HostRequest{Name: old.Host, Down: new(false)}))
	await(t, "the old VM is deleted", func() bool { return c.hypervisor.machineAt(old.Addresses[1]) == nil })
}
