package services_test

import (
	"testing"
)

func TestADatabaseKeepsEveryCommitThroughItsChanges(t *testing.T) {
	t.Parallel()
	c := startCloud(t, "postgres")
	d := c.createDatabase(t, "orders", object{"no_backups": true})
	d.login.user, d.login.database = "shop", "shop"
	d.login.password = c.change(t, "POST", "/database-users", object{"name": "shop", "database": "orders"})
	c.change(t, "POST", "/logical-databases", object{"name": "shop", "database": "orders", "user": "shop"})
	w := d.startWriting(t)
	d.expectEndpoints(t)

	d.survives(t, w, "switchover", func() {
		former := d.Primary
		if d.change(t, "POST", "/switchover", object{}); d.Primary == former {
			t.Errorf("%s is still the primary", former)
		}
		d.expectEndpoints(t)
	})
	d.survives(t, w, "delete the primary on the hypervisor", func() {
		name, lost := d.Primary, d.machines()[d.Primary]
		c.hypervisor.outOfBand(t, "delete", lost)
		await(t, "the member has a new VM", func() bool { d.awaitHealthy(t); return d.machines()[name] != nil })
	})
	d.survives(t, w, "restart", func() {
		d.change(t, "PATCH", "", object{"parameters": object{"max_connections": "123"}})
		d.change(t, "POST", "/restart", nil)
		for _, m := range d.Members {
			if got := d.login.query(t, m.Address, "SHOW max_connections")[0]; got != "123" {
				t.Errorf("%s allows %s connections", m.Name, got)
			}
		}
	})
	d.survives(t, w, "resize", func() {
		d.change(t, "PATCH", "", object{"flavor": "medium", "storage_gib": 3})
		d.expectMachines(t, firstImage, 2)
	})
	d.survives(t, w, "upgrade", func() {
		c.operate(t, "PATCH", "/managed-services/postgres", object{"image": nextImage})
		d.change(t, "POST", "/upgrade", nil)
		d.expectMachines(t, nextImage, 2)
		d.expectEndpoints(t)
	})
}

// expectEndpoints checks where the endpoints lead, directly and through PgBouncer.
func (d *database) expectEndpoints(t *testing.T) {
	t.Helper()
	l := d.login
	for _, l.port = range []int{5432, 6432} {
		l.awaitTrue(t, d.Endpoint, "NOT pg_is_in_recovery()")
		l.awaitTrue(t, d.ReadEndpoint, "pg_is_in_recovery()")
	}
}

func (d *database) expectMachines(t *testing.T, image string, vcpus int) {
	t.Helper()
	hosts := map[string]bool{}
	for name, m := range d.machines() {
		if m.Image != image || m.VCPUs != vcpus || hosts[m.Host] {
			t.Errorf("%s has the image %s and %d vCPUs on %s; others are on %v", name, m.Image, m.VCPUs, m.Host, hosts)
		}
		hosts[m.Host] = true
	}
}
