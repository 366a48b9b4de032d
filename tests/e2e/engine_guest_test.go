package e2e

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/databases/mongodb"
	mongodbtest "github.com/lotuscloud/hcp/internal/services/databases/mongodb/guest/enginetest"
	"github.com/lotuscloud/hcp/internal/services/databases/mysql"
	mysqltest "github.com/lotuscloud/hcp/internal/services/databases/mysql/guest/enginetest"
	"github.com/lotuscloud/hcp/tests/harness"
)

const createOnSmallest = "--subnet db --flavor smallest --members 1 --storage-gib 3 --no-backups --wait-timeout 15m"

func TestMySQLOnARealGuest(t *testing.T) {
	g := startEngineHost(t, mysql.Engine())
	g.survivesAPowerCut(t, g.createSmallest(t, mysql.Engine()), mysqltest.Connect)
}

func TestMongoDBOnARealGuest(t *testing.T) {
	mongodbtest.SupplyMongod(t)
	g := startEngineHost(t, mongodb.Engine())
	_, _, stderr := hcpctlAs(t, g.w, g.w.Ready.Token, strings.Fields("database create old --engine mongodb "+createOnSmallest)...)
	if !strings.Contains(stderr, "needs a CPU with AVX") {
		t.Fatalf("on QEMU's default CPU, the create says: %s", stderr)
	}
	g.hcpctl(t, g.w.Ready.OpsToken, "cluster update local-libvirt --option cpu_model=maximum")
	g.survivesAPowerCut(t, g.createSmallest(t, mongodb.Engine()), mongodbtest.Connect)
}

// startEngineHost has a flavor with the engine's minimum memory.
func startEngineHost(t *testing.T, engine contract.Engine) *databaseGuest {
	g := &databaseGuest{serviceHost: startServiceHost(t, engine.Name)}
	g.hcpctl(t, g.w.Ready.OpsToken, "flavor create smallest --vcpus 1 --disk-gib 10 --memory-mib", fmt.Sprint(engine.MinMemoryMiB))
	return g
}

// survivesAPowerCut loses the guest's page cache, which no test in namespaces can.
func (g *databaseGuest) survivesAPowerCut(t *testing.T, login membertest.Login, connect membertest.Connect) {
	session := func(what string, work func(membertest.Client, context.Context) error) {
		t.Helper()
		harness.Eventually(t, databaseGuestWithin, what, func() string {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			c, err := connect(ctx, login)
			if err == nil {
				defer c.Close()
				err = work(c, ctx)
			}
			if err == nil {
				return ""
			}
			harness.Pause(time.Second) // Attempts take CPU from the guest.
			return err.Error()
		})
	}
	session("the ledger exists", membertest.Client.Prepare)
	t.Logf("the agent has %.1f MiB", float64(g.metric(t, "agent_rss_bytes"))/(1<<20))

	domain, last := g.host.Virsh(t, "list", "--name"), 0
	g.w.Kill()
	session("a commit is acknowledged", func(c membertest.Client, ctx context.Context) error {
		last++
		return c.Insert(ctx, last)
	})
	g.host.Virsh(t, "destroy", domain)
	g.host.Virsh(t, "start", domain)
	session("the database is back", func(c membertest.Client, ctx context.Context) error {
		rows, err := c.Rows(ctx)
		if err == nil && !slices.Contains(rows, last) {
			t.Errorf("the rows are %v, but %d was acknowledged", rows, last)
		}
		return err
	})
	g.w.Restart()
}

func (g *databaseGuest) createSmallest(t *testing.T, engine contract.Engine) membertest.Login {
	login := membertest.Login{User: contract.Admin, Password: rand.Text(), Dial: g.client.Dial}
	passwordFile := filepath.Join(t.TempDir(), "password")
	ok(t, os.WriteFile(passwordFile, []byte(login.Password), 0o600))
	g.hcpctl(t, g.w.Ready.Token, "database create orders "+createOnSmallest, "--engine", engine.Name, "--password-file", passwordFile)
	var database struct {
		Endpoint string
		CA       string `json:"ca_certificate"`
	}
	ok(t, g.w.P.Get("/databases/orders").Into(&database))
	login.Host, login.TLS = database.Endpoint, &tls.Config{RootCAs: x509.NewCertPool(), ServerName: database.Endpoint}
	login.TLS.RootCAs.AppendCertsFromPEM([]byte(database.CA))
	return login
}
