#!/usr/bin/env bash
# Runs docs/tutorial.md in a booted Debian container without network access (see walk.sh).
# The container has a minimal Debian and the packages that the page installs, and is cached in
# HCP_CACHE (default /var/cache/hcp). deploy/guest/debian.sh stands in for the image download.
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "$0")/../ci/lib.sh"
page=docs/tutorial.md
need_go
need_root "the test of the tutorial"
apt_install mmdebstrap systemd-container iproute2
use_scratch

guest=$(deploy/guest/debian.sh)
mkdir "$scratch/downloads"
ln -s "$guest" "$scratch/downloads/debian-12-genericcloud-amd64.qcow2"
(cd "$scratch/downloads" && sha512sum -- *.qcow2 >SHA512SUMS)

# The list comes from the page, so that a package missing there is missing in the test too.
wanted=$(sed -e ':join' -e '/\\$/{N; s/\\\n//; b join}' "$page" | sed -n 's/^apt install -y --no-install-recommends //p' | xargs)
[ -n "$wanted" ] || die "$page installs no Debian packages" "update the pattern in $0"
# shellcheck source=/dev/null
release=$(. /etc/os-release && echo "$VERSION_CODENAME")
base=${HCP_CACHE:-/var/cache/hcp}/$release-tutorial-$(sha256sum <<<"$wanted" | cut -c1-16)
if [ ! -d "$base" ]; then
  say "installing Debian $release with libvirt (once)"
  # shellcheck disable=SC2016 # $(SITE) is apt's placeholder.
  mirror=$(apt-get indextargets --format '$(SITE)' 'Origin: Debian' "Codename: $release" | sed -n 1p)
  as_root rm -rf --one-file-system "$base.part"
  as_root unshare --mount mmdebstrap --quiet --mode=root --variant=minbase --skip=cleanup/apt/lists \
    --include="systemd-sysv dbus $wanted" "$release" "$base.part" "$mirror" </dev/null ||
    die "mmdebstrap could not install Debian $release"
  as_root mv "$base.part" "$base"
fi

DIST=$scratch/dist deploy/package/package.sh

machines=$scratch/machines
mkdir "$machines"
as_root mount -t tmpfs none "$machines"
as_root mkdir "$machines"/{kvm,.upper,.work}
as_root mount -t overlay -o "lowerdir=$base,upperdir=$machines/.upper,workdir=$machines/.work" none "$machines/kvm"
as_root cp "$scratch"/dist/*.deb "$machines/kvm/root/"
if ! as_root unshare --user true 2>/dev/null && [ -z "${HCP_REQUIRE_BOOT:-}" ]; then
  echo "SKIP: PrivateUsers: this machine cannot create a user namespace; HCP_REQUIRE_BOOT=1 makes this a failure"
  printf '[Service]\nPrivateUsers=no\n' |
    as_root install -D -m 644 /dev/stdin "$machines/kvm/usr/local/lib/systemd/system/service.d/no-userns.conf"
fi
# The timeout only guards against a hang.
as_root timeout 1800 unshare --net --mount --propagation private deploy/package/walk.sh "$page" "$machines" "$scratch/downloads"
