#!/usr/bin/env bash
# test.sh: builds two releases of the package, checks that the build is reproducible, and
# installs, starts, upgrades and removes them on a bare Debian with its own systemd
# (test-inside.sh). Then it follows docs/operators/two-nodes.md (walk.sh). The bare Debian is
# cached in HCP_CACHE, default /var/cache/hcp. It fails on a machine that cannot boot a container.
#
# test.sh build: only builds one release and runs the programs in its image.
. "$(dirname "$0")/../ci/lib.sh"
need_go
need_root "the test of the package"
mapfile -t wanted < <(packages deploy/package/packages.txt)
apt_install "${wanted[@]}"
use_scratch

no_boot() { # no_boot WHY LOG
  tail -n 5 "$2" >&2
  die "$1" "see the lines above; this test needs root on a machine that can boot containers"
}

make_release() { VERSION=$1 DIST=$scratch/$2 "${3:-.}/deploy/package/package.sh" 2>"$scratch/log" || { cat "$scratch/log" >&2; die "make package failed" "see above"; }; }
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH
make_release 1.1.0 new

say "the archives for Terraform and Ansible"
for archive in 'terraform-provider-lotuscloud_1\.1\.0_linux_.*' 'lotuscloud-hcp-1\.1\.0'; do
  grep -qE "  $archive\.tar\.gz\$" "$scratch/new/SHA256SUMS" || die "SHA256SUMS lists no archive that matches $archive" "see deploy/package/package.sh"
done
(cd "$scratch/new" && sha256sum --check --quiet SHA256SUMS)

say "the image, as another tool reads it, and as its user"
skopeo copy --quiet --insecure-policy "oci-archive:$(echo "$scratch"/new/*.oci.tar)" "dir:$scratch/image"
skopeo inspect "docker-archive:$(echo "$scratch"/new/*.oci.tar)" >/dev/null
mkdir "$scratch/box"
as_root tar -C "$scratch/box" -xpf "$scratch/image/$(ls -S "$scratch/image" | head -n1)"
as_root chroot --userspec=65532:65532 "$scratch/box" /usr/bin/hcpd new-key /var/lib/hcp/hcp.key
[ "$(as_root chroot --userspec=65532:65532 "$scratch/box" /usr/bin/hcpd version)" = "hcpd 1.1.0" ] || die "the image has another release" "see deploy/package/image.sh"
[ "${1:-}" != build ] || exit 0

say "an older release, built twice from different folders"
make_release 1.0.0 old
mkdir "$scratch/elsewhere"
git ls-files -z --cached --others --exclude-standard | tar --null --files-from=- -cf - | tar -C "$scratch/elsewhere" -xf -
make_release 1.0.0 twin "$scratch/elsewhere"
cmp "$scratch/old/SHA256SUMS" "$scratch/twin/SHA256SUMS" || die "the same sources made other bytes" "something in deploy/package depends on time, folder or order"

