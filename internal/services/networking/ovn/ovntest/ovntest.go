// Package ovntest runs OVN's two databases and ovn-northd for a test. They listen on Unix sockets in a temporary
// directory and need no privileges. There is no chassis, so nothing carries traffic. Start reading at Start.
package ovntest

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

// SchemaDir holds ovn-nb.ovsschema and ovn-sb.ovsschema.
const SchemaDir = "/usr/share/ovn"

// Central is the central services of OVN. They stop when the test ends.
type Central struct {
	// Northbound and Southbound are the endpoints of the databases.
	Northbound, Southbound string
	// Dir holds the databases, logs and sockets.
	Dir string

	t       testing.TB
	running map[string]*exec.Cmd
}

// New starts nothing, for tests that run their own servers with Serve. It skips the test if OVN is not installed.
func New(t testing.TB) *Central {
	t.Helper()
	testenv.NeedTools(t, "ovsdb-tool", "ovsdb-server", "ovs-appctl", "ovn-northd", "ovn-nbctl", "ovn-sbctl")
	dir, err := os.MkdirTemp("", "ovn") // The path of t.TempDir can be too long for a socket.
	if err != nil {
		t.Fatal(err)
	}
	c := &Central{Dir: dir, t: t, running: map[string]*exec.Cmd{}}
	c.Northbound, c.Southbound = c.Endpoint("nb"), c.Endpoint("sb")
	t.Cleanup(func() {
		for name := range c.running {
			c.Stop(name)
		}
		_ = os.RemoveAll(dir)
	})
	return c
}

// Start starts the processes "nb", "sb" and "northd", and returns when they work.
func Start(t testing.TB) *Central {
	t.Helper()
	c := New(t)
	for _, name := range []string{"nb", "sb"} {
		c.Run("ovsdb-tool", "create", name+".db", filepath.Join(SchemaDir, "ovn-"+name+".ovsschema"))
		c.Serve(name)
	}
	c.NBCtl("init")
	c.StartNorthd()
	return c
}

// Endpoint returns where the server of a name listens.
func (c *Central) Endpoint(name string) string { return "unix:" + filepath.Join(c.Dir, name+".sock") }

// Serve starts ovsdb-server on the file NAME.db, and returns when it serves the database.
func (c *Central) Serve(name string, args ...string) {
	c.t.Helper()
	c.start(name, "ovsdb-server", append(args, "--remote=p"+c.Endpoint(name), name+".db")...)
	control := filepath.Join(c.Dir, name+".ctl") // It is opened after the endpoints.
	c.Await(name+" to listen", func() bool {
		conn, err := net.Dial("unix", control)
		return err == nil && conn.Close() == nil
	})
	c.Run("ovs-appctl", "-t", control, "version") // The server lists its databases only after one pass of its main loop.
}

// StartNorthd starts ovn-northd, and returns when it has processed the northbound database.
func (c *Central) StartNorthd() {
	c.t.Helper()
	c.start("northd", "ovn-northd", "--ovnnb-db="+c.Northbound, "--ovnsb-db="+c.Southbound)
	c.NBCtl("--wait=sb", "sync")
}

func (c *Central) start(name, program string, args ...string) {
	c.t.Helper()
	in := func(suffix string) string { return filepath.Join(c.Dir, name+suffix) }
	cmd := c.command(context.Background(), program, append([]string{"--unixctl=" + in(".ctl"), "--log-file=" + in(".log")}, args...)...)
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.running[name] = cmd
}

// Stop kills a process.
func (c *Central) Stop(name string) {
	_ = c.running[name].Process.Kill()
	_ = c.running[name].Wait()
	delete(c.running, name)
}

// PID returns the ID of a process.
func (c *Central) PID(name string) int { return c.running[name].Process.Pid }

// Log returns what a process has logged.
func (c *Central) Log(name string) string {
	log, _ := os.ReadFile(filepath.Join(c.Dir, name+".log"))
	return string(log)
}

// NBCtl runs ovn-nbctl.
func (c *Central) NBCtl(args ...string) string {
	c.t.Helper()
	return c.Run("ovn-nbctl", append([]string{"--db=" + c.Northbound}, args...)...)
}

// SBCtl runs ovn-sbctl.
func (c *Central) SBCtl(args ...string) string {
	c.t.Helper()
	return c.Run("ovn-sbctl", append([]string{"--db=" + c.Southbound}, args...)...)
}

// Run runs a program in Dir, and returns its trimmed output. It fails the test if the program fails.
func (c *Central) Run(program string, args ...string) string {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	out, err := c.command(ctx, program, args...).CombinedOutput()
	if err != nil {
		c.t.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// command points every default path of the tools at Dir, so that they cannot reach an OVN that the machine runs.
func (c *Central) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = c.Dir, []string{"PATH=" + os.Getenv("PATH")}, dieWithTest()
	for _, name := range []string{"OVS_RUNDIR", "OVS_LOGDIR", "OVS_DBDIR", "OVS_SYSCONFDIR", "OVN_RUNDIR", "OVN_LOGDIR"} {
		cmd.Env = append(cmd.Env, name+"="+c.Dir)
	}
	return cmd
}

// Await polls until a condition holds, and fails the test after a minute.
func (c *Central) Await(what string, holds func() bool) {
	c.t.Helper()
	tick, limit := time.NewTicker(5*time.Millisecond), time.After(time.Minute)
	defer tick.Stop()
	for !holds() {
		select {
		case <-tick.C:
		case <-limit:
			c.t.Fatalf("timed out waiting for %s", what)
		}
	}
}
