#!/usr/bin/env bash
# make test: installs what its tests need, lints, and runs the tests that every change must pass.
# SUITE names one or more suites. It leaves nothing running. docs/testing.md describes the suites.
# shellcheck source=deploy/ci/runner.sh
. "$(dirname "$0")/runner.sh"

install_tools() {
  local listed
  mapfile -t listed < <(packages deploy/{ci,ansible,libvirt,guest}/packages.txt)
  without_services pgbouncer -- apt_install "${listed[@]}"
  install_libvirt
}

read -ra names <<<"${SUITE:-}"
choose_suites test "${names[@]}"
need_root "make test"
together build_bin install_tools
run_suites
