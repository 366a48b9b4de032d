// Package patroni runs the recipe in deploy/patroni on loopback: three servers, each with Debian's etcd, Patroni and
// PostgreSQL. Only ports, paths and the watchdog's driver differ from what operators install. The watchdog is a file
// that never resets a server, so a frozen primary can thaw and still believe that it is one.
//
// Start reading at Start.
package patroni

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/tests/harness"
)

// Bound guards each wait for Patroni against a hang.
const Bound = 3 * time.Minute

// Cluster is three servers.
type Cluster struct {
	Servers []*Server

	t     testing.TB
	dir   string
	user  account
	ports map[string]string // by the port of the recipe
}

// Start returns a healthy cluster with the role hcp. It ends with the test. The caller must be a package directly below tests.
func Start(t testing.TB) *Cluster {
	t.Helper()
	harness.NeedTool(t, "patroni", "--version")
	harness.NeedTool(t, "etcd", "--version")
	harness.NeedTool(t, "openssl", "version")
	harness.NeedTool(t, pgCtl, "--version")
	c := &Cluster{t: t, user: serverAccount(t), ports: map[string]string{}}
	var err error
	c.dir, err = os.MkdirTemp("", "hcp-patroni-") // The servers' user cannot enter t.TempDir.
	check(t, err)
	t.Cleanup(c.close)
	for _, port := range []string{"5432", "8008", "2379", "2380"} {
		_, c.ports[port], err = net.SplitHostPort(harness.FreePort(t))
		check(t, err)
	}
	arguments := []string{filepath.Join(c.dir, "recipe")}
	subnet := fmt.Sprintf("127.%d.%d.", 1+rand.IntN(250), rand.IntN(250))
	for i := 1; i <= 3; i++ {
		name := fmt.Sprint("db-", i)
		s := &Server{Name: name, cluster: c, ip: fmt.Sprint(subnet, i), dir: filepath.Join(arguments[0], name)}
		c.Servers, arguments = append(c.Servers, s), append(arguments, s.ip)
	}
	if out, err := exec.Command("../../deploy/patroni/configure.sh", arguments...).CombinedOutput(); err != nil {
		t.Fatalf("configure.sh: %v\n%s", err, out)
	}
	for _, s := range c.Servers {
		s.localize()
	}
	c.user.own(t, c.dir)
	for _, s := range c.Servers {
		s.Start()
	}
	c.exec("create role hcp login password '" + password + "'")
	return c
}

const password = "test-password"

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// CreateDatabase creates a database that the role hcp owns.
func (c *Cluster) CreateDatabase(name string) { c.exec("create database " + name + " owner hcp") }

func (c *Cluster) exec(statement string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), Bound)
	defer cancel()
	conn, err := pgx.Connect(ctx, c.AwaitHealthy().Primary.superuserURL())
	check(c.t, err)
	defer func() { _ = conn.Close(ctx) }()
	_, err = conn.Exec(ctx, statement)
	check(c.t, err)
}

// URL is the store URL of the manual, with the servers in the given order.
func (c *Cluster) URL(database string, order ...*Server) string {
	var hosts []string
	for _, s := range order {
		hosts = append(hosts, s.address())
	}
	return fmt.Sprintf("postgres://hcp:%s@%s/%s?target_session_attrs=read-write&sslmode=verify-full&sslrootcert=%s",
		password, strings.Join(hosts, ","), database, filepath.Join(c.dir, "recipe", "ca.crt"))
}

func (c *Cluster) close() {
	for _, s := range c.Servers {
		s.shutDown()
		if c.t.Failed() {
			log, _ := os.ReadFile(filepath.Join(s.dir, "patroni.log")) // It may not have started.
			c.t.Logf("Patroni on %s said last:\n%s", s.Name, log[max(0, len(log)-6000):])
		}
	}
	if err := os.RemoveAll(c.dir); err != nil {
		c.t.Error(err)
	}
}
