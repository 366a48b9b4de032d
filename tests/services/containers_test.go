package services_test

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/containers"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

const shopPath = "/container-services/shop"

// The steps share one environment. The first leaves the service shop, and the others leave that as they have found it.
func TestContainersServeThroughTheirChanges(t *testing.T) {
	a := startApps(t)
	url := a.deployShop(t)
	for _, step := range []struct {
		name string
		run  func(*testing.T, string)
	}{
		{"ATagIsResolvedOnce", a.moveTag},
		{"TrafficIsSplitAndRolledBack", a.splitTraffic},
		{"ABadRevisionLeavesTheOldOneServing", a.deployBadRevisions},
		{"SecretsAndAPrivateImageArrive", a.useSecrets},
		{"LogsOutliveTheirReplicas", a.readLogs},
		{"AMemoryLimitShowsOnTheService", a.exceedMemory},
		{"AFullDiskShowsOnTheService", a.fillDisk},
		{"AContainerReachesOnlyItsOwnNetwork", a.probeNetworks},
		{"EachTriggerRunsAFunction", a.runTriggers},
		{"AKilledReplicaLosesNoMessage", a.killConsumers},
		{"AnEvictionFailsNoRequest", a.evict},
		{"ItServesAndScalesWithoutHCP", a.serveWithoutHCP},
		{"TheClusterGrows", a.growCluster},
		{"ALoadBalancerGivesAPublicURL", a.publish},
		{"ALostClusterIsRebuilt", a.rebuild},
		{"TheEnvironmentGoesWithTheLastService", a.deleteAll},
	} {
		t.Run(step.name, func(t *testing.T) { step.run(t, url) })
	}
}

func TestFiftyRolloutsAndCyclesToZeroFailNoRequest(t *testing.T) {
	const rounds = 50
	a := startApps(t)
	url := a.deployShop(t)
	a.change(t, "PATCH", shopPath, object{"idle_seconds": 1, "concurrency": 2})
	replicas := a.underLoad(t, url+"?sleep=0.05", 4, func() {
		for round := range rounds {
			a.change(t, "PATCH", shopPath, object{"env": object{"ROUND": strconv.Itoa(round)}})
		}
	})
	equal(t, "each revision has served", len(replicas) >= rounds, true)

	// Half of the bursts come at zero replicas, and the others at about the time when the last replica is retired.
	cold := map[string]bool{}
	for round := range 2 * rounds {
		if round%2 == 0 {
			a.awaitReplicas(t, shopPath, 0)
		} else {
			<-time.After(900*time.Millisecond + time.Duration(round)*8*time.Millisecond)
		}
		maps.Copy(cold, a.underLoad(t, url+"?sleep=0.05", 4, func() {}))
		if round%2 == 1 { // Otherwise the next round could see the zero from before this one.
			<-time.After(time.Second)
		}
	}
	equal(t, fmt.Sprint(len(cold), " replicas have served the bursts"), len(cold) >= rounds, true)
}

func (a *apps) deployShop(t *testing.T) (url string) {
	a.pushServer(t, "shop", "stable", "hello")
	a.change(t, "POST", "/container-services", serviceBody("shop", object{"port": 8000}))
	url = a.status(t, shopPath).URL
	equal(t, "the answer", strings.Join(a.ask(t, url)[:2], " "), "1 hello")
	return url
}

func (a *apps) revisions(t *testing.T, path string) []containers.Revision {
	var got containers.Revisions
	must(t, a.P.Get(path+"/revisions").Into(&got))
	return got.Items
}

func (a *apps) moveTag(t *testing.T, url string) {
	first, moved := a.revisions(t, shopPath)[0].Digest, a.pushServer(t, "shop", "stable", "bonjour")
	a.change(t, "PATCH", shopPath, object{"idle_seconds": 1})
	a.awaitReplicas(t, shopPath, 0)
	equal(t, "a new replica of the old revision", a.ask(t, url)[1], "hello")
	a.change(t, "PATCH", shopPath, object{"idle_seconds": 300})
	a.change(t, "POST", shopPath+"/redeploy", nil)
	equal(t, "the new revision", a.ask(t, url)[1], "bonjour")
	all := a.revisions(t, shopPath)
	equal(t, "the digests", [2]string{all[0].Digest, all[1].Digest}, [2]string{moved, first})
}

