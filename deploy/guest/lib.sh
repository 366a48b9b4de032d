# Sourced by the scripts that build Debian images, which have the release of the build machine.
# shellcheck shell=bash
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../ci/lib.sh"

# shellcheck source=/dev/null
release=$(. /etc/os-release && [ "$ID" = debian ] && echo "$VERSION_CODENAME") || die "Debian images can only be built on Debian"
[ "$(uname -m)" = x86_64 ] || die "the images are for x86_64, and this machine is $(uname -m)"

# install_debian ROOT SUITES OPTION...: runs mmdebstrap with this machine's mirrors, proxies and date checks.
install_debian() {
  local root=$1 suite mirror
  for suite in $2; do
    # shellcheck disable=SC2016 # $(SITE) is apt's placeholder.
    mirror=$(apt-get indextargets --format '$(SITE)' 'Origin: Debian' "Codename: $suite" | sed -n 1p)
    [ -n "$mirror" ] || die "apt knows no Debian mirror for $suite" "add $suite to apt's sources, and run apt-get update"
    echo "deb $mirror $suite main"
  done >"$scratch/sources.list"
  apt-config dump --no-empty Acquire::{http,https,Check-Date,Check-Valid-Until} >"$scratch/apt.conf"
  with_progress "installing Debian" "$scratch/log" unshare --mount mmdebstrap --mode=root --variant=minbase \
    --aptopt="$scratch/apt.conf" --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*/*' \
    "${@:3}" "$release" "$root" "$scratch/sources.list" ||
    { tail -n 15 "$scratch/log" >&2; die "mmdebstrap could not install Debian $release"; }
  rm -f "$root/etc/apt/apt.conf.d/99mmdebstrap"
}

# generalize ROOT: removes the build machine's identity, so that every VM creates its own at first boot.
generalize() {
  local root=$1
  echo 'LABEL=root / ext4 defaults 0 1' >"$root/etc/fstab"
  echo localhost >"$root/etc/hostname"
  : >"$root/etc/machine-id"
  rm -f "$root"/etc/ssh/ssh_host_* "$root/var/lib/dbus/machine-id"
  ln -sf ../run/systemd/resolve/stub-resolv.conf "$root/etc/resolv.conf"
  chroot "$root" systemctl --quiet --root=/ enable systemd-networkd
}

# write_image ROOT FILE [KERNEL_ARGUMENT...]: lays out an MBR, GRUB's core image and one ext4 partition in a qcow2 file,
# without a loop device.
write_image() {
  local root=$1 image=$2 disk=$scratch/disk.raw
  cat >"$root/tmp/grub.cfg" <<END
set root=(hd0,msdos1)
linux /vmlinuz root=LABEL=root ro console=tty0 console=ttyS0,115200 ${*:3}
initrd /initrd.img
boot
END
  chroot "$root" grub-mkimage -O i386-pc -p / -c /tmp/grub.cfg biosdisk part_msdos ext2 linux boot >"$scratch/core.img"
  rm "$root/tmp/grub.cfg"
  truncate -s 2G "$disk"
  echo 'start=2048, type=83, bootable' | sfdisk --quiet "$disk"
  mke2fs -q -t ext4 -L root -d "$root" -E offset=1048576 "$disk" 2047M
  dd if="$root/usr/lib/grub/i386-pc/boot.img" of="$disk" bs=440 count=1 conv=notrunc status=none
  dd if="$scratch/core.img" of="$disk" bs=512 seek=1 conv=notrunc status=none
  qemu-img convert -O qcow2 "$disk" "$image.part"
  chmod 644 "$image.part"
  mv "$image.part" "$image"
}
