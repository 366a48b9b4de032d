package services_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/containers"
)

func TestContainerJobsRollBack(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes minutes")
	}
	for name, updates := range map[string][]body{
		containers.KindEnvironment: {{"min_nodes": 2}},
		containers.KindService:     {{"image": "shop:2"}},
		containers.KindFunction:    {{"schedule": "0 * * * *", "memory_mib": 64}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kindtest.ProveRollback(t, services.All(), name, nil, withContainers, kindtest.WithRepairs, kindtest.WithUpdates(updates...))
		})
	}
}

func TestOnlyAHealthyRevisionGetsRequests(t *testing.T) {
	w := newAppWorld(t)
	w.run("", "container-service create orders", body{"subnet": "db", "image": "shop:1"})
	w.run("no_earlier_revision", "container-service rollback orders", body{})
	w.run("crashed", "container-service update orders", body{"image": "shop:crashed"})
	w.expectServing("1=100%", map[int]int{1: 100})
	w.awaitConditions("deployment_failed")
	w.run("unknown_revision", "container-service rollback orders", body{"revision": 2})

	w.run("", "container-service update orders", body{"image": "shop:3", "traffic": body{"1": "90", "latest": "10"}})
	w.expectServing("1=90%, 3=10%", map[int]int{1: 90, 3: 10})
	w.run("", "container-service update orders", body{"traffic": body{}})
	w.run("", "container-service rollback orders", body{})
	w.expectServing("1=100%", map[int]int{1: 100})

	// Neither another setting nor a failed deployment ends a rollback.
	w.run("", "container-service update orders", body{"max": 3, "image": "shop:3"})
	w.expectServing("1=100%", map[int]int{1: 100})
	w.awaitConditions("rolled_back")
	w.run("port_closed", "container-service update orders", body{"image": "shop:port_closed"})
	w.expectServing("1=100%", map[int]int{1: 100})
	w.run("", "container-service update orders", body{"image": "shop:5"})
	w.expectServing("5=100%", map[int]int{5: 100})
	w.awaitConditions()

	// A rollback skips the revision that was rolled back, and failed deployments displace no good one.
	w.run("", "container-service rollback orders", body{})
	w.expectServing("1=100%", map[int]int{1: 100})
	for range 10 {
		w.run("crashed", "container-service update orders", body{"image": "shop:crashed"})
	}
	w.run("", "container-service rollback orders", body{"revision": 3})
}

func TestOnlyADeploymentOrAChangeOfTrafficEndsARollback(t *testing.T) {
	w := newAppWorld(t)
	w.run("", "secret create token", body{"value": "first"})
	w.run("", "container-service create orders", body{"subnet": "db", "image": "shop:1"})
	w.run("", "container-service update orders", body{"image": "shop:2", "secrets": body{"TOKEN": "token"}})
	w.run("", "container-service rollback orders", body{})
	w.run("", "secret put token", body{"value": "a\x00"})
	w.run("secret_unusable", "container-service redeploy orders", body{})
	w.run("", "secret put token", body{"value": "third"})
	w.run("", "container-service update orders", body{"max": 3})
	w.expectServing("1=100%", map[int]int{1: 100})
	w.run("", "container-service update orders", body{"traffic": body{"2": "100"}})
	w.expectServing("2=100%", map[int]int{2: 100})
}

func TestARevisionKeepsTheVersionsOfItsSecrets(t *testing.T) {
	w := newAppWorld(t)
	expectValue := func(want string) {
		t.Helper()
		if got := slices.Collect(maps.Values(w.inForce(w.owner()).Revisions))[0].Env["TOKEN"]; got != want {
			t.Errorf("the variable is %q, want %q", got, want)
		}
	}
	w.run("", "secret create token", body{"value": "first"})
	w.run("unknown_secret", "container-service create orders", body{"subnet": "db", "image": "shop", "secrets": body{"TOKEN": "first"}})
	w.run("", "container-service create orders", body{"subnet": "db", "image": "shop", "secrets": body{"TOKEN": "token"}})
	w.run("in_use", "secret delete token", body{})
	w.run("", "secret put token", body{"value": "rotated"})
	w.run("", "secret delete-version token", body{"version": 1})
	w.run("", "secret update token", body{"name": "renamed"})
	w.run("", "container-service update orders", body{"min": 1})
	w.run("in_use", "secret delete renamed", body{})
	w.run("", "secret update renamed", body{"name": "token"})
	expectValue("first")
	w.run("", "container-service redeploy orders", body{})
	w.run("secret_unusable", "container-service rollback orders", body{})
	expectValue("rotated")
	if row := w.owner(); strings.Contains(string(row.Spec)+string(row.Status), "rotated") {
		t.Errorf("the row has the value: %s", row.Status)
	}
}

