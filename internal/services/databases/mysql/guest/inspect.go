package guest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
)

const serverQuery = `SELECT substring_index(@@version, '-', 1) AS version, NOT @@read_only AS is_writable,
	@@max_connections AS max_connections, @@rpl_semi_sync_source_enabled AS awaits_replica, generation, access, is_synchronous,
	(SELECT json_objectagg(variable_name, variable_value) FROM performance_schema.global_status WHERE variable_name IN (
		'Rpl_semi_sync_source_clients', 'Rpl_semi_sync_replica_status', 'Handler_commit', 'Handler_rollback',
		'Innodb_buffer_pool_reads', 'Innodb_buffer_pool_read_requests')) AS status,
	@@global.gtid_executed AS executed, NOT EXISTS (SELECT 1 FROM information_schema.schemata WHERE schema_name = 'app') AS is_dropped,
	(SELECT count FROM information_schema.innodb_metrics WHERE name = 'lock_deadlocks') AS deadlocks,
	(SELECT count(*) FROM performance_schema.threads LEFT JOIN performance_schema.events_transactions_current USING (thread_id)
		WHERE processlist_user = 'vitess' AND (processlist_command <> 'Sleep' OR state = 'ACTIVE')) AS connections
	FROM hcp.state`

// server is what MySQL says about itself. It is zero while MySQL is down.
type server struct {
	version                   string
	isWritable, awaitsReplica bool
	isDropped                 bool // the logical database
	connectedReplicas         int64
	usableConnections         int64
	generation                int64 // of access
	access                    string
	isSynchronous             bool   // the durability of the last commits in this server's data
	executed                  string // its GTIDs
	metrics                   map[string]int64

	// The rest is about a replica.
	source                                   string
	isReceiving, isApplying, isAcknowledging bool
	hasRelayLog                              bool
	lag                                      int64 // in seconds
	position                                 int64 // changes while it applies the log
	receiveError, applyError                 int64
}

func (e *engine) askServer(ctx context.Context) (server, error) {
	r, err := queryRow(ctx, e.db, serverQuery)
	if err != nil {
		return server{}, err
	}
	replica, err := queryRow(ctx, e.db, "SHOW REPLICA STATUS")
	if err != nil {
		return server{}, err
	}
	var status row
	if err := json.Unmarshal([]byte(r["status"]), &status); err != nil {
		return server{}, err
	}
	usable := (r.number("max_connections") - internalConnections) / pools
	return server{
		version:           r["version"],
		isWritable:        r["is_writable"] == "1",
		awaitsReplica:     r["awaits_replica"] == "1",
		isDropped:         r["is_dropped"] == "1",
		connectedReplicas: status.number("Rpl_semi_sync_source_clients"),
		usableConnections: usable,
		generation:        r.number("generation"),
		access:            r["access"],
		isSynchronous:     r["is_synchronous"] == "1",
		executed:          r["executed"],
		metrics: map[string]int64{
			"connections":        r.number("connections"),
			"usable_connections": usable,
			"commits_total":      status.number("Handler_commit"),
			"rollbacks_total":    status.number("Handler_rollback"),
			"deadlocks_total":    r.number("deadlocks"),
			"blocks_read_total":  status.number("Innodb_buffer_pool_reads"),
			"blocks_hit_total":   status.number("Innodb_buffer_pool_read_requests"),
		},
		source:          replica["Source_Host"],
		isReceiving:     replica["Replica_IO_Running"] == "Yes",
		isApplying:      replica["Replica_SQL_Running"] == "Yes",
		isAcknowledging: status["Rpl_semi_sync_replica_status"] == "ON",
		hasRelayLog:     replica["Retrieved_Gtid_Set"] != "",
		lag:             replica.number("Seconds_Behind_Source"),
		position:        replica.number("Exec_Source_Log_Pos"),
		receiveError:    replica.number("Last_IO_Errno"),
		applyError:      replica.number("Last_SQL_Errno"),
	}, nil
}

func (e *engine) askTablet(ctx context.Context) bool {
	status, err := e.head(ctx, tabletHealthURL)
	return err == nil && status == http.StatusOK
}

