#!/usr/bin/env bash
# A private OVN installation on this machine, without systemd or kernel modules. It runs in network
# namespaces and one PID namespace of its own, so all of it ends with its first process.
#
#   lab.sh start [CHASSIS...]          start with these chassis (default: chassis1 chassis2)
#   lab.sh start-on HOST...            start with one chassis in each running host of deploy/libvirt/host.sh
#   lab.sh endpoints                   print the endpoint and options of the provider, as KEY=VALUE lines
#   lab.sh exec NAME COMMAND...        run a command in `outside`, on a chassis or in a plugged namespace;
#                                      ovn-nbctl and ovn-sbctl work everywhere, ovs-vsctl on a chassis
#   lab.sh plug NAME CHASSIS PORT MAC  create a namespace whose eth0 is the logical port PORT
#   lab.sh plug-vlan NAME CHASSIS VLAN create a namespace whose eth0 is an access port of the network `vlans`
#   lab.sh stop-chassis CHASSIS        kill its Open vSwitch and ovn-controller, as a crash would
#   lab.sh remove                      end all processes and delete the folder
#
# $HCP_LAB is the lab's folder (default /var/tmp/hcp-ovn). Logs are in its subfolders, and ns/NAME links
# to each network namespace. Every chassis has the integration bridge br-int and two physical networks:
#
#   public   The namespace `outside` is its gateway, 203.0.113.1/24 and 2001:db8:113::1/64. It also has
#            198.18.0.1 and 2001:db8:ffff::1, which stand for the internet.
#   vlans    A trunk between the bridges br-vlans of all chassis.
#
# The userspace datapath does not complete offloaded checksums, so that ping would work and TCP would hang.
# The lab therefore turns offload off on its own links. start-on also wraps the hosts' QEMU, which turns it
# off on the virtio NICs of guests started afterwards. The libvirt cluster needs only ovn_bridge=br-int.
# A host that is stopped and started again is no longer a chassis.
#
# Run it as root. Under sudo, the databases are open to the calling user's group. Needs packages.txt.
set -Eeuo pipefail
export LC_ALL=C.UTF-8 PATH=$PATH:/usr/sbin:/sbin
self=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
lab=$(realpath -m "${HCP_LAB:-/var/tmp/hcp-ovn}")
nb=unix:$lab/nb.sock sb=unix:$lab/sb.sock
READY_WITHIN=60 # seconds for each step, on a busy machine

