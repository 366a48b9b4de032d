# Sourced by the scripts behind the Makefile. Start reading at need_go.
# shellcheck shell=bash
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
export LC_ALL=C.UTF-8

say() { printf '\033[1m==>\033[0m %s\n' "$*" >&2; }
die() { printf 'error: %s\n' "$1" >&2; [ $# -lt 2 ] || printf 'remedy: %s\n' "$2" >&2; exit 1; }

# skip_check WHAT REASON
skip_check() {
  [ "${HCP_REQUIRE_TOOLS:-}" != 1 ] || die "$1 cannot run: $2"
  echo "SKIP: $1: $2"
}

# need_go: a Go that is new enough for go.mod, and how it builds.
need_go() {
  local want have
  want=$(awk '$1 == "go" {print $2; exit}' go.mod)
  command -v go >/dev/null || die "Go is not installed" "install Go $want or newer from https://go.dev/dl/ and put its bin folder on PATH"
  have=$(go env GOVERSION) && have=${have#go}
  [ "$(printf '%s\n' "$want" "$have" | sort -V | head -n1)" = "$want" ] ||
    die "Go $have is too old: this repository needs $want" "install Go $want or newer from https://go.dev/dl/"
  # Programs and tests are built one way, so that a package is compiled once, in whichever folder. Only debuggers
  # read DWARF; stack traces and profiles work without it.
  local compiler='-dwarf=false' flags pattern
  flags="-trimpath -ldflags=-w '-gcflags=all=$compiler'"
  for pattern in $(packages deploy/ci/no-inlining.txt); do flags+=" '-gcflags=$pattern=$compiler -l'"; done
  GOFLAGS=$(go env GOFLAGS)
  [[ $GOFLAGS == *"$flags"* ]] || GOFLAGS+=" $flags"
  export CGO_ENABLED=0 GOFLAGS
}

# with_progress TITLE LOG COMMAND...: runs a command with its output in LOG, and shows the last line every 15 seconds.
with_progress() {
  local title=$1 log=$2 began=$SECONDS
  shift 2
  # The pipe stays empty, and closes when the command ends.
  { "$@" >"$log" 2>&1 </dev/null; exit; } |
    while read -rt 15 || [ $? -gt 128 ]; do
      say "$title ($((SECONDS - began)) s): $(tail -n 1 "$log" | tr -d '\r' | cut -c 1-80)"
    done
}

# together FIRST SECOND: runs two functions at the same time. A pipeline keeps both in the
# foreground; background jobs would ignore Ctrl-C.
together() { { "$1" >&3 | "$2"; } 3>&1; }

# as_root COMMAND...: directly as root, else through sudo.
as_root() {
  if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi
}

need_root() {
  [ "$(id -u)" = 0 ] && return
  command -v sudo >/dev/null || die "$1 needs root, and there is no sudo" "run the same command as root, or install sudo"
  sudo -n true 2>/dev/null || sudo -v || die "$1 needs root, and sudo refuses" "run the same command as root"
}

# packages FILE...: the names in package lists; # begins a comment.
packages() { local f; for f in "$@"; do [ ! -e "$f" ] || sed 's/#.*//' "$f"; done | tr -s ' \t' '\n' | sed '/^$/d' | sort -u; }

# apt_get ARGUMENT...: apt-get, repeated for up to APT_WAIT seconds while another process holds one of its locks.
# The option DPkg::Lock::Timeout does not cover the locks of the package lists and the downloads.
apt_get() {
  local until=$((SECONDS + ${APT_WAIT:-900})) errors status
  errors=$(mktemp)
  while :; do
    status=0
    as_root env LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -q "$@" 2>"$errors" || status=$?
    if [ "$status" = 0 ] || ((SECONDS >= until)) || ! grep -q 'Could not get lock' "$errors"; then break; fi
    echo "waiting for another package manager. $(grep -m 1 -o 'It is held by.*' "$errors")"
    sleep 2
  done
  cat "$errors" >&2
  rm -f "$errors"
  return "$status"
}

# apt_install NAME...: installs what is missing; does nothing, and asks for nothing, when all is there.
apt_install() {
  local missing=() p
  for p in "$@"; do
    dpkg-query -W -f='${db:Status-Status}' "$p" 2>/dev/null | grep -qx installed || missing+=("$p")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  command -v apt-get >/dev/null || die "these Debian packages are missing, and there is no apt-get: ${missing[*]}" "install their like with the package manager of this system"
  need_root "installing packages"
  say "installing ${#missing[@]} packages: ${missing[*]}"
  local log; log=$(mktemp)
  { with_progress "reading the package lists" "$log" apt_get update &&
    with_progress installing "$log" apt_get install -y --no-install-recommends "${missing[@]}"; } ||
    { tail -n 15 "$log" >&2; rm -f "$log"; die "apt-get could not install: ${missing[*]}" "run: apt-get update && apt-get install -y --no-install-recommends ${missing[*]}"; }
  rm -f "$log"
}

# install_libvirt: installs what deploy/libvirt/host.sh needs, and builds the guest image.
install_libvirt() {
  local listed
  mapfile -t listed < <(packages deploy/libvirt/packages.txt deploy/guest/packages.txt)
  apt_install "${listed[@]}"
  deploy/guest/build.sh >/dev/null || die "the guest image could not be built" "fix the error above, then run the same command again"
}

# install_ovn: installs what deploy/ovn/lab.sh needs. The lab starts its own daemons, so the services of
# new packages are turned off.
install_ovn() {
  local listed services=()
  PATH=$PATH:/usr/sbin command -v ovn-northd >/dev/null || services+=(ovn-central)
  PATH=$PATH:/usr/sbin command -v ovn-controller >/dev/null || services+=(ovn-host)
  PATH=$PATH:/usr/sbin command -v ovs-vswitchd >/dev/null || services+=(openvswitch-switch)
  mapfile -t listed < <(packages deploy/ovn/packages.txt)
  apt_install "${listed[@]}"
  [ ${#services[@]} = 0 ] || [ ! -d /run/systemd/system ] || as_root systemctl disable --quiet --now "${services[@]}"
}

# install_ceph: installs what deploy/ceph/lab.sh needs. Ceph's services do not start without a configuration.
install_ceph() {
  local listed
  mapfile -t listed < <(packages deploy/ceph/packages.txt)
  apt_install "${listed[@]}"
}

# install_patroni: installs what the tests of deploy/patroni need. Patroni's service does not start without a configuration.
install_patroni() { without_services etcd -- apt_install postgresql patroni python3-etcd etcd-server openssl; }

# test_packages: the names in all package lists but Ceph's.
test_packages() { (GLOBIGNORE=deploy/ceph/packages.txt && packages deploy/*/*packages.txt); }

# without_services SERVER... -- COMMAND...: runs an installation, and turns off the services of the servers that are new.
# The tests start their own on loopback. Debian's services would listen on all addresses.
without_services() {
  local new=()
  while [ "$1" != -- ]; do
    PATH=$PATH:/usr/sbin command -v "$1" >/dev/null || new+=("${1%_server}")
    shift
  done
  "${@:2}"
  [ ${#new[@]} = 0 ] || [ ! -d /run/systemd/system ] || as_root systemctl disable --quiet --now "${new[@]}"
}

# install_test_packages: installs test_packages.
install_test_packages() {
  local listed
  mapfile -t listed < <(test_packages)
  install_ovn
  without_services prometheus nginx pgbouncer pdns_server -- apt_install "${listed[@]}"
}

# conda_install PREFIX PACKAGE VERSION [PACKAGE...]: installs packages from conda-forge. It fails if there is no micromamba.
conda_install() {
  command -v micromamba >/dev/null || return 1
  say "installing $2 $3"
  rm -rf "$1"
  micromamba create --quiet --yes --prefix "$1" --override-channels --channel conda-forge "$2=$3" "${@:4}" >&2 ||
    die "micromamba could not install $2 $3"
}

# go_build ARGUMENT...: go build with progress. The compilers collect less garbage, and each uses only half of the
# cores, because it would spend idle threads on the collector while the others need them.
go_build() {
  local log status=0 cores
  log=$(mktemp) cores=$(nproc)
  with_progress compiling "$log" env GOGC=400 GOMAXPROCS=$(((cores + 1) / 2)) go build -p "$cores" -v "$@" || status=$?
  # Lines without a space name the packages that were compiled.
  [ "$status" = 0 ] || grep ' ' "$log" | grep -v '^go: downloading' >&2 || true
  rm -f "$log"
  return "$status"
}

# build_bin: bin/hcpd and bin/hcpctl.
build_bin() {
  mkdir -p bin
  go_build -o bin/ ./cmd/hcpd ./cmd/hcpctl
}

# build_test_bin: those, and the other programs that tests start.
build_test_bin() {
  build_bin
  go run ./internal/dev/gate build
}

# use_scratch: everything temporary goes below one folder, so that an aborted run can
# be undone: private libvirt hosts are known there by NAME.dir.
use_scratch() {
  scratch=$(mktemp -d "${TMPDIR:-/tmp}/hcp.XXXX")
  chmod a+x "$scratch" # PostgreSQL is never root: its user must reach its own folder in here
  export TMPDIR=$scratch
  trap drop_scratch EXIT
  trap 'exit 130' INT
  trap 'exit 143' TERM
}

drop_scratch() {
  local rc=$? known
  trap - EXIT INT TERM
  # A user who owns everything in it has started nothing as root, and needs no sudo.
  if [ "$(id -u)" != 0 ] && [ -z "$(find "$scratch" ! -user "$(id -u)" -print -quit 2>&1)" ]; then
    rm -rf "$scratch"
    exit "$rc"
  fi
  while read -r known; do
    as_root deploy/servicevm/machine.sh remove "${known%/*}" >/dev/null 2>&1 || true
  done < <(as_root find "$scratch" -maxdepth 7 -name machine.lock 2>/dev/null)
  while read -r known; do
    as_root env HCP_HOSTS="${known%/*}" deploy/libvirt/host.sh stop "$(basename "$known" .dir)" >/dev/null 2>&1 || true
  done < <(as_root find "$scratch" -maxdepth 6 -name '*.dir' -type f 2>/dev/null)
  while read -r known; do
    as_root env HCP_LAB="${known%/*}" deploy/ovn/lab.sh remove >/dev/null 2>&1 || true
  done < <(as_root find "$scratch" -maxdepth 6 -name ovn-lab.pid 2>/dev/null)
  while read -r known; do
    as_root env HCP_CEPH="${known%/*}" deploy/ceph/lab.sh remove >/dev/null 2>&1 || true
  done < <(as_root find "$scratch" -maxdepth 6 -name ceph-lab.pid 2>/dev/null)
  while read -r known; do as_root umount -l "$known" || true; done < <(awk -v below="$scratch/" 'index($2, below) == 1 {print $2}' /proc/mounts | tac)
  as_root rm -rf --one-file-system "$scratch" || true
  exit "$rc"
}

# install_from_conda PROGRAM PACKAGE VERSION: puts the program on PATH, unless it is there. Without micromamba it does nothing.
install_from_conda() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/hcp/$2-$3
  ! command -v "$1" >/dev/null || return 0
  mkdir -p "${prefix%/*}"
  {
    flock 9 # Another checkout may be installing it.
    compgen -G "$prefix/conda-meta/$2-$3-*.json" >/dev/null || conda_install "$prefix" "$2" "$3" || return 0
  } 9>"$prefix.lock"
  export PATH=$PATH:$prefix/bin
}

install_mongodb() { install_from_conda mongod mongodb 8.0.23; }
