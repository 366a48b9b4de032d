package ovsdb

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovntest"
)

const (
	schema = `{"name": "Test", "tables": {"T": {"indexes": [["name"]], "columns": {"name": {"type": "string"},
		"numbers": {"type": {"key": "integer", "min": 0, "max": "unlimited"}},
		"labels": {"type": {"key": "string", "value": "string", "min": 0, "max": "unlimited"}}}}}}`
	first, second UUID = "00000000-0000-4000-8000-000000000001", "00000000-0000-4000-8000-000000000002"
)

// hurried probes a connection every few milliseconds.
type hurried struct{ clock.Clock }

func (h hurried) NewTicker(time.Duration) (<-chan time.Time, func()) {
	return h.Clock.NewTicker(20 * time.Millisecond)
}

func prepare(t *testing.T, servers ...string) (*ovntest.Central, *Client) {
	t.Parallel()
	c, config := ovntest.New(t), Config{Database: "Test", Clock: hurried{clock.Real()}}
	if err := os.WriteFile(filepath.Join(c.Dir, "schema"), []byte(schema), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range servers {
		config.Endpoints = append(config.Endpoints, Endpoint{"unix", filepath.Join(c.Dir, name+".sock")})
	}
	client := New(config)
	t.Cleanup(client.Close)
	return c, client
}

func named(name string) Op { return Select("T", []string{"name"}, Condition{"name", "==", name}) }

func TestTransactions(t *testing.T) {
	c, client := prepare(t, "a")
	c.Run("ovsdb-tool", "create", "a.db", "schema")
	c.Serve("a")
	row := Row{"name": "x", "numbers": Set{2, 1}, "labels": Map{"k": "v"}}
	waiting := make(chan error)
	go func() { // It shares the connection with the call that it waits for.
		_, err := client.Transact(t.Context(), Await(named("x"), time.Minute))
		waiting <- err
	}()
	results, err := client.Transact(t.Context(), Insert("T", first, row), Select("T", []string{"_uuid", "name", "numbers", "labels"}))
	if err = errors.Join(err, <-waiting); err != nil {
		t.Fatal(err)
	}
	row["_uuid"] = first
	for column, want := range row {
		if got := results[1].Rows[0][column]; !Equal(got, want) {
			t.Errorf("%s is %v; want %v", column, got, want)
		}
	}

	for kind, ops := range map[string][]Op{
		TimedOut:            {Delete("T"), Unchanged(named("x"), []Row{{"name": "x"}}), Delete("T")},
		ConstraintViolation: {Insert("T", second, Row{"name": "x"})}, // only at the commit
		"syntax error":      {Delete("Unknown")},
	} {
		_, err := client.Transact(t.Context(), ops...)
		if refusal, is := errors.AsType[*Error](err); !is || refusal.Kind != kind {
			t.Errorf("got %v; want %s", err, kind)
		}
	}

	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := client.Transact(ctx, Await(named("y"), time.Minute)); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v; want the error of the context", err)
	}
	if results, err := client.Transact(t.Context(), named("x")); err != nil || len(results[0].Rows) != 1 {
		t.Errorf("after the failures: %v, %v; want the row", results, err)
	}
	client.Close()
	if _, err := client.Transact(t.Context(), named("x")); err == nil {
		t.Error("a closed client still works")
	}
}

func TestFailOverToTheLeader(t *testing.T) {
	c, client := prepare(t, "absent", "b", "c", "a")
	c.Run("ovsdb-tool", "create-cluster", "a.db", "schema", "unix:a.raft")
	c.Serve("a")
	for _, name := range []string{"b", "c"} {
		c.Run("ovsdb-tool", "join-cluster", name+".db", "Test", "unix:"+name+".raft", "unix:a.raft")
		c.Serve(name)
		c.Await(name+" to join", func() bool {
			return strings.Contains(c.Run("ovs-appctl", "-t", filepath.Join(c.Dir, name+".ctl"), "cluster/status", "Test"), "Status: cluster member")
		})
	}
	write := func(id UUID) {
		c.Await("a write", func() bool {
			_, err := client.Transact(t.Context(), Insert("T", id, Row{"name": string(id)}))
			refusal, isRefused := errors.AsType[*Error](err)
			return err == nil || isRefused && refusal.Kind == "duplicate uuid" // An earlier attempt lost its response.
		})
		results, err := client.conn.transact(t.Context(), "_Server", Select("Database", []string{"leader"}, Condition{"name", "==", "Test"}))
		if err != nil || !Get[bool](results[0].Rows[0], "leader") {
			t.Errorf("the client is not connected to the leader: %v", err)
		}
	}
	write(first)
	c.Stop("a")
	write(second)
	if results, err := client.Transact(t.Context(), Select("T", []string{"name"})); err != nil || len(results[0].Rows) != 2 {
		t.Errorf("got %v, %v; want both rows", results, err)
	}
}

// A real server sends its first echo request only after seconds of silence.
func TestEchoIsAnswered(t *testing.T) {
	ours, theirs := net.Pipe()
	newConn(t.Context(), ours)
	if _, err := theirs.Write([]byte(`{"id":"echo","method":"echo","params":["a"]}`)); err != nil {
		t.Fatal(err)
	}
	var reply message
	if err := json.NewDecoder(theirs).Decode(&reply); err != nil || string(reply.ID) != `"echo"` || string(reply.Result) != `["a"]` {
		t.Errorf("got the ID %s and the result %s, %v", reply.ID, reply.Result, err)
	}
}
