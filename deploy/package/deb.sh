#!/usr/bin/env bash
# deb.sh DIST RUN VERSION ARCH WORK: makes DIST/hcp_VERSION_ARCH.deb of the binaries in DIST;
# those in RUN write the manual of hcpd and the completions.
set -euo pipefail
here=$(dirname "$0") dist=$1 run=$2 version=$3 arch=$4 root=$5
put() { install -D -m "$1" "$2" "$root/$3"; }

mkdir -p "$root"
put 755 "$dist/hcpd" usr/bin/hcpd
put 755 "$dist/hcpctl" usr/bin/hcpctl
put 644 "$here/debian/hcpd.service" usr/lib/systemd/system/hcpd.service
put 644 LICENSE usr/share/doc/hcp/copyright
put 644 CHANGELOG.md usr/share/doc/hcp/changelog
put 644 deploy/nginx/hcp.conf usr/share/doc/hcp/examples/nginx/hcp.conf
put 644 deploy/nginx/hcp-regions.conf usr/share/doc/hcp/examples/nginx/hcp-regions.conf
put 755 deploy/patroni/configure.sh usr/share/hcp/patroni/configure.sh
for file in patroni.yml etcd.env etcd-restart.conf watchdog.conf; do put 644 "deploy/patroni/$file" "usr/share/hcp/patroni/$file"; done
put 644 deploy/observability/alerts.yaml usr/share/hcp/prometheus/alerts.yaml
for dashboard in deploy/observability/dashboards/*.json; do put 644 "$dashboard" "usr/share/hcp/grafana/${dashboard##*/}"; done
for page in docs/man/*.1; do put 644 "$page" "usr/share/man/man1/${page##*/}"; done

# The manual of hcpd is its help.
mkdir -p "$root/usr/share/man/man8" "$root/etc/hcp"
{
  printf '.TH HCPD 8 "" "HCP %s"\n.SH NAME\nhcpd \\- the compute control plane of LotusCloud\n.SH DESCRIPTION\n.nf\n' "$version"
  env -i HOME=/var/lib "$run/hcpd" --help | sed 's/\\/\\e/g; s/-/\\-/g; s/^[.'"'"']/\\\&&/'
  printf '.fi\n.SH SEE ALSO\nhcpctl(1)\n'
} >"$root/usr/share/man/man8/hcpd.8"
find "$root/usr/share/man" "$root/usr/share/doc/hcp/changelog" -type f -exec gzip -9n {} +

completion() { mkdir -p "$root/$(dirname "$2")"; env -i HOME=/var/lib "$run/hcpctl" completion "$1" >"$root/$2"; }
completion bash usr/share/bash-completion/completions/hcpctl
completion zsh usr/share/zsh/vendor-completions/_hcpctl
completion fish usr/share/fish/vendor_completions.d/hcpctl.fish

env -i HOME=/var/lib "$run/hcpd" init - --data /var/lib/hcp >"$root/etc/hcp/hcp.yaml"
chmod 640 "$root/etc/hcp/hcp.yaml"

mkdir "$root/DEBIAN"
echo /etc/hcp/hcp.yaml >"$root/DEBIAN/conffiles"
install -m 755 "$here"/debian/{postinst,prerm,postrm} "$root/DEBIAN/"
sed "s/@VERSION@/$version/; s/@ARCH@/$arch/; s/@SIZE@/$(du -sk --apparent-size "$root/usr" | cut -f1)/" "$here/debian/control.in" >"$root/DEBIAN/control"
# dpkg-deb takes the time of files from SOURCE_DATE_EPOCH where they are younger.
find "$root" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +
dpkg-deb --root-owner-group -Zzstd -z9 --build "$root" "$dist/hcp_${version}_$arch.deb" >/dev/null