func (a *apps) splitTraffic(t *testing.T, url string) {
	a.change(t, "PATCH", shopPath, object{"traffic": object{"1": "30", "latest": "70"}})
	counts := map[string]int{}
	for range 100 {
		counts[a.ask(t, url)[0]]++
	}
	equal(t, "the requests of each revision", [2]int{counts["1"], counts["2"]}, [2]int{30, 70})
	a.change(t, "PATCH", shopPath, object{"traffic": object{}})
	a.underLoad(t, url+"?sleep=0.2", 2, func() { a.change(t, "POST", shopPath+"/rollback", nil) })
	equal(t, "after the rollback", a.ask(t, url)[1], "hello")
	a.change(t, "POST", shopPath+"/rollback", object{"revision": 2})
	equal(t, "the conditions", len(a.status(t, shopPath).Conditions), 0)
}

// begin does not wait for the change's job.
func (a *apps) begin(t *testing.T, method, path string, body object) hcp.JobID {
	t.Helper()
	var accepted struct {
		JobID hcp.JobID `json:"job_id"`
	}
	must(t, send(t, a.P, method, path, body).Into(&accepted))
	return accepted.JobID
}

// failure returns the error of a change's job.
func (a *apps) failure(t *testing.T, method, path string, body object) hcp.Fault {
	t.Helper()
	job := a.begin(t, method, path, body)
	await(t, "the job ends", func() bool { return a.P.Job(t, job).State.Final() })
	fault := a.P.Job(t, job).Error
	if fault == nil {
		t.Fatalf("%v has succeeded", body)
	}
	t.Log(fault.Message)
	return *fault
}

func (a *apps) deployBadRevisions(t *testing.T, url string) {
	good := object{"image": "registry.test/shop:stable", "command": []string{}, "health_check_path": "", "start_timeout_seconds": 60}
	const fill = "import os, time; os.posix_fallocate(os.open('/tmp/large', os.O_CREAT | os.O_WRONLY), 0, 1100 << 20); time.sleep(999)"
	python := func(code string) []string { return []string{"python3", "-c", code} }
	a.images.push("shop", "broken", []byte("lost"), nil, "true")
	a.images.contents.Delete(digestOf([]byte("lost")))
	for _, c := range []struct {
		reason, text string
		change       object
	}{
		{workload.ImagePullFailed, "does not have it", object{"image": "registry.test/shop:typo"}},
		{workload.ImagePullFailed, "denies access", object{"image": "registry.test/private/shop:1"}},
		{workload.ImagePullFailed, "a node cannot pull", object{"image": "registry.test/shop:broken"}},
		{workload.Crashed, "the code 7", object{"command": python("print('no database'); exit(7)")}},
		{workload.StartFailed, "not found", object{"command": []string{"no-such-program"}}},
		{workload.OutOfMemory, "64 MiB", object{"command": python("x = b'x' * (200 << 20)")}},
		{workload.Evicted, "1Gi", object{"command": python(fill)}},
		{workload.PortClosed, "port 8000", object{"command": python("import time; time.sleep(999)"), "start_timeout_seconds": 5}},
		{workload.HealthCheckFailed, "status 500", object{"health_check_path": "/?sleep=never", "start_timeout_seconds": 8}},
	} {
		body := maps.Clone(good)
		maps.Copy(body, c.change)
		a.underLoad(t, url+"?sleep=0.2", 1, func() {
			fault := a.failure(t, "PATCH", shopPath, body)
			equal(t, "the reason of "+fault.Message, fault.Reason, c.reason)
			equal(t, fault.Message+" names the cause", strings.Contains(fault.Message, c.text), true)
		})
		equal(t, "the revision that serves", a.ask(t, url)[0], "2")
		await(t, "the service shows the cause", func() bool { return strings.Contains(fmt.Sprint(a.status(t, shopPath).Conditions), c.text) })
	}
	logs := a.run(t, "hcpctl container-service logs shop")
	equal(t, "the logs have the crash", strings.Contains(logs, "no database"), true)
	a.change(t, "PATCH", shopPath, good)
	equal(t, "the conditions", fmt.Sprint(a.status(t, shopPath).Conditions), "[]")
}

