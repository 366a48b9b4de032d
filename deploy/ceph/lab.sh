#!/usr/bin/env bash
# A private Ceph cluster on this machine, without systemd: one monitor, one manager and one OSD on a sparse
# file, with cephx. It listens on a loopback address of its own, and runs in one PID namespace, so all of it
# ends with its first process.
#
#   lab.sh start                 start the cluster; prints monitor=ADDRESS:PORT and fsid=UUID
#   lab.sh gateway               add the RADOS Gateway; prints its endpoint, and the access_key and secret_key
#                                of a user of its admin API, as KEY=VALUE lines
#   lab.sh filesystem            add the CephFS file system cephfs, and the user client.hcp, who may manage its
#                                subvolumes; prints the key
#   lab.sh pool POOL             create an RBD pool and the user client.POOL, who may use only it; prints the key
#   lab.sh quota POOL BYTES      limit a pool; 0 removes the limit. Ceph notices a full pool after a few seconds
#   lab.sh join HOST             let a running host of deploy/libvirt/host.sh reach the cluster, until it stops
#   lab.sh exec COMMAND...       run ceph, rbd, rados or radosgw-admin as client.admin
#   lab.sh pause|resume DAEMON...  suspend mon, mgr, osd, mds or rgw, so that its clients hang, or continue it
#   lab.sh kill|revive DAEMON...   kill it, as a crash would, or start it again
#   lab.sh remove                end all processes and delete the folder
#
# $HCP_CEPH is the lab's folder (default /var/tmp/hcp-ceph), which has ceph.conf and the logs. Pools have one
# replica and the manager lacks most modules, so the cluster's health is never HEALTH_OK.
#
# Run it as root. Needs packages.txt.
set -Eeuo pipefail
export LC_ALL=C.UTF-8 PATH=$PATH:/usr/sbin:/sbin
self=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
lab=$(realpath -m "${HCP_CEPH:-/var/tmp/hcp-ceph}")
export CEPH_CONF=$lab/ceph.conf
READY_WITHIN=180                  # seconds for each step, on a busy machine
RELAYED_PORTS=(3300 {6800..6803}) # the monitor's and the OSD's

die() { printf 'error: %s\n' "$1" >&2; [ $# -lt 2 ] || printf 'remedy: %s\n' "$2" >&2; exit 1; }
usage() { sed -n '2,/^set -/{/^set -/d;s/^# \{0,1\}//;p}' "$self/lab.sh" >&2; exit 2; }

await() { # await WHAT COMMAND...
  local until=$((SECONDS + READY_WITHIN))
  until "${@:2}"; do
    [ $SECONDS -lt $until ] || die "$1 within $READY_WITHIN s" "see the logs in $lab"
    sleep 0.2
  done
}

# find_first sets first to the lab's first process, if it lives. The start time guards against a reused PID.
find_first() {
  local start stat
  read -r first start 2>/dev/null <"$lab/ceph-lab.pid" && read -ra stat 2>/dev/null <"/proc/$first/stat" &&
    [ "${stat[21]}" = "$start" ] && [ "${stat[2]}" != Z ]
}
has_ended() { ! find_first; }
# Entering a mount namespace would leave a chroot without --root.
inside() { nsenter --target "$first" --pid --mount --root --wd -- "$@"; }
quietly() { timeout $READY_WITHIN "$@" </dev/null >>"$lab/start.log" 2>&1 || die "$* failed: $(tail -n3 "$lab/start.log")"; }
address() { cat "$lab/address"; }
listens() { (: <>"/dev/tcp/$(address)/$1") 2>/dev/null; }

# hold is the first process, which reaps the daemons. The machine's /proc shows the PID that other processes see.
# The gateway needs the namespace's own /proc to name its threads.
hold() {
  local stat
  read -ra stat </proc/self/stat
  mount -t proc proc /proc
  echo "${stat[0]} ${stat[21]}" >"$lab/ceph-lab.pid"
  while :; do sleep 3600 & wait $! || true; done
}

spawn() { # spawn NAME COMMAND...
  # shellcheck disable=SC2016 # The inner shell expands them.
  inside setsid --fork sh -c 'echo $$ >"$0"; exec "$@"' "$lab/$1.pid" "${@:2}" </dev/null >>"$lab/start.log" 2>&1
}

signal() { # signal SIGNAL DAEMON
  [ -s "$lab/$2.pid" ] || die "the daemon \"$2\" is not running" "use mon, mgr, osd, mds or rgw"
  inside sh -c "kill -$1 $(cat "$lab/$2.pid")"
}
is_dead() { ! signal 0 "$1" 2>/dev/null; }
osd_is_active() { ceph daemon "$lab/osd.0.asok" status 2>/dev/null | grep -q '"state": "active"'; }

revive() { # revive DAEMON
  [ ! -e "$lab/$1.pid" ] || return 0
  case $1 in
  mon) spawn mon ceph-mon -f -i a && await "the monitor did not start" listens 3300 ;;
  mgr) spawn mgr ceph-mgr -f -i a ;;
  osd) spawn osd ceph-osd -f -i 0 && await "the OSD did not start" osd_is_active ;;
  mds) spawn mds ceph-mds -f -i a ;;
  rgw) spawn rgw radosgw -f -n client.admin && await "the gateway did not start" listens 7480 ;;
  *) die "there is no daemon \"$1\"" "use mon, mgr, osd, mds or rgw" ;;
  esac
}

