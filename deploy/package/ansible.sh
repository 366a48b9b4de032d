#!/usr/bin/env bash
# ansible.sh DIST VERSION: writes the Ansible collection to DIST/lotuscloud-hcp-VERSION.tar.gz.
#
# Galaxy requires a semantic version, so 0.0.0~20261227.abcdef0123 becomes 0.0.0-20261227.abcdef0123.
# ansible-galaxy collection build is not used, because its archives contain the time of the build.
[[ $# = 2 && -n $1 ]] || { echo "usage: $0 DIST VERSION" >&2; exit 2; }
dist=$(realpath -m "$1")
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "$0")/../ci/lib.sh"

[[ $2 =~ ^([0-9]+)(\.([0-9]+))?(\.([0-9]+))?([~-][^+]*)?(.*)$ ]] ||
  die "the version $2 does not start with a number" "use a version such as 1.2.3 or 1.2.3~rc1"
part=("${BASH_REMATCH[@]}")
# identifiers TEXT joins the words of TEXT with dots. A number cannot start with 0, which a commit hash can.
identifiers() { tr -cs '0-9A-Za-z' '\n' <<<"$1" | sed -E '/^$/d; s/^0[0-9]+$/g&/' | paste -sd.; }
prerelease=$(identifiers "${part[6]}") build=$(identifiers "${part[7]}")
version=$((10#${part[1]})).$((10#${part[3]:-0})).$((10#${part[5]:-0}))${prerelease:+-$prerelease}${build:++$build}
epoch=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}

source=deploy/ansible/ansible_collections/lotuscloud/hcp
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tar --create --directory "$source" --exclude __pycache__ --exclude '.*' --exclude '*~' README.md meta plugins |
  tar --extract --directory "$work"
cp LICENSE "$work"
info=$(sed -e '/^#/d' -e "s/\"0.0.0\"/\"$version\"/" "$source/galaxy.yml")
cd "$work"

# entry PATH prints the description of a file or folder.
entry() {
  local type=dir algorithm=null sum=null
  [ -d "$1" ] || type=file algorithm='"sha256"' sum=\"$(sha256sum <"$1" | cut -d' ' -f1)\"
  printf '{"name": "%s", "ftype": "%s", "chksum_type": %s, "chksum_sha256": %s, "format": 1}' "$1" "$type" "$algorithm" "$sum"
}

mapfile -t paths < <(find . -mindepth 1 -printf '%P\n' | sort)
{
  printf '{"format": 1, "files": [\n%s' "$(entry .)"
  for path in "${paths[@]}"; do printf ',\n%s' "$(entry "$path")"; done
  printf '\n]}\n'
} >FILES.json
printf '{"format": 1, "file_manifest_file": %s, "collection_info": %s}\n' "$(entry FILES.json)" "$info" >MANIFEST.json

mkdir -p "$dist"
tar --create --format=gnu --no-recursion --mtime="@$epoch" --owner=0 --group=0 --numeric-owner --mode='a-st,u=rwX,go=rX' \
  MANIFEST.json FILES.json "${paths[@]}" | gzip -9n >"$dist/lotuscloud-hcp-$version.tar.gz"
