package services_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	mongodb "github.com/lotuscloud/hcp/internal/services/databases/mongodb/guest/enginetest"
	mysql "github.com/lotuscloud/hcp/internal/services/databases/mysql/guest/enginetest"
)

func TestMongoDBKeepsEveryCommitThroughItsChanges(t *testing.T) {
	mongodb.SupplyMongod(t)
	keepsEveryCommit(t, "mongodb", mongodb.Connect)
}

func TestMySQLKeepsEveryCommitThroughItsChanges(t *testing.T) {
	keepsEveryCommit(t, "mysql", mysql.Connect)
}

// ledger is a client's log of the commits that a database has acknowledged.
type ledger struct {
	connect      membertest.Connect
	acknowledged []int
	last         int
}

// in repeats work in new sessions at the endpoint until it succeeds.
func (l *ledger) in(t *testing.T, d *database, work func(membertest.Client, context.Context) error) {
	t.Helper()
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: d.Endpoint}
	config.RootCAs.AppendCertsFromPEM([]byte(d.CA))
	as := membertest.Login{Host: d.Endpoint, User: d.login.user, Password: d.login.password, TLS: config, Dial: d.login.dial}
	await(t, "a session succeeds", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		c, err := l.connect(ctx, as)
		if err != nil {
			return false
		}
		defer c.Close()
		return work(c, ctx) == nil
	})
}

// check requires every acknowledged row, and adds another.
func (l *ledger) check(t *testing.T, d *database) {
	t.Helper()
	l.in(t, d, func(c membertest.Client, ctx context.Context) error {
		rows, err := c.Rows(ctx)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(l.acknowledged, func(n int) bool { return !slices.Contains(rows, n) }) {
			t.Fatalf("%s has the rows %v, but has acknowledged %v", d.path, rows, l.acknowledged)
		}
		l.last++
		return c.Insert(ctx, l.last)
	})
	l.acknowledged = append(l.acknowledged, l.last)
}

func keepsEveryCommit(t *testing.T, engine string, connect membertest.Connect) {
	c, l := startCloud(t, engine), &ledger{connect: connect}
	c.useGateway(t, cephtest.Start(t).Gateway(t))
	for name, vcpus := range map[string]int{"db-1": 1, "db-2": 2} {
		c.operate(t, "POST", "/flavors", object{"name": name, "vcpus": vcpus, "memory_mib": 2048, "disk_gib": 10})
	}
	d := c.createDatabase(t, "orders", object{"engine": engine, "flavor": "db-1"})
	l.in(t, d, membertest.Client.Prepare)
	l.check(t, d)

	former := d.Primary
	if d.change(t, "POST", "/switchover", object{}); d.Primary == former {
		t.Errorf("%s is still the primary", former)
	}
	l.check(t, d)

	name, lost := d.Primary, d.machines()[d.Primary]
	c.hypervisor.outOfBand(t, "delete", lost)
	await(t, "the member has a new VM", func() bool { d.awaitHealthy(t); return d.machines()[name] != nil })
	l.check(t, d)

	d.login.password = "a password of the owner's"
	d.change(t, "PATCH", "", object{"flavor": "db-2", "storage_gib": 3, "password": d.login.password})
	d.expectMachines(t, firstImage, 2)
	l.check(t, d)
	d.change(t, "POST", "/restart", nil)
	d.change(t, "POST", "/verify", nil)
	l.check(t, d)

	c.change(t, "DELETE", d.path, nil)
	l.check(t, c.createDatabase(t, "copy", object{"engine": engine, "flavor": "db-1", "members": 1, "restore_from": d.Archive}))
}
