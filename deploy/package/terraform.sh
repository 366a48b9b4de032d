#!/usr/bin/env bash
# terraform.sh DIST VERSION PLATFORM: builds the provider for a platform such as linux_amd64, and writes it to
# DIST as an archive that unpacks to a filesystem mirror.
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "$0")/../ci/lib.sh"
need_go
dist=$1 version=$2 platform=$3 name=terraform-provider-lotuscloud
mirror=$(mktemp -d)
trap 'rm -rf "$mirror"' EXIT
umask 022

GOOS=${platform%_*} GOARCH=${platform#*_} go build -C "cmd/$name" -buildvcs=false -ldflags "-s -w -X main.version=$version" \
  -o "$mirror/hcp.internal/lotuscloud/lotuscloud/$version/$platform/${name}_v$version" .
tar --create --directory "$mirror" --sort name --mtime "@${SOURCE_DATE_EPOCH:-0}" --owner 0 --group 0 --numeric-owner hcp.internal |
  gzip --no-name >"$dist/${name}_${version}_$platform.tar.gz"