release=$(. /etc/os-release && echo "${VERSION_CODENAME:-}")
[ -n "$release" ] || die "this system does not name its release" "run it on Debian or Ubuntu"
base=${HCP_CACHE:-/var/cache/hcp}/$release-systemd
keep() { # keep ROOT NAME: a root for the next time, whole or not at all
  as_root rm -rf --one-file-system "$1"/var/cache/apt/archives/*.deb "$2.part"
  as_root mkdir -p "${2%/*}"
  as_root cp -a "$1" "$2.part"
  as_root mv "$2.part" "$2"
}
if [ ! -d "$base" ]; then
  say "a bare $release (once)"
  mirror=$(apt-get indextargets --format '$(SITE)' | grep -v security | head -n1)
  as_root debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus "$release" "$scratch/base" "$mirror" >"$scratch/log" 2>&1 ||
    no_boot "debootstrap could not make a bare Debian of $mirror" "$scratch/log"
  keep "$scratch/base" "$base"
  as_root rm -rf --one-file-system "$scratch/base"
fi

has_userns=1
if ! as_root unshare --user true 2>/dev/null && [ -z "${HCP_REQUIRE_BOOT:-}" ]; then
  has_userns=
  echo "SKIP: PrivateUsers: this machine cannot create a user namespace, as in a chroot; HCP_REQUIRE_BOOT=1 makes this a failure"
fi

machines=$scratch/machines
mkdir "$machines"
as_root mount -t tmpfs none "$machines"
machine() { # machine NAME BELOW: a root of its own, over one that stays as it is
  as_root mkdir -p "$machines/.own/$1" "$machines/.work/$1" "$machines/$1"
  as_root mount -t overlay -o "lowerdir=$2,upperdir=$machines/.own/$1,workdir=$machines/.work/$1" none "$machines/$1" 2>"$scratch/log" ||
    no_boot "this machine lays no root over another" "$scratch/log"
  [ -n "$has_userns" ] || printf '[Service]\nPrivateUsers=no\n' |
    as_root install -D -m 644 /dev/stdin "$machines/$1/usr/local/lib/systemd/system/service.d/no-userns.conf"
}

say "install, start, upgrade, remove"
machine one "$base"
root=$machines/one
as_root install -D -t "$root/test" "$scratch"/{old,new}/*.deb deploy/package/test-inside.sh
cat >"$scratch/hcp-test.service" <<'END'
[Unit]
After=multi-user.target
[Service]
Type=oneshot
StandardOutput=file:/test/log
StandardError=inherit
ExecStart=/bin/bash /test/test-inside.sh
ExecStopPost=/bin/sh -c 'echo $EXIT_STATUS >/test/status; systemctl --no-block --force poweroff'
END
as_root install -D -m 644 -t "$root/etc/systemd/system" "$scratch/hcp-test.service"
as_root mkdir -p "$root/etc/systemd/system/graphical.target.wants"
as_root ln -s ../hcp-test.service "$root/etc/systemd/system/graphical.target.wants/"
# With mounts of its own: whatever control groups this machine has, those in there are of version 2.
as_root timeout 600 unshare --mount --propagation private bash -c '
  umount -R /sys/fs/cgroup 2>/dev/null; mount -t cgroup2 none /sys/fs/cgroup || exit
  SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 exec systemd-nspawn --quiet --register=no --keep-unit --link-journal=no --private-network --directory="$1" --boot' - "$root" \
  >"$scratch/boot" 2>&1 </dev/null || true
[ -e "$root/test/log" ] || no_boot "this machine boots no container" "$scratch/boot"
cat "$root/test/log"
[ "$(cat "$root/test/status" 2>/dev/null)" = 0 ] || die "the package does not do what it should" "the last lines above say where it stopped"
say "the package does what it should"

database=$base-postgresql
if [ ! -d "$database" ]; then
  say "PostgreSQL and NATS over it (once)"
  machine postgresql "$base"
  printf '#!/bin/sh\nexit 101\n' | as_root install -m 755 /dev/stdin "$machines/postgresql/usr/sbin/policy-rc.d" # starts nothing in here
  as_root cp /etc/resolv.conf "$machines/postgresql/etc/"
  as_root env -u TMPDIR unshare --mount sh -c 'mount -t proc none "$1/proc" && exec chroot "$1" sh -ec "apt-get -q update
    DEBIAN_FRONTEND=noninteractive apt-get -q install -y --no-install-recommends postgresql nats-server openssl"' - "$machines/postgresql" >"$scratch/log" 2>&1 </dev/null || no_boot "PostgreSQL cannot be installed in a bare Debian" "$scratch/log"
  as_root rm "$machines/postgresql/usr/sbin/policy-rc.d"
  as_root umount "$machines/postgresql"
  keep "$machines/.own/postgresql" "$database"
fi
machine db "$database:$base"
for name in hcp-1 hcp-2; do
  machine "$name" "$base"
  as_root cp "$scratch"/{old,new}/*.deb "$machines/$name/root/"
done
qemu-img create -q -f qcow2 "$scratch/debian-13.qcow2" 2G
as_root cp "$scratch/debian-13.qcow2" "$machines/hcp-1/root/"
fakepve=${HCPTEST_BIN:-$scratch}/fakepve
[ -x "$fakepve" ] || go build -o "$fakepve" ./drivers/proxmox/proxmoxtest/cmd/fakepve
as_root timeout 900 unshare --net --mount --propagation private deploy/package/walk.sh docs/operators/two-nodes.md "$machines" "$fakepve"