func (a *apps) useSecrets(t *testing.T, _ string) {
	const path, value = "/container-services/vault", "$(PORT)$$'\"x"
	a.pushServer(t, "private/vault", "1", "private")
	send(t, a.P, "POST", "/secrets", object{"name": "login", "value": registryPassword + "\n"})
	send(t, a.P, "POST", "/secrets", object{"name": "greeting", "value": value})
	a.change(t, "POST", "/container-services", object{
		"name": "vault", "subnet": "db", "image": "registry.test/private/vault:1", "cpu_millis": 50, "memory_mib": 64,
		"registry_username": registryUser, "registry_secret": "login", "secrets": object{"GREETING": "greeting"},
	})
	url := a.status(t, path).URL
	equal(t, "the secret", a.ask(t, url)[1], value)
	send(t, a.P, "POST", "/secrets/greeting/put", object{"value": "second"})
	a.change(t, "POST", path+"/redeploy", nil)
	equal(t, "the new version", a.ask(t, url)[1], "second")
	a.change(t, "POST", path+"/rollback", nil)
	equal(t, "the version of the first revision", a.ask(t, url)[1], value)
	a.change(t, "DELETE", path, nil)
	await(t, "its login is deleted", func() bool { return a.kubectl(t, "get", "secrets", "--output=name") == "" })
}

func (a *apps) readLogs(t *testing.T, url string) {
	var followed string
	var following sync.WaitGroup
	following.Go(func() {
		followed, _ = a.try(a.Ready.Token, "/bin/sh", "-c", "hcpctl container-service logs shop -f --tail 0 | /usr/bin/grep -m2 written")
	})
	done := make(chan struct{})
	go func() { following.Wait(); close(done) }()
	line := 0
	await(t, "the follower has two new lines", func() bool {
		line++
		a.ask(t, fmt.Sprint(url, "?log=written-", line))
		select {
		case <-done:
			return true
		default:
			return false
		}
	})
	equal(t, "the lines in "+followed, strings.Count(followed, "written-"), 2)
	a.change(t, "POST", shopPath+"/redeploy", nil)
	equal(t, "the lines of the former replica", strings.Count(a.run(t, "hcpctl container-service logs shop"), "written-"), line)
	await(t, "it has metrics", func() bool { return strings.Contains(a.run(t, "hcpctl container-service metrics shop"), "requests") })
}

func (a *apps) exceedMemory(t *testing.T, url string) {
	_, err := a.post(url + "?allocate=200")
	equal(t, fmt.Sprint(err), err != nil && strings.Contains(err.Error(), "502"), true)
	a.ask(t, url)
	a.awaitCauseAndRedeploy(t, workload.OutOfMemory)
}

func (a *apps) fillDisk(t *testing.T, url string) {
	a.ask(t, url+"?fill=1100")
	a.underLoad(t, url+"?sleep=0.2", 1, func() { a.awaitCauseAndRedeploy(t, workload.Evicted) })
}

func (a *apps) awaitCauseAndRedeploy(t *testing.T, reason string) {
	await(t, "the service shows the cause", func() bool {
		return slices.ContainsFunc(a.status(t, shopPath).Conditions, func(c hcp.Condition) bool { return c.Reason == reason })
	})
	a.change(t, "POST", shopPath+"/redeploy", nil)
}

func (a *apps) evict(t *testing.T, url string) {
	a.underLoad(t, url+"?sleep=3", 3, func() {
		for range 2 {
			a.kubectl(t, "delete", "pod", a.ask(t, url)[2], "--timeout=60s")
		}
	})
}

