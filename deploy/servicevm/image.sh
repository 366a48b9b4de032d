#!/usr/bin/env bash
# Builds the image of a managed service from Debian's packages, and prints its path.
#
#   deploy/servicevm/image.sh SERVICE            a qcow2 file with today's packages, and a .manifest file beside it
#   deploy/servicevm/image.sh --cached SERVICE   the same with the packages of the last build, for tests
#   deploy/servicevm/image.sh --root SERVICE     only the root folder of that, for machine.sh; do not write to it
#
# A service is a folder internal/services/*/image/SERVICE with packages.txt, root/ (copied over /) and setup.sh (run in
# the image). HCP_AGENT names an hcp-agent to use instead of compiling one. Results stay in HCP_CACHE (default /var/cache/hcp).
# shellcheck source=deploy/guest/lib.sh
. "$(dirname "$0")/../guest/lib.sh"
umask 022

arguments=("$@") mode=fresh cache=${HCP_CACHE:-/var/cache/hcp}
case ${1:-} in --cached | --root) mode=${1#--} && shift ;; esac
service=${1:-}
recipe=$([[ $# = 1 && $service =~ ^[a-z0-9]+$ ]] && compgen -G "internal/services/*/image/$service") ||
  die "there is no service \"$*\"" "name one of these: $(basename -a internal/services/*/image/*/ | xargs)"

need_root "building a service image"
if [ -z "${HCP_AGENT:-}" ]; then
  need_go
  HCP_AGENT=$PWD/bin/hcp-agent
  go_build -buildvcs=false -o "$HCP_AGENT" ./cmd/hcp-agent
fi
[ "$(id -u)" = 0 ] || exec sudo HCP_CACHE="$cache" HCP_AGENT="$HCP_AGENT" deploy/servicevm/image.sh "${arguments[@]}"

digest() { sha256sum | cut -c1-12; }

# install_packages is the slow layer. Its initramfs has only the disk controllers of the four hypervisors.
install_packages() {
  local unpacked=$scratch/packages early=$scratch/early unused options=()
  for unused in sound net/{wireless,mac80211,bluetooth} drivers/{gpu,media,net/wireless,infiniband,staging,iio,comedi,bluetooth}; do
    options+=(--dpkgopt="path-exclude=*/lib/modules/*/kernel/$unused/*")
  done
  mkdir -p "$early"/usr/share/initramfs-tools/modules.d "$early"/etc/initramfs-tools/conf.d
  printf '%s\n' MODULES=list RESUME=none >"$early/etc/initramfs-tools/conf.d/hcp"
  printf '%s\n' virtio_pci virtio_blk virtio_scsi ata_piix ahci sym53c8xx vmw_pvscsi mptspi mptsas hv_storvsc sd_mod crc32c_generic ext4 \
    >"$early/usr/share/initramfs-tools/modules.d/hcp"
  install_debian "$unpacked" "$release $release-updates $release-security" --include="$include" "${options[@]}" \
    --dpkgopt=force-unsafe-io --dpkgopt='path-exclude=/usr/share/man/*.gz' --setup-hook="cp -r '$early/.' \"\$1\""
  date -u +%FT%TZ >"$unpacked/etc/hcp-installed"
  rm -rf "$installed"
  mv "$unpacked" "$installed"
}

# customize ROOT is the fast layer. Only the units in root/etc/systemd/system-preset stay enabled.
customize() {
  local files
  generalize "$1"
  rm -rf "$1"/etc/systemd/system/*.wants "$1"/etc/rc?.d/S* "$1"/etc/ssl/{private/*,certs/ssl-cert-snakeoil.pem} "$1/etc/apt/sources.list"*
  for files in deploy/servicevm/root "$recipe/root"; do
    [ ! -d "$files" ] || rsync --recursive --links --keep-dirlinks --chmod=a+rX "$files/" "$1"
  done
  install "$HCP_AGENT" "$1/usr/sbin/hcp-agent"
  chroot "$1" systemctl --quiet --root=/ preset-all --preset-mode=enable-only 2>/dev/null
  chroot "$1" systemctl --quiet --root=/ mask ldconfig systemd-journal-catalog-update # The packages have done their work.
  if [ -e "$recipe/setup.sh" ]; then
    install "$recipe/setup.sh" "$1/tmp/setup.sh"
    env -u TMPDIR unshare --net --pid --fork --mount-proc --root "$1" /tmp/setup.sh >&2 || die "$recipe/setup.sh failed"
    rm "$1/tmp/setup.sh"
  fi
  {
    echo "# $service on Debian $release, with the packages of $(cat "$1/etc/hcp-installed")"
    printf 'hcp-agent\tsha256:%s\n' "$(sha256sum <"$HCP_AGENT" | cut -d' ' -f1)"
    dpkg-query --admindir "$1/var/lib/dpkg" --show
  } >"$1/etc/hcp-manifest"
}

# forbidden ROOT lists what lets someone in, what all VMs would share, and what would start before the firewall.
forbidden() (
  cd "$1"
  find usr/bin usr/sbin -name cloud-init -o -name sshd
  find etc var srv -type f \( -name machine-id -o -name random-seed -o -name PG_VERSION -o -name '*.wal' \) -size +0
  grep -rlE -e '^-----BEGIN [A-Z ]*PRIVATE KEY' etc home root srv var || true
  awk -F: '$2 !~ /^[*!]/ {print "a password for " $1}' etc/shadow
  find etc/systemd/system -path '*.target.wants/*' -printf 'enable %f\n' | grep -vxFf etc/systemd/system-preset/00-hcp.preset || true
)

# finish_root changes an overlay of the packages, and stores the result with hard links to the unchanged files.
finish_root() {
  local merged=$scratch/merged found
  mkdir "$scratch"/{merged,upper,work}
  mount -t overlay overlay -o "lowerdir=$installed,upperdir=$scratch/upper,workdir=$scratch/work" "$merged"
  customize "$merged"
  found=$(forbidden "$merged")
  [ -z "$found" ] || die "the image must not have: ${found//$'\n'/, }" "remove that in $recipe/setup.sh or packages.txt"
  rsync --archive --numeric-ids --link-dest="$installed" "$merged/" "$scratch/root"
  mv "$scratch/root" "$root"
}

apt_install mmdebstrap e2fsprogs fdisk qemu-utils rsync
folder=$cache/services/$service
mkdir -p "$folder"
exec 9>"$folder/lock"
flock 9
export TMPDIR=$folder # Hard links and renames need one file system.
use_scratch

include=$(packages deploy/servicevm/base.txt "$recipe/packages.txt" | xargs)
installed=$folder/packages-$({ echo "$release $include" && declare -f install_packages install_debian; } | digest)
if [ "$mode" = fresh ] || [ ! -d "$installed" ]; then
  say "installing the packages of the $service image"
  install_packages
fi

stamp=$({
  cat "$installed/etc/hcp-installed" "$HCP_AGENT" deploy/servicevm/image.sh deploy/guest/lib.sh
  tar --create --sort=name --mtime=@0 --owner=0 --group=0 deploy/servicevm/root "$recipe"
} | digest)
root=$folder/root-$stamp image=$folder/hcp-$service-$stamp.qcow2
[ -d "$root" ] || finish_root
touch "$installed" "$root"
find "$folder" -maxdepth 1 \( -name 'root-*' -o -name 'packages-*' \) -mtime +7 -exec rm -rf {} +
[ "$mode" != root ] || { echo "$root"; exit 0; }

if [ ! -s "$image" ]; then
  cp "$root/etc/hcp-manifest" "${image%.qcow2}.manifest"
  write_image "$root" "$image" loglevel=4 net.ifnames=0 panic=10 fsck.repair=yes
  say "$service image: $(du -h "$image" | cut -f1), $SECONDS s; its versions are in ${image%.qcow2}.manifest"
fi
echo "$image"
