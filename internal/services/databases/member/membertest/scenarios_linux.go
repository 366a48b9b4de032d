package membertest

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"slices"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func read(c Client, ctx context.Context) error { //nolint:revive // As takes the methods of Client too.
	_, err := c.Rows(ctx)
	return err
}

// WantRefused requires that a login cannot read the ledger.
func (g *Group) WantRefused(l Login) {
	g.T.Helper()
	if g.As(l, read) == nil {
		g.T.Errorf("%s can read with the password %q", l.User, l.Password)
	}
}

// Logins checks passwords, TLS, and that a removed user loses an open session.
func Logins(g *Group) {
	g.WantRefused(Login{Password: "another password"})
	plain := g.Login(Login{})
	plain.TLS = nil
	ctx, cancel := context.WithTimeout(g.T.Context(), callLimit)
	defer cancel()
	if c, err := g.connect(ctx, plain); err == nil && read(c, ctx) == nil {
		g.T.Error("a client without TLS can read")
	}

	g.Config.Users["alice"] = g.Verifier(Password)
	g.Config.Databases[contract.DefaultDatabase] = contract.Database{Owner: "alice"}
	g.Apply()
	session, err := g.connect(g.T.Context(), g.Login(Login{User: "alice"}))
	Must(g.T, err)
	defer session.Close()
	Must(g.T, g.Insert(session, g.T.Context()))

	g.Config.Users["alice"] = g.Verifier("a second password")
	g.Apply()
	g.WantRefused(Login{User: "alice"})
	Must(g.T, g.As(Login{User: "alice", Password: "a second password"}, read))

	delete(g.Config.Users, "alice")
	g.Config.Databases[contract.DefaultDatabase] = contract.Database{Owner: contract.Admin}
	g.Apply()
	g.WantRefused(Login{User: "alice", Password: "a second password"})
	g.Eventually("the end of a removed user's session", func() bool { return read(session, g.T.Context()) != nil })
}

// Closing checks that a database that is about to be deleted takes no commit, also in an open session.
func Closing(g *Group) {
	session, err := g.connect(g.T.Context(), g.Login(Login{}))
	Must(g.T, err)
	defer session.Close()
	g.Config.IsClosed = true
	g.Apply()
	ctx, cancel := context.WithTimeout(g.T.Context(), callLimit)
	defer cancel()
	if g.Insert(session, ctx) == nil || g.As(Login{}, g.Insert) == nil {
		g.T.Error("a closed database has taken a commit")
	}
	g.Config.IsClosed = false
	g.Apply()
}

// Renewal gives every member a new certificate, which clients must then see.
func Renewal(g *Group) {
	for _, m := range g.Members {
		g.Renew(m)
	}
	g.Apply()
	for _, m := range g.Members {
		renewed, _ := pem.Decode([]byte(m.Document.TLS.Certificate))
		login := g.Login(Login{Host: m.Address})
		login.TLS.VerifyConnection = func(s tls.ConnectionState) error {
			if !bytes.Equal(s.PeerCertificates[0].Raw, renewed.Bytes) {
				return errors.New("the server has its old certificate")
			}
			return nil
		}
		g.Eventually("the new certificate of "+m.Name, func() bool {
			c, err := g.connect(g.T.Context(), login)
			if err != nil {
				return false
			}
			defer c.Close()
			return read(c, g.T.Context()) == nil
		})
	}
}

// Restarts restarts each member's server.
func Restarts(g *Group) {
	for _, m := range g.Members {
		g.Do(contract.TaskRestart, m.Name)
	}
}

