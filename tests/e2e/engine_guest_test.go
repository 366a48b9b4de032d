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

func TestMySQLOnARealGuest(t *testing.T) { survivesAPowerCut(t, mysql.Engine(), mysqltest.Connect) }

func TestMongoDBOnARealGuest(t *testing.T) {
	mongodbtest.SupplyMongod(t)
	survivesAPowerCut(t, mongodb.Engine(), mongodbtest.Connect)
}

// survivesAPowerCut boots an engine's image with its minimum memory. The cut loses the page cache, which no test in namespaces can.
func survivesAPowerCut(t *testing.T, engine contract.Engine, connect membertest.Connect) {
	g := &databaseGuest{serviceHost: startServiceHost(t, engine.Name)}
	login := g.createSmallest(t, engine)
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
	ops := g.w.Ready.OpsToken
	g.hcpctl(t, ops, "cluster update local-libvirt --option cpu_model=maximum") // MongoDB needs AVX.
	g.hcpctl(t, ops, "flavor create smallest --vcpus 1 --disk-gib 10 --memory-mib", fmt.Sprint(engine.MinMemoryMiB))
	g.hcpctl(t, g.w.Ready.Token, "database create orders --subnet db --flavor smallest --members 1 --storage-gib 3 --no-backups",
		"--engine", engine.Name, "--password-file", passwordFile, "--wait-timeout", databaseGuestWithin.String())
	var database struct {
		Endpoint string
		CA       string `json:"ca_certificate"`
	}
	ok(t, g.w.P.Get("/databases/orders").Into(&database))
	login.Host, login.TLS = database.Endpoint, &tls.Config{RootCAs: x509.NewCertPool(), ServerName: database.Endpoint}
	login.TLS.RootCAs.AppendCertsFromPEM([]byte(database.CA))
	return login
}
