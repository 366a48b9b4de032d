package compat

import (
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

const (
	project = "/v1/projects/shop"
	cluster = "/v1/ops/clusters/lab"

	// createWeb is sent with createWebKey when recording, and replayed when checking.
	createWeb = `{"name": "web", "image": "tiny", "flavor": "small", "zone": "a", "description": "Café server",
		"labels": {"tier": "web"}, "networks": ["back"], "addresses": {"back": "10.7.0.5"}, "placement_group": "spread",
		"deletion_protection": true, "user_data": "#cloud-config\nhostname: web\n"}`
	createWebKey = "Idempotency-Key: create-web"
)

func newVM(name string) string {
	return fmt.Sprintf(`{"name": %q, "image": "tiny", "flavor": "small", "user_data": "#cloud-config\n"}`, name)
}

// populate stores at least one record of every kind. Extend it when a release adds a kind;
// checkCoverage reports those that are missing.
func (s *site) populate(r *recording) {
	s.populateInfrastructure()
	s.populateTenancy(r)
	s.populateHosts()
	s.populateProviders()
	s.populateNetworking()
	s.populateRouting()
	s.populateStorage()
	s.populateBackups()
	s.populateEvents()
	s.populateAccess()
	s.populateCosts()
	s.populateKeys(&r.Keys)
	s.populateSecrets()
	s.populateManagedServices()
	s.populateVMs(r)
	r.Messages = s.populateMessages()

	// This job has cloned its VM and cannot power it on. The freeze holds it until a check lifts it.
	must(s.t, s.sim.Fail(s.t.Context(), simapi.OpPowerOn, "503", simapi.Forever))
	r.UnfinishedJob = jobPath(s.call("POST "+project+"/vms", newVM("unfinished")))
	s.await(r.UnfinishedJob, "steps.3.error.retryable", "true")
	r.Freeze = text(s.call("POST /v1/ops/freezes", `{"scope": "verb", "target": "vm.create", "reason": "upgrade"}`), "id")
	s.await(r.UnfinishedJob+"/explain", "held_by.kind", "freeze")
	must(s.t, s.sim.Clear(s.t.Context()))
}

func (s *site) populateInfrastructure() {
	s.call("POST /v1/ops/clusters", fmt.Sprintf(`{"name": "lab", "driver": "sim", "endpoint": %q,
		"options": {"settle_time": "1ms", "ovn_bridge": "br-int"}, "credentials": {"user": "hcp", "password": %q}}`, s.simURL, simPassword))
	s.call("POST /v1/ops/zones", `{"name": "a", "region": "eu", "members": [{"cluster": "lab", "cpu_ratio": 8, "labels": {"disk": "ssd"}}]}`)
	s.call("POST /v1/ops/networks", `{"name": "back", "zone": "a", "cidr": "10.7.0.0/24", "gateway": "10.7.0.1",
		"dns": ["10.7.0.2"], "clusters": {"lab": "private"}}`)
	s.call("POST /v1/ops/flavors", `{"name": "small", "vcpus": 1, "memory_mib": 256, "disk_gib": 1}`)
	s.call("POST /v1/ops/flavors", `{"name": "large", "vcpus": 2, "memory_mib": 512, "disk_gib": 2}`)

	// The first image is already on the hypervisor. The second is uploaded and distributed.
	const image = `{"name": %q, "version": "1", "firmware": "bios", "sha256": "%x"%s}`
	tiny := text(s.call("POST /v1/ops/images", fmt.Sprintf(image, "tiny", sha256.Sum256([]byte("tiny-bios")), "")), "id")
	s.call("PUT /v1/ops/images/"+tiny+"/artefacts/lab", `{"artefact": "tiny-bios"}`)
	s.await("/v1/ops/images/"+tiny, "state", "active")
	disk := fmt.Sprintf("%4096d", 0)
	uploaded := text(s.call("POST /v1/ops/images", fmt.Sprintf(image, "uploaded", sha256.Sum256([]byte(disk)),
		`, "format": "raw", "size_bytes": 4096, "clusters": ["lab"]`)), "id")
	s.call("PUT /v1/ops/images/"+uploaded+"/file?offset=0", disk, "Content-Type: application/octet-stream")
	s.await("/v1/ops/images/"+uploaded, "copies.0.state", "ready")
}

func (s *site) populateTenancy(r *recording) {
	org := text(s.call("POST /v1/ops/orgs", `{"name": "acme"}`), "id")
	shop := text(s.call("POST /v1/ops/projects", `{"name": "shop", "org": "acme"}`), "id")
	s.call("PATCH /v1/ops/projects/"+shop, `{"bin_hours": 72}`)
	s.call("PUT /v1/ops/quotas/org/"+org, `{"limits": {"vcpus": 100}}`)
	s.call("PUT /v1/ops/quotas/project/"+shop, `{"limits": {"vms": 50, "storage_gib": 1000, "snapshots": 10}}`)
	s.call("POST /v1/ops/policies", `{"name": "no-test", "actions": ["vm.create"], "deny": "vm.name == 'test'", "message": "reserved name"}`)
	s.call("POST /v1/ops/policies", `{"name": "count-stops", "actions": ["vm.stop"], "deny": "true", "mode": "dry_run"}`)

	s.call("PUT /v1/ops/roles/lister", `{"scope": "tenant", "actions": ["vm.list"]}`)
	s.call("PUT /v1/ops/groups/support", `{"members": ["corp:ann@example.com"]}`)
	s.call("POST /v1/ops/role-bindings", `{"subject": "group:support", "role": "lister", "org": "acme", "hours": 48}`)
	s.call("POST /v1/ops/users", `{"subject": "corp:bob@example.com", "disabled": true, "reason": "left"}`)

	account := s.call("POST /v1/ops/service-accounts", `{"name": "deploy", "scope": "tenant"}`)
	s.call("POST /v1/ops/role-bindings", fmt.Sprintf(`{"subject": %q, "role": "project-owner", "project": "shop"}`, text(account, "subject")))
	r.AccessKey = text(s.call("POST /v1/ops/service-accounts/deploy/keys", `{"days": 30}`), "access_key")
	s.signIn(r.AccessKey)
	r.RevokedToken = s.tenantToken
	s.call("POST /v1/sign-out", "")
	s.signIn(r.AccessKey)
	r.TenantToken, r.OpsToken = s.tenantToken, s.opsToken
}

// populateAccess stores what a project's owner manages: a service account, and its role on one VM.
func (s *site) populateAccess() {
	s.call("PUT /v1/ops/self-service", `{"enabled": true}`)
	account := s.call("POST "+project+"/service-accounts", `{"name": "restarter"}`)
	s.call("POST "+project+"/service-accounts/"+text(account, "id")+"/keys", `{"days": 30}`)
	s.call("POST "+project+"/members", fmt.Sprintf(`{"subject": %q, "role": "project-operator", "resource": "vm/app"}`,
		text(account, "subject")))
}

func (s *site) signIn(accessKey string) {
	s.tenantToken = text(s.call("POST /v1/token", fmt.Sprintf(`{"access_key": %q}`, accessKey)), "token")
}

func (s *site) populateVMs(r *recording) {
	const vms = project + "/vms"
	s.call("POST "+project+"/placement-groups", `{"name": "spread", "rule": "anti_affinity", "soft": true}`)
	s.runJob("POST "+vms, createWeb, createWebKey)
	r.Replay = s.call("POST "+vms, createWeb, createWebKey)
	s.runJob("POST "+vms+"/web/snapshots", `{"name": "before-upgrade"}`)
	s.call("POST "+vms+"/web/console", `{}`)
	for _, name := range []string{"stopped", "paused", "suspended", "binned", "deleted"} {
		s.runJob("POST "+vms, newVM(name))
	}
	s.runJob("POST "+vms+"/stopped/stop", `{}`)
	s.runJob("POST "+vms+"/stopped/resize", `{"flavor": "large"}`)
	s.runJob("POST "+vms+"/stopped/volumes", `{"name": "data", "size_gib": 2}`)
	s.runJob("POST "+vms+"/stopped/volumes", `{"name": "spare", "size_gib": 1, "detached": true}`)
	s.runJob("POST "+vms+"/paused/pause", "")
	s.runJob("POST "+vms+"/suspended/suspend", "")
	s.runJob("DELETE "+vms+"/binned", "")
	s.runJob("DELETE "+vms+"/deleted?now=true", "")
	s.call("PATCH /v1/ops/flavors/large", `{"retired": true}`)

	must(s.t, s.sim.FailInTask(s.t.Context(), simapi.OpClone, "400", 1))
	s.await(jobPath(s.call("POST "+vms, newVM("failed"))), "state", "failed")

	r.Bulk = project + "/bulk/" + text(s.call("POST "+project+"/bulk/create", `{"count": 2, "vm": `+newVM("worker")+`}`), "id")
	s.await(r.Bulk, "state", "succeeded")

	ids, err := s.sim.OOB(s.t.Context(), simapi.OOBRequest{Verb: "create", Name: "legacy"})
	must(s.t, err)
	s.await(jobPath(s.call("POST "+cluster+"/adopt", fmt.Sprintf(`{"provider_ref": %q, "name": "adopted",
		"project": "shop", "zone": "a", "consent": true}`, ids[0]))), "state", "succeeded")

	s.call("POST "+project+"/reservations", fmt.Sprintf(`{"zone": "a", "flavor": "small", "count": 3, "expires_at": %q}`,
		recordedAt.Add(72*time.Hour).Format(time.RFC3339)))
}
