// Package guest is the role of hcp-agent on the members of a MySQL database. It configures MySQL, Vitess and etcd, whose units are
// in ../../image/mysql. It must not choose the primary, which is vtorc's job. Start reading at engine.Configure and engine.Inspect.
package guest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/databases/etcd"
	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/databases/mysql"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

// The files of the image know these too.
const (
	account member.Account = "vitess"

	serverUnit, tabletUnit, gateUnit, failoverUnit = "hcp-mysql", "hcp-vttablet", "hcp-vtgate", "hcp-vtorc"
	snapshotUnit, etcdUnit                         = "hcp-mysql-snapshot", "hcp-etcd"

	imageDir                 = "/usr/lib/hcp-mysql"
	tmpDir, snapshotDir      = member.HomeDir + "/tmp", member.SnapshotDir
	serverSocket, gateSocket = "/run/mysqld/mysql.sock", "/run/vtgate/vtgate.sock"
	serverPort, peerUser     = "3307", "vt_repl"
	tabletPort               = "16100"
	cell, etcdAddress        = "hcp", "127.0.0.1:2378"
	tabletHealthURL          = "http://127.0.0.1:15100/healthz"
	tabletQueryURL           = "http://127.0.0.1:15100/debug/health"
	failoverHealthURL        = "http://127.0.0.1:15200/debug/liveness"
	gateHealthURL            = "http://127.0.0.1:15000/debug/health"
)

type engine struct {
	dial   agent.Dial
	clk    clock.Clock
	log    *slog.Logger
	chores *member.Chores
	db     *sql.DB
	local  *http.Client // for etcd and Vitess on loopback

	serverMu, gateMu sync.Mutex              // Each admits one that starts or stops the unit.
	hasStaleSessions bool                    // only Reconcile uses it
	blockingSince    map[int64]time.Duration // only endBlockers uses it
	reprieves        reprieves               // only reviewLosses uses it

	mu   sync.Mutex
	view view
}

// New returns the role, which does nothing until its first document.
func New(dial agent.Dial, clk clock.Clock, log *slog.Logger) agent.Role {
	e := &engine{
		dial: dial, clk: clk, log: log, reprieves: reprieves{},
		chores: member.NewChores(clk, log),
		db:     open("unix", serverSocket, "root", withoutTimeLimit),
		local:  &http.Client{Transport: &http.Transport{DialContext: dial}},
	}
	journal := &member.Journal{
		Units:    []string{serverUnit, gateUnit},
		Literals: regexp.MustCompile(`(?i)(IDENTIFIED|PASSWORD)\b[^'\n]*'.*`),
	}
	return member.New(member.Options{
		Engine: e, Contract: mysql.Engine(), Account: account, Journal: journal, Dial: dial, Clock: clk, Log: log,
	})
}

func (e *engine) update(change func(*view)) view {
	e.mu.Lock()
	defer e.mu.Unlock()
	change(&e.view)
	return e.view
}

func (e *engine) current() view { return e.update(func(*view) {}) }

func inProgress(reason, message string) error {
	return agent.Fault{Reason: reason, Message: message, IsInProgress: true}
}

// Configure leaves an empty volume to Inspect, which also handles one that is emptied later.
func (e *engine) Configure(ctx context.Context, s *member.Spec) error {
	if err := writeFiles(s); err != nil {
		return err
	}
	e.update(func(v *view) { v.spec = s })
	if err := e.startEtcd(ctx, s); err != nil {
		return err
	}
	if err := e.createKeyspace(ctx, s); err != nil {
		return err
	}
	if err := e.startServer(ctx); err != nil {
		return err
	}
	if err := e.db.PingContext(ctx); err != nil {
		return inProgress("starting", "MySQL is starting")
	}
	return errors.Join(e.setParameters(ctx, s), e.loadCertificate(ctx, s), e.tendGate(ctx))
}

func (e *engine) startEtcd(ctx context.Context, s *member.Spec) error {
	client := &http.Client{Transport: &http.Transport{DialContext: e.dial, TLSClientConfig: s.ClientTLS}}
	defer client.CloseIdleConnections()
	return etcd.Server{
		Client: etcd.Client{HTTP: client}, Document: s.Document, MayInitialize: s.MayInitialize,
		Dir: member.HomeDir + "/etcd", EnvironmentFile: member.ConfigDir + "/etcd.env", Account: account,
	}.Start(ctx)
}

// createKeyspace starts without semi-synchronous commits, because the replicas can only be copied from a primary.
func (e *engine) createKeyspace(ctx context.Context, s *member.Spec) error {
	t, err := e.readTopology(ctx)
	switch {
	case err != nil || t.durability == "" && !s.IsFounder():
		return inProgress("waiting_for_members", "the member is waiting for the others")
	case t.durability != "":
		return nil
	case !t.hasCell:
		if err := control(ctx, "AddCellInfo", "--root=/vitess/"+cell, "--server-address="+etcdAddress, cell); err != nil {
			return err
		}
	}
	return control(ctx, "CreateKeyspace", "--durability-policy="+asynchronous, "app")
}

func (e *engine) startServer(ctx context.Context) error {
	e.serverMu.Lock()
	defer e.serverMu.Unlock()
	if member.IsAbsent(member.DataDir) {
		return inProgress("copying", "the member is waiting for its data")
	}
	return member.Systemctl(ctx, "start", serverUnit, failoverUnit)
}

// Restart includes vttablet, which systemd binds to the server.
func (e *engine) Restart(ctx context.Context) error {
	e.serverMu.Lock()
	defer e.serverMu.Unlock()
	if member.IsAbsent(member.DataDir) {
		return nil // The server starts once it has its copy.
	}
	return member.Systemctl(ctx, "restart", serverUnit)
}

func (e *engine) SwitchOver(ctx context.Context, s *member.Spec, target string) error {
	if e.current().topology.ranks[target] <= 0 {
		return fmt.Errorf("member %q is not a replica that has caught up; choose another, or try again later", target)
	}
	err := control(ctx, "PlannedReparentShard", "--new-primary="+tabletAlias(target), "--expected-primary="+tabletAlias(s.Member), "app/0")
	if err != nil {
		return fmt.Errorf("a switchover needs all members; try again when they are ready: %w", err)
	}
	return nil
}

func (*engine) Drop(context.Context, string) error {
	return errors.New("a MySQL database has no other logical database than app")
}

// control runs a command of Vitess, which needs no vtctld for that.
func control(ctx context.Context, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	_, err := account.Run(ctx, append([]string{
		"/opt/vitess/bin/vtctldclient", "--server=internal", "--log-level=error", "--log-format=text",
		"--topo-implementation=etcd2", "--topo-global-server-address=" + etcdAddress, "--topo-global-root=/vitess/global",
		"--tablet-manager-grpc-ca=" + member.CAFile,
		"--tablet-manager-grpc-cert=" + member.IdentityFile, "--tablet-manager-grpc-key=" + member.IdentityFile,
	}, args...)...)
	if output := member.OutputOf(err); output != "" {
		return errors.New(output[strings.LastIndex(output, "\n")+1:])
	}
	return err
}
