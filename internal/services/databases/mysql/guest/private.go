package guest

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"os"
	"strings"

	driver "github.com/go-sql-driver/mysql"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
)

func mysqld(dir string, options ...string) []string {
	return append([]string{"/opt/mysql/bin/mysqld", "--defaults-file=" + imageDir + "/base.cnf", "--datadir=" + dir}, options...)
}

// withServer runs a private server on a folder while work runs, and shuts it down cleanly unless that fails.
func (e *engine) withServer(ctx context.Context, dir string, work func(context.Context, *sql.DB) error) error {
	private := dir + ".tmp"
	defer func() { _ = os.RemoveAll(private) }()
	if err := cmp.Or(os.RemoveAll(private), account.MakeDir(private)); err != nil {
		return err
	}
	running, end := context.WithCancel(ctx)
	defer end()
	exit := make(chan error, 1)
	go func() {
		defer end()
		_, err := account.Run(running, mysqld(dir, "--socket="+private+"/mysql.sock", "--tmpdir="+private,
			"--pid-file="+private+"/mysql.pid", "--server-id=1000", "--skip-networking", "--skip-log-bin", "--performance-schema=OFF",
			"--replica-parallel-workers=0", "--innodb-flush-log-at-trx-commit=2", "--innodb-buffer-pool-load-at-startup=OFF")...)
		exit <- explainServer(err)
	}()
	db := open("unix", private+"/mysql.sock", "root", func(c *driver.Config) { c.MultiStatements = true })
	defer func() { _ = db.Close() }()
	err := e.chores.Await(running, member.Forever, "MySQL to start", func() (bool, error) { return db.PingContext(running) == nil, nil })
	if err == nil {
		err = work(running, db)
	}
	if err == nil {
		err = execute(ctx, db, "SHUTDOWN")
	}
	if err == nil || running.Err() != nil {
		return cmp.Or(<-exit, err)
	}
	end()
	<-exit
	return err
}

// explainServer picks the errors from the log of a server that has failed.
func explainServer(err error) error {
	var errs []string
	for line := range strings.Lines(member.OutputOf(err)) {
		if _, message, isError := strings.Cut(line, "[ERROR] "); isError {
			errs = append(errs, strings.TrimSpace(message))
		}
	}
	if len(errs) == 0 {
		return err
	}
	return errors.New(strings.Join(errs, "; "))
}
