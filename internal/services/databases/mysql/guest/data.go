package guest

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
)

// A database is made in newDir, and a copy in copyDir. Either becomes member.DataDir only when it is complete.
const newDir, copyDir = member.HomeDir + "/new", member.HomeDir + "/copy"

// MySQL's errors for a row that a replica lacks, and for one that it should not have.
const missingRow, duplicateRow = 1032, 1062

// logUnavailable is its error for a primary that cannot send the log.
const logUnavailable = 13114

// mayInitialize is false once another member has had data.
func (v view) mayInitialize() bool {
	isAlone := !slices.ContainsFunc(v.topology.tablets, func(name string) bool { return name != v.spec.Member })
	return v.spec.IsFounder() && v.spec.Restore == nil && v.topology.durability != "" && isAlone
}

// fill gives an empty volume its data. Vitess starts only afterwards, so the member can neither acknowledge a commit nor be promoted.
func (e *engine) fill(ctx context.Context) error {
	v := e.current()
	if !member.IsAbsent(member.DataDir) || !v.mayInitialize() && !v.hasOtherPrimary() {
		return nil
	}
	clean := func() error { return errors.Join(os.RemoveAll(newDir), os.RemoveAll(copyDir)) }
	if err := clean(); err != nil {
		return err
	}
	result, work := newDir, initialize
	if !v.mayInitialize() {
		if _, err := e.askPrimary(ctx, v); err != nil {
			return err
		}
		result, work = copyDir, func(ctx context.Context, db *sql.DB) error { return e.clone(ctx, db, v.topology.primary) }
	}
	// CLONE needs a running server too.
	if _, err := account.Run(ctx, mysqld(newDir, "--initialize-insecure", "--tmpdir="+tmpDir)...); err != nil {
		return explainServer(err)
	}
	if err := e.withServer(ctx, newDir, work); err != nil {
		return err
	}
	syscall.Sync()
	if err := os.Rename(result, member.DataDir); err != nil {
		return err
	}
	return cmp.Or(e.startServer(ctx), clean())
}

func initialize(ctx context.Context, db *sql.DB) error {
	script, err := os.ReadFile(imageDir + "/initialize.sql")
	if err != nil {
		return err
	}
	return execute(ctx, db, string(script))
}

// clone waits for its turn, because the primary serves one copy at a time.
func (e *engine) clone(ctx context.Context, db *sql.DB, primary string) error {
	if _, err := db.ExecContext(ctx, "SET GLOBAL clone_valid_donor_list = ?", net.JoinHostPort(primary, serverPort)); err != nil {
		return err
	}
	const statement = "CLONE INSTANCE FROM " + peerUser + "@?:" + serverPort + " IDENTIFIED BY '' DATA DIRECTORY = ? REQUIRE SSL"
	ticks, stop := e.clk.NewTicker(3 * time.Second)
	defer stop()
	for {
		_, err := db.ExecContext(ctx, statement, primary, copyDir)
		if err == nil || !strings.Contains(err.Error(), "Too many concurrent clone operations") {
			return err
		}
		if err := os.RemoveAll(copyDir); err != nil {
			return err
		}
		<-ticks
	}
}

// history is the transactions of a primary.
type history struct {
	uuid             serverUUID
	executed, purged gtidSet
}

// askPrimary fails unless the member that the topology names takes writes.
func (e *engine) askPrimary(ctx context.Context, v view) (h history, _ error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	db := e.openPeer(v.spec, v.topology.primary)
	defer func() { _ = db.Close() }()
	r, err := queryRow(ctx, db,
		"SELECT @@server_uuid AS uuid, @@global.gtid_executed AS executed, @@global.gtid_purged AS purged WHERE NOT @@read_only")
	if err != nil || r == nil {
		return h, cmp.Or(err, errors.New("the primary does not take writes"))
	}
	var errs [3]error
	h.uuid, errs[0] = parseUUID(r["uuid"])
	h.executed, errs[1] = parseGTIDs(r["executed"])
	h.purged, errs[2] = parseGTIDs(r["purged"])
	return h, errors.Join(errs[:]...)
}

// lacks needs a member's transactions to have been read before the primary's.
func (h history) lacks(own gtidSet) bool {
	inherited := maps.Clone(own)
	delete(inherited, h.uuid) // A replica can apply a transaction that the primary has yet to commit.
	return !h.executed.includes(inherited)
}

// whyRecopy is empty if a member can follow the primary.
func (v view) whyRecopy(own gtidSet, primary history) string {
	switch replica := v.server; {
	case primary.lacks(own):
		return "it has transactions that the primary does not have"
	case replica.receiveError == logUnavailable && !own.includes(primary.purged):
		return "the primary no longer has the log that it needs"
	case replica.applyError == missingRow || replica.applyError == duplicateRow:
		return "its rows differ from the primary's"
	case v.isStuck():
		return fmt.Sprint("it keeps failing to apply a transaction, with error ", replica.applyError)
	}
	return ""
}

// compareWithPrimary empties the volume of a member that cannot follow the primary.
func (e *engine) compareWithPrimary(ctx context.Context) error {
	v := e.current()
	if !v.hasOtherPrimary() || v.server.isWritable {
		return nil
	}
	own, err := queryGTIDs(ctx, e.db, "gtid_executed")
	if err != nil {
		return err
	}
	primary, err := e.askPrimary(ctx, v)
	if err != nil {
		return err
	}
	if reason := v.whyRecopy(own, primary); reason != "" {
		return e.discard(ctx, v, own, primary, reason)
	}
	if v.isFollowing() {
		e.update(func(now *view) { now.comparedTerm = v.topology.term })
	}
	return nil
}

func (e *engine) discard(ctx context.Context, v view, own gtidSet, primary history, reason string) (err error) {
	e.serverMu.Lock()
	defer e.serverMu.Unlock()
	if member.IsAbsent(member.DataDir) { // Another comparison was faster.
		return nil
	}
	var kept string
	if primary.lacks(own) {
		if kept, err = e.keepErrantLog(ctx, v, primary); err != nil {
			return err
		}
	}
	e.log.Warn("this member copies the primary again", "reason", reason)
	if err := member.Systemctl(ctx, "stop", serverUnit); err != nil {
		return err
	}
	// The member may have been promoted just before its server stopped.
	if t, err := e.readTopology(ctx); err != nil || t.term != v.topology.term {
		return cmp.Or(member.Systemctl(ctx, "start", serverUnit), os.RemoveAll(kept), err)
	}
	if err := os.RemoveAll(copyDir); err != nil {
		return err
	}
	return os.Rename(member.DataDir, copyDir) // fill removes it.
}
