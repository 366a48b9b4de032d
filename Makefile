# HCP: the two commands a newcomer needs are `make demo` and `make test`.
.DEFAULT_GOAL := help
SHELL := /usr/bin/env bash

.PHONY: help demo demo-clean build package test test-long lint check bench chaos failover cluster-test model gen isolation-report fuzz clean

help: ## list the targets
	@awk -F':.*## ' '/^[a-z-]+:.*## /{printf "  make %-12s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

demo: ## one real virtual machine, made by HCP on this machine (installs libvirt and QEMU)
	@deploy/demo/demo.sh

demo-clean: ## remove everything that make demo started or made
	@deploy/demo/clean.sh

build: ## build bin/hcpd and bin/hcpctl
	@deploy/ci/build.sh

package: ## a Debian package, a container image and static binaries in dist/ (VERSION=1.2.3)
	@deploy/package/package.sh

test: ## install what the tests need, lint, and run the tests that every change must pass
	@deploy/ci/test.sh

test-long: ## run the slow suites (PART=chaos, cluster, libvirt, scale, fuzz or package runs one)
	@deploy/ci/test-long.sh

lint: ## run golangci-lint and shellcheck on the files added after 99396fb
	@deploy/ci/lint.sh

check: ## format, vet, staticcheck, house rules, short tests; installs nothing
	@deploy/ci/check.sh

bench: ## measure HCP beside the limits of this machine and the release before (ten minutes; SECTION=, BASE=)
	@deploy/ci/bench.sh

chaos: ## kill hcpd 1020 times under load, on one node, three and libvirt, and print the books (40 minutes)
	@deploy/ci/chaos.sh

failover: ## kill and freeze the nodes of a control plane under load, and print each fail-over (half an hour)
	@deploy/ci/chaos.sh failover

cluster-test: ## break each part of a control plane of three nodes under load, upgrade it, and print what each costs (half an hour)
	@deploy/ci/chaos.sh cluster

model: ## 100,000 random steps of jobs against a model, with deaths, lost calls and clock jumps (minutes; STEPS=n)
	@HCP_MODEL_STEPS=$${STEPS:-100000} go test -count 1 -timeout 2h -v -run AnySequence ./actors/saga/sagatest

gen: ## write everything that is generated from code
	@go run ./cmd/hcpgen

isolation-report: ## ask a server every route as every role, and write docs/isolation.md (the tests compare it)
	@go test -count 1 ./api -run IsolationReport -update && echo docs/isolation.md

fuzz: ## try random input on all that reads what callers send (minutes; FUZZTIME=20s each)
	@deploy/ci/fuzz.sh

clean: ## remove build results (not the demo, see demo-clean)
	@rm -rf bin dist && go clean -testcache
