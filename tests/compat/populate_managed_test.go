package compat

import (
	"archive/zip"
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"testing/fstest"
)

// simulateServices runs hcpd --dev once, because only that stores the record which simulates the guests of managed
// services in the zone named local.
func (s *site) simulateServices() {
	must(s.t, s.sim.Password(s.t.Context(), "")) // The cluster of --dev has no credentials.
	_, stop := s.start(s.hcpd("--dev", "--sim", s.simURL, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"))
	stop()
	must(s.t, s.sim.Password(s.t.Context(), simPassword))
}

// removeSamples deletes the infrastructure of hcpd --dev, so that populate can create its own through the API.
func (s *site) removeSamples() {
	for _, collection := range []string{"images", "flavors", "ip-pools", "providers", "zones", "clusters"} {
		for _, item := range items(s.call("GET /v1/ops/"+collection, "")) {
			s.call("DELETE /v1/ops/"+collection+"/"+text(item, "id"), "")
		}
	}
}

// populateManagedServices stores the kinds that run on service VMs, and what operators set up for them.
func (s *site) populateManagedServices() {
	s.call("POST /v1/ops/zones", `{"name": "local", "region": "eu", "members": [{"cluster": "lab", "cpu_ratio": 16}]}`)
	s.call("POST /v1/ops/flavors", `{"name": "medium", "vcpus": 2, "memory_mib": 2048, "disk_gib": 10}`)
	s.create("subnets", `{"name": "managed", "vpc": "site", "zone": "local", "cidr": "10.0.3.0/24"}`)
	s.populateDatabases()
	s.populateKubernetes()
	s.populateHTTP()
	s.populateContainers()

	s.create("vpn-gateways", `{"name": "office", "subnet": "managed", "client_cidr": "10.200.0.0/24"}`)
	s.create("vpn-peers", `{"name": "laptop", "gateway": "office", "public_key": "hSDwCYkwp1R0i33ctD73Wg2/Og0mOBr066SpjqqbTmo=",
		"allowed_destinations": ["10.0.1.0/24"]}`)
	s.create("shares", `{"name": "files", "subnet": "managed", "size_gib": 10,
		"access_rules": [{"cidr": "10.0.1.0/24", "read_only": true}]}`)
	s.create("share-snapshots", `{"name": "monday", "share": "files"}`)

	// No zone has this network, so the services above stay simulated.
	s.call("POST /v1/ops/managed-services", `{"name": "postgres", "engine": "postgres", "image": "tiny", "network": "services",
		"endpoints": ["192.0.2.10:7443"]}`)
}

// populateDatabases also stores an archive, which HCP creates with the database.
func (s *site) populateDatabases() {
	s.create("databases", `{"name": "orders", "engine": "postgres", "subnet": "managed", "flavor": "medium", "storage_gib": 1}`)
	s.create("database-users", `{"name": "shop", "database": "orders"}`)
	s.create("logical-databases", `{"name": "shop", "database": "orders", "user": "shop"}`)
}

func (s *site) populateKubernetes() {
	s.call("POST /v1/ops/k8s-addons", `{"name": "metrics", "chart": "oci://registry.invalid/charts/metrics", "version": "1.0.0"}`)
	s.create("k8s-clusters", `{"name": "prod", "subnet": "managed", "flavor": "medium", "members": 1, "addons": ["metrics"]}`)
	s.create("node-pools", `{"name": "workers", "cluster": "prod", "flavor": "medium", "count": 1, "node_labels": {"tier": "app"}}`)
}

func (s *site) populateHTTP() {
	s.create("http-load-balancers", `{"name": "edge", "subnet": "managed"}`)
	s.create("http-routes", `{"name": "shop", "load_balancer": "edge", "hosts": ["shop.example"]}`)
	s.create("http-targets", `{"name": "app", "route": "shop", "backend": "app", "port": 8080}`)
	s.create("cache-policies", `{"name": "static", "route": "shop", "rules": [{"path_suffix": ".css", "ttl_seconds": 3600}]}`)
	s.create("waf-policies", `{"name": "edge", "load_balancer": "edge", "exclusions": [{"path": "/upload", "all_rules": true}]}`)
	s.create("certificates", fmt.Sprintf(`{"name": "shop", "load_balancer": "edge", "certificate": %q}`, s.certificateWithKey()))
}

// certificateWithKey returns a self-signed certificate and its private key in PEM.
func (s *site) certificateWithKey() []byte {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(s.t, err)
	template := &x509.Certificate{
		DNSNames:  []string{"shop.example"},
		NotBefore: recordedAt.AddDate(0, 0, -1),
		NotAfter:  recordedAt.AddDate(1, 0, 0),
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(s.t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	must(s.t, err)
	chain := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	return append(chain, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
}

func (s *site) populateContainers() {
	s.create("container-environments", `{"name": "apps", "subnet": "managed"}`)
	s.create("container-services", `{"name": "shop", "subnet": "managed", "image": "registry.invalid/shop:1.2", "env": {"MODE": "live"},
		"secrets": {"PASSWORD": "password@1"}}`)

	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	must(s.t, w.AddFS(fstest.MapFS{"main.py": {Data: []byte("def handler(event):\n    return \"hello\"\n")}}))
	must(s.t, w.Close())
	s.create("function-sources", fmt.Sprintf(`{"name": "hello", "archive_base64": %q}`, encode(archive.String())))
	s.call("POST /v1/ops/function-runtimes", `{"name": "python", "language": "python", "image": "registry.invalid/python:3.13"}`)
	s.create("functions", `{"name": "hello", "subnet": "managed", "runtime": "python", "source": "hello"}`)
}