func (e *engine) head(ctx context.Context, url string) (status int, _ error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodHead, url, nil)
	if err != nil {
		return 0, err
	}
	response, err := e.local.Do(request)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, response.Body.Close()
}

// look keeps the earlier answers of what is slow, so that one slow answer neither moves a virtual IP nor ends sessions.
func (e *engine) look(ctx context.Context) view {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	var t topology
	var topologyErr error
	var asking sync.WaitGroup
	asked := e.clk.Mono()
	asking.Go(func() { t, topologyErr = e.readTopology(ctx) })
	answer, err := e.askServer(ctx)
	isTabletServing := err == nil && e.askTablet(ctx)
	isSlow := !isTabletServing && ctx.Err() != nil
	asking.Wait()
	isEmpty := member.IsAbsent(member.DataDir)
	return e.update(func(v *view) {
		if v.lostAt == v.now {
			v.lostAt = asked
		}
		v.now, v.isEmpty, v.isSlow = e.clk.Mono(), isEmpty, isSlow
		if topologyErr == nil {
			v.topology, v.lostAt = t, v.now
		}
		if v.gate != (gate{}) && member.IsAbsent(gateSocket) { // vtgate has ended.
			v.gate, v.isGateKnown = gate{}, false
		}
		if !isSlow {
			v.server, v.isTabletServing = answer, isTabletServing
		}
		if v.server.version == "" || v.server.isWritable {
			v.comparedTerm = ""
		}
		*v = v.withTimes()
	})
}

func (e *engine) Inspect(ctx context.Context, _ *member.Spec) member.State {
	if e.current().spec == nil {
		return member.State{}
	}
	v := e.look(ctx)
	state := v.state()
	if !v.isGateRight() {
		e.chores.Start(ctx, "tend vtgate", 0, e.tendGate)
	}
	if v.now-v.rightfulAt > stepDownTime {
		e.chores.Start(ctx, "fence", stepDownTime, e.fence)
	}
	e.watchPrograms(ctx)
	e.chores.Start(ctx, "review losses", 5*time.Second, e.reviewLosses)
	if v.isStranded() {
		e.chores.Start(ctx, "step aside", 2*time.Second, e.stepAside)
	}
	if v.isIsolated() {
		return state
	}
	if v.hasSteppedAside {
		e.chores.Start(ctx, "come back", time.Second, e.comeBack)
	}
	e.chores.Start(ctx, fmt.Sprint("announce ", v.isServing()), announceEvery, e.announce) // A change does not wait.
	if v.isEmpty && v.isElected() {
		e.chores.Start(ctx, "abdicate", 5*time.Second, e.abdicate)
	}
	if v.isEmpty {
		if err := e.chores.Run(ctx, "fill", 2*time.Second, e.fill); err != nil {
			state.Conditions = append(state.Conditions, condition("no_data", "copy_failed", "the member has no data yet: "+err.Error()))
		}
	}
	if v.server.version == "" {
		return state
	}
	e.chores.Start(ctx, "purge log", 10*time.Second, e.purgeLog)
	if v.isPrimary() && v.server.isDropped {
		e.chores.Start(ctx, "create app", time.Second, e.createApp)
	}
	if v.hasOtherPrimary() {
		e.chores.Start(ctx, "end blockers", 5*time.Second, e.endBlockers)
	}
	if v.isApplierAbandoned() {
		e.chores.Start(ctx, "resume applier", pauseTime, e.resumeApplier)
	}
	if v.hasOtherPrimary() && v.comparedTerm != v.topology.term {
		e.chores.Start(ctx, "join", 0, e.compareWithPrimary)
	} else if v.hasOtherPrimary() {
		e.chores.Start(ctx, "compare", 10*time.Second, e.compareWithPrimary)
	}
	return state
}

// createApp is needed because a tenant's procedure can drop the logical database, without which vttablet serves nothing.
func (e *engine) createApp(ctx context.Context) error {
	return execute(ctx, e.db, "CREATE DATABASE IF NOT EXISTS app")
}

// fence ends a deposed primary that Vitess has not demoted. It starts again read-only.
func (e *engine) fence(ctx context.Context) error {
	e.log.Warn("killing MySQL, because it is writable although another member is the primary")
	return member.Systemctl(ctx, "kill", "--signal=KILL", serverUnit)
}
