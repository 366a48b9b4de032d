package e2e

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

// databaseGuestWithin allows for Debian and Patroni under emulation on a busy machine.
const databaseGuestWithin = 15 * time.Minute

// databaseGuest is a database with one member on a real libvirt host, and a client on its subnet.
type databaseGuest struct {
	*serviceHost
	uri string
}

// The steps share one guest, and each builds on the ones before it.
func TestADatabaseOnARealGuest(t *testing.T) {
	testenv.NeedTools(t, "psql")
	g := &databaseGuest{serviceHost: startServiceHost(t, "postgres")}
	ca := filepath.Join(t.TempDir(), "ca.pem")
	_ = t.Run("AnswersAQuery", func(t *testing.T) { g.create(t, ca) }) &&
		t.Run("GrowsItsDisk", g.grow) &&
		t.Run("SurvivesAPowerCutWithoutTheServer", g.powerCut) &&
		t.Run("ObeysThePowerButton", g.powerButton)
}

func (g *databaseGuest) create(t *testing.T, ca string) {
	password, passwordFile := rand.Text(), filepath.Join(t.TempDir(), "password")
	ok(t, os.WriteFile(passwordFile, []byte(password), 0o600))
	g.hcpctl(t, g.w.Ready.Token, "database create orders --engine postgres --subnet db --flavor small --members 1 --storage-gib 1",
		"--no-backups", "--password-file", passwordFile, "--wait-timeout", databaseGuestWithin.String())
	var database struct {
		Endpoint string
		CA       string `json:"ca_certificate"`
	}
	ok(t, g.w.P.Get("/databases/orders").Into(&database))
	ok(t, os.WriteFile(ca, []byte(database.CA), 0o600))
	g.uri = fmt.Sprintf("postgresql://admin:%s@%s/app?connect_timeout=60&sslmode=verify-full&sslrootcert=%s", password, database.Endpoint, ca)
	g.await(t, "select current_user", "admin")
	if got := g.query("create table orders as select 1 as n"); got != "SELECT 1" {
		t.Fatal(got)
	}
}

func (g *databaseGuest) grow(t *testing.T) {
	g.hcpctl(t, g.w.Ready.Token, "database update orders --storage-gib 2")
	harness.Eventually(t, guestWithin, "the file system has grown", func() string {
		if size := g.metric(t, "disk_bytes"); size < 1900<<20 {
			return fmt.Sprint(size, " bytes")
		}
		return ""
	})
	rss := float64(g.metric(t, "agent_rss_bytes")) / (1 << 20)
	t.Logf("the agent has %.1f MiB", rss)
	if rss == 0 || rss >= 30 {
		t.Error("the agent is not below 30 MiB")
	}
}

// powerCut loses the guest's page cache, which no test in namespaces can.
func (g *databaseGuest) powerCut(t *testing.T) {
	domain := g.host.Virsh(t, "list", "--name")
	g.w.Kill()
	if got := g.query("insert into orders values (2)"); got != "INSERT 0 1" {
		t.Fatal(got)
	}
	g.host.Virsh(t, "destroy", domain)
	g.host.Virsh(t, "start", domain)
	g.await(t, "select sum(n) from orders", "3")
	g.w.Restart()
	// The agent still has the key that hcpd knows.
	g.hcpctl(t, g.w.Ready.Token, "database-user create shop --database orders")
}

func (g *databaseGuest) powerButton(t *testing.T) {
	g.host.Virsh(t, "shutdown", "--mode", "acpi", g.host.Virsh(t, "list", "--name"))
	harness.Eventually(t, guestWithin, "the guest is off", func() string { return g.host.Virsh(t, "list", "--name") })
}

func (g *databaseGuest) await(t *testing.T, sql, want string) {
	t.Helper()
	harness.Eventually(t, databaseGuestWithin, sql+" gives "+want, func() string {
		if got := g.query(sql); got != want {
			harness.Pause(time.Second) // Attempts take CPU from the guest.
			return "got " + got
		}
		return ""
	})
}

// query returns what psql prints, which includes its errors.
func (g *databaseGuest) query(sql string) string {
	var output strings.Builder
	psql := exec.Command("psql", "--no-psqlrc", "--tuples-only", "--command", sql, g.uri)
	psql.Env, psql.Stdout, psql.Stderr = harness.CleanEnv(), &output, &output
	if err := g.client.In(psql.Run); err != nil {
		output.WriteString(err.Error())
	}
	return strings.TrimSpace(output.String())
}

func (g *databaseGuest) metric(t *testing.T, name string) int64 {
	var read struct {
		Metrics []struct {
			Name  string
			Value int64
		}
	}
	ok(t, g.w.P.Get("/databases/orders/metrics").Into(&read))
	for _, m := range read.Metrics {
		if m.Name == name {
			return m.Value
		}
	}
	return 0
}