func (a *apps) serveWithoutHCP(t *testing.T, url string) {
	a.change(t, "PATCH", shopPath, object{"concurrency": 1, "idle_seconds": 2})
	a.run(t, "hcpctl function deploy "+pythonFolder+" --name offline --runtime python --idle-seconds 1")
	function := a.status(t, "/functions/offline").URL
	pods := func() int { return len(strings.Fields(a.kubectl(t, "get", "pods", "--output=name"))) }
	a.Kill()
	await(t, "both are at zero", func() bool { return pods() == 0 })
	replicas := a.underLoad(t, url+"?sleep=0.5", 3, func() {
		await(t, "there are three replicas", func() bool { return pods() >= 3 })
		<-time.After(8 * time.Second)
	})
	equal(t, "the replicas that have served", len(replicas), 3)

	// The standby has not served yet, and must have the function's source.
	var environment struct {
		Items []containers.EnvironmentStatus
	}
	a.restart()
	must(t, a.P.Get("/container-environments").Into(&environment))
	a.Kill()
	for _, m := range environment.Items[0].Members {
		if m.Role == "active" {
			active := a.hypervisor.machineAt(m.Address)
			a.hypervisor.outOfBand(t, "stop", active)
			defer a.hypervisor.outOfBand(t, "start", active)
		}
	}
	a.web.CloseIdleConnections()
	await(t, "the other gateway starts the function", func() bool { _, err := a.post(function); return err == nil })
	a.restart()
	a.change(t, "DELETE", "/functions/offline", nil)
	a.change(t, "PATCH", shopPath, object{"concurrency": 80, "idle_seconds": 300})
}

// growCluster asks for more than one node has. The nodes of the lab all see the machine's CPUs.
func (a *apps) growCluster(t *testing.T, url string) {
	a.underLoad(t, url+"?sleep=0.2", 1, func() {
		a.change(t, "POST", "/container-services",
			object{"name": "heavy", "subnet": "db", "image": "registry.test/shop:stable", "min": 2, "cpu_millis": 1000})
		a.awaitReplicas(t, "/container-services/heavy", 2)
	})
	equal(t, "the nodes", len(a.nodes()), 2)
	heavy, answered := a.status(t, "/container-services/heavy").URL, map[string]bool{}
	await(t, "both replicas answer", func() bool {
		maps.Copy(answered, a.underLoad(t, heavy+"?sleep=0.2", 2, func() {}))
		return len(answered) == 2
	})
	a.change(t, "DELETE", "/container-services/heavy", nil)
}

func (a *apps) publish(t *testing.T, _ string) {
	a.enableEdge(t)
	a.change(t, "POST", "/http-load-balancers", object{"name": "web", "subnet": "db", "public": true})
	a.change(t, "PATCH", shopPath, object{"load_balancer": "web"})
	public, visitor := a.status(t, shopPath).PublicURL, &apps{web: clientIn(a.ovn.Namespace(t, "outside"))}
	await(t, "it answers at "+public, func() bool { _, err := visitor.post(public); return err == nil })
	visitor.underLoad(t, public+"?sleep=0.1", 2, func() { a.change(t, "POST", shopPath+"/redeploy", nil) })
	a.change(t, "PATCH", shopPath, object{"load_balancer": ""})
	visitor.web.CloseIdleConnections()
	_, err := visitor.post(public)
	equal(t, "it is private again", err != nil, true)
	a.change(t, "DELETE", balancerPath, nil)
}

func (a *apps) rebuild(t *testing.T, url string) {
	a.ask(t, url)
	environment := "/container-environments/" + a.names(t, "container-environment")[0]
	a.underLoad(t, url+"?sleep=0.2", 1, func() {
		a.hypervisor.outOfBand(t, "stop", a.controlPlane())
		await(t, "the service shows it", func() bool { return len(a.status(t, shopPath).Conditions) > 0 })
	})
	before := a.ask(t, url)[2]
	a.change(t, "POST", environment+"/rebuild", nil)
	equal(t, "a new replica answers", a.ask(t, url)[2] != before, true)
	await(t, "the service is well", func() bool { return len(a.status(t, shopPath).Conditions) == 0 })
	equal(t, "the nodes", len(a.nodes()), 1)
}

func (a *apps) deleteAll(t *testing.T, _ string) {
	a.change(t, "DELETE", shopPath, nil)
	equal(t, "the environments", len(a.names(t, "container-environment")), 0)
	a.checkLeft(t, 0)
}
