#!/usr/bin/env bash
# make test-iac: runs the stages of make test that cover the Terraform provider and the Ansible collection.
# It needs root only if a Debian package is missing.
# shellcheck source=deploy/ci/runner.sh
. "$(dirname "$0")/runner.sh"
need_go
mapfile -t wanted < <(packages deploy/ansible/packages.txt)
apt_install "${wanted[@]}"
install_tofu

results=$(mktemp -d)
trap 'rm -rf "$results"' EXIT
mkdir -p bin
gotestsum=$(go tool -n gotestsum)
iac_tests
report
