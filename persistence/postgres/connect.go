package postgres

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// How long anything may take. A frozen process must not hold its locks: the server
// ends a transaction whose client is silent for idleLimit. Nobody waits longer than
// lockLimit for a lock, so that nobody waits long for a lock that is held longer.
const (
	idleLimit      = 1500 * time.Millisecond
	lockLimit      = 4 * time.Second
	statementLimit = 5 * time.Second
	readLimit      = 20 * time.Second // verifying all books is one read
	groupLimit     = 6 * time.Second  // of a group until its COMMIT
	commitLimit    = 10 * time.Second // of a COMMIT; then its outcome is unknown
	dialLimit      = time.Second
	startLimit     = 10 * time.Second // of the first connection, at Open
	memberLimit    = time.Second
	lookupLimit    = 500 * time.Millisecond // of reads that share a round trip; then each runs alone
	peerLimit      = 5 * time.Second        // a silent peer is a dead one
)

// parse reads the URL. Its error never shows the password.
func parse(raw string) (*pgx.ConnConfig, error) {
	wrong := func(message string) error {
		return hcp.Errorf(hcp.CodeInvalidRequest, "bad_store_url", "the database URL is not valid: %s", message).
			WithHint("use the form postgres://user:password@host:5432/database?sslmode=verify-full")
	}
	if !strings.HasPrefix(raw, "postgres://") && !strings.HasPrefix(raw, "postgresql://") {
		return nil, wrong("it does not begin with postgres://")
	}
	if _, err := url.Parse(raw); err != nil {
		return nil, wrong("it cannot be parsed; percent-encode special characters in the password")
	}
	cfg, err := pgx.ParseConfig(raw)
	if err != nil {
		reason := "it contains an unknown or invalid setting"
		if pc, ok := errors.AsType[*pgconn.ParseConfigError](err); ok && pc.Unwrap() != nil && !strings.Contains(pc.Unwrap().Error(), "://") {
			reason = pc.Unwrap().Error()
		}
		return nil, wrong(reason)
	}
	if cfg.Database == "" {
		return nil, wrong("it has no database name")
	}
	cfg.ConnectTimeout = startLimit
	keepAlive := net.KeepAliveConfig{Enable: true, Idle: peerLimit, Interval: time.Second, Count: 3}
	dialer := &net.Dialer{Timeout: dialLimit, KeepAliveConfig: keepAlive, Control: userTimeout}
	cfg.DialFunc = dialTwice(dialer.DialContext)
	if cfg.RuntimeParams["application_name"] == "" {
		cfg.RuntimeParams["application_name"] = "hcpd"
	}
	return cfg, nil
}