die() { printf 'error: %s\n' "$1" >&2; [ $# -lt 2 ] || printf 'remedy: %s\n' "$2" >&2; exit 1; }
usage() { sed -n '2,/^set -/{/^set -/d;s/^# \{0,1\}//;p}' "$self/lab.sh" >&2; exit 2; }

await() { # await WHAT COMMAND...
  local until=$((SECONDS + READY_WITHIN))
  until "${@:2}"; do
    [ $SECONDS -lt $until ] || die "$1 within $READY_WITHIN s" "see the logs in $lab"
    sleep 0.02
  done
}

# find_first sets first to the lab's first process, if it lives. The start time guards against a reused PID.
find_first() {
  local start stat
  read -r first start 2>/dev/null <"$lab/ovn-lab.pid" && read -ra stat 2>/dev/null <"/proc/$first/stat" &&
    [ "${stat[21]}" = "$start" ] && [ "${stat[2]}" != Z ]
}
has_ended() { ! find_first; }

inside() { # inside NAME COMMAND...
  [ -e "$lab/ns/$1" ] || die "the lab has no namespace \"$1\"" "use one of: $(cd "$lab/ns" && echo *)"
  OVS_RUNDIR=$lab/$1 OVN_RUNDIR=$lab/$1 OVS_LOGDIR=$lab/$1 OVN_LOGDIR=$lab/$1 OVS_SYSCONFDIR=$lab/$1 OVN_SYSCONFDIR=$lab/$1 \
    OVN_NB_DB=$nb OVN_SB_DB=$sb nsenter --target "$first" --pid --net="$lab/ns/$1" -- "${@:2}"
}

daemon() { # daemon NAME PROGRAM ARGUMENT...
  inside "$1" "$2" -vconsole:err -vsyslog:off --detach --no-chdir --pidfile --log-file "${@:3}" </dev/null >>"$lab/start.log" 2>&1 ||
    die "$2 did not start: $(tail -n3 "$lab/start.log")"
}

# hold NAME keeps the network namespace that it runs in alive. /proc is still the machine's, so it
# shows the PID that other processes see.
hold() {
  local stat
  read -ra stat </proc/self/stat
  [ $$ != 1 ] || echo "${stat[0]} ${stat[21]}" >"$lab/ovn-lab.pid"
  ip link set lo up
  ln -s "/proc/${stat[0]}/ns/net" "$lab/ns/$1"
  [ $$ = 1 ] || exec sleep infinity
  while :; do sleep 3600 & wait $! || true; done # The first process reaps the daemons.
}

namespace() { # namespace NAME [COMMAND...]: COMMAND enters an existing network namespace.
  local name=$1
  shift
  [[ $name =~ ^[a-z][a-z0-9-]{0,11}$ ]] || die "\"$name\" is not a valid name" "use up to 12 of a-z, 0-9 and -"
  [ ! -L "$lab/ns/$name" ] || die "the lab already has a namespace \"$name\""
  [ $# -gt 0 ] || set -- unshare --net
  inside outside setsid --fork "$@" "$self/lab.sh" __hold "$name" </dev/null >>"$lab/start.log" 2>&1
  await "the namespace $name was not created" test -e "$lab/ns/$name"
}

# cable NAME LINK NAME LINK [MAC] connects two namespaces. MAC is the address of the first link.
cable() {
  ip link add "$2" ${5:+address "$5"} netns "$lab/ns/$1" type veth peer name "$4" netns "$lab/ns/$3"
  inside "$1" sh -ec "ethtool -K $2 tx off >/dev/null; ip link set $2 up"
  inside "$3" sh -ec "ethtool -K $4 tx off >/dev/null; ip link set $4 up"
}

central() {
  local db
  setsid --fork unshare --net --pid --fork --kill-child "$self/lab.sh" __hold outside </dev/null >>"$lab/start.log" 2>&1
  await "the lab's namespaces were not created" test -e "$lab/ns/outside"
  find_first
  for db in nb sb; do
    ovsdb-tool create "$lab/$db.db" "/usr/share/ovn/ovn-$db.ovsschema"
    daemon outside ovsdb-server --pidfile="$db.pid" --log-file="$lab/outside/$db.log" --unixctl="$db.ctl" --remote="p${!db}" "$lab/$db.db"
    chgrp "${SUDO_GID:-0}" "$lab/$db.sock"
  done
  daemon outside ovn-northd --ovnnb-db="$nb" --ovnsb-db="$sb"
  inside outside sh -ec '
    echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore
    ip link add underlay up type bridge mcast_snooping 0
    ip link add vlans up type bridge mcast_snooping 0
    ip link add public up address 02:00:00:00:71:01 type bridge mcast_snooping 0
    ip address add 203.0.113.1/24 dev public
    ip address add 2001:db8:113::1/64 dev public nodad
    ip address add 198.18.0.1/32 dev lo
    ip address add 2001:db8:ffff::1/128 dev lo'
}

# Before Open vSwitch 3.1.5, a flush of the userspace connection table skips entries if it makes the table shrink. These
# idle entries keep it from shrinking, as long as it has never held more than four times as many.
pad_connection_table() { # pad_connection_table NAME
  local zone=65000 headers=02000000000202000000000108004500001c000000004011f6cdc0000201c0000202 # Ethernet and IPv4
  inside "$1" ovs-vsctl -- --id=@netdev create Datapath datapath_version=0 -- set open . datapaths:netdev=@netdev >/dev/null
  inside "$1" ovs-vsctl add-zone-tp netdev zone=$zone udp_first=2000000 # 23 days; its milliseconds must fit in 31 bits.
  printf "packet-out in_port=controller packet=$headers%04x000900080000 actions=ct(commit,zone=$zone)\n" {1..1100} |
    inside "$1" ovs-ofctl bundle br-underlay -
}

chassis() { # chassis NAME NUMBER
  local name=$1 network bridges=()
  mkdir "$lab/$name"
  # The kernel also sees the packets of Open vSwitch's ports, and must not answer ARP requests on them.
  inside "$name" sh -c 'echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore'
  for network in underlay public vlans; do
    cable "$name" "$network" outside "$network$2"
    inside outside ip link set "$network$2" master "$network"
    bridges+=(-- add-br "br-$network" -- set bridge "br-$network" datapath_type=netdev -- add-port "br-$network" "$network")
  done
  ovsdb-tool create "$lab/$name/conf.db" /usr/share/openvswitch/vswitch.ovsschema
  daemon "$name" ovsdb-server --remote="punix:$lab/$name/db.sock" "$lab/$name/conf.db"
  inside "$name" ovs-vsctl --no-wait init "${bridges[@]}" \
    -- add-br br-int -- set bridge br-int datapath_type=netdev fail_mode=secure other_config:disable-in-band=true \
    -- set open . other_config:n-handler-threads=1 other_config:n-revalidator-threads=1 \
    external_ids:{system-id="$name",hostname="$name",ovn-remote="$sb",ovn-encap-type=geneve,ovn-encap-ip="198.19.0.$2"} \
    external_ids:{ovn-bridge-datapath-type=netdev,ovn-cms-options=enable-chassis-as-gw} \
    external_ids:ovn-bridge-mappings=public:br-public,vlans:br-vlans
  daemon "$name" ovs-vswitchd --disable-system
  inside "$name" sh -ec "ip address add 198.19.0.$2/24 dev br-underlay; ip link set br-underlay up"
  # Before Open vSwitch 3.1.3, a packet of an expired connection with an all-zero SNAT aborts the switch. Without the
  # feature, OVN creates none. It reads the features from the Datapath row, which must therefore be created later.
  inside "$name" ovs-appctl dpif/set-dp-features br-int ct_zero_snat false
  pad_connection_table "$name"
  daemon "$name" ovn-controller
  inside outside ovn-sbctl --timeout $READY_WITHIN wait-until chassis "$name"
}

# join_host HOST lets libvirt's ovs-vsctl reach the chassis, and replaces QEMU with a wrapper. The mounts
# exist only in the host. QEMU finds its firmware relative to its own path, so it runs from a view of /usr.
join_host() {
  local qemu=/usr/bin/qemu-system-x86_64 dir=$lab/$1
  mkdir "$dir/usr"
  printf '#!/bin/bash\nexec %q -global virtio-net-device.csum=off "$@"\n' "$dir$qemu" >"$dir/qemu"
  chmod +x "$dir/qemu"
  on_host "$1" mount --bind -o ro /usr "$dir/usr"
  on_host "$1" mount --bind "$dir/qemu" "$qemu"
  on_host "$1" mount --bind --mkdir "$dir" /run/openvswitch
}
on_host() { "$self/../libvirt/host.sh" exec "$@"; }

start() { # start plain|hosts NAME...
  local mode=$1 name tool n=0 job jobs=()
  shift
  for tool in ovn-northd ovn-controller ovs-vswitchd ethtool ip; do
    command -v "$tool" >/dev/null || die "$tool is missing" "apt-get install --no-install-recommends $(sed 's/#.*//' "$self/packages.txt" | xargs)"
  done
  [ ${#lab} -le 99 ] || die "the path $lab is too long for a Unix socket" "set HCP_LAB to a path of at most 99 bytes"
  ! find_first || die "a lab is already running in $lab" "run lab.sh remove, or set HCP_LAB to another folder"
  remove
  mkdir -p "$lab"/{ns,outside}
  : >"$lab/ovn-lab.pid"
  trap stop EXIT
  central
  for name in "$@"; do
    if [ "$mode" = hosts ]; then
      on_host "$name" true # It fails unless the host is running.
      namespace "$name" nsenter --net="/proc/$(host_pid "$name")/ns/net"
    else
      namespace "$name"
    fi
    n=$((n + 1))
    chassis "$name" $n &
    jobs+=($!)
  done
  for job in "${jobs[@]}"; do wait "$job"; done
  [ "$mode" != hosts ] || for name in "$@"; do join_host "$name"; done
  inside outside ovn-nbctl --timeout $READY_WITHIN --wait=hv sync
  (IFS=, && echo "$*") >"$lab/chassis"
  trap - EXIT
  endpoints
}

host_pid() { cut -d' ' -f1 "$(cat "${HCP_HOSTS:-/var/tmp/hcp-hosts}/$1.dir")/first"; }

endpoints() {
  printf '%s\n' "endpoint=$nb" "southbound=$sb" public_network=public "gateway_chassis=$(cat "$lab/chassis")" \
    vlan_network=vlans "vlan_chassis=$(cut -d, -f1 "$lab/chassis")"
}

plug() { # plug NAME CHASSIS MAC BRIDGE OVS-VSCTL-ARGUMENT...
  [ -S "$lab/$2/db.sock" ] || die "the lab has no chassis \"$2\"" "use one of: $(cat "$lab/chassis")"
  namespace "$1"
  cable "$1" eth0 "$2" "ns-$1" "$3"
  inside "$2" ovs-vsctl --timeout $READY_WITHIN add-port "$4" "ns-$1" "${@:5}"
}

stop_chassis() {
  [ -S "$lab/$1/db.sock" ] || die "the lab has no chassis \"$1\"" "use one of: $(cat "$lab/chassis")"
  inside "$1" sh -c "kill -9 $(cat "$lab/$1"/*.pid | xargs)"
  rm "$lab/$1"/*.pid "$lab/$1/db.sock"
}

stop() {
  find_first || return 0
  kill -9 "$first"
  await "the lab's processes did not end" has_ended
}

# remove deletes only a folder that a lab has used.
remove() {
  stop
  if [ -e "$lab/ovn-lab.pid" ]; then
    rm -rf --one-file-system "$lab"
  elif [ -e "$lab" ] && [ -n "$(ls -A "$lab")" ]; then
    die "$lab is not empty, and is not the folder of a lab" "set HCP_LAB to another folder"
  fi
}

[ $# -ge 1 ] || usage
verb=$1
shift
[ "$verb" = endpoints ] || [ "$EUID" = 0 ] || die "lab.sh $verb needs root" "run it with sudo"
case $verb in
endpoints | exec | plug | plug-vlan | stop-chassis) find_first || die "no lab is running in $lab" "run lab.sh start" ;;
esac
case $verb/$# in
start/0) start plain chassis1 chassis2 ;;
start/*) start plain "$@" ;;
start-on/0 | exec/[01]) usage ;;
start-on/*) start hosts "$@" ;;
endpoints/0) endpoints ;;
exec/*) inside "$@" ;;
plug/4) plug "$1" "$2" "$4" br-int -- set interface "ns-$1" external_ids:iface-id="$3" ;;
plug-vlan/3) plug "$1" "$2" "" br-vlans tag="$3" ;;
stop-chassis/1) stop_chassis "$1" ;;
remove/0) remove ;;
__hold/1) hold "$1" ;;
*) usage ;;
esac
