#!/usr/bin/env bash
# walk.sh PAGE MACHINES FIXTURE: runs the commands of a documentation page in booted containers.
# MACHINES holds one root directory for each machine of the page. FIXTURE is the fakepve program
# for two-nodes.md, and the directory of downloadable files for tutorial.md.
#
# Every sh block is a step. If the page has several machines, a step begins with "# on MACHINE...".
# A text block after a step is its expected output, apart from times, IDs and IP addresses; "..."
# matches any number of lines. Run it as root, in new network and mount namespaces.
. "$(dirname "$0")/../ci/lib.sh"
page=$1 machines=$2 fixture=$3

declare -A leader # the first process of each machine
finish() {
  exec 2>/dev/null # bash would tell of each that it was killed
  kill -9 "${leader[@]}" $(jobs -p) || true
  wait || true
  # The last processes of a machine end a moment after its first.
  for _ in {1..50}; do ! find /sys/fs/cgroup/hcp-*-$$ -type d -delete || break; sleep 0.1; done
}
trap finish EXIT

# Whatever control groups this machine has, those in there are of version 2.
umount -R /sys/fs/cgroup 2>/dev/null || true
mount -t cgroup2 none /sys/fs/cgroup
ip link set lo up
ip link add cloud type bridge
ip address add 10.0.0.21/24 dev cloud
ip link set cloud up

# boot NAME ADDRESS
boot() {
  local root=$machines/$1 group=/sys/fs/cgroup/hcp-$1-$$ pid
  printf '%s\n' '127.0.0.1 localhost' '10.0.0.9 db' '10.0.0.1 hcp-1' '10.0.0.2 hcp-2' '10.0.0.21 pve1' >"$root/etc/hosts"
  echo "$1" >"$root/etc/hostname"
  # There is no internet in here, and nobody to sign in at the other machine: the page's
  # scp -r FILE root@MACHINE:FOLDER brings the file by a folder that all see.
  echo 'APT::Install-Recommends "false";' >"$root/etc/apt/apt.conf.d/90walk"
  install -m 755 /dev/stdin "$root/usr/local/bin/scp" <<'SH'
#!/bin/bash
to=${!#} && to=${to#root@}
cp -r "${@:1:$#-1}" "/machines/${to%%:*}/root/${to#*:}"
SH
  mkdir -p "$group" "$root/machines"
  # Each in a group of its own: two systemds in one would be in each other's way.
  (echo "$BASHPID" >"$group/cgroup.procs"
    SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 exec systemd-nspawn --quiet --register=no --keep-unit --link-journal=no --resolv-conf=off --timezone=off \
      --machine="$1" --network-bridge=cloud --bind="$machines:/machines" --directory="$root" --boot) >"$machines/$1.boot" 2>&1 </dev/null &
  pid=$!
  until leader[$1]=$(pgrep -P "$pid") && [ -e "/proc/${leader[$1]}/root/run/systemd/private" ]; do
    kill -0 "$pid" 2>/dev/null || { cat "$machines/$1.boot" >&2; die "$1 does not boot"; }
    sleep 0.1
  done
  nsenter -t "${leader[$1]}" -n ip address add "$2/24" dev host0
  nsenter -t "${leader[$1]}" -n ip link set host0 up
}

# on NAME FILE: runs the commands, in the folder and with the variables that the last ones left.
on() {
  cat - "$2" >"$machines/$1/root/.walk" <<'SH'
cd; [ ! -e /run/walk ] || . /run/walk
trap '{ export -p; printf "cd %q\n" "$PWD"; } >/run/walk' EXIT
set -aeo pipefail
SH
  nsenter --root --wd -t "${leader[$1]}" -a env -i HOME=/root USER=root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive bash /root/.walk </dev/null
}

# alike WANT GOT: whether the page shows what was printed. Where it shows nothing, all is well.
alike() {
  [ -e "$1" ] || return 0
  mask() { sed -E 's/[0-9a-f]{32,}/ID/g; s/[0-9]{4}-[0-9]{2}-[0-9]{2}[T ][0-9:.]+(Z| UTC)/TIME/g; s/[0-9]{8}T[0-9]{6}Z/TIME/g; s/\b([0-9.]+(ms|s|m|h|d))+\b|\bnow\b/AGE/g; s/\b([0-9]+\.){3}[0-9]+\b/ADDRESS/g; s/[[:space:]]+/ /g; s/ $//' "$1"; }
  awk 'NR == FNR {want[++n] = $0; next} {got[++m] = $0}
    END {for (i = j = 1; i <= n; i++) {
        if (want[i] == "...") {any = 1; continue}
        while (any && j <= m && got[j] != want[i]) j++
        if (j > m || got[j++] != want[i]) exit 1
        any = 0
      }
      exit !(any || j > m)}' <(mask "$1") <(mask "$2")
}

# Each page has a function that boots its machines. It may set a sed script that fills in the page's
# placeholders, and the machine for steps that name none.
placeholders='' only_machine=''

two_nodes() {
  boot db 10.0.0.9
  boot hcp-1 10.0.0.1
  boot hcp-2 10.0.0.2
  "$fixture" --listen 10.0.0.21:8006 --ready-file "$machines/pve/ready.json" --data "$machines/pve" >"$machines/pve.log" 2>&1 &
  until [ -e "$machines/pve/ready.json" ]; do kill -0 $! || die "fakepve does not start" "see $machines/pve.log"; sleep 0.1; done
  fact() { sed -n "s/^ *\"$1\": \"\(.*\)\",*$/\1/p" "$machines/pve/ready.json"; }
  token=$(fact token)
  placeholders="s/TOKEN_SECRET/${token#*=}/; s/FINGERPRINT/$(fact fingerprint)/"
}

tutorial() {
  only_machine=kvm
  # The container has no internet access: curl copies the file that the URL ends with, and the
  # package lists are already there.
  install -D -t "$machines/kvm/srv/downloads" "$fixture"/*
  install -m 755 /dev/stdin "$machines/kvm/usr/local/bin/curl" <<'SH'
#!/bin/bash
url=${!#}
cp "/srv/downloads/${url##*/}" .
SH
  install -m 755 /dev/stdin "$machines/kvm/usr/local/bin/apt" <<'SH'
#!/bin/sh
[ "$1" = update ] || exec /usr/bin/apt "$@"
SH
  # A container cannot give QEMU its own device nodes, control groups or security labels.
  printf '%s\n' 'namespaces = []' 'cgroup_controllers = []' 'security_driver = "none"' 'remember_owner = 0' \
    >>"$machines/kvm/etc/libvirt/qemu.conf"
  boot kvm 10.0.0.1
  # libvirt configures its bridge through sysfs. This directory has only the container's own interfaces.
  nsenter --root --wd -t "${leader[kvm]}" -a sh -ec 'net=/sys/devices/virtual/net
    mount --bind $net $net; mount -o remount,bind,rw $net'
  nsenter --root --wd -t "${leader[kvm]}" -a systemctl is-system-running --wait >/dev/null || true
}

