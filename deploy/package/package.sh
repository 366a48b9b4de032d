#!/usr/bin/env bash
# make package: dist/ with static binaries, the Debian package, the OCI image, the Terraform provider and the
# Ansible collection of this checkout. The same sources make the same bytes, on any machine with the same Go.
#
# VERSION names the release; without it: 0.0.0~DATE.COMMIT. ARCH is amd64 or arm64. DIST
# names another folder than dist. PROVIDER_PLATFORMS adds providers, as in "darwin_arm64 windows_amd64".
. "$(dirname "$0")/../ci/lib.sh"
need_go
command -v dpkg-deb >/dev/null || die "there is no dpkg-deb" "install the package dpkg"

export SOURCE_DATE_EPOCH="${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}" TZ=UTC
version=${VERSION:-0.0.0~$(date -d "@$SOURCE_DATE_EPOCH" +%Y%m%d).$(git rev-parse --short=10 HEAD)}
arch=${ARCH:-$(dpkg --print-architecture)}
dist=$(realpath -m "${DIST:-dist}")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
umask 022
rm -rf "$dist" && mkdir -p "$dist"

say "hcpd and hcpctl $version for $arch"
CGO_ENABLED=0 GOOS=linux GOARCH=$arch go build -trimpath -buildvcs=false -o "$dist/" \
  -ldflags "-s -w -X main.version=$version -X github.com/lotuscloud/hcp/cli.buildVersion=$version" ./cmd/hcpd ./cmd/hcpctl
# What runs here writes the pages; for another machine these are the same.
run=$dist
if [ "$arch" != "$(dpkg --print-architecture)" ]; then
  run=$work/run && mkdir "$run" && CGO_ENABLED=0 go build -o "$run/" ./cmd/hcpd ./cmd/hcpctl
fi

deploy/package/deb.sh "$dist" "$run" "$version" "$arch" "$work/deb"
deploy/package/image.sh "$dist" "$version" "$arch" "$work/image"
for platform in "linux_$arch" ${PROVIDER_PLATFORMS:-}; do
  say "the Terraform provider for $platform"
  deploy/package/terraform.sh "$dist" "$version" "$platform"
done
deploy/package/ansible.sh "$dist" "$version"
(cd "$dist" && sha256sum -- * >"$work/SHA256SUMS" && mv "$work/SHA256SUMS" .)
say "made in $dist:"
(cd "$dist" && du -h -- *) >&2
