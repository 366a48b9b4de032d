#!/usr/bin/env bash
# terraform.sh DIST VERSION PLATFORM: builds the provider for a platform such as linux_amd64, and writes it to
# DIST as an archive that unpacks to a filesystem mirror.
# terraform.sh --semver VERSION: prints the provider's version for a version of HCP.
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "$0")/../ci/lib.sh"
epoch=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 0)}

# semver VERSION converts a Debian version. Terraform installs a prerelease only if it is pinned, and never 0.0.0,
# so a development version becomes 0.0.TIME, which also lets init -upgrade find the latest commit.
semver() {
  [[ $1 =~ ^([0-9]+)(\.([0-9]+))?(\.([0-9]+))?(.*)$ ]] || die "the version $1 does not begin with a number" "use a version such as 1.2.3 or 1.2.3~rc1"
  local core=$((10#${BASH_REMATCH[1]})).$((10#${BASH_REMATCH[3]:-0})).$((10#${BASH_REMATCH[5]:-0})) suffix=${BASH_REMATCH[6]} label
  label=$(printf '%s' "$suffix" | sed -E 's/[^0-9A-Za-z]+/./g; s/^\.|\.$//g')
  case $core,$suffix in
    0.0.0,*) date -u -d "@$epoch" +0.0.%Y%m%d%H%M%S ;;
    *,\~* | *,-[A-Za-z]*) echo "$core-${label:-0}" ;;
    *) echo "$core${label:++$label}" ;;
  esac
}

if [ "$1" = --semver ]; then
  semver "$2"
  exit
fi

need_go
dist=$1 version=$2 platform=$3 name=terraform-provider-lotuscloud
grep -qxF "${platform/_//}" <(go tool dist list) ||
  die "Go cannot build for the platform $platform" "use a platform such as linux_amd64, darwin_arm64 or windows_amd64"
release=$(semver "$version")
mirror=$(mktemp -d)
trap 'rm -rf "$mirror"' EXIT
umask 022

folder=$mirror/hcp.internal/lotuscloud/lotuscloud/$release/$platform
export GOOS=${platform%_*} GOARCH=${platform#*_}
go build -C "cmd/$name" -buildvcs=false -ldflags "-s -w -X main.version=$version" -o "$folder/${name}_v$release$(go env GOEXE)" .
install -m 644 LICENSE "$folder/"
tar --create --directory "$mirror" --sort name --mtime "@$epoch" --owner 0 --group 0 --numeric-owner --mode u=rwX,go=rX,a-s hcp.internal |
  gzip --no-name >"$dist/${name}_${version}_$platform.tar.gz"
