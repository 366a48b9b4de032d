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

# prefer_memory: keeps temporary files in memory if there is room for them. The tests create thousands of databases.
prefer_memory() {
  local shm=/dev/shm needed_kib=$((6 << 20)) options
  [ -z "${TMPDIR:-}" ] && [ -w $shm ] || return 0
  options=$(findmnt --noheadings --output OPTIONS $shm 2>/dev/null) && [[ $options != *noexec* ]] || return 0
  (($(df --output=avail -k $shm | tail -n 1) >= needed_kib)) || return 0
  (($(awk '$1 == "MemAvailable:" {print $2}' /proc/meminfo) >= 2 * needed_kib)) || return 0
  export TMPDIR=$shm
}

read -ra names <<<"${SUITE:-}"
choose_suites test "${names[@]}"
need_root "make test"
together build_bin install_tools
prefer_memory
run_suites