func TestAnEnvironmentComesAndGoesWithItsApps(t *testing.T) {
	w := newAppWorld(t)
	together := func(verb string, b body) {
		var jobs []hcp.JobID
		for _, name := range []string{"orders", "shop", "blog"} {
			answer, err := w.submit("container-service "+verb+" "+name, maps.Clone(b))
			w.must(err)
			jobs = append(jobs, answer.Job)
		}
		w.Settle()
		for _, id := range jobs {
			if job := w.Job(id); job.State != hcp.JobSucceeded {
				t.Fatalf("%s: %+v", verb, job.Error)
			}
		}
	}
	expect := func(environments, vms int) {
		t.Helper()
		if got := w.count(containers.KindEnvironment); got != environments || len(w.VMs()) != vms {
			t.Fatalf("there are %d environments and %d VMs, want %d and %d", got, len(w.VMs()), environments, vms)
		}
	}
	together(resource.Create, body{"subnet": "db", "image": "shop"})
	expect(1, 4)
	for _, vm := range w.VMs() {
		if !vm.Project.IsSystem() {
			t.Errorf("the tenant sees the VM %s", vm.Name)
		}
	}
	environment := w.row(containers.KindEnvironment, w.orders().Status.Environment)
	forced := resource.Request{Verb: resource.Delete, Force: true}
	w.expectCode("its delete", w.node.GuardEnvironment(t.Context(), forced, environment, environment), hcp.CodeConflict)
	w.run("subnet_taken", "container-environment create mine", body{"subnet": "db"})
	together(resource.Delete, body{})
	expect(0, 0)

	// One is kept for the correction of a failed create, but not for long.
	w.run("image_pull_failed", "container-service create orders", body{"subnet": "db", "image": "shop:image_pull_failed"})
	w.run("", "container-service delete orders", body{})
	tidy := func() bool {
		w.tidyAfter(0)
		return w.count(containers.KindEnvironment) == 0
	}
	tidy()
	expect(1, 4)
	w.clock.by = time.Hour
	w.await("it is deleted", tidy)

	// The tenant's own stays.
	w.run("", "container-environment create mine", body{"subnet": "db"})
	w.run("", "container-service create orders", body{"subnet": "db", "image": "shop"})
	w.run("", "container-service delete orders", body{})
	expect(1, 4)
}

func TestAPublicURLIsARouteOfTheLoadBalancer(t *testing.T) {
	w := newAppWorld(t)
	w.run("", "http-load-balancer create web", body{"subnet": "db", "public": true})
	w.run("", "container-service create orders", body{"subnet": "db", "image": "shop", "load_balancer": "web", "host": "Shop.example.com"})
	if got := w.orders().Status.PublicURL; got != "http://shop.example.com" {
		t.Errorf("the public URL is %q", got)
	}
	w.run("empty_value", "container-service update orders", body{"host": ""})
	w.run("", "http-load-balancer create inner", body{"subnet": "db"})
	w.run("crashed", "container-service update orders", body{"image": "shop:crashed", "load_balancer": "inner"})
	if routes := w.count("http-route"); routes != 0 {
		t.Errorf("a failed revision has kept it public with %d routes", routes)
	}
}

func TestBadInputCreatesNoEnvironment(t *testing.T) {
	w := newAppWorld(t)
	for reason, fields := range map[string]body{
		"invalid_image":    {"image": "https://registry.example.com/Shop"},
		"out_of_range":     {"min": 11},
		"too_large":        {"memory_mib": 2048},
		"reserved":         {"env": body{"PORT": "80"}},
		"invalid_name":     {"env": body{"A=B": ""}},
		"invalid_value":    {"command": []string{"a\x00"}},
		"invalid_secret":   {"secrets": body{"A": "token@latest"}},
		"invalid_path":     {"health_check_path": "/a b"},
		"invalid_revision": {"traffic": body{"newest": "100"}},
		"unknown_revision": {"traffic": body{"7": "100"}},
		"required":         {"host": "shop.example.com"},
	} {
		b := body{"subnet": "db", "image": "shop"}
		maps.Copy(b, fields)
		w.run(reason, "container-service create orders", b)
	}
	if got := fmt.Sprint(w.count(containers.KindEnvironment), w.count(containers.KindService)); got != "0 0" {
		t.Errorf("the environments and the services are %s", got)
	}
}
