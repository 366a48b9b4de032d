package api_test

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/lotuscloud/hcp/api"
)

// bodies are valid requests, so that what is refused is not the body.
func (w *world) validBody(r api.Route) any {
	bodies := map[string]string{
		"token.issue": `{"access_key":"` + w.accessKey + `"}`, "ops.users.update": `{"subject":"corp:eve","disabled":true,"reason":"left"}`,
		"ops.groups.put": `{"members":["corp:eve"]}`, "ops.roles.put": `{"scope":"tenant","actions":["vm.start"]}`,
		"ops.service_accounts.create": `{"name":"nightly"}`, "ops.break_glass.open": `{"reason":"all is down"}`,
		"vms.create": `{"name":"fresh","image":"debian","flavor":"small"}`, "vms.update": `{"description":"x"}`,
		"ops.policies.create": `{"name":"fresh","deny":"vm.vcpus > 64"}`, "ops.policies.update": `{"mode":"dry_run"}`, "ops.system.rotate_key": `{"reason":"a year has passed"}`, "ops.system.rotate_data_keys": `{"reason":"a year has passed"}`,
		"ops.clusters.register": `{"name":"new","driver":"sim","endpoint":"http://x"}`, "ops.clusters.update": `{"endpoint":"http://y"}`,
		"ops.clusters.maintenance": `{"enabled":true}`, "ops.clusters.credentials": `{"credentials":{"user":"u"}}`,
		"ops.zones.create": `{"name":"z2","region":"here"}`, "ops.zones.put": `{"name":"local","region":"here"}`,
		"ops.images.create": `{"name":"i2","version":"1","sha256":"` + strings.Repeat("00", 32) + `","firmware":"bios"}`, "ops.images.update": `{"state":"deprecated"}`,
		"ops.images.artefact": `{"artefact":"a"}`, "ops.flavors.create": `{"name":"f2","vcpus":1,"memory_mib":64,"disk_gib":1}`, "ops.flavors.update": `{"retired":true}`,
		"ops.vms.move": `{"to_cluster":"move-target"}`, "ops.vms.start": `{"reason":"repaired"}`, "ops.vms.stop": `{"reason":"repair"}`,
		"vms.insert_iso": `{"image":"rescue"}`, "ops.vms.eject_iso": `{"reason":"a move"}`, "vms.capture": `{"name":"fresh"}`,
		"ops.orgs.create": `{"name":"o2"}`, "ops.projects.create": `{"name":"p2","org":"acme"}`, "ops.quotas.set": `{"limits":{"vms":5}}`,
		"ops.role_bindings.create": `{"subject":"x","role":"project-viewer","project":"demo"}`,
		"ops.jobs.abandon":         `{"reason":"looked at by hand"}`, "ops.freezes.create": `{"scope":"project","target":"other","reason":"a move"}`,
		"ops.system.resume":  `{"reason":"looked at what differs"}`,
		"ops.clusters.adopt": `{"provider_ref":"7","project":"demo","name":"stray","zone":"local","consent":true}`,
		"vms.clone":          `{"name":"new"}`,
		"ops.vms.unmanage":   `{"reason":"moves"}`,
		"vms.resize":         `{"flavor":"small"}`, "snapshots.create": `{"name":"before"}`,
		"volumes.create": `{"name":"data","size_gib":1}`, "volumes.grow": `{"size_gib":2}`, "ops.projects.update": `{"bin_hours":0}`,
		"ops.networks.create": `{"name":"back","zone":"local","clusters":{}}`, "ops.networks.update": `{}`,
		"bulk.create": `{"count":2,"vm":{"name":"many","image":"debian","flavor":"small"}}`,
		"bulk.start":  `{"vms":["web"]}`, "bulk.stop": `{"vms":["web"]}`, "bulk.reboot": `{"vms":["web"]}`, "bulk.delete": `{"vms":["web"]}`,
		"reservations.create":    `{"zone":"local","flavor":"small","count":2,"expires_at":"2099-01-01T00:00:00Z"}`,
		"event_consumers.create": `{"name":"fresh"}`, "ops.event_consumers.create": `{"name":"fresh"}`,
		"project_volumes.create": `{"name":"fresh","size_gib":1}`, "project_volumes.update": `{"description":"x"}`,
		"project_volumes.attach": `{"vm":"` + cmp.Or(string(w.volume.VM), "web") + `"}`, "project_volumes.grow": `{"size_gib":2}`,
		"nics.add":                `{"network":"front"}`,
		"vms.set_security_groups": `{"security_groups":[]}`,
		"ops.vms.set_ha":          `{"enabled":true}`,
		"ops.volumes.migrate":     `{"storage_class":"bulk"}`,
		"ops.vms.migrate":         `{}`,
		"ops.gpu_pools.create":    `{"name":"fresh"}`, "ops.gpu_pools.add": gpuDevices, "ops.gpu_pools.remove": gpuDevices,
		"ops.providers.add": `{"name":"fresh","driver":"sim-dns"}`, "ops.providers.update": `{"options":{"mtu":"1400"}}`,
		"ops.providers.credentials": `{"credentials":{}}`, "ops.vlans.set": vlanBody(121, "vmbr0:121"),
		"ops.ip_pools.create":     `{"name":"fresh","cidr":"198.51.100.0/24","gateway":"198.51.100.1","range":"198.51.100.5-198.51.100.9"}`,
		"ops.ip_pools.update":     `{"range":"203.0.113.10-203.0.113.99"}`,
		"placement_groups.create": `{"name":"cache","rule":"affinity"}`,

		"events.publish":          `{"specversion":"1.0","id":"1","source":"/shop","type":"order.paid"}`,
		"members.create":          `{"subject":"corp:bob","role":"project-viewer"}`,
		"members.update":          `{"role":"project-operator"}`,
		"service_accounts.create": `{"name":"fresh"}`,
		"ops.self_service.put":    `{"enabled":true}`,

		"ops.regions.init":   `{"name":"eu","endpoint":"http://127.0.0.1:1"}`,
		"ops.regions.invite": `{"name":"us"}`,
		"ops.regions.join":   `{"token":"unknown","endpoint":"http://127.0.0.1:1"}`,
		"ops.regions.put":    `{"endpoint":"http://127.0.0.1:1"}`,

		"browser_sessions.create":   `{"link":"unknown"}`,
		"ops.backups.import":        `{"project":"demo"}`,
		"ops.backups.adopt":         `{"project":"demo"}`,
		"ops.backups.release":       `{"project":"demo"}`,
		"ops.buckets.adopt":         `{"bucket_name":"logs-01a2bb074f0b78dc847c8134600f7245","project":"demo"}`,
		"ops.clusters.adopt_volume": `{"volume":"` + orphanVolume + `","project":"demo","name":"found","zone":"local"}`,
		"ops.system.adopt":          `{"all":true}`,
		"ops.system.forget":         `{"ids":["` + lostProject + `"],"reason":"nobody needs it"}`,
		"ops.system.apply_withheld": `{"all":true,"reason":"the provider was reinstalled"}`,
	}
	if r.ID == "vms.compare" {
		return `{"user_data":"x"}`
	} else if strings.HasSuffix(r.ID, ".compare") {
		return `{"secrets":{}}`
	}
	if own := w.keyVaultBody(r) + w.serviceBusBody(r); own != "" {
		return own
	}
	b, has := bodies[r.ID]
	if k, isOfKind := kindOfRoute(r); isOfKind && r.Body != nil && !r.BodyOptional {
		b, has = map[string]string{"POST": w.exampleBody(k, "fresh"), "PATCH": `{"description":"x"}`}[r.Method], true
		if verb, _ := k.Verb(r.ID[strings.LastIndexByte(r.ID, '.')+1:]); verb.Body != nil && !verb.Async {
			example, _ := json.Marshal(verb.Body.Example)
			b = string(example)
		}
	}
	if has != (r.Body != nil && !r.BodyOptional) {
		w.t.Fatalf("the tests have no body for %s, or one too many", r.ID)
	}
	if !has {
		return nil
	}
	return b
}
