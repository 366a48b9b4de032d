package services_test

import (
	"context"
	_ "embed"
	"fmt"
	"maps"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"
)

//go:embed testdata/by_hand.sh
var setUpByHand string

const managedPort, byHandPort = 5432, 5433

// TestDatabaseCosts is the section databases of make bench, which reads the lines that it prints.
func TestDatabaseCosts(t *testing.T) {
	if os.Getenv("HCP_BENCH") == "" {
		t.Skip("a benchmark, not a test: run it with make bench")
	}
	d := startCloud(t, "postgres").createDatabase(t, "orders", object{"no_backups": true, "storage_gib": 10})
	d.compareThroughput(t)
	d.reportAgents(t)
	d.login.query(t, d.Endpoint, createTable)
	for range 5 {
		d.timeFailover(t)
	}
	d.reportAgents(t)
}

func report(name string, value float64) { fmt.Println("sample:", name, value) }

// compareThroughput alternates short runs, so that a change in the machine's speed affects both sides.
func (d *database) compareThroughput(t *testing.T) {
	replicas := d.machines()
	primary := replicas[d.Primary]
	delete(replicas, d.Primary)
	address, replica, memory := primary.Addresses[1], d.synchronousReplica(t), d.login.query(t, d.Endpoint, "SHOW shared_buffers")[0]
	for _, m := range slices.AppendSeq([]*machine{primary}, maps.Values(replicas)) {
		must(t, m.do("exec", "ip", "netns", "exec", "tenant", "bash", "-c", setUpByHand, "-", address, replica, memory, d.login.password))
	}
	d.pgbench(t, d.Endpoint, managedPort, "--initialize", "--init-steps=dtGvp", "--scale=10")
	d.pgbench(t, address, byHandPort, "--initialize", "--init-steps=dtGvp", "--scale=10")

	// Each side runs alone, so that it pays for its own background work and for none of the other's.
	rate := func(address string, port int, others ...string) float64 {
		d.controlUnits(t, "freeze", others)
		defer d.controlUnits(t, "thaw", others)
		return numberAfter(t, "tps =", d.pgbench(t, address, port, "--no-vacuum", "--client=8", "--time=4"))
	}
	for range 60 {
		d.login.awaitTrue(t, d.Endpoint, "count(*) = 2 FROM pg_stat_replication")
		report("managed", rate(d.Endpoint, managedPort, "by-hand"))
		report("by-hand", rate(address, byHandPort, "hcp-agent", "hcp-etcd", "hcp-patroni", "hcp-pgbouncer"))
	}
}

func (d *database) pgbench(t *testing.T, address string, port int, args ...string) string {
	t.Helper()
	server := fmt.Sprintf("host=%s port=%d user=admin password=%s dbname=app sslmode=require", address, port, d.login.password)
	out, err := run(d.cloud.client, "pgbench", append(args, server)...)
	must(t, err)
	return out
}

func (d *database) controlUnits(t *testing.T, verb string, units []string) {
	for _, m := range d.machines() {
		must(t, m.do("exec", append([]string{"systemctl", verb}, units...)...))
	}
}

func (d *database) reportAgents(t *testing.T) {
	for _, m := range d.machines() {
		status, err := run(nil, scripts+"machine.sh", "exec", m.dir, "sh", "-c", "cat /proc/$(systemctl show -P MainPID hcp-agent)/status")
		must(t, err)
		report("agent", numberAfter(t, "VmHWM:", status)/1024)
	}
}

// timeFailover watches one failover twice. A commit at a member's own address needs only Patroni, and one at the endpoint
// also needs the agent and OVN.
func (d *database) timeFailover(t *testing.T) {
	const every = 100 * time.Millisecond
	l := d.login
	l.dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, every) // TCP itself would try again only after a second.
		defer cancel()
		return d.login.dial(ctx, network, address)
	}
	d.synchronousReplica(t)
	former, began := d.Primary, time.Now()
	heal := powerOff(t, d, d.machines()[former])
	endpoint, members := startWriter(t, l, d.Endpoint, insert, every), probes{}
	defer endpoint.stop()
	for _, m := range d.Members {
		members[m.Name] = startWriter(t, l, m.Address, insert, every)
		defer members[m.Name].stop()
	}
	endpoint.awaitCommit(t)
	report("endpoint", endpoint.commits()[0].acknowledged.Sub(began).Seconds())
	report("patroni", members[members.primary(t)].commits()[0].acknowledged.Sub(began).Seconds())

	heal()
	d.login.awaitTrue(t, d.Endpoint, "count(*) = 2 FROM pg_stat_replication WHERE state = 'streaming'")
	await(t, "HCP knows the primary", func() bool { d.awaitHealthy(t); return d.Primary != former })
}

func numberAfter(t *testing.T, label, text string) float64 {
	t.Helper()
	found := regexp.MustCompile(label + `\s*([\d.]+)`).FindStringSubmatch(text)
	if found == nil {
		t.Fatalf("%q is not in:\n%s", label, text)
	}
	n, err := strconv.ParseFloat(found[1], 64)
	must(t, err)
	return n
}
