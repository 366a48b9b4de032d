package harness

import (
	"context"
	"encoding/csv"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
)

// sqlBound is how long one question to the database may take, its restart included.
const sqlBound = 30 * time.Second

// rows asks the store as an operator does, with psql or sqlite3: what a test says of
// the store must not come through the code that it judges.
func (p *ControlPlane) rows(query string) ([][]string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), sqlBound)
	defer cancel()
	var cmd *exec.Cmd
	if p.opt.Embedded {
		tool, err := sqlite3()
		if err != nil {
			return nil, err
		}
		// The node is at work on the same file: it may be busy for a moment.
		cmd = exec.CommandContext(ctx, tool, "-batch", "-readonly", "-csv", "-cmd", ".timeout 5000", filepath.Join(p.Nodes[0].dir, "hcp.db"), query)
	} else {
		psql, err := exec.LookPath("psql")
		if err != nil {
			found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/psql")
			if len(found) == 0 {
				return nil, fmt.Errorf("psql is not installed; make test installs what is needed")
			}
			psql = found[len(found)-1]
		}
		cmd = exec.CommandContext(ctx, psql, "-X", "--csv", "-t", "-v", "ON_ERROR_STOP=1", "-d", p.store, "-c", query)
	}
	cmd.Env = append(CleanEnv(), "PGCONNECT_TIMEOUT=2") // of two hosts, one may be gone
	out, err := capture(cmd)
	if err != nil {
		return nil, err
	}
	return csv.NewReader(strings.NewReader(out)).ReadAll()
}

// Exec runs a statement in the PostgreSQL store, to inject a fault.
func (p *ControlPlane) Exec(statement string) error {
	_, err := p.rows(statement)
	return err
}

// HoldLocks is Exec in a transaction that stays open until release is called.
func (p *ControlPlane) HoldLocks(t testing.TB, statement string) (release func()) {
	return pgtest.HoldLocks(t, p.store, statement)
}

// sqlite3 is the program that reads the store of an embedded node.
func sqlite3() (string, error) {
	tool, err := exec.LookPath("sqlite3")
	if err != nil {
		return "", fmt.Errorf("sqlite3 is not installed; make test installs what is needed")
	}
	return tool, nil
}

// number is the answer to a question that has one number.
func (p *ControlPlane) number(query string) (int64, error) {
	rows, err := p.rows(query)
	if err != nil {
		return 0, err
	}
	if len(rows) != 1 || len(rows[0]) != 1 {
		return 0, fmt.Errorf("%s: want one number, got %v", query, rows)
	}
	return strconv.ParseInt(rows[0][0], 10, 64)
}
