#!/usr/bin/env bash
# Builds a Debian cloud image from packages, for tests that cannot download one. Like Debian's
# "genericcloud" image it has the cloud kernel, systemd, cloud-init, netplan and sshd, a user
# "debian" that cloud-init creates, and no guest agent. It boots under BIOS only.
#
#   deploy/guest/debian.sh [PACKAGE...]    adds packages, such as qemu-guest-agent
#
# Prints the path of the qcow2 file. The image is cached in HCP_CACHE (default /var/cache/hcp) and
# rebuilt when this script or the package list changes. It has the release of the build machine.
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "$0")/../ci/lib.sh"

# shellcheck source=/dev/null
release=$(. /etc/os-release && [ "$ID" = debian ] && echo "$VERSION_CODENAME") ||
  die "the Debian guest can only be built on Debian"
include=(linux-image-cloud-amd64 systemd-sysv systemd-resolved udev dbus cloud-init cloud-guest-utils netplan.io
  openssh-server sudo iproute2 e2fsprogs fdisk grub-pc-bin "$@")
stamp=$({ cat deploy/guest/debian.sh; echo "${include[*]}"; } | sha256sum | cut -c1-16)
cache=${HCP_CACHE:-/var/cache/hcp}
image=$cache/$release-cloud-$stamp.qcow2
[ ! -s "$image" ] || { echo "$image"; exit 0; }

[ "$(uname -m)" = x86_64 ] || die "the Debian guest is for x86_64, and this machine is $(uname -m)"
need_root "building the Debian guest"
[ "$(id -u)" = 0 ] || exec sudo HCP_CACHE="$cache" deploy/guest/debian.sh "$@"
apt_install mmdebstrap e2fsprogs fdisk qemu-utils
mkdir -p "$cache"
exec 9>"$cache/cloud.lock"
flock 9
[ ! -s "$image" ] || { echo "$image"; exit 0; }
use_scratch
root=$scratch/root disk=$scratch/disk.raw

install_packages() {
  local mirror
  # shellcheck disable=SC2016 # $(SITE) is apt's placeholder.
  mirror=$(apt-get indextargets --format '$(SITE)' 'Origin: Debian' "Codename: $release" | sed -n 1p)
  [ -n "$mirror" ] || die "apt knows no Debian mirror for $release" "run apt-get update"
  unshare --mount mmdebstrap --mode=root --variant=minbase --include="${include[*]}" \
    --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*/*' \
    "$release" "$root" "$mirror" >"$scratch/log" 2>&1 </dev/null ||
    { tail -n 15 "$scratch/log" >&2; die "mmdebstrap could not install Debian $release"; }
}

# configure removes the build machine's identity, so that every VM creates its own at first boot.
configure() {
  echo 'LABEL=root / ext4 defaults 0 1' >"$root/etc/fstab"
  echo localhost >"$root/etc/hostname"
  : >"$root/etc/machine-id"
  rm -f "$root"/etc/ssh/ssh_host_* "$root/var/lib/dbus/machine-id"
  ln -sf ../run/systemd/resolve/stub-resolv.conf "$root/etc/resolv.conf"
  systemctl --quiet --root "$root" enable systemd-networkd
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

# write_disk lays out an MBR, GRUB's core image and one ext4 partition, without a loop device.
write_disk() {
  local grub=usr/lib/grub/i386-pc
  cat >"$root/tmp/grub.cfg" <<'END'
set root=(hd0,msdos1)
linux /vmlinuz root=LABEL=root ro console=tty0 console=ttyS0,115200
initrd /initrd.img
boot
END
  chroot "$root" grub-mkimage -O i386-pc -p / -c /tmp/grub.cfg biosdisk part_msdos ext2 linux boot >"$scratch/core.img"
  rm "$root/tmp/grub.cfg"
  truncate -s 2G "$disk"
  echo 'start=2048, type=83, bootable' | sfdisk --quiet "$disk"
  mke2fs -q -t ext4 -L root -d "$root" -E offset=1048576 "$disk" 2047M
  dd if="$root/$grub/boot.img" of="$disk" bs=440 count=1 conv=notrunc status=none
  dd if="$scratch/core.img" of="$disk" bs=512 seek=1 conv=notrunc status=none
}

say "building the Debian $release cloud image (once)"
install_packages
configure
write_disk
qemu-img convert -O qcow2 "$disk" "$image.part"
chmod 644 "$image.part"
mv "$image.part" "$image"
say "Debian cloud image: $(du -h "$image" | cut -f1), $SECONDS s"
echo "$image"