say "the machines of ${page##*/}"
case ${page##*/} in
two-nodes.md) two_nodes ;;
tutorial.md) tutorial ;;
*) die "walk.sh has no machines for $page" ;;
esac

mkdir "$machines/steps"
awk -v to="$machines/steps/" '
  /^```/ {if (open) {open = 0; close(file); next}
    open = 1; kind = substr($0, 4)
    file = kind == "sh" ? sprintf("%s%02d.sh", to, ++n) : sprintf("%s%02d.out", to, n); printf "" >file; next}
  /^## / {printf "%s\n", substr($0, 4) >sprintf("%s%02d.title", to, n + 1)}
  open {print >file}' "$page"
for step in "$machines"/steps/*.sh; do
  [ ! -e "${step%.sh}.title" ] || say "$(cat "${step%.sh}.title")"
  [ -z "$only_machine" ] || sed -i "1i # on $only_machine" "$step"
  read -r hash word names <"$step"
  [ "$hash $word" = "# on" ] || die "a block of $page does not say on which machine: $(head -n 1 "$step")" "begin it with: # on hcp-1"
  sed -i "$placeholders" "$step"
  want=${step%.sh}.out
  # One command alone is a look, which may be early: a node that has just come hears the others a moment later.
  looks=1; [ "$(wc -l <"$step")" != 2 ] || looks=20
  for name in ${names//and/}; do
    got=${step%.sh}.$name
    for ((look = 1; ; look++)); do
      if on "$name" "$step" >"$got" 2>"$machines/err" && alike "$want" "$got"; then break; fi
      if [ "$look" = "$looks" ]; then
        cat "$step" "$got" "$machines/err" >&2
        [ ! -e "$want" ] || diff -u --label "the page shows" --label "$name prints" "$want" "$got" >&2 || true
        nsenter --root --wd -t "${leader[$name]}" -a journalctl -u hcpd --no-pager -o cat -n 20 >&2 || true
        die "$name does not do what $page says" "correct the page, or what it is about"
      fi
      sleep 0.5
    done
  done
done
say "walked in $SECONDS s"
