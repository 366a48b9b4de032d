#!/usr/bin/env bash
# make chaos: kills and freezes hcpd at random moments under clients that make, change,
# cancel and delete VMs, on one node, on three and over libvirt, as often as
# HCP_CHAOS_KILLS says (500,500,20), and prints what is in the books afterwards.
# HCPTEST_SEED=N repeats the moments of a run. make test-changed does the same with few kills.
#
# make failover (chaos.sh failover): strikes each role of three nodes HCP_CHAOS_ROUNDS
# times (20) in both ways and prints how long each fail-over took. Half an hour.
#
# make cluster-test (chaos.sh cluster): puts three nodes, PostgreSQL with a standby, NATS and
# the hypervisors on hosts of their own (network namespaces), makes each fault
# HCP_CLUSTER_ROUNDS times (5) and prints what it costs. HCP_CLUSTER_FAULTS=killed,clock takes
# only those with such a word in the name. Then it upgrades three nodes of the release before
# under load, and restarts them so often while both releases serve.
. "$(dirname "$0")/lib.sh"
need_go
need_root "make ${1:-chaos}"
install_test_packages
use_scratch

say "building"
build_test_bin
export HCPTEST_BIN="$PWD/bin" HCP_REQUIRE_POSTGRES=1 HCP_REQUIRE_LIBVIRT=1
case ${1:-chaos} in
chaos)
  say "the guest image"
  deploy/guest/build.sh >/dev/null
  export HCP_CHAOS_KILLS="${HCP_CHAOS_KILLS:-500,500,20}"
  run='^TestChaos$'
  ;;
failover)
  export HCP_CHAOS_ROUNDS="${HCP_CHAOS_ROUNDS:-20}"
  run='^Test(Nodes|Postgres|Drain)'
  ;;
cluster)
  export HCP_CLUSTER_ROUNDS="${HCP_CLUSTER_ROUNDS:-5}"
  run='^Test(ClusterUnder|Disk|I10)'
  ;;
*) die "there is no $1" "chaos.sh [chaos|failover|cluster]" ;;
esac
root_exec=()
[ "$(id -u)" = 0 ] || root_exec=(-exec 'sudo -E')
go test -count 1 -timeout 3h -v -run "${HCP_CHAOS_RUN:-$run}" "${root_exec[@]}" ./tests/chaos
