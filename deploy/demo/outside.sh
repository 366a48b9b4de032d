#!/usr/bin/env bash
# outside.sh COMMAND...: runs a command as root on the public network of make demo-cloud, where PowerDNS
# resolves names. The command gets none of the caller's environment, such as a proxy.
# shellcheck source=deploy/demo/lib.sh
. "$(dirname "$0")/lib.sh"
[ $# -gt 0 ] || die "no command was given" "try: $0 curl http://www.shop.example"
[ -e "$D/dns/resolv.conf" ] || die "the cloud demo is not running" "run make demo-cloud"
# shellcheck disable=SC2016 # The inner shell expands these.
lab exec outside unshare --mount sh -ec '
  mount --bind "$0/resolv.conf" /etc/resolv.conf
  mount --bind "$0/nsswitch.conf" /etc/nsswitch.conf
  exec env -i PATH="$PATH" TERM="$TERM" "$@"' "$D/dns" "$@"
