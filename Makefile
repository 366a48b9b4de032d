# HCP: the two commands a newcomer needs are `make demo` and `make test`.
.DEFAULT_GOAL := help
SHELL := /usr/bin/env bash

.PHONY: help demo demo-cloud demo-clean build web package service-image test test-changed test-iac test-long lint check
.PHONY: bench chaos failover cluster-test model gen isolation-report fuzz clean

help: ## list the targets
	@awk -F':.*## ' '/^[a-z-]+:.*## /{printf "  make %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

demo: ## start HCP and create one real VM on this computer (installs libvirt and QEMU)
	@deploy/demo/demo.sh

demo-cloud: ## run two real VMs in a VPC, behind a load balancer and a DNS name (installs OVN and PowerDNS; SERVICES=postgres,k8s,edge)
	@deploy/demo/cloud.sh

demo-clean: ## remove everything that make demo and make demo-cloud started or created
	@deploy/demo/cloud-clean.sh
	@deploy/demo/clean.sh

build: ## build bin/hcpd and bin/hcpctl
	@deploy/ci/build.sh

web: ## rebuild the web console in api/web/dist, which hcpd embeds (needs Node.js)
	@deploy/ci/web.sh build

package: ## build a Debian package, a container image, static binaries, the Terraform provider and the Ansible collection in dist/ (VERSION=1.2.3)
	@deploy/package/package.sh

service-image: ## build the VM image of a managed service from Debian's current packages (SERVICE=postgres)
	@deploy/servicevm/image.sh $(SERVICE)

test: ## install the test dependencies, lint, and run the tests that every change must pass (SUITE=name)
	@deploy/ci/test.sh

test-changed: ## run the race detector and the system suites whose inputs changed since they last passed (SUITE=name)
	@deploy/ci/test-changed.sh

test-iac: ## test only the Terraform provider and the Ansible collection, with OpenTofu and ansible-core
	@deploy/ci/test-iac.sh

test-long: ## run the slow suites (PART=name; docs/testing.md lists the parts)
	@deploy/ci/test-long.sh

lint: ## lint the Go, shell and Python files added after 99396fb, the web console, and the length of new lines
	@deploy/ci/lint.sh

check: ## run gofmt, vet, staticcheck, the architecture rules and the short tests; installs nothing
	@deploy/ci/check.sh

bench: ## run the benchmarks and update docs/performance.md (100 minutes; SECTION=, BASE=)
	@deploy/ci/bench.sh

chaos: ## kill hcpd 1,020 times under load, then check consistency (25 minutes)
	@deploy/ci/chaos.sh

failover: ## kill and freeze nodes under load, and report the failover times (30 minutes)
	@deploy/ci/chaos.sh failover

cluster-test: ## inject network, database, clock and disk faults, then test a rolling upgrade (30 minutes)
	@deploy/ci/chaos.sh cluster

model: ## check 100,000 random job steps with crashes and lost responses against a model (STEPS=n)
	@HCP_MODEL_STEPS=$${STEPS:-100000} deploy/ci/go.sh test -count 1 -timeout 2h -v -run AnySequence ./actors/saga/sagatest

gen: ## regenerate the OpenAPI document, the CLI reference and the other generated files
	@deploy/ci/go.sh run ./internal/dev/hcpgen
	@# The references derive from the API and the CLI, which have a new kind only once the first run has wired it.
	@deploy/ci/go.sh run ./internal/dev/hcpgen
	@deploy/ci/go.sh run -C cmd/terraform-provider-lotuscloud ./internal/docgen
	@deploy/ansible/gen.sh

isolation-report: ## request every route as every role, and update docs/isolation.md and the lists of routes and roles
	@deploy/ci/go.sh test -count 1 ./api ./api/auth -run '(IsolationReport|RouteList|Roles).*GoldenFile' -update && echo docs/isolation.md

fuzz: ## fuzz the parsers of client input (FUZZTIME=20s per target)
	@deploy/ci/fuzz.sh

clean: ## remove build results (demo-clean removes the demo)
	@rm -rf bin dist && go clean -testcache
