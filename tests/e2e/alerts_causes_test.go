package e2e

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

func alertGroups() map[string]alertGroup {
	type disruptions = []func(*monitored)
	restart, suspend := disruptions{restartEachNode}, disruptions{suspendNodes}
	return map[string]alertGroup{
		"old job": {true, []alertScenario{
			{"HCPJobOld", hangCreate, restart, nil},
			{"HCPDown", stopFirstNode, nil, nil},
		}},
		"crashes": {true, []alertScenario{
			// The rules' times are shortened, and the time that a node needs to start is not.
			{"HCPNodeRestarts", crashRepeatedly, nil, []string{"HCPDown", "HCPNodeDown", "HCPNodeNotReady"}},
		}},
		"jobs": {true, []alertScenario{
			{"HCPJobsFail", failTasks, nil, nil},
			{"HCPJobNeedsAttention", failRollback, disruptions{outlastWindows, restartEachNode}, nil},
			{"HCPCertificateEnds", serveExpiringCertificate, restart, nil},
		}},
		"hypervisor": {true, []alertScenario{
			{"HCPInventoryStale", failInventory, restart, nil},
			{"HCPSystemWarning", stopHost, restart, nil},
			{"HCPObserveMode", restoreBackup, restart, nil},
		}},
		"backups": {true, []alertScenario{
			{"HCPBackupsOverdue", missBackups, restart, []string{"HCPSystemWarning"}},
		}},
		"kafka": {true, []alertScenario{
			{"HCPKafkaBehind", loseKafka, restart, nil},
		}},
		"failover": {false, []alertScenario{
			{"HCPInventoryStale", failInventory, restart, nil},
			{"HCPClusterDown", stopCluster, disruptions{restartEachNode, restartDatabase}, nil},
		}},
		"nodes": {false, []alertScenario{
			{"HCPNodeDown", stopSecondNode, nil, nil},
			{"HCPNodeNotReady", lowerSchemaVersion, suspend, nil},
			{"HCPNodeDegraded", stopFirstNode, suspend, nil},
			{"HCPNodesDisagree", addNodeWithOwnDatabase, disruptions{restartLastNode}, nil},
		}},
		"database": {false, []alertScenario{
			// A node that stops waits some seconds for the lock, to publish its last events.
			{"HCPEventsDelayed", blockPublishing, disruptions{restartLastNode}, []string{"HCPNodeNotReady"}},
			{"HCPSystemCritical", rejectSeals, disruptions{restartLastNode}, nil},
			{"HCPStatusUnknown", corruptFinishedJob, disruptions{restartLastNode}, nil},
		}},
		"bursts": {false, []alertScenario{
			{"HCPAPIFails", createInUnreachableZone, nil, []string{"HCPClusterDown"}},
			{"HCPAuditNotWritten", rejectAuditRows, nil, nil},
			{"HCPLeaseConflicts", advanceEpochs, nil, nil},
		}},
		"panics": {false, []alertScenario{
			{"HCPActorQuarantined", corruptRunningJob, restart, []string{"HCPJobOld", "HCPSystemCritical"}},
		}},
	}
}

func (m *monitored) clearFaults() { ok(m.t, m.Sims[0].Control.Clear(m.Context())) }

func (m *monitored) sql(statement string) {
	m.t.Helper()
	ok(m.t, m.Exec(statement))
}

func hangCreate(m *monitored) func() {
	sim := m.Sims[0].Control
	ok(m.t, sim.HangTask(m.Context(), simapi.OpClone, 1))
	m.Nodes[0].P.Create(m.t, "slow")
	return func() {
		_, err := sim.Release(m.Context(), simapi.OpClone)
		ok(m.t, err)
	}
}

// OB1, OB3: the first burst of failed tasks raised no alert, and counted as no provider error.
func failTasks(m *monitored) func() {
	m.Nodes[0].P.Made(m.t, "good")
	ok(m.t, m.Sims[0].Control.FailInTask(m.Context(), simapi.OpClone, "no_capacity", 1))
	m.Nodes[0].P.Ends(m.t, m.Nodes[0].P.Create(m.t, "full").JobID, time.Minute)
	ok(m.t, m.Sims[0].Control.FailInTask(m.Context(), simapi.OpPowerOn, "500", -1))
	harness.Accepted(m.t, m.Nodes[0].P.Post("/bulk/create", "burst", manyVMs(12, "bad")))
	return func() {
		m.awaitSeries(`hcp_job_outcomes_total{outcome="failed"} == 12`)
		m.awaitSeries(`hcp_provider_errors_total{op="start"} == 12`)
		m.awaitSeries(`hcp_provider_errors_total{op="create",code="NO_CAPACITY"} == 1`)
		m.awaitSeries(`count(hcp_provider_errors_total) == 2`)
		for _, title := range []string{"Failed jobs per minute, by code", "Errors per minute"} {
			m.awaitSeries("(" + panelQueries(m.t)[title][0] + ") > 2") // 12 in five minutes
		}
		m.clearFaults()
	}
}

