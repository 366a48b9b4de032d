package compat

import (
	"fmt"
	"net/http"
	"net/http/httptest"
)

const (
	publicKey    = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL/jJTw3QbABpdweXKOcmTq/eknzF47gImZ9xtpWNoDv alice@example.org"
	subscription = project + "/subscriptions/deploys"
)

// create creates a resource in a collection of the project, and waits for its job if it has one.
func (s *site) create(collection, body string) (response any) {
	s.t.Helper()
	response = s.call("POST "+project+"/"+collection, body)
	if field(response, "job.id") != nil {
		s.await(jobPath(response), "state", "succeeded")
	}
	return response
}

func (s *site) populateProviders() {
	const providers = "POST /v1/ops/providers"
	s.call(providers, `{"name": "sdn", "driver": "sim-network", "options": {"mtu": "1400"}}`)
	s.call(providers, `{"name": "dns", "driver": "sim-dns"}`)
	s.call(providers, `{"name": "s3", "driver": "sim-object-storage", "endpoint": "https://s3.invalid"}`)
	s.call(providers, `{"name": "nfs", "driver": "sim-file-storage"}`)
	s.call("POST /v1/ops/ip-pools", `{"name": "public", "cidr": "203.0.113.0/24", "gateway": "203.0.113.1",
		"range": "203.0.113.10-203.0.113.250"}`)
}

// populateNetworking also creates the VM app, which uses the resources.
func (s *site) populateNetworking() {
	s.create("ssh-keys", fmt.Sprintf(`{"name": "alice", "public_key": %q, "labels": {"team": "web"}}`, publicKey))
	s.create("vpcs", `{"name": "site", "cidr": "10.0.0.0/16", "ipv6_cidr": "fd00:1::/56", "description": "Café network"}`)
	s.create("subnets", `{"name": "front", "vpc": "site", "zone": "a", "cidr": "10.0.1.0/24", "ipv6_cidr": "fd00:1::/64",
		"dns_servers": ["10.0.1.53"]}`)
	s.create("subnets", `{"name": "tagged", "vpc": "site", "zone": "a", "cidr": "10.0.2.0/24"}`)
	tagged := text(s.call("GET "+project+"/subnets/tagged", ""), "id")
	s.call("PUT /v1/ops/vlans/"+tagged, `{"vlan": 120, "clusters": {"lab": "default"}}`)
	s.create("security-groups", `{"name": "http", "vpc": "site", "restrict_egress": true, "ingress_mbps": 100}`)
	s.create("security-group-rules", `{"name": "public", "security_group": "http", "protocol": "tcp", "ports": "80", "cidr": "0.0.0.0/0"}`)
	s.create("security-group-rules", `{"name": "peers", "security_group": "http", "direction": "egress", "protocol": "any",
		"remote_group": "http"}`)
	s.create("vms", `{"name": "app", "image": "tiny", "flavor": "small", "networks": ["front"], "security_groups": ["http"],
		"ssh_keys": ["alice"], "labels": {"tier": "app"}}`)
	s.create("load-balancers", `{"name": "www", "subnet": "front", "listeners": ["tcp/80"], "selector": {"tier": "app"}, "vms": ["app"]}`)
	s.create("floating-ips", `{"name": "www", "load_balancer": "www"}`)
	s.create("floating-ips", `{"name": "app", "vm": "app"}`)
	s.create("dns-zones", `{"name": "shop", "domain": "shop.example"}`)
	s.create("dns-records", `{"name": "www", "zone": "shop", "host": "www", "type": "A", "floating_ip": "www"}`)
	s.create("dns-records", `{"name": "note", "zone": "shop", "host": "note", "type": "TXT", "values": ["hello"], "ttl": 60}`)
}

