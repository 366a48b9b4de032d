package main

import (
	"encoding/json"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/databases"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// standsAlone reports whether a kind needs no provider, hypervisor or service VM. A new kind must show a broken
// dependency in its health, unless it is added here.
func standsAlone(k kind.Kind) bool {
	ofProduct, _ := services.All().Named(k.Name)
	return k.OpsScope || ofProduct.SpecType != k.SpecType || slices.Contains([]string{
		"ssh-key", "key", "secret", "function-source", "queue", "topic", "topic-subscription",
		"subscription", "alarm", "budget",
	}, k.Name)
}

// checkHealth breaks what a resource depends on, and repairs it again.
func checkHealth(p *project, v variant) {
	r := p.create(v)
	p.settled()
	before := p.healthOf(r.path)
	p.expect(slices.Contains(hcp.Healths(), before.Health), "its health is %q", before.Health)
	if standsAlone(v.Kind) {
		return
	}
	breakdown := p.setProvidersDown
	if members := p.membersOfServices(); len(members) > 0 && len(v.CopyOf) == 0 {
		breakdown = func(isDown bool) { p.setVMsDown(members, isDown) }
	} else if strings.HasPrefix(v.Name, "volume") {
		breakdown = p.setHypervisorDown
	}
	breakdown(true)
	var broken hcp.Assessment
	p.await("its health shows the broken dependency", func() bool {
		broken = p.healthOf(r.path)
		return broken.Health.Compare(hcp.HealthDegraded) > 0 && (broken.Reason != before.Reason || broken.Message != before.Message) ||
			before.Health == hcp.HealthFailing && p.hasNewCause(r.path)
	})
	p.expect(broken.Reason != "" && broken.Message != "", "its health has no reason: %+v", broken)
	listed := p.ok("GET", "/v1/ops/system/unhealthy?filter="+url.QueryEscape(`project = "`+string(p.id)+`"`), nil).text
	p.expect(strings.Contains(listed, `"id":"`+r.id+`"`), "the operator's list lacks it: %s", listed)
	if !v.Custom {
		matches := func(test string) bool {
			filter := url.QueryEscape(v.HealthField() + test)
			return strings.Contains(p.ok("GET", p.collection(v.Kind)+"?filter="+filter, nil).text, `"id":"`+r.id+`"`)
		}
		p.expect(matches(" != ok") && !matches(" = ok"), "a filter on its health gives a wrong result")
	}
	breakdown(false)
	p.await("its health has recovered", func() bool { return p.healthOf(r.path).Health.Compare(before.Health) <= 0 && !p.hasNewCause(r.path) })
}

func (l *lab) viewOf(path string) (view hcp.ResourceView) {
	l.must(json.Unmarshal([]byte(l.ok("GET", path, nil).text), &view))
	return view
}

func (l *lab) healthOf(path string) hcp.Assessment { return l.viewOf(path).Assessment() }

// hasNewCause finds a broken dependency of an example that is failing anyway, such as a load balancer without members.
func (l *lab) hasNewCause(path string) bool {
	return slices.ContainsFunc(l.viewOf(path).Conditions, func(c hcp.Condition) bool {
		return c.Type == hcp.ConditionUnobserved || c.Type == hcp.ConditionDependencyFailing
	})
}

func (l *lab) setProvidersDown(isDown bool) {
	providers, err := backend.List(l.t.Context(), l.plane.store)
	l.must(err)
	for _, provider := range providers {
		path := "/v1/ops/providers/" + provider.ID
		l.ok("PATCH", path, kind.Body{"options": map[string]string{"down": fmt.Sprint(isDown)}, "unchecked": true})
		l.send("POST", path+"/check", nil)
	}
}

func (l *lab) setHypervisorDown(isDown bool) {
	l.hcpctlOK("", "", map[bool]string{true: "sim down", false: "sim up"}[isDown]+" --sim "+l.SimURL)
	l.send("POST", "/v1/ops/clusters/local-sim/probe", nil)
}

// membersOfServices returns the VMs of a project's managed resources as the operator sees them, without worker nodes.
func (p *project) membersOfServices() []v1.OpsVM {
	var page v1.Page[v1.OpsVM]
	p.must(json.Unmarshal([]byte(p.ok("GET", "/v1/ops/vms?page_size=1000", nil).text), &page))
	return slices.DeleteFunc(page.Items, func(vm v1.OpsVM) bool {
		return vm.Service == nil || vm.Service.Project != p.id || vm.Service.Kind == "node-pool"
	})
}

func (l *lab) setVMsDown(vms []v1.OpsVM, isDown bool) {
	for _, vm := range vms {
		verb := map[bool]string{true: "/stop", false: "/start"}[isDown]
		l.ok("POST", "/v1/ops/vms/"+string(vm.ID)+verb, kind.Body{"reason": "a test of health"})
	}
}

// A floating IP, a DNS record and a backup schedule looked healthy after their VM was gone.
func TestWhatFollowsADeletedVMIsFailing(t *testing.T) {
	t.Parallel()
	l := newLab(t, suiteKinds)
	for _, finding := range l.collect(func() {
		reasons := map[string]string{"floating-ip": "not_serving", "dns-record": "not_serving", "backup-schedule": "cannot_run"}
		for name, reason := range reasons {
			p := l.newProject()
			k := p.kindNamed(name)
			i := slices.IndexFunc(k.Fields, func(f v1.KindField) bool { return f.Name == "vm" })
			r := p.create(variant{k, k.Fields[i]})
			l.expect(l.healthOf(r.path).Health == hcp.HealthOK, "the %s is %+v", name, l.healthOf(r.path))
			l.ok("DELETE", p.targets["vm"].path, nil)
			l.expect(l.healthOf(r.path).Reason == reason, "without its VM, the %s is %+v", name, l.healthOf(r.path))
		}
	}) {
		t.Error(finding)
	}
}

// A VM was ok although the network provider had lost its port.
func TestTheHealthOfAVMFollowsItsPorts(t *testing.T) {
	t.Parallel()
	l := newLab(t, suiteKinds)
	for _, finding := range l.collect(func() {
		p := l.newProject()
		vm := p.target("vm", "web")
		provider, _, err := backend.Find(t.Context(), l.plane.store, network.Service)
		l.must(err)
		// The leader stores its own findings only when they change, which it may do once more after the create.
		shows := func(found netsync.Differences, want hcp.Health) bool {
			replace := func(netsync.Differences) netsync.Differences { return found }
			if netsync.UpdateRecord(t.Context(), l.plane.store, "provider_differences", provider.ID, replace) != nil {
				return false
			}
			list := path.Dir(vm.path)
			lacksIt := func(at string) bool { return !strings.Contains(l.ok("GET", at, nil).text, `"health":"`+string(want)) }
			isUnhealthy := strings.Contains(l.ok("GET", "/v1/ops/system/unhealthy", nil).text, vm.id)
			return isUnhealthy == (want != hcp.HealthOK) &&
				!slices.ContainsFunc([]string{vm.path, list, list + "?filter=health%3D" + string(want)}, lacksIt)
		}
		l.await("the VM is degraded", func() bool { return shows(netsync.Differences{Objects: []string{vm.id}}, hcp.HealthDegraded) })
		l.await("it is unknown among too many", func() bool { return shows(netsync.Differences{HasMore: true}, hcp.HealthUnknown) })
		l.await("it is unknown without scans", func() bool { return shows(netsync.Differences{IsUncompared: true}, hcp.HealthUnknown) })
		l.await("it is ok again", func() bool { return shows(netsync.Differences{}, hcp.HealthOK) })
	}) {
		t.Error(finding)
	}
}

// DZ3: a database that took no writes was listed as available. The operator saw nothing, and no event named the fault.
func TestADatabaseThatTakesNoWritesIsReportedToEveryone(t *testing.T) {
	t.Parallel()
	l := newLab(t, suiteKinds)
	for _, finding := range l.collect(func() {
		p := l.newProject()
		db := p.create(variant{Kind: p.kindNamed(databases.KindDatabase)})
		l.await("the database is ok", func() bool { return l.healthOf(db.path).Health == hcp.HealthOK })
		members := p.membersOfServices()
		isPrimary := func(vm v1.OpsVM) bool { return vm.Service.Role == "primary" && vm.Service.ID == db.id }
		l.require(slices.ContainsFunc(members, isPrimary), "the operator sees no primary: %+v", members)
		const roles = "database subject, m1 (primary)"
		l.expect(strings.Contains(l.hcpctlOK("", "", "vm list").stdout, roles), "hcpctl vm list does not show %s", roles)

		announced := func(health hcp.Health) func() bool {
			return func() bool {
				return strings.Contains(l.ok("GET", db.path+"/history", nil).text, `"new_health":"`+string(health))
			}
		}
		l.setVMsDown(members, true)
		l.await("an event says that it is failing", announced(hcp.HealthFailing))
		for _, seen := range [][2]string{
			{l.hcpctlOK(p.name, "", "database list").stdout, "failing (no_primary)"},
			{l.hcpctlOK("", "", "system unhealthy").stdout, "no_primary/members_down"},
			{l.ok("GET", "/v1/ops/system", nil).text, `"reason":"managed_resources_failing"`},
			{fmt.Sprint(l.plane.api.MeasureHealth()), "[database failing no_primary]"},
		} {
			l.expect(strings.Contains(seen[0], seen[1]), "%q is missing from %s", seen[1], seen[0])
		}
		unhealthy := l.ok("GET", "/v1/ops/system/unhealthy", nil).text
		l.expect(!strings.Contains(unhealthy, "takes writes"), "the operator's list has a message: %s", unhealthy)

		l.setVMsDown(members, false)
		l.await("an event says that it is ok", announced(hcp.HealthOK))
		l.expect(!strings.Contains(l.ok("GET", "/v1/ops/system", nil).text, "managed_resources_failing"), "the status has not cleared")
	}) {
		t.Error(finding)
	}
}

// DZ3: after the operator had corrected the object storage's endpoint, the members kept using the wrong one.
func TestAChangeOfTheObjectStorageReachesTheMembers(t *testing.T) {
	t.Parallel()
	l := newLab(t, suiteKinds)
	for _, finding := range l.collect(func() {
		p := l.newProject()
		db := p.create(variant{Kind: p.kindNamed(databases.KindDatabase)})
		const endpoint = "https://s3.example.net"
		l.hcpctlOK("", "", "provider update sim-object-storage --option public_endpoint="+endpoint)
		hub, used := kind.Instance[*servicevms.Hub](l.plane.services.Shared), ""
		l.await("the members have the new endpoint", func() bool {
			role := servicevms.Role[json.RawMessage]{Simulate: func(json.RawMessage, *servicevms.Simulation, time.Time) {}}
			_, _ = role.Edit(t.Context(), hub, db.id, func(d *servicevms.Desired[json.RawMessage]) { used = d.ObjectStore.Endpoint })
			return used == endpoint
		})
	}) {
		t.Error(finding)
	}
}