// OB5: the alert ended after 30 minutes, although the leftovers were still there.
func failRollback(m *monitored) func() {
	m.allow("HCPJobsFail") // the failures of the previous scenario are still within its long window
	sim, tenant := m.Sims[0].Control, m.Nodes[0].P
	ok(m.t, sim.Fail(m.Context(), simapi.OpPowerOn, "500", -1))
	ok(m.t, sim.Fail(m.Context(), simapi.OpDelete, "500", -1))
	job := tenant.Create(m.t, "stuck").JobID
	return func() {
		m.clearFaults()
		harness.Accepted(m.t, tenant.Post("/jobs/"+string(job)+"/retry-undo", "", nil))
	}
}

// outlastWindows waits until no shortened range includes the failure any more.
func outlastWindows(m *monitored) {
	m.awaitSeries("sum(hcp_jobs_attention_total) == 1 and sum(increase(hcp_jobs_attention_total[1m])) == 0")
}

// OB11: the alert went on after the renewal until a caller connected.
func serveExpiringCertificate(m *monitored) func() {
	dir := m.t.TempDir()
	certFile, keyFile := filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key")
	write := func(days int) {
		public, private, err := ed25519.GenerateKey(rand.Reader)
		ok(m.t, err)
		template := &x509.Certificate{NotAfter: time.Now().AddDate(0, 0, days)}
		cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
		ok(m.t, err)
		key, err := x509.MarshalPKCS8PrivateKey(private)
		ok(m.t, err)
		ok(m.t, os.WriteFile(certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o600))
		ok(m.t, os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	}
	write(5)
	m.flags = []string{"--tls.cert", certFile, "--tls.key", keyFile}
	restartEachNode(m)
	m.t.Cleanup(func() { // the final checks of the harness use plain HTTP
		if n := m.Nodes[0]; n.IsRunning() {
			n.Kill()
			ok(m.t, n.Start())
		}
	})
	return func() { write(90) }
}

// OB4: a restart silenced the alert while the scans went on failing.
func failInventory(m *monitored) func() {
	ok(m.t, m.Sims[0].Control.Fail(m.Context(), simapi.OpList, "500", -1))
	return m.clearFaults
}

// OB2: a host that did not respond raised no alert.
func stopHost(m *monitored) func() {
	var cluster hcp.ClusterView
	ok(m.t, m.Nodes[0].Ops.Get("/v1/ops/clusters/"+m.Sims[0].Cluster).Into(&cluster))
	setDown := func(isDown bool) {
		ok(m.t, m.Sims[0].Control.Host(m.Context(), simapi.HostRequest{Name: cluster.Info.Hosts[0].Name, Down: &isDown}))
	}
	setDown(true)
	m.awaitSeries(`hcp_system_attention{reason="hosts_unreachable",severity="warning"} == 1`)
	return func() { setDown(false) }
}

// OB2: observe mode had no metric and no alert.
func restoreBackup(m *monitored) func() {
	file := filepath.Join(m.t.TempDir(), "backup")
	_, err := m.Backup("create", file)
	ok(m.t, err)
	m.stop(m.Nodes[0])
	_, err = m.Backup("restore", file, "--replace")
	ok(m.t, err)
	m.start(m.Nodes[0])
	return func() {
		if r := m.Nodes[0].Ops.Post("/v1/ops/system/resume", "", map[string]any{"reason": "compared"}); r.Status != http.StatusOK {
			m.t.Fatal(r)
		}
	}
}

// missBackups lets eight hours pass while the only target takes no backups.
func missBackups(m *monitored) func() {
	node := m.Nodes[0]
	tenant, ops := backupUser{volumeUser: volumeUser{node.P, m.t}}, backupUser{volumeUser: volumeUser{node.Ops, m.t}}
	tenant.Made(m.t, "web")
	done(m.t, tenant.post("/backup-schedules", fields{"name": "s", "vm": "web", "cron": "0 * * * *"}))
	done(m.t, ops.update("/v1/ops/providers/sim-backup", fields{"options": fields{"closed": "true"}}))
	ok(m.t, node.SetClock(8*time.Hour))
	return func() {
		done(m.t, ops.update("/v1/ops/providers/sim-backup", fields{"options": fields{}}))
		tenant.runNow("s")
	}
}

func stopCluster(m *monitored) func() {
	ok(m.t, m.Sims[0].Control.Down(m.Context(), "refuse"))
	m.awaitSeries("max(hcp_provider_up) == 0")
	return func() { ok(m.t, m.Sims[0].Control.Up(m.Context())) }
}

// OB3: the first burst of 5xx responses raised no alert.
func createInUnreachableZone(m *monitored) func() {
	end := stopCluster(m)
	for i := range 10 {
		if r := m.Nodes[0].P.Post("/vms", name("key", i), harness.VMSpec(name("web", i))); r.Status != http.StatusServiceUnavailable {
			m.t.Fatal(r)
		}
	}
	return end
}

// stopFirstNode also stops NATS for the second node, if there is one.
func stopFirstNode(m *monitored) func() {
	m.stop(m.Nodes[0])
	return func() { m.start(m.Nodes[0]) }
}

func crashRepeatedly(m *monitored) func() {
	for crashes := 1; crashes <= 4; crashes++ {
		m.Nodes[0].Kill()
		ok(m.t, m.Nodes[0].Start(m.flags...))
		m.awaitSeries(fmt.Sprintf("changes(process_start_time_seconds[1h]) >= %d", crashes))
	}
	return func() {}
}

func stopSecondNode(m *monitored) func() {
	m.Nodes[1].Kill()
	return func() {
		// The status reports the node as well, which must not raise a second alert.
		m.awaitSeries(`count_over_time(hcp_system_attention{reason="node_gone"}[1m]) > 8`)
		m.start(m.Nodes[1])
	}
}

// OB6: /readyz failed its migrations check while hcp_member_ready stayed 1.
func lowerSchemaVersion(m *monitored) func() {
	m.sql("update goose_db_version set version_id = -version_id where version_id = (select max(version_id) from goose_db_version)")
	m.awaitSeries(`max(hcp_readiness_check{check="migrations",required="true"}) == 0`)
	return func() { m.sql("update goose_db_version set version_id = -version_id where version_id < 0") }
}

// addNodeWithOwnDatabase is an operator who started a third node without the store setting.
func addNodeWithOwnDatabase(m *monitored) func() {
	stray := harness.StartPlane(m.t, harness.PlaneOptions{Embedded: true})
	m.prom.SetTargets(m.Nodes[0], m.Nodes[1], stray.Nodes[0])
	return func() { m.prom.SetTargets(m.Nodes...) }
}

// rejectRows makes PostgreSQL reject the new and changed rows of a table that fail the check.
func (m *monitored) rejectRows(table, check string) (end func()) {
	m.sql(fmt.Sprintf("alter table %s add constraint injected check (%s) not valid", table, check))
	return func() { m.sql("alter table " + table + " drop constraint injected") }
}

func blockPublishing(m *monitored) func() {
	end := m.HoldLocks(m.t, "select from meta where name = 'last_position' for update")
	m.Nodes[0].P.Create(m.t, "unpublished")
	return end
}

func rejectSeals(m *monitored) func() {
	end := m.rejectRows("audit_seals", "false")
	m.Nodes[0].P.Create(m.t, "unsealed")
	// A node reuses a slow status for as long as the shipped rule waits, but longer than the shortened one does.
	m.awaitSeries(fmt.Sprintf(`count(hcp_system_attention{reason="audit_unsealed"}) == %d`, len(m.Nodes)))
	return end
}

func rejectAuditRows(m *monitored) func() {
	end := m.rejectRows("audit", "false")
	if r := m.Nodes[0].P.Get("/v1/ops/system"); r.Status != http.StatusForbidden {
		m.t.Fatal(r)
	}
	return end
}

func corruptFinishedJob(m *monitored) func() {
	m.sql("insert into jobs (id, vm, cluster, org, project, kind, state, final, queue, wake_at, created_at, finished_at, body) " +
		"values ('job_corrupt', '', '', '', '', 'vm.create', 'needs_attention', 1, 0, 0, 0, 0, '{')")
	return func() { m.sql("delete from jobs where id = 'job_corrupt'") }
}

// advanceEpochs does in SQL what another node's takeover does to a VM's row. Real takeovers reject too few
// commits to reach the threshold within the shortened window.
func advanceEpochs(m *monitored) func() {
	const vms = 10
	tenant, round := m.Nodes[0].P, 0
	bulkEnds(m.t, tenant, tenant.Post("/bulk/create", "contested", manyVMs(vms, "contested")))
	m.sustain = func() {
		round++
		m.sql("update vms set epoch = epoch + 1")
		parallel(vms, func(i int) {
			r := patchAs(m.t, tenant, "/vms/"+name("contested", i+1), mergePatch, fmt.Sprintf(`{"description":"round %d"}`, round))
			if r.Status != http.StatusOK {
				m.t.Errorf("an update failed because of the conflict: %s", r)
			}
		})
	}
	return func() {}
}

// corruptRunningJob points a stored job at a step that does not exist, because no request is known to make
// an actor panic.
func corruptRunningJob(m *monitored) func() {
	release := hangCreate(m)
	for _, n := range m.Nodes {
		m.stop(n)
	}
	ok(m.t, m.UnpackJobs())
	m.sql(`update jobs set wake_at = 1, body = regexp_replace(body, '"step":(\d),', '"step":9\1,') where final = 0`)
	for _, n := range m.Nodes {
		m.start(n)
	}
	return func() {
		m.awaitSeries("sum(hcp_actors_quarantined) > 0")
		m.sql(`update jobs set body = regexp_replace(body, '"step":9(\d),', '"step":\1,') where final = 0`)
		release()
	}
}

func loseKafka(m *monitored) func() {
	m.flags = []string{"--kafka.brokers", harness.FreePort(m.t)}
	restartEachNode(m)
	return func() {
		m.flags = []string{"--kafka.disabled"}
		restartEachNode(m)
	}
}
