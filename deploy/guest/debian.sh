#!/usr/bin/env bash
# Builds a Debian cloud image from packages, for tests that cannot download one. Like Debian's
# "genericcloud" image it has the cloud kernel, systemd, cloud-init, netplan and sshd, a user
# "debian" that cloud-init creates, and no guest agent. It boots under BIOS only.
#
#   deploy/guest/debian.sh [PACKAGE...]    adds packages, such as qemu-guest-agent
#
# Prints the path of the qcow2 file. The image is cached in HCP_CACHE (default /var/cache/hcp) and
# rebuilt when this script or the package list changes. It has the release of the build machine.
# shellcheck source=deploy/guest/lib.sh
. "$(dirname "$0")/lib.sh"

include=(linux-image-cloud-amd64 systemd-sysv systemd-resolved udev dbus cloud-init cloud-guest-utils netplan.io
  openssh-server sudo iproute2 e2fsprogs fdisk grub-pc-bin "$@")
stamp=$({ cat deploy/guest/{debian,lib}.sh; echo "${include[*]}"; } | sha256sum | cut -c1-16)
cache=${HCP_CACHE:-/var/cache/hcp}
image=$cache/$release-cloud-$stamp.qcow2
[ ! -s "$image" ] || { echo "$image"; exit 0; }

need_root "building the Debian guest"
[ "$(id -u)" = 0 ] || exec sudo HCP_CACHE="$cache" deploy/guest/debian.sh "$@"
apt_install mmdebstrap e2fsprogs fdisk qemu-utils
mkdir -p "$cache"
exec 9>"$cache/cloud.lock"
flock 9
[ ! -s "$image" ] || { echo "$image"; exit 0; }
use_scratch
root=$scratch/root

configure_cloud_init() {
  # Without a seed, cloud-init must not look for a metadata service on the network.
  cat >"$root/etc/cloud/cloud.cfg.d/90-hcp.cfg" <<'END'
datasource_list: [NoCloud, None]
locale: false # the image has no locale data
system_info:
  network:
    renderers: [netplan]
    activators: [netplan]
END
}

say "building the Debian $release cloud image (once)"
install_debian "$root" "$release" --include="${include[*]}"
generalize "$root"
configure_cloud_init
write_image "$root" "$image"
say "Debian cloud image: $(du -h "$image" | cut -f1), $SECONDS s"
echo "$image"
