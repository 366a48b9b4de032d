package guest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/databases/postgres"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// server is what PostgreSQL says about itself. It is zero while PostgreSQL is down.
type server struct {
	Version           string
	PrimaryTimeline   int // 0 on a replica
	StreamingTimeline int // 0 unless a replica receives WAL
	Replayed          int64
	NeedsRestart      bool
	HasUnwanted       bool // sessions
	IsArchiveLate     bool
	Databases         []string
	Metrics           map[string]int64
}

const serverQuery = `SELECT json_build_object(
	'Version', split_part(current_setting('server_version'), ' ', 1),
	'PrimaryTimeline', ` + primaryTimeline + `,
	'StreamingTimeline', (SELECT received_tli FROM pg_stat_wal_receiver WHERE status = 'streaming'),
	'Replayed', pg_last_wal_replay_lsn() - '0/0',
	'NeedsRestart', EXISTS (SELECT FROM pg_settings WHERE coalesce(setting <> $2::jsonb ->> name, pending_restart)),
	'HasUnwanted', EXISTS (SELECT FROM ` + unwantedSessions + `),
	'IsArchiveLate', EXISTS (SELECT FROM ` + unarchivedWAL + ` AND modification < now() - interval '35s'),
	'Databases', ARRAY(SELECT datname FROM pg_database WHERE datdba <> 'postgres'::regrole ORDER BY 1),
	'Metrics', (SELECT json_build_object(
		'connections', (SELECT count(*) FROM ` + tenantSessions + `),
		'max_connections', current_setting('max_connections')::int,
		'usable_connections', ` + usableConnections + `,
		'unarchived_wal_files', (SELECT count(*) FROM ` + unarchivedWAL + `),
		'commits_total', sum(xact_commit),
		'rollbacks_total', sum(xact_rollback),
		'deadlocks_total', sum(deadlocks),
		'blocks_read_total', sum(blks_read),
		'blocks_hit_total', sum(blks_hit),
		'temp_bytes_total', sum(temp_bytes)
	) FROM pg_stat_database WHERE datname <> current_database()))`

// observer remembers the last answers, so that one slow answer does not move a virtual IP.
type observer struct {
	db *pgx.Conn

	server   server
	isSlow   bool // server is an earlier answer
	cluster  cluster
	isolated time.Duration // how long etcd has not answered; cluster is an earlier answer unless this is 0
	lostAt   time.Duration
}

func (o *observer) askServer(ctx context.Context, s *spec) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	var answer server
	var err error
	if o.db == nil || o.db.IsClosed() {
		o.db, err = connect(ctx, systemDatabase)
	}
	if err == nil {
		answer, err = value[server](ctx, o.db, serverQuery, s.IsClosed, sharedParameters(s))
	}
	o.isSlow = err != nil && ctx.Err() != nil
	if !o.isSlow {
		o.server = answer
	}
}

func (o *observer) askEtcd(ctx context.Context, s *spec, now func() time.Duration) {
	if o.isolated == 0 {
		o.lostAt = now()
	}
	c, err := s.readCluster(ctx)
	if err != nil {
		o.isolated = now() - o.lostAt
		return
	}
	o.cluster, o.isolated = c, 0
}

// Observe also starts whatever background work the member's state calls for.
func (r *role) Observe(ctx context.Context) agent.Observation {
	s := r.current().spec
	if s == nil {
		return agent.Observation{}
	}
	// The order matters: a report with a result must show the task's effect, and a new primary has the leader key first.
	results := r.results(s)
	r.observer.askServer(ctx, s)
	r.observer.askEtcd(ctx, s, r.clk.Mono)
	v := view{state: r.current(), observer: r.observer}
	if v.isDeposed() { // A switchover between the two answers looks the same.
		r.observer.askServer(ctx, s)
		v.server = r.observer.server
	}
	v.machine, _ = member.Measure(v.sizedFor) // Apply reports the error.
	v.progress = v.server.Replayed
	if v.server.Version == "" {
		v.progress = replayedSegment()
	}
	v.isEmpty = member.IsAbsent(dataDir)
	v.isLeaderLost = r.probeLeader(ctx, v) != nil

	r.tendMember(ctx, v)
	if v.isPrimary() && v.inForce != nil {
		r.tendPrimary(ctx, &v)
	}
	status := v.status()
	status.Results = results
	report := v.report()
	report.Log = r.journal.Lines()
	report.Status, _ = json.Marshal(status)
	return agent.Observation{Report: report, VirtualIPs: v.virtualIPs(), IsSteady: v.isSteady()}
}

