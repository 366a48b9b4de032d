#!/usr/bin/env bash
# The part of make demo-clean that removes make demo-cloud. The packages stay installed.
# shellcheck source=deploy/demo/lib.sh
. "$(dirname "$0")/lib.sh"
[ -d "$D" ] || exit 0
need_root "make demo-clean"
remove_cloud
say "the cloud demo is removed, including its processes, networks and VMs"