func (s *site) populateRouting() {
	s.create("virtual-ips", `{"name": "router", "subnet": "front", "vms": ["app"]}`)
	s.create("routes", `{"name": "office", "vpc": "site", "destination": "192.168.0.0/16", "next_hop": "app"}`)
	s.create("vpcs", `{"name": "tools", "cidr": "10.1.0.0/16"}`)
	s.create("vpc-peerings", `{"name": "tools", "vpc": "site", "peer_vpc": "tools"}`)
	s.create("private-zones", `{"name": "site", "vpc": "site", "domain": "site.internal"}`)
	s.create("private-records", `{"name": "db", "zone": "site", "host": "db", "addresses": ["10.0.1.20"]}`)
}

func (s *site) populateCosts() {
	s.call("POST /v1/ops/price-lists", `{"name": "standard", "currency": "EUR", "valid_from": "2026-01-01",
		"prices": [{"meter": "vcpus", "per": "hour", "price": "0.01"}]}`)
	s.create("budgets", `{"name": "monthly", "amount": "500", "thresholds": ["80", "100"]}`)
	s.create("alarms", `{"name": "busy", "metric": "cpu_percent", "above": 90, "for": "1h", "selector": {"tier": "app"}}`)
}

func (s *site) populateStorage() {
	s.create("buckets", `{"name": "assets", "quota_gib": 5, "versioning": true, "access": "public-read"}`)
	s.create("storage-keys", `{"name": "uploader"}`)
	s.create("volumes", `{"name": "shared", "size_gib": 1, "near_vm": "app", "labels": {"tier": "app"}}`)
	s.create("volume-snapshots", `{"name": "empty", "volume": "shared"}`)
	s.runJob("POST "+project+"/volumes/shared/attach", `{"vm": "app"}`)
	s.create("volumes", `{"name": "unused", "size_gib": 1, "zone": "a"}`)
}

func (s *site) populateEvents() {
	s.call("POST /v1/ops/event-consumers", `{"name": "billing", "types": ["billing.usage.reported"]}`)
	s.call("POST "+project+"/event-consumers", `{"name": "inventory", "types": ["vm.started"], "start": "new"}`)

	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer receiver.Close()
	s.create("subscriptions", fmt.Sprintf(`{"name": "deploys", "target": %q, "event_types": ["vm.expired"], "selector": {"tier": "web"}}`,
		receiver.URL))
	s.call("POST "+subscription+"/rotate-secret", `{"grace_seconds": 3600}`)
	s.call("POST "+subscription+"/test", "")
	s.await(subscription+"/deliveries", "items.0.state", "succeeded")
	s.call("POST /v1/ops/operator-subscriptions", fmt.Sprintf(`{"name": "expiry", "target": %q, "event_types": ["vm.expired"]}`,
		receiver.URL))
	// No VM expires, so whoever opens the store sends nothing to the receiver's former port.
}

// checkResourceWrites changes and deletes recorded resources, which needs their references, addresses and quota.
func (s *site) checkResourceWrites() {
	if status, body := s.send("DELETE "+project+"/vpcs/site", ""); status != http.StatusConflict {
		s.t.Errorf("deleting a VPC that has subnets got status %d, want 409: %s", status, body)
	}
	s.create("floating-ips", `{"name": "new"}`)
	s.create("vms", `{"name": "new-app", "image": "tiny", "flavor": "small", "networks": ["front"], "ssh_keys": ["alice"]}`)
	for _, pair := range [][3]string{{"floating-ips/new", "floating-ips/www", "ip_address"}, {"vms/new-app", "vms/app", "nics.0.address"}} {
		created, recorded := s.call("GET "+project+"/"+pair[0], ""), s.call("GET "+project+"/"+pair[1], "")
		if text(created, pair[2]) == text(recorded, pair[2]) {
			s.t.Errorf("%s got the address %s of %s", pair[0], text(created, pair[2]), pair[1])
		}
	}
	s.runJob("POST "+project+"/volumes/shared/detach", "")
	resources := []string{"dns-records/www", "floating-ips/www", "load-balancers/www", "volume-snapshots/empty", "buckets/assets"}
	for _, resource := range resources {
		s.runJob("DELETE "+project+"/"+resource, "")
	}
}