func (r *role) tendMember(ctx context.Context, v view) {
	r.chores.Start(ctx, "read log", 5*time.Second, func(ctx context.Context) error { return r.journal.Read(ctx, v.spec.Settings) })
	if v.isDeposed() {
		r.chores.Start(ctx, "fence", leaderTTL, r.fence)
	}
	if v.hasOtherLeader() && v.server.StreamingTimeline == 0 {
		r.chores.Start(ctx, "recopy", 10*time.Second, v.spec.recopyIfStranded)
	}
	if v.inForce == nil {
		return
	}
	if v.machine != v.sizedFor {
		r.chores.Start(ctx, "load settings", 0, r.loadSettings)
	}
	if v.server.HasUnwanted {
		r.chores.Start(ctx, "end sessions", 0, func(ctx context.Context) error { return endSessions(ctx, v.spec) })
	}
	if v.inForce == v.spec {
		r.startTasks(ctx, v.spec, v.isPrimary() && v.isReconciled() && v.reconciled == v.spec)
	}
}

// tendPrimary adds the errors of its work to the view.
func (r *role) tendPrimary(ctx context.Context, v *view) {
	s, timeline := v.inForce, v.server.PrimaryTimeline
	r.chores.Start(ctx, "commit", 2*time.Second, func(ctx context.Context) error {
		err := commit(ctx)
		if err != nil {
			timeline = 0
		}
		r.update(func(st *state) { st.committedTimeline = timeline })
		return err
	})
	if !v.isReconciled() || v.catalogErr != nil {
		r.chores.Start(ctx, "reconcile", 5*time.Second, func(ctx context.Context) error { return r.reconcile(ctx, s) })
	}
	if v.isReconciled() && v.bucket != "" && v.reconciled.Bucket() == v.bucket {
		r.tendRepository(ctx, v)
	}
}

func (r *role) tendRepository(ctx context.Context, v *view) {
	s := v.reconciled
	// Neither the pause nor the error of a chore carries over to another bucket or term.
	scope := fmt.Sprintf(" %s on timeline %d", v.bucket, v.server.PrimaryTimeline)
	v.backupErr = r.chores.Run(ctx, "back up"+scope, 30*time.Second, func(ctx context.Context) error {
		return r.backUp(ctx, s, member.BackupEvery)
	})
	if !v.hasBaseBackup {
		return
	}
	r.chores.Start(ctx, "archive"+scope, member.ArchiveEvery, func(ctx context.Context) error { return r.archive(ctx, s, member.Forever) })
	if r.clk.Now().Sub(v.verifiedAt) < member.VerifyEvery {
		r.chores.Start(ctx, "watch log"+scope, time.Hour, func(ctx context.Context) error { return r.watchLog(ctx, s) })
		return
	}
	err := r.chores.Run(ctx, "verify"+scope, time.Hour, func(ctx context.Context) error { return r.verify(ctx, s, member.VerifyEvery) })
	v.verifyErr = cmp.Or(v.flaw, err)
}

// probeLeader notices a dead primary long before its key expires.
func (r *role) probeLeader(ctx context.Context, v view) error {
	leader := slices.IndexFunc(v.spec.Peers, func(p protocol.Peer) bool { return p.Name == v.cluster.leader })
	if leader < 0 || v.cluster.leader == v.spec.Member {
		return nil
	}
	address := net.JoinHostPort(v.spec.Peers[leader].Address, strconv.Itoa(postgres.Port))
	name := fmt.Sprintf("probe %s on timeline %d", address, v.cluster.members[v.cluster.leader].Timeline)
	return r.chores.Run(ctx, name, 2*time.Second, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		conn, err := r.dial(ctx, "tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}
