package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

func created(t *testing.T, r harness.Response) harness.Response {
	t.Helper()
	if r.Status != http.StatusCreated {
		t.Fatal(r)
	}
	return r
}

func TestOwnersWhoLeaveAtTwoNodesKeepOneOwner(t *testing.T) {
	t.Parallel()
	p := harness.StartPlane(t, harness.PlaneOptions{})
	ops := p.Nodes[0].Ops
	var org hcp.Org
	ok(t, created(t, ops.Post("/v1/ops/orgs", "", map[string]any{"name": "leavers"})).Into(&org))
	for round := range 10 {
		project := fmt.Sprint("round-", round)
		created(t, ops.Post("/v1/ops/projects", "", map[string]any{"name": project, "org": org.ID}))
		var requests [2]harness.Request
		for i := range requests {
			name := fmt.Sprint(project, "-owner-", i)
			key := program(t, ops, name, "", "")
			var b hcp.RoleBinding
			ok(t, created(t, ops.Post("/v1/ops/role-bindings", "",
				v1.CreateBinding{Subject: "sa:" + name, Role: "project-owner", Project: project})).Into(&b))
			requests[i] = harness.Request{
				Method: http.MethodDelete,
				Path:   "/v1/projects/" + project + "/members/" + b.ID,
				Token:  exchange(t, p.Nodes[i].P, key),
			}
		}
		var responses [2]harness.Response
		var leaving sync.WaitGroup
		for i, q := range requests {
			leaving.Go(func() { responses[i] = p.Nodes[i].P.Do(t.Context(), q) })
		}
		leaving.Wait()
		left, stayed := responses[0], responses[1]
		if stayed.Status == http.StatusNoContent {
			left, stayed = stayed, left
		}
		if left.Status != http.StatusNoContent || stayed.Reason() != "last_owner" {
			t.Errorf("%s: the nodes responded with %s and %s", project, left, stayed)
		}
	}
}

// The first release cannot check formats, so it has to ignore the binding. The second one lacks its format and must not start.
func TestADowngradeDoesNotWidenALimitedRole(t *testing.T) {
	t.Parallel()
	for release, options := range map[string]harness.PlaneOptions{
		"first":  {Embedded: true, FirstRelease: true},
		"second": {Embedded: true, SecondRelease: true},
	} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			p := harness.StartPlane(t, options)
			n := p.Nodes[0]
			own, other := n.P.Made(t, "own"), n.P.Made(t, "other")
			key := program(t, n.Ops, "limited", "", "")
			n.Kill()
			n.Upgrade()
			ok(t, n.Start())
			created(t, n.Ops.Post("/v1/ops/role-bindings", "",
				v1.CreateBinding{Subject: "sa:limited", Role: "project-operator", Project: p.Ready.Project, Resource: "vm/own"}))
			expectRead := func(vm hcp.VMView, isAllowed bool) {
				t.Helper()
				r := n.P.Do(t.Context(), harness.Request{Method: http.MethodGet, Path: "/vms/" + string(vm.ID), Token: exchange(t, n.P, key)})
				if isRefused := r.Status == http.StatusForbidden || r.Status == http.StatusNotFound; isRefused == isAllowed {
					t.Errorf("reading %s: %s", vm.Name, r)
				}
			}
			n.Kill()
			n.Downgrade()
			if err := n.Start(); options.FirstRelease {
				ok(t, err)
				expectRead(other, false)
				n.Kill()
			} else if err == nil || !strings.Contains(err.Error(), "does not support") {
				t.Fatalf("the second release does not refuse the formats: %v", err)
			}
			n.Upgrade()
			ok(t, n.Start())
			expectRead(own, true)
			expectRead(other, false)
		})
	}
}