// Switchover moves the primary under load, and checks the read endpoint.
func Switchover(g *Group) {
	_, replicas := g.Primary()
	target := replicas[1]
	g.UnderLoad(func(progress func()) {
		progress()
		g.Do(contract.TaskSwitchover, target.Name)
		g.Await(target.Name, "that it leads", func(r protocol.Report) bool { return r.IsLeader })
		progress()
	})
	g.Eventually("a replica at the read endpoint", func() bool { return g.Holder(agenttest.ReadAddress) != target })
	last := slices.Max(g.Acknowledged)
	g.Eventually("the last commit at the read endpoint", func() bool { return slices.Contains(g.Rows(agenttest.ReadAddress), last) })
	if g.As(Login{Host: agenttest.ReadAddress}, g.Insert) == nil {
		g.T.Error("a replica has taken a commit")
	}
}

// TenKills powers off the primary under load while hcpd is down, and starts it again once writes have resumed.
func TenKills(g *Group) {
	g.IsDown.Store(true)
	g.UnderLoad(func(progress func()) {
		for range 10 {
			progress()
			primary, _ := g.Primary()
			primary.Run("power-off")
			progress()
			primary.Run("start")
			g.awaitCopy(primary)
		}
	})
	g.IsDown.Store(false)
	g.Apply()
}

// awaitCopy waits, without reports, until a member serves what the primary has now.
func (g *Group) awaitCopy(m *Member) {
	g.T.Helper()
	last := slices.Max(g.Rows(agenttest.PrimaryAddress))
	g.Eventually(m.Name+" to catch up", func() bool { return slices.Contains(g.Rows(m.Address), last) })
}

// Partition cuts the primary off under load, so that it has commits that no other member gets.
func Partition(g *Group) {
	primary, _ := g.Primary()
	g.UnderLoad(func(progress func()) {
		progress()
		g.Run("ip", "link", "set", primary.TenantLink, "down")
		progress()
		g.Await(primary.Name, "that it no longer leads", func(r protocol.Report) bool { return !r.IsLeader && !r.IsReady })
		g.Run("ip", "link", "set", primary.TenantLink, "up")
		g.awaitCopy(primary)
	})
	g.Apply()
}

// LostMember replaces the primary with a member that has an empty volume, and then makes that the primary.
func LostMember(g *Group) {
	lost, replicas := g.Primary()
	g.Replace(lost, g.NewVolume("4G"))
	g.Await(replicas[0].Name, "the loss", func(r protocol.Report) bool { return slices.Contains(r.Unreachable, lost.Name) })
	g.Write()
	g.Apply()
	g.Do(contract.TaskSwitchover, lost.Name)
	g.Await(lost.Name, "that it leads", func(r protocol.Report) bool { return r.IsLeader && r.IsReady })
}

// NewVMs gives each member a new VM and address for its volume, as a resize does.
func NewVMs(g *Group) {
	for _, m := range g.Members {
		g.Replace(m, m.Volume)
		g.Apply()
	}
}

// EmptyVolume checks that a single member never serves an empty database in place of its own.
func EmptyVolume(g *Group) {
	m := g.Members[0]
	own := m.Volume
	g.Replace(m, g.NewVolume("4G"))
	g.Send(m)
	g.AwaitCondition(m, "no_data", true)
	if r := g.Report(m.Name); r.IsReady || r.IsLeader {
		g.T.Errorf("a member without data reports %+v", r)
	}
	g.Replace(m, own)
	g.Apply()
}

// FullVolume checks that writes are refused before the volume is full, and resume when it has grown.
func FullVolume(g *Group) {
	primary, _ := g.Primary()
	const fill = `fallocate -l $(($(df --output=avail -k /srv/data | tail -1) - 300000))K /srv/data/ballast`
	primary.Run("exec", "sh", "-c", fill)
	g.AwaitCondition(primary, "disk_full", true)
	g.Eventually("writes to be refused", func() bool { return g.As(Login{}, g.Insert) != nil })
	Must(g.T, g.As(Login{}, read))
	primary.Run("grow", primary.Document.VolumeSerial, "6G")
	g.AwaitCondition(primary, "disk_full", false)
	primary.Run("exec", "rm", "/srv/data/ballast")
}
