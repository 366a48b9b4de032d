package guest

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// lossesDir has a folder for each failover that may have lost commits, with the binary log that has them, if any.
// A folder with a noteFile is reported as a condition.
const lossesDir, noteFile = member.HomeDir + "/lost", "note"

// lossRetention is how long a loss is reported, and its log is kept.
const lossRetention = 7 * 24 * time.Hour

// keepErrantLog links the files of the log that have transactions that the primary lacks, so it needs no space.
// It returns their folder.
func (e *engine) keepErrantLog(ctx context.Context, v view, primary history) (string, error) {
	files, first, err := e.logsSince(ctx, primary.executed)
	if err != nil {
		return "", err
	}
	dir := filepath.Join(lossesDir, member.Digest(v.server.executed))
	if err := cmp.Or(os.RemoveAll(dir), os.MkdirAll(dir, 0o700)); err != nil {
		return "", err
	}
	var lost period
	for _, file := range files[max(first, 0):] {
		path := filepath.Join(dir, file["Log_name"])
		if err := os.Link(filepath.Join(member.DataDir, file["Log_name"]), path); err != nil {
			return "", err
		}
		if err := lost.addFile(path, primary.executed); err != nil { // A damaged log must not keep the member out of the group.
			e.log.Warn("the log of the lost transactions cannot be read", "file", path, "error", err)
		}
	}
	e.log.Warn("this member keeps the log of the transactions that the primary lacks", "folder", dir, "transactions", lost.count)
	// A former primary nearly always has commits that were waiting for a replica, and that no client has seen succeed.
	if v.server.isSynchronous && v.topology.durability == synchronous {
		return dir, nil
	}
	return dir, account.WriteFile(filepath.Join(dir, noteFile), lost.describe(dir, e.clk.Now().Add(lossRetention)))
}

// abdicate lets vtorc replace a primary whose data is gone, if view.mayAbdicate allows that. A replica that has restarted
// waits for that primary until then.
func (e *engine) abdicate(ctx context.Context) error {
	term := e.current().topology.term
	dir := filepath.Join(lossesDir, member.Digest(term))
	if !member.IsAbsent(filepath.Join(dir, noteFile)) {
		return nil
	}
	hasEnded := func() (bool, error) {
		v := e.current()
		return !v.isEmpty || !v.isElected() || v.topology.term != term || !e.isAwaited(ctx, v), nil
	}
	if e.chores.Await(ctx, stallTime, "a failover", hasEnded) == nil {
		e.update(func(v *view) { v.stalledTerm = "" })
		return nil
	}
	if !e.update(func(v *view) { v.stalledTerm = term }).mayAbdicate() {
		return nil
	}
	e.log.Warn("this member lets the replicas start without it, because it has lost its data")
	if err := errors.Join(os.MkdirAll(dir, 0o700), e.withdrawServer(ctx, e.current().spec.Member)); err != nil {
		return err
	}
	return account.WriteFile(filepath.Join(dir, noteFile),
		"the primary lost its volume while a replica restarted, so the failover may have lost the commits that the replicas had not applied")
}

// isAwaited reports whether all members are present, and one of the others runs no vttablet.
func (e *engine) isAwaited(ctx context.Context, v view) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return len(v.topology.ranks) == len(v.spec.Peers) && slices.ContainsFunc(v.spec.Peers, func(p protocol.Peer) bool {
		if p.Name == v.spec.Member {
			return false
		}
		conn, err := e.dial(ctx, "tcp", net.JoinHostPort(p.Address, tabletPort))
		if err == nil {
			_ = conn.Close()
		}
		return err != nil
	})
}

// period has the number and the times of some commits.
type period struct {
	count       int
	first, last time.Time
}

func (p *period) addFile(path string, except gtidSet) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	if _, err := file.Seek(int64(len(binlogMagic)), io.SeekStart); err != nil {
		return err
	}
	return p.add(bufio.NewReaderSize(file, 64<<10), except)
}

func (p *period) add(log *bufio.Reader, except gtidSet) error {
	for {
		e, err := peekEvent(log)
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if e.kind == gtidEvent && !e.isIn(except) {
			p.count++
			p.first, p.last = cmp.Or(p.first, e.committedAt), e.committedAt
		}
		if _, err := log.Discard(int(e.size)); err != nil {
			return truncated(err)
		}
	}
}

func (p period) describe(dir string, until time.Time) string {
	if p.count == 0 {
		return "a failover lost commits, and this member no longer has their binary log"
	}
	format := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	return fmt.Sprintf("a failover lost %d commits from %s to %s; the operator can recover their binary log from %s until %s",
		p.count, format(p.first), format(p.last), dir, format(until))
}

// reprieves has, for each folder of lossesDir, the monotonic time before which it stays, whatever the date.
type reprieves map[string]time.Duration

// hasExpired ignores a clock that jumps ahead. If the agent starts with such a clock, the operator has a day to correct it.
func (r reprieves) hasExpired(dir string, age, now time.Duration) bool {
	if _, isKnown := r[dir]; !isKnown {
		r[dir] = now + min(max(lossRetention-age, 24*time.Hour), lossRetention)
	}
	if age <= lossRetention || now < r[dir] {
		return false
	}
	delete(r, dir)
	return true
}

// reviewLosses removes those that have expired, and finds the newest note.
func (e *engine) reviewLosses(context.Context) error {
	dirs, _ := filepath.Glob(lossesDir + "/*") // The pattern is valid.
	var note string
	var newest time.Time
	var errs []error
	for _, dir := range dirs {
		info, err := os.Stat(dir)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		text, _ := os.ReadFile(filepath.Join(dir, noteFile)) // Most have none.
		if e.reprieves.hasExpired(dir, e.clk.Now().Sub(info.ModTime()), e.clk.Mono()) {
			errs = append(errs, os.RemoveAll(dir))
		} else if len(text) > 0 && info.ModTime().After(newest) {
			note, newest = string(text), info.ModTime()
		}
	}
	e.update(func(v *view) { v.loss = note })
	return errors.Join(errs...)
}