configure() { # configure FSID ADDRESS
  cat >"$CEPH_CONF" <<CONF
[global]
fsid = $1
mon host = v2:$2:3300
ms bind msgr1 = false
keyring = $lab/keyring
run dir = $lab
crash dir = $lab
admin socket = $lab/\$name.asok
log file = $lab/\$name.log
mon cluster log file = $lab/cluster.log
auth allow insecure global id reclaim = false
mon allow pool size one = true
mon allow pool delete = true
mon data avail crit = 1
osd pool default size = 1
osd pool default pg num = 4
osd pool default pg autoscale mode = off
osd crush chooseleaf type = 0
paxos propose interval = 0.05
paxos min wait = 0.01
mgr stats period = 1
mgr tick period = 1
[mon]
mon data = $lab/mon
mon tick interval = 1
[mgr]
public addr = $2
ms bind port min = 6900
mgr data = $lab/mgr
mgr module path = $lab/mgr
[osd]
public addr = $2
cluster addr = $2
osd data = $lab/osd
osd mon report interval = 1
osd op num shards = 1
bluestore block size = 21474836480
bluestore cache autotune = false
bluestore cache size = 67108864
[mds]
public addr = $2
ms bind port min = 6804
mds data = $lab
[client]
admin socket =
rgw data = $lab
rgw frontends = beast endpoint=$2:7480
rgw thread pool size = 16
rgw num control oids = 1
# Both default to 1,000. A few buckets reach them here.
rgw user max buckets = 3
rgw list buckets max chunk = 3
rgw override bucket index max shards = 1
CONF
}

