# Sourced by the scripts of this folder: where a demo keeps what, and how to ask it.
# shellcheck shell=bash
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../ci/lib.sh"

DEMO=demo # the make target
case ${0##*/} in cloud.sh | cloud-clean.sh | outside.sh | psql.sh | kubectl.sh) DEMO=demo-cloud ;; esac
D=$PWD/.cache/$DEMO
HCP_HOSTS=$D/hosts
VM=web-1
LISTEN=${DEMO_LISTEN:-127.0.0.1:8080}
ADMIN_LISTEN=${DEMO_ADMIN_LISTEN:-127.0.0.1:8081}

# ready NAME: a field of what hcpd wrote once it served.
ready() { sed -n "s/^ *\"$1\": *\"\(.*\)\",\{0,1\}$/\1/p" "$D/ready.json" 2>/dev/null; }

# daemon: the process id of the demo's own hcpd, if it lives.
daemon() {
  local pid
  pid=$(cat "$D/hcpd.pid" 2>/dev/null) && [ -n "$pid" ] &&
    tr '\0' ' ' <"/proc/$pid/cmdline" 2>/dev/null | grep -qF -- "--data $D/data " && echo "$pid"
}

# alive: that hcpd answers.
livez() { exec 3<>"/dev/tcp/${1%:*}/${1##*:}" && printf 'GET /livez HTTP/1.0\r\n\r\n' >&3 && timeout 5 head -n1 <&3 | grep -q ' 200'; }
alive() { daemon >/dev/null && [ -s "$D/ready.json" ] && (livez "$(ready admin_url | sed 's|.*//||')") 2>/dev/null; }

stop_hcpd() {
  local pid
  if pid=$(daemon); then
    kill "$pid" 2>/dev/null || true
    for _ in $(seq 200); do [ -e "/proc/$pid" ] || break; sleep 0.1; done
    [ ! -e "/proc/$pid" ] || { kill -9 "$pid" 2>/dev/null || true; sleep 0.5; }
  fi
  rm -f "$D/hcpd.pid" "$D/ready.json"
}

tenant() { HCP_SERVER=$(ready url) HCP_PROJECT=$(ready project) HCP_TOKEN=$(ready token) HCP_CONFIG=$D/hcpctl.yaml bin/hcpctl "$@"; }
operator() { HCP_SERVER=$(ready url) HCP_TOKEN=$(ready ops_token) HCP_CONFIG=$D/hcpctl.yaml bin/hcpctl "$@"; }

# field NAME: the first string field of that name in the JSON on stdin.
field() { sed -n "s/^.*\"$1\": *\"\([^\"]*\)\".*$/\1/p" | head -n1; }

# on_host COMMAND...: where the guests' libvirtd is: here, or in the namespaces of
# the private host.
is_private() { [ -e "$D/private" ]; }
host() { as_root env HCP_HOSTS="$HCP_HOSTS" HCP_KVM="${HCP_KVM:-}" deploy/libvirt/host.sh "$@"; }
lab() { as_root env HCP_HOSTS="$HCP_HOSTS" HCP_LAB="$D/ovn" deploy/ovn/lab.sh "$@"; }
ceph_lab() { as_root env HCP_HOSTS="$HCP_HOSTS" HCP_CEPH="$D/ceph" deploy/ceph/lab.sh "$@"; }
on_host() { if is_private; then host exec demo "$@"; else as_root "$@"; fi; }
virsh_host() { on_host timeout 30 virsh -q -c qemu:///system "$@" </dev/null; }

# remove_cloud ends everything that make demo-cloud started, and deletes its data.
remove_cloud() {
  stop_hcpd
  lab remove
  ceph_lab remove
  host remove kvm1
  host remove kvm2
  as_root rm -rf --one-file-system "$D"
}

# farewell prints the commands to try next. LIBVIRT is the URI that hcpd uses, and
# DOMAIN_TYPE is the VM's libvirt domain type.
farewell() {
  local dir=${D#"$PWD"/}
  cat <<TEXT

$VM is running; make demo took $SECONDS s.

To work as a tenant:
  export HCP_SERVER=$(ready url) HCP_PROJECT=$(ready project) PATH=\$PWD/bin:\$PATH
  export HCP_TOKEN=\$(sed -n 's/^ *"token": "\(.*\)",/\1/p' $dir/ready.json)
  hcpctl vm list
  hcpctl vm console $VM --type serial
  hcpctl ui

To work as the operator, in another terminal:
  export HCP_SERVER=$(ready url) HCP_TOKEN=\$(cat $dir/data/admin.token) PATH=\$PWD/bin:\$PATH
  hcpctl system status
  hcpctl cluster list

To see the VM in libvirt:
  virsh -c '$LIBVIRT' list

Zone "libvirt" runs real VMs. Zone "local" is simulated, and so are its images, such as debian-12 and ubuntu-24.04.
TEXT
  if [ "${DOMAIN_TYPE:-}" = qemu ]; then
    echo "The VM runs under software emulation, which is much slower than KVM."
    ! is_private || echo "The private libvirt host hides /dev/kvm. To use KVM, run: make demo-clean && HCP_KVM=1 make demo"
  fi
  ! is_private || echo "The VM's IP address is in a private network namespace and is unreachable from this shell."
  echo "The hcpd log is $dir/hcpd.log. make demo-clean removes everything."
}

# console_link ends a demo. The link is new on every run, because the previous one may have been used.
console_link() {
  local link
  link=$(tenant web --for 1h -o name) || die "failed to create a link to the web console" "tail $D/hcpd.log"
  printf '\nWeb console (the link works once, within an hour; hcpctl web prints a new one):\n  %s\n' "$link"
}
