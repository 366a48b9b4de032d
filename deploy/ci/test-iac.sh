#!/usr/bin/env bash
# make test-iac: runs the suite of make test-changed that covers the Terraform provider and the Ansible collection.
# It needs root only if a Debian package is missing.
# shellcheck source=deploy/ci/runner.sh
. "$(dirname "$0")/runner.sh"

choose_suites test-changed iac
mapfile -t wanted < <(packages deploy/ansible/packages.txt)
apt_install "${wanted[@]}"
install_tofu
run_suites