// withLimits is for every connection but the first one of Open. The limits hold in
// the server, so that they also hold for a client that is frozen or gone.
func withLimits(cfg *pgx.ConnConfig, statement time.Duration) *pgx.ConnConfig {
	c := cfg.Copy()
	c.ConnectTimeout = 2 * dialLimit
	millis := func(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
	set := c.RuntimeParams
	set["idle_in_transaction_session_timeout"] = millis(idleLimit)
	set["lock_timeout"] = millis(lockLimit)
	set["statement_timeout"] = millis(statement)
	set["default_transaction_isolation"] = "read committed"
	set["tcp_keepalives_idle"] = "5"
	set["tcp_keepalives_interval"] = "1"
	set["tcp_keepalives_count"] = "3"
	set["tcp_user_timeout"] = millis(peerLimit)
	// A prepared statement keeps the plan that was made while its table was small, until the table is analyzed.
	set["enable_seqscan"] = "off"
	set["random_page_cost"] = "1.1" // With the default, a page of a list may be sorted instead of read in index order.
	set["jit"] = "off"              // The cost of a disabled scan would trigger it.
	return setAfterConnect(c)
}

func withSetting(cfg *pgx.ConnConfig, name, value string) *pgx.ConnConfig {
	c := cfg.Copy()
	c.RuntimeParams[name] = value
	return c
}

// place names server and database for a message, without user or password.
func place(cfg *pgx.ConnConfig) string {
	host := net.JoinHostPort(cfg.Host, strconv.Itoa(int(cfg.Port)))
	if strings.HasPrefix(cfg.Host, "/") {
		host = cfg.Host
	}
	return fmt.Sprintf("the PostgreSQL database %s at %s", cfg.Database, host)
}

// discard throws a connection away at once: pgx would see it off in its own time.
func discard(c *pgx.Conn) {
	if c == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	raw := c.PgConn().Conn()
	_ = c.Close(ctx)
	_ = raw.Close()
}

// startError says what is wrong with the way to PostgreSQL, in an operator's words.
func startError(cfg *pgx.ConnConfig, err error) error {
	where := place(cfg)
	var lookup *net.DNSError
	switch state := stateOf(err); {
	case isOurs(err):
		return err
	case state == codeBadPassword, state == codeBadAuth:
		return unavailable("store_auth_failed", fmt.Sprintf("authentication failed for user %s on %s", cfg.User, where), withoutConfig(err)).
			WithHint("check the user and password in --store (or HCP_STORE), and the server's pg_hba.conf")
	case state == codeNoDatabase:
		return unavailable("store_no_database", fmt.Sprintf("%s does not exist", where), withoutConfig(err)).
			WithHint(fmt.Sprintf("create it: createdb --encoding UTF8 --owner %s %s", cfg.User, cfg.Database))
	case state == codeNoRights:
		return unavailable("store_forbidden", fmt.Sprintf("the role %s does not have permission to create tables in %s", cfg.User, where), withoutConfig(err)).
			WithHint(fmt.Sprintf("make it the owner: alter database %s owner to %s", cfg.Database, cfg.User))
	case state == codeStartingUp:
		return unavailable("store_starting", fmt.Sprintf("%s is starting up or shutting down", where), withoutConfig(err)).WithHint("try again in a few seconds")
	case state == codeTooMany, state == codeReadOnly, state == codeDiskFull:
		return engineError(withoutConfig(err))
	case state == codePooler:
		refusal, _ := errors.AsType[*pgconn.PgError](err)
		return unavailable("store_unavailable", fmt.Sprintf("%s refused the connection: %s", where, refusal.Message), withoutConfig(err)).
			WithHint("behind PgBouncer, check its log, its database and user lists, and the password in --store")
	case errors.Is(err, errStandby):
		message := fmt.Sprintf("no server of the PostgreSQL database %s is a reachable primary", cfg.Database)
		return unavailable("store_read_only", message, withoutConfig(err)).
			WithHint("list every server in --store, and wait for the failover or promote a standby")
	case errors.As(err, &lookup):
		return unavailable("store_unreachable", fmt.Sprintf("the host name of %s cannot be resolved", where), withoutConfig(err)).WithHint("check the host in --store and your DNS configuration")
	case lost(err), errors.Is(err, context.DeadlineExceeded):
		return unavailable("store_unreachable", fmt.Sprintf("%s is unreachable", where), withoutConfig(err)).
			WithHint("check the host and port in --store, that PostgreSQL is listening there, and the firewall; for TLS, check sslmode")
	}
	return unavailable("store_unavailable", fmt.Sprintf("%s cannot be used", where), withoutConfig(err)).WithHint("see the cause")
}

// withoutConfig keeps an error's words and leaves out the configuration that pgx
// ties to it: the password is in there.
func withoutConfig(err error) error {
	ce, ok := errors.AsType[*pgconn.ConnectError](err)
	if !ok {
		return err
	}
	return &connectError{text: ce.Error(), err: ce.Unwrap()}
}

type connectError struct {
	text string
	err  error
}

func (e *connectError) Error() string { return e.text }
func (e *connectError) Unwrap() error { return e.err }
