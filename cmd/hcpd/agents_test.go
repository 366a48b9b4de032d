package main

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/databases"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// scriptedAgent speaks for a member, and reports each document as applied unless that has max_connections.
type scriptedAgent struct {
	protocol.Sync
	client   *http.Client
	document protocol.Document
}

// agentLab has the database orders, whose agents the test plays.
type agentLab struct {
	*project
	url    string
	agents []*scriptedAgent
}

func (l *agentLab) listen(flags ...string) {
	earlier := len(l.emitted.String())
	l.start(append(flags, "--agents.listen", "127.0.0.1:0")...)
	l.await("it listens for agents", func() bool {
		found := regexp.MustCompile(`listening for agents.*(127\.0\.0\.1:\d+)`).FindStringSubmatch(l.emitted.String()[earlier:])
		if found != nil {
			l.url = "https://" + found[1] + protocol.SyncPath
		}
		return found != nil
	})
}

// seeds returns those that the members' VMs should have.
func (l *agentLab) seeds() (seeds []protocol.Seed) {
	r := l.stored(l.id)[0]
	r, err := databases.Kind().Reveal(l.t.Context(), l.plane.store, l.plane.sealer, r)
	l.must(err)
	parts, err := databases.Kind().DeclaredParts(r)
	l.must(err)
	for _, part := range parts {
		var seed protocol.Seed
		_ = json.Unmarshal([]byte(strings.TrimPrefix(fmt.Sprint(part.Body["user_data"]), protocol.SeedPrefix)), &seed)
		if seed.ServerKey != "" {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

// enroll gives each member an agent with the seed of its VM.
func (l *agentLab) enroll() bool {
	for _, seed := range l.seeds() {
		_, key, _ := ed25519.GenerateKey(nil)
		identity, err := protocol.Identity(key)
		l.must(err)
		a := &scriptedAgent{Sync: protocol.Sync{Group: seed.Group, Member: seed.Member, Token: seed.Token}}
		a.Report = protocol.Report{IsReady: true, IsLeader: seed.Member == "m1", Log: []string{"ready\x1b[2J"}}
		a.client = &http.Client{Transport: &http.Transport{TLSClientConfig: protocol.ClientTLS(identity, seed.ServerKey)}}
		l.t.Cleanup(a.client.CloseIdleConnections)
		l.agents = append(l.agents, a)
	}
	return len(l.agents) > 0
}

func (l *agentLab) sync(a *scriptedAgent) (status int) {
	body, _ := json.Marshal(a.Sync)
	res, err := a.client.Post(l.url, "application/json", bytes.NewReader(body))
	l.must(err)
	defer func() { _ = res.Body.Close() }()
	if res.StatusCode == http.StatusOK {
		l.must(json.NewDecoder(res.Body).Decode(&a.document))
		a.Report.Received, a.Report.Rejection = a.document.Generation, "out of shared memory"
		if !bytes.Contains(a.document.Config, []byte("max_connections")) {
			a.Report.Applied, a.Report.Rejection = a.document.Generation, ""
		}
	}
	return res.StatusCode
}

// call sends one with an agent's certificate, in the name of a member.
func (l *agentLab) call(a *scriptedAgent, as protocol.Sync) (status int) {
	body, _ := json.Marshal(protocol.Call{Group: as.Group, Member: as.Member, Token: as.Token, Name: workload.CallSource, Body: []byte("{}")})
	res, err := a.client.Post(strings.Replace(l.url, protocol.SyncPath, protocol.CallPath, 1), "application/json", bytes.NewReader(body))
	l.must(err)
	defer func() { _ = res.Body.Close() }()
	return res.StatusCode
}

// serveUntil runs the agents until a response has a text.
func (l *agentLab) serveUntil(path, text string) {
	l.await(path+" has "+text, func() bool {
		for _, a := range l.agents {
			l.sync(a)
		}
		return strings.Contains(l.send("GET", l.path+path, nil).text, text)
	})
}

// expectJob runs the agents until a request's job has ended with a reason, or has succeeded.
func (l *agentLab) expectJob(failure string, r reply) {
	l.require(r.job != "", "%s", r.text)
	l.await(r.job+" has ended", func() bool {
		l.serveUntil("", "")
		return l.send("GET", l.path+"/jobs/"+r.job, nil).resource["finished_at"] != nil
	})
	r = l.finish(l.path, r)
	l.require(r.failure == failure, "want the failure %q: %s", failure, r.text)
}

func newAgentLab(t *testing.T) *agentLab {
	return &agentLab{project: newLab(t, func(*webServer) kind.Registry { return services.All() }).newProject()}
}

func (l *agentLab) play(scenarios ...func()) {
	for _, scenario := range scenarios {
		if findings := l.collect(scenario); len(findings) > 0 {
			l.t.Fatal(strings.Join(findings, "\n"))
		}
	}
}

func TestAgents(t *testing.T) {
	t.Parallel()
	l := newAgentLab(t)
	l.play(l.create, l.impersonate, l.refuseAParameter, l.failOver, l.restoreTheStore, l.revoke)
}

func TestAVMFromAfterTheBackupCannotEnrollAsANewMember(t *testing.T) {
	t.Parallel()
	l := newAgentLab(t)
	replace := func() (token string) {
		l.expectJob("", l.send("POST", l.path+orders+"/reapply", nil))
		l.send("POST", l.path+orders+"/replace", kind.Body{"member": "m3"})
		l.await("m3 has a new token", func() bool {
			l.serveUntil("", "")
			token = l.seeds()[2].Token
			return token != l.agents[2].Token
		})
		return token
	}
	l.play(l.create, func() {
		var orphan string
		l.forget(func() { orphan = replace() })
		l.expect(replace() != orphan, "the orphan's token is valid again, so it would take the seat before the new VM has booted")
	})
}

// forget restores a backup from before a change.
func (l *agentLab) forget(change func()) {
	backup := filepath.Join(l.t.TempDir(), "backup")
	l.hcpd("backup", "create", backup)
	change()
	l.must(l.stop())
	l.hcpd("backup", "restore", backup, "--replace")
	l.listen()
	l.ok("POST", "/v1/ops/system/resume", kind.Body{"reason": "test"})
}

const orders = "/databases/orders"

func (l *agentLab) create() {
	const enable = "managed-service create pg --engine postgres --image tiny --network services --endpoints 192.0.2.1:7443 --shares-hosts"
	l.expect(strings.Contains(l.hcpctlOK("", "", enable).all, `no zone has a network "services"`), "the missing network is not named")
	l.hcpctlOK("", "", "network create services --zone local --cluster local-sim=default --services-only")
	l.must(l.stop())
	l.listen()
	checked := l.hcpctlOK("", "", "managed-service preflight pg").all
	l.expect(strings.Contains(checked, "Nothing is missing"), "%s", checked)

	body := l.example(databases.Kind(), "orders")
	body["no_backups"] = true
	created := l.send("POST", l.path+"/databases", body)
	l.require(created.job != "", "%s", created.text)
	l.await("the seeds exist", l.enroll)
	l.expectJob("", created)
	l.expect(!bytes.Contains(l.agents[0].document.Config, []byte("may_initialize")), "an empty member could still start a new database")
	l.serveUntil(orders+"/logs", `"ready [2J"`)
}

func (l *agentLab) impersonate() {
	own, other := l.agents[0], l.agents[1]
	for name, request := range map[string]protocol.Sync{
		"its own token":     {Group: own.Group, Member: other.Member, Token: own.Token},
		"the other's token": {Group: own.Group, Member: other.Member, Token: other.Token},
		"no member":         {Group: own.Group, Member: "m4"},
		"no group":          {Group: "other", Member: own.Member, Token: own.Token},
	} {
		status := l.sync(&scriptedAgent{Sync: request, client: own.client})
		l.expect(status == http.StatusForbidden, "with %s, a member's certificate gets %d", name, status)
		status = l.call(own, request)
		l.expect(status == http.StatusForbidden, "with %s, a member's call gets %d", name, status)
	}
	l.expect(l.call(own, own.Sync) == http.StatusUnprocessableEntity, "a database's member is not refused a function's source")
	l.expect(own.document.TLS.Key != other.document.TLS.Key, "two members share a key")
}

func (l *agentLab) refuseAParameter() {
	l.expectJob("change_refused", l.send("PATCH", l.path+orders, kind.Body{"parameters": kind.Body{"max_connections": "1000"}}))
	l.expectJob("", l.send("POST", l.path+"/database-users", kind.Body{"name": "intern", "database": "orders"}))
	l.expectJob("", l.send("PATCH", l.path+orders, kind.Body{"parameters": kind.Body{}}))
}

func (l *agentLab) failOver() {
	all := l.agents
	l.agents = all[1:]
	all[1].Report.Unreachable, all[2].Report.Unreachable = []string{"m1"}, []string{"m1"}
	l.serveUntil(orders, `"phase":"failing-over"`)
	l.agents = all
	for _, a := range all {
		a.Report.Unreachable, a.Report.IsLeader = nil, a.Member == "m2"
	}
	l.serveUntil(orders, `"primary":"m2"`)
}

func (l *agentLab) restoreTheStore() {
	hasIntern := func() bool { return bytes.Contains(l.agents[0].document.Config, []byte("intern")) }
	l.forget(func() { l.expectJob("", l.send("DELETE", l.path+"/database-users/intern", nil)) })

	l.expectJob("members_ahead", l.send("PATCH", l.path+orders, kind.Body{"allowed_cidrs": []string{"10.0.1.9/32"}}))
	l.serveUntil(orders, "settings_withheld")
	l.expect(!hasIntern(), "the restore has revived a deleted user")
	l.expectJob("", l.send("DELETE", l.path+"/database-users/intern?force=true", nil))
	l.expectJob("", l.send("POST", l.path+orders+"/reapply", nil))
	allowed := l.agents[0].document.Network.AllowedCIDRs
	l.expect(!hasIntern() && fmt.Sprint(allowed) == "[10.0.1.9/32]", "reapply lacks the corrections: %v", allowed)
}

func (l *agentLab) revoke() {
	l.expectJob("", l.send("DELETE", l.path+orders, nil))
	l.expect(l.sync(l.agents[0]) == http.StatusForbidden, "the member of a deleted database is still served")
}
