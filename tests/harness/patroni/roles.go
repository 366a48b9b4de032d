package patroni

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/tests/harness"
)

// Roles are the servers of a healthy cluster. Only Synchronous can succeed Primary.
type Roles struct{ Primary, Synchronous, Other *Server }

func (s *Server) patronictl(arguments ...string) ([]byte, error) {
	return s.command("patronictl", append([]string{"-c", filepath.Join(s.dir, "patroni.yml")}, arguments...)...).Output()
}

// AwaitHealthy waits until both standbys stream from the primary, and etcd names one as synchronous.
func (c *Cluster) AwaitHealthy() (roles Roles) {
	c.t.Helper()
	c.poll("Patroni has a primary and two standbys", func() string {
		// Patroni reads from one etcd member, and one that was frozen still has the former roles.
		for i, s := range c.Servers {
			seen, err := s.roles()
			if err != nil {
				return err.Error()
			}
			if i > 0 && seen != roles {
				return s.Name + " reports other roles than " + c.Servers[0].Name
			}
			roles = seen
		}
		return ""
	})
	roles.Primary.await("streams to two standbys", `select count(*) = 2 from pg_stat_replication where state = 'streaming'`)
	return roles
}

// roles returns this server's view of the cluster, or an error unless that is healthy.
func (s *Server) roles() (Roles, error) {
	members, err := s.members()
	if err != nil {
		return Roles{}, err
	}
	all, byRole := s.cluster.Servers, map[string]*Server{}
	for _, m := range members {
		if m.State == "running" {
			byRole[m.Role] = all[slices.IndexFunc(all, func(s *Server) bool { return s.Name == m.Name })]
		}
	}
	roles := Roles{Primary: byRole["leader"], Synchronous: byRole["sync_standby"], Other: byRole["replica"]}
	if roles.Primary == nil || roles.Synchronous == nil || roles.Other == nil {
		return roles, fmt.Errorf("%s reports %v", s.Name, members)
	}
	return roles, nil
}

// poll is harness.Eventually at a rate that leaves Patroni time for its work.
func (c *Cluster) poll(what string, ok func() string) {
	c.t.Helper()
	harness.Eventually(c.t, Bound, what, func() string {
		why := ok()
		if why != "" {
			harness.Pause(250 * time.Millisecond)
		}
		return why
	})
}

// members reads the cluster from the REST API, which costs far less than a start of patronictl.
func (s *Server) members() ([]member, error) {
	pair, err := tls.LoadX509KeyPair(filepath.Join(s.dir, "member.crt"), filepath.Join(s.dir, "member.key"))
	if err != nil {
		return nil, err
	}
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM([]byte(s.read("ca.crt")))
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	res, err := client.Get("https://" + net.JoinHostPort(s.ip, s.cluster.ports["8008"]) + "/cluster")
	if err != nil {
		return nil, err
	}
	defer func() { _ = res.Body.Close() }()
	var cluster struct{ Members []member }
	err = json.NewDecoder(res.Body).Decode(&cluster)
	return cluster.Members, err
}

type member struct{ Name, Role, State string }

// AwaitPromotion waits until the server has left recovery.
func (s *Server) AwaitPromotion() {
	s.cluster.t.Helper()
	s.await("is promoted", `select not pg_is_in_recovery()`)
}

// AwaitStandby waits until the server has the synchronous standby that it needs to commit.
func (s *Server) AwaitStandby() {
	s.cluster.t.Helper()
	s.await("can commit", `select exists (select from pg_stat_replication where sync_state in ('sync', 'quorum'))`)
}

// query reads one value as the superuser.
func (s *Server) query(query string, value any) {
	t := s.cluster.t
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Bound)
	defer cancel()
	conn, err := pgx.Connect(ctx, s.superuserURL())
	check(t, err)
	defer func() { _ = conn.Close(ctx) }()
	check(t, conn.QueryRow(ctx, query).Scan(value))
}

// await repeats a query until it returns true. It keeps its connection, so that it takes little CPU time from a failover.
func (s *Server) await(what, query string) {
	t := s.cluster.t
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Bound)
	defer cancel()
	var conn *pgx.Conn
	harness.Eventually(t, Bound, s.Name+" "+what, func() string {
		var err error
		if conn == nil || conn.IsClosed() {
			conn, err = pgx.Connect(ctx, s.superuserURL())
			if err != nil {
				return err.Error()
			}
		}
		var isTrue bool
		if err := conn.QueryRow(ctx, query).Scan(&isTrue); err != nil || !isTrue {
			return fmt.Sprint(isTrue, err)
		}
		return ""
	})
	_ = conn.Close(ctx)
}
