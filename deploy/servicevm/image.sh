#!/usr/bin/env bash
# Builds the image of a managed service from Debian's packages, and prints its path.
#
#   deploy/servicevm/image.sh SERVICE            a qcow2 file with today's packages, and a .manifest file beside it
#   deploy/servicevm/image.sh --cached SERVICE   the same with the packages of the last build, for tests
#   deploy/servicevm/image.sh --root SERVICE     only the root folder of that, for machine.sh; do not write to it
#
# A service is a folder internal/services/*/image/SERVICE with packages.txt, and optionally conda.txt (programs from
# conda-forge), go.txt (folders of Go programs for /usr/sbin), root/ (copied over /) and setup.sh (run in the image).
# It may also have programs.sh, which runs here: "key" prints what determines its result, and "install DIR" adds that to DIR.
# HCP_AGENT names an hcp-agent to use instead of compiling one. Results stay in HCP_CACHE (default /var/cache/hcp).
# shellcheck source=deploy/guest/lib.sh
. "$(dirname "$0")/../guest/lib.sh"
umask 022

arguments=("$@") mode=fresh cache=${HCP_CACHE:-/var/cache/hcp}
case ${1:-} in --cached | --root) mode=${1#--} && shift ;; esac
service=${1:-}
recipe=$([[ $# = 1 && $service =~ ^[a-z0-9]+$ ]] && compgen -G "internal/services/*/image/$service") ||
  die "there is no service \"$*\"" "name one of these: $(basename -a internal/services/*/image/*/ | xargs)"

need_root "building a service image"
micromamba=$(command -v "${MAMBA_EXE:-micromamba}") || [ ! -e "$recipe/conda.txt" ] ||
  die "the $service image has programs from conda-forge, and micromamba is not installed" \
    "install micromamba from https://mamba.readthedocs.io, and put it on PATH"
if [ -z "${HCP_AGENT:-}" ]; then
  need_go
  HCP_AGENT=$PWD/bin/hcp-agent
  go_build -buildvcs=false -o "$HCP_AGENT" ./cmd/hcp-agent
fi
compiled=()
for source in $(packages "$recipe/go.txt"); do
  compiled+=("$PWD/bin/${source##*/}")
  [ -n "${HCP_COMPILED:-}" ] || (need_go && cd "$source" && go_build -buildvcs=false -o "${compiled[-1]}" .)
done
built_from=$([ ! -e "$recipe/programs.sh" ] || "$recipe/programs.sh" key)
[ "$(id -u)" = 0 ] ||
  exec sudo HCP_CACHE="$cache" HCP_AGENT="$HCP_AGENT" HCP_COMPILED=1 MAMBA_EXE="$micromamba" HCP_MONGOD="${HCP_MONGOD:-}" \
    HCP_GO="$(command -v go)" deploy/servicevm/image.sh "${arguments[@]}"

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

# conda_packages prints a line for each package: its file, its checksum, a folder of the image and the programs for that.
conda_packages() { [ ! -e "$recipe/conda.txt" ] || sed '/^#/d; /^$/d' "$recipe/conda.txt" | paste - -; }

# fetch_programs is the layer from conda-forge and programs.sh. It installs no dependencies, and runs nothing from a package.
fetch_programs() {
  local file checksum target names name downloads=$scratch/downloads
  mkdir "$scratch/programs"
  while read -r file checksum target names; do
    say "fetching $file"
    CONDA_PKGS_DIRS=$downloads "$micromamba" create --quiet --yes --download-only --prefix "$downloads/unused" \
      "https://conda.anaconda.org/conda-forge/linux-64/$file" >&2 </dev/null || die "micromamba could not download $file"
    file=$(find "$downloads" -name "$file")
    sha256sum --check --status <<<"$checksum  $file" || die "${file##*/} does not have the checksum in $recipe/conda.txt"
    file=${file%.conda}
    for name in $names; do install -D "${file%.tar.bz2}/bin/$name" "$scratch/programs$target/$name"; done
    rm -rf "$downloads"
  done < <(conda_packages)
  [ ! -e "$recipe/programs.sh" ] || "$recipe/programs.sh" install "$scratch/programs" >&2 || die "$recipe/programs.sh failed"
  mv "$scratch/programs" "$fetched"
}

# customize ROOT is the fast layer. Only the units in root/etc/systemd/system-preset stay enabled.
customize() {
  local files program
  generalize "$1"
  rm -rf "$1"/etc/systemd/system/*.wants "$1"/etc/rc?.d/S* "$1"/etc/ssl/{private/*,certs/ssl-cert-snakeoil.pem} "$1/etc/apt/sources.list"*
  for files in deploy/servicevm/root "$recipe/root"; do
    [ ! -d "$files" ] || rsync --recursive --links --keep-dirlinks --chmod=a+rX "$files/" "$1"
  done
  install "$HCP_AGENT" "$1/usr/sbin/hcp-agent"
  for program in "${compiled[@]}"; do install "$program" "$1/usr/sbin"; done
  chroot "$1" systemctl --quiet --root=/ preset-all --preset-mode=enable-only 2>/dev/null
  chroot "$1" systemctl --quiet --root=/ mask ldconfig systemd-journal-catalog-update # The packages have done their work.
  if [ -e "$recipe/setup.sh" ]; then
    install "$recipe/setup.sh" "$1/tmp/setup.sh"
    env -u TMPDIR unshare --net --pid --fork --mount-proc --root "$1" /tmp/setup.sh >&2 || die "$recipe/setup.sh failed"
    rm "$1/tmp/setup.sh"
  fi
  {
    echo "# $service on Debian $release, with the packages of $(cat "$1/etc/hcp-installed")"
    (cd "$1/usr/sbin" && sha256sum hcp-agent "${compiled[@]##*/}") | awk '{print $2 "\tsha256:" $1}'
    conda_packages | awk '{print "conda-forge/" $1 "\tsha256:" $2}'
    [ -z "$built_from" ] || echo "$built_from"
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
  find etc/systemd/system -path '*.target.wants/*' -printf 'enable %f\n' | grep -vxFf <(cat etc/systemd/system-preset/*) || true
)

# finish_root changes an overlay of the packages, and stores the result with hard links to the unchanged files.
finish_root() {
  local merged=$scratch/merged found
  mkdir "$scratch"/{merged,upper,work}
  mount -t overlay overlay -o "lowerdir=$fetched:$installed,upperdir=$scratch/upper,workdir=$scratch/work" "$merged"
  customize "$merged"
  found=$(forbidden "$merged")
  [ -z "$found" ] || die "the image must not have: ${found//$'\n'/, }" "remove that in $recipe/setup.sh or packages.txt"
  rsync --archive --numeric-ids --link-dest="$installed" --link-dest="$fetched" "$merged/" "$scratch/root"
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
fetched=$folder/packages-conda-$({ conda_packages && echo "$built_from" && declare -f fetch_programs; } | digest)
[ -d "$fetched" ] || fetch_programs

stamp=$({
  echo "$built_from"
  cat "$installed/etc/hcp-installed" "$HCP_AGENT" "${compiled[@]}" deploy/servicevm/image.sh deploy/guest/lib.sh
  tar --create --sort=name --mtime=@0 --owner=0 --group=0 deploy/servicevm/root "$recipe"
} | digest)
root=$folder/root-$stamp image=$folder/hcp-$service-$stamp.qcow2
[ -d "$root" ] || finish_root
touch "$installed" "$fetched" "$root"
find "$folder" -maxdepth 1 \( -name 'root-*' -o -name 'packages-*' \) -mtime +7 -exec rm -rf {} +
[ "$mode" != root ] || { echo "$root"; exit 0; }

if [ ! -s "$image" ]; then
  cp "$root/etc/hcp-manifest" "${image%.qcow2}.manifest"
  write_image "$root" "$image" loglevel=4 net.ifnames=0 panic=10 fsck.repair=yes
  say "$service image: $(du -h "$image" | cut -f1), $SECONDS s; its versions are in ${image%.qcow2}.manifest"
fi
echo "$image"