start() {
  local tool port fsid address
  for tool in ceph ceph-mon ceph-mgr ceph-osd radosgw rbd socat; do
    command -v "$tool" >/dev/null || die "$tool is missing" "apt-get install --no-install-recommends $(sed 's/#.*//' "$self/packages.txt" | xargs)"
  done
  [ ${#lab} -le 90 ] || die "the path $lab is too long for a Unix socket" "set HCP_CEPH to a path of at most 90 bytes"
  ! find_first || die "a lab is already running in $lab" "run lab.sh remove, or set HCP_CEPH to another folder"
  remove
  mkdir -p "$lab"/{mon,mgr,osd}
  : >"$lab/ceph-lab.pid"
  trap stop EXIT
  fsid=$(cat /proc/sys/kernel/random/uuid) address=127.$((RANDOM % 250 + 2)).$((RANDOM % 256)).$((RANDOM % 250 + 2))
  echo "$address" >"$lab/address"
  configure "$fsid" "$address"
  setsid --fork unshare --pid --mount --propagation slave --fork --kill-child "$self/lab.sh" __hold </dev/null >>"$lab/start.log" 2>&1
  await "the lab's namespace was not created" find_first

  quietly ceph-authtool --create-keyring "$lab/keyring" --gen-key -n mon. --cap mon 'allow *'
  quietly ceph-authtool "$lab/keyring" --gen-key -n client.admin --cap mon 'allow *' --cap osd 'allow *' --cap mgr 'allow *' \
    --cap mds 'allow *'
  quietly ceph-authtool "$lab/keyring" --gen-key -n mgr.a --cap mon 'allow profile mgr' --cap osd 'allow *' --cap mds 'allow *'
  quietly ceph-authtool "$lab/keyring" --gen-key -n osd.0 --cap mon 'allow profile osd' --cap mgr 'allow profile osd' --cap osd 'allow *'
  quietly monmaptool --create --fsid "$fsid" --addv a "[v2:$address:3300]" "$lab/monmap"
  quietly ceph-mon --mkfs -i a --monmap "$lab/monmap"
  revive mon
  revive mgr
  quietly ceph osd new "$fsid"
  quietly ceph-osd --mkfs -i 0 --osd-uuid "$fsid"
  revive osd
  for port in "${RELAYED_PORTS[@]}"; do
    spawn "relay-$port" socat -b131072 "UNIX-LISTEN:$lab/$port.sock,fork" "TCP:$address:$port,nodelay"
  done
  trap - EXIT
  printf '%s\n' "monitor=$address:3300" "fsid=$fsid"
}

gateway() {
  local secret
  revive rgw
  if [ ! -e "$lab/gateway" ]; then
    secret=$(tr -d - </proc/sys/kernel/random/uuid)
    quietly radosgw-admin user create --uid hcp-admin --display-name HCP --access-key HCPADMIN --secret-key "$secret" \
      --caps 'users=*;buckets=*;metadata=*' --max-buckets -1
    printf '%s\n' "endpoint=http://$(address):7480" access_key=HCPADMIN "secret_key=$secret" >"$lab/gateway"
  fi
  cat "$lab/gateway"
}

has_subvolumes() { timeout 10 ceph fs subvolume ls cephfs >/dev/null 2>&1; }

filesystem() {
  command -v ceph-mds >/dev/null || die "ceph-mds is missing" "apt-get install --no-install-recommends ceph-mds"
  if [ ! -e "$lab/mgr/volumes" ]; then
    ln -s /usr/share/ceph/mgr/{mgr_module.py,mgr_util.py,orchestrator,volumes} "$lab/mgr"
    control kill mgr
    quietly ceph mgr fail a
    revive mgr
    quietly ceph auth get-or-create mds.a mon 'allow profile mds' mgr 'allow profile mds' osd 'allow *' mds 'allow *' -o "$lab/mds.keyring"
    cat "$lab/mds.keyring" >>"$lab/keyring"
    revive mds
    quietly ceph osd pool create cephfs-metadata
    quietly ceph osd pool create cephfs-data
    quietly ceph fs new cephfs cephfs-metadata cephfs-data
    await "the file system did not start" has_subvolumes
  fi
  local own='with entity prefix client.hcp-'
  ceph auth get-or-create-key client.hcp mon "allow r, allow command \"auth get-key\" $own, allow command \"auth rm\" $own" \
    mgr 'allow rw' mds 'allow r path=/volumes' osd 'allow rw tag cephfs data=cephfs'
}

pool() {
  quietly ceph osd pool create "$1"
  quietly rbd pool init "$1"
  ceph auth get-or-create-key "client.$1" mon 'profile rbd' osd "profile rbd pool=$1" mgr "profile rbd pool=$1"
}

# join HOST: a host has its own loopback, so relays listen there on the cluster's address and ports.
join() {
  local port host=("$self/../libvirt/host.sh" exec "$1")
  for port in "${RELAYED_PORTS[@]}"; do
    quietly "${host[@]}" setsid --fork socat -b131072 "TCP-LISTEN:$port,bind=$(address),fork,reuseaddr,nodelay" "UNIX:$lab/$port.sock"
  done
  for port in "${RELAYED_PORTS[@]}"; do
    await "the relay on $1 did not start" "${host[@]}" bash -c "(: <>/dev/tcp/$(address)/$port) 2>/dev/null"
  done
}

control() { # control VERB DAEMON
  case $1 in
  pause) signal STOP "$2" ;;
  resume) signal CONT "$2" ;;
  kill) signal KILL "$2" && await "$2 did not end" is_dead "$2" && rm "$lab/$2.pid" ;;
  revive) revive "$2" ;;
  esac
}

stop() {
  find_first || return 0
  kill -9 "$first"
  await "the lab's processes did not end" has_ended
}

# remove deletes only a folder that a lab has used.
remove() {
  stop
  if [ -e "$lab/ceph-lab.pid" ]; then
    rm -rf --one-file-system "$lab"
  elif [ -e "$lab" ] && [ -n "$(ls -A "$lab")" ]; then
    die "$lab is not empty, and is not the folder of a lab" "set HCP_CEPH to another folder"
  fi
}

[ $# -ge 1 ] || usage
verb=$1
shift
[ "$EUID" = 0 ] || die "lab.sh $verb needs root" "run it with sudo"
case $verb in
gateway | filesystem | pool | quota | join | exec | pause | resume | kill | revive)
  find_first || die "no lab is running in $lab" "run lab.sh start"
  ;;
esac
case $verb/$# in
start/0 | gateway/0 | filesystem/0 | remove/0) "$verb" ;;
pool/1 | join/1) "$verb" "$1" ;;
quota/2) quietly ceph osd pool set-quota "$1" max_bytes "$2" ;;
__hold/0) hold ;;
*/0) usage ;;
exec/*) exec "$@" ;;
pause/* | resume/* | kill/* | revive/*) for daemon in "$@"; do control "$verb" "$daemon"; done ;;
*) usage ;;
esac
