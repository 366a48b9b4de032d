package services_test

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func serviceBody(name string, fields object) object {
	body := object{"name": name, "subnet": "db", "image": "registry.test/shop:stable", "cpu_millis": 50, "memory_mib": 64}
	maps.Copy(body, fields)
	return body
}

func TestTheHiddenClusterShrinksUnderLoad(t *testing.T) {
	t.Parallel()
	a := startApps(t)
	a.pushServer(t, "shop", "stable", "hello")
	a.change(t, "POST", "/container-services", serviceBody("shop", object{"min": 2, "max": 2, "cpu_millis": 1000}))
	a.awaitReplicas(t, shopPath, 2)
	a.change(t, "PATCH", shopPath, object{"cpu_millis": 50})
	await(t, "each node has one replica", func() bool {
		nodes := strings.Fields(a.kubectl(t, "get", "pods", "--output=jsonpath={.items[*].spec.nodeName}"))
		return len(nodes) == 2 && nodes[0] != nodes[1]
	})
	a.underLoad(t, a.status(t, shopPath).URL+"?sleep=2", 3, func() {
		<-time.After(9 * time.Minute)
		equal(t, "the nodes before one has been spare for ten minutes", len(a.nodes()), 2)
		await(t, "one node is left", func() bool { return len(a.nodes()) == 1 })
		a.awaitReplicas(t, shopPath, 2)
	})
	equal(t, "the conditions", fmt.Sprint(a.status(t, shopPath).Conditions), "[]")
}

// backup runs a verb of hcpd backup on the store.
func (a *apps) backup(t *testing.T, args ...string) {
	_, err := run(nil, filepath.Join(a.bin, "hcpd"), append(append([]string{"backup"}, args...), "--data", filepath.Join(a.Dir, "data"))...)
	must(t, err)
}

func (a *apps) backUpStore(t *testing.T) (file string) {
	file = filepath.Join(t.TempDir(), "store.backup")
	a.backup(t, "create", file)
	return file
}

// restoreStore calls observe before it ends observe mode.
func (a *apps) restoreStore(t *testing.T, file string, observe func()) {
	a.Stop()
	a.backup(t, "restore", file, "--replace")
	a.ForgetCalls()
	a.restart()
	observe()
	_, err := a.try(a.Ready.OpsToken, "hcpctl", "system", "resume", "--reason", "compared", "--yes")
	must(t, err)
}

func TestARestoredStoreStopsNoContainerService(t *testing.T) {
	t.Parallel()
	a := startApps(t)
	a.pushServer(t, "shop", "stable", "hello")
	create := a.begin(t, "POST", "/container-services", serviceBody("shop", nil))
	await(t, "the environment has its first node", func() bool { return len(a.nodes()) > 0 })
	duringCreate := a.backUpStore(t)
	a.P.Succeeds(t, create, patience)
	withOneRevision := a.backUpStore(t)
	a.change(t, "POST", shopPath+"/redeploy", nil)
	a.change(t, "POST", "/container-services", serviceBody("blog", nil))
	shop, blog := a.status(t, shopPath).URL, a.status(t, "/container-services/blog").URL
	environment := "/container-environments/" + a.names(t, "container-environment")[0]
	expectBoth := func() { equal(t, "the revisions that answer", a.ask(t, shop)[0]+" "+a.ask(t, blog)[0], "2 1") }

	t.Run("FromTheCreateOfItsEnvironment", func(t *testing.T) {
		a.restoreStore(t, duringCreate, expectBoth)
		await(t, "the create has ended", func() bool { return a.P.Job(t, create).State.Final() })
		equal(t, "the create", a.P.Job(t, create).State, hcp.JobFailed)
		equal(t, "a new service", a.failure(t, "POST", "/container-services", serviceBody("new", nil)).Reason, "members_ahead")
		a.run(t, "hcpctl container-service delete new shop --yes")
		_, err := a.try(a.Ready.Token, "hcpctl", "container-environment", "delete", filepath.Base(environment), "--yes")
		equal(t, fmt.Sprint("the delete gets ", err), err != nil && strings.Contains(err.Error(), "HCP does not know"), true)
		expectBoth()
	})

	t.Run("FromBeforeADeployment", func(t *testing.T) {
		a.restoreStore(t, withOneRevision, expectBoth)
		await(t, "the service shows what really serves", func() bool {
			s := a.status(t, shopPath)
			return s.Serving == "2=100%" && strings.Contains(fmt.Sprint(s.Conditions), "reapply")
		})
		equal(t, "an update", a.failure(t, "PATCH", shopPath, object{"max": 3}).Reason, "members_ahead")
		equal(t, "a reapply", a.failure(t, "POST", environment+"/reapply", object{}).Message, "reapply would revert shop, remove blog")
		expectBoth()
		a.change(t, "POST", environment+"/reapply", object{"overwrite": true})
		equal(t, "the revision that answers", a.ask(t, shop)[0], "1")
		a.change(t, "PATCH", shopPath, object{"env": object{"GREETING": "again"}})
		equal(t, "the next revision", a.ask(t, shop)[1], "again")
		await(t, "the service is well", func() bool { return len(a.status(t, shopPath).Conditions) == 0 })
	})

	t.Run("AForcedDeleteRemovesWhatHCPCannotManage", func(t *testing.T) {
		a.restoreStore(t, duringCreate, func() {})
		await(t, "the create has ended", func() bool { return a.P.Job(t, create).State.Final() })
		a.run(t, "hcpctl container-service delete shop --yes")
		a.run(t, "hcpctl container-environment delete --force --yes "+filepath.Base(environment))
		a.checkLeft(t, 0)
	})
}
