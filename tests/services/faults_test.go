package services_test

import (
	_ "embed"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

var faultCount = flag.Int("faults", 20, "the number of kills and partitions")

//go:embed testdata/renew_leader_key.py
var renewLeaderKey string

// fault harms one member, and returns its remedy.
type fault func(*testing.T, *database, *machine) (heal func())

func TestKillsAndPartitionsLoseNoCommitWithoutHCP(t *testing.T) {
	t.Parallel()
	c := startCloud(t, "postgres")
	d := c.createDatabase(t, "orders", object{"no_backups": true})
	w, probes := d.startWriting(t), probes{}
	for _, m := range d.Members {
		probes[m.Name] = startWriter(t, d.login, m.Address, insertLocally, 250*time.Millisecond)
	}
	c.Kill()

	// A primary that returned from a partition overwrote the key of its successor, whose commits were lost.
	t.Run("a former primary cannot renew the leader key", func(t *testing.T) {
		must(t, d.machines()[d.Primary].do("exec", "ip", "netns", "exec", "tenant", "python3", "-c", renewLeaderKey))
	})

	rounds := []struct {
		name   string
		victim func(*testing.T) string
		fault  fault
	}{
		{"power off the primary", probes.primary, powerOff},
		{"cut the primary off from its peers", probes.primary, cutFromPeers},
		{"power off the synchronous replica", d.synchronousReplica, powerOff},
		{"kill Patroni on the primary", probes.primary, kill("--kill-whom=main")},
		{"cut the primary off from all", probes.primary, cutFromAll},
		{"kill PostgreSQL and Patroni on the primary", probes.primary, kill("--kill-whom=all")},
		{"cut the synchronous replica off from its peers", d.synchronousReplica, cutFromPeers},
	}
	for i := range *faultCount {
		round := rounds[i%len(rounds)]
		d.machines()[probes.primary(t)].awaitSuccessor(t)
		victim := round.victim(t)
		d.survives(t, w, fmt.Sprintf("%d. %s (%s)", i+1, round.name, victim), func() {
			heal := round.fault(t, d, d.machines()[victim])
			w.awaitCommit(t)
			heal()
		})
		probes.expectOnePrimaryAtATime(t)
	}
	d.survives(t, w, "start hcpd", func() {
		c.Restart()
		await(t, "HCP knows the primary", func() bool { d.awaitHealthy(t); return d.Primary == probes.primary(t) })
	})
}

func powerOff(t *testing.T, d *database, m *machine) func() {
	d.cloud.hypervisor.outOfBand(t, "stop", m)
	return func() { d.cloud.hypervisor.outOfBand(t, "start", m) }
}

// kill leaves the remedy to the member.
func kill(whom string) fault {
	return func(t *testing.T, d *database, m *machine) func() {
		started := d.login.query(t, m.Addresses[1], "SELECT pg_postmaster_start_time()")[0]
		must(t, m.do("exec", "systemctl", "kill", "--signal=KILL", whom, "hcp-patroni"))
		d.login.awaitTrue(t, m.Addresses[1], "pg_postmaster_start_time() > '"+started+"'")
		return func() {}
	}
}

// cutFromPeers leaves the member within the client's reach.
func cutFromPeers(t *testing.T, d *database, m *machine) func() {
	var addresses []string
	for _, peer := range d.Members {
		addresses = append(addresses, peer.Address)
	}
	return d.cloud.drop(t, m, fmt.Sprintf("ip4.src == {%[1]s} && ip4.dst == {%[1]s}", strings.Join(addresses, ",")))
}

func cutFromAll(t *testing.T, d *database, m *machine) func() { return d.cloud.drop(t, m, "1") }

// drop has OVN discard the matching packets from and to a machine, whose link stays up.
func (c *cloud) drop(t *testing.T, m *machine, match string) (heal func()) {
	c.ovn.Exec(t, "outside", "ovn-nbctl", "--wait=hv", "pg-add", "cut", m.port(),
		"--", "acl-add", "cut", "from-lport", "32767", "inport == @cut && "+match, "drop",
		"--", "acl-add", "cut", "to-lport", "32767", "outport == @cut && "+match, "drop")
	return func() { c.ovn.Exec(t, "outside", "ovn-nbctl", "--wait=hv", "pg-del", "cut") }
}

// awaitSuccessor waits until a primary has recorded its synchronous replica. It takes commits earlier, but no replica may succeed it.
func (m *machine) awaitSuccessor(t *testing.T) {
	const list = "ip netns exec tenant patronictl --config-file /usr/lib/hcp-postgres/patroni.yml list | grep 'Sync Standby'"
	await(t, "Patroni has chosen a synchronous replica", func() bool { return m.do("exec", "sh", "-c", list) == nil })
}

func (d *database) synchronousReplica(t *testing.T) string {
	d.login.awaitTrue(t, d.Endpoint, "current_setting('synchronous_standby_names') LIKE 'm_'")
	return d.login.query(t, d.Endpoint, "SHOW synchronous_standby_names")[0]
}

// probes try to write at the own address of each member.
type probes map[string]*writer

func (p probes) primary(t *testing.T) (name string) {
	now := time.Now()
	await(t, "a member takes writes", func() bool {
		for name = range p {
			if p[name].last().sent.After(now) {
				return true
			}
		}
		return false
	})
	return name
}

// expectOnePrimaryAtATime fails if a member took a write that was sent after its successor or rival had acknowledged one.
func (p probes) expectOnePrimaryAtATime(t *testing.T) {
	t.Helper()
	var all, firsts []commit
	for _, w := range p {
		all = append(all, w.commits()...)
		firsts = append(firsts, slices.CompactFunc(slices.Clone(w.commits()), func(a, b commit) bool { return a.timeline == b.timeline })...)
	}
	for _, first := range firsts {
		for _, c := range all {
			if c.address != first.address && c.timeline <= first.timeline && c.sent.After(first.acknowledged) {
				t.Fatalf("two members took writes: %+v, and then %+v", first, c)
			}
		}
	}
}
