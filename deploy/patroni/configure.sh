#!/usr/bin/env bash
# configure.sh DIRECTORY ADDRESS ADDRESS ADDRESS: writes the configuration, certificates and passwords of three
# Patroni servers to DIRECTORY/db-1, db-2 and db-3. See docs/operators/patroni.md.
set -euo pipefail
die() { echo "error: $1" >&2; exit 1; }

[ $# = 4 ] || die "usage: configure.sh DIRECTORY ADDRESS ADDRESS ADDRESS"
templates=$(dirname "$0") out=$1 addresses=("${@:2}")
for address in "${addresses[@]}"; do
  [[ $address =~ ^[0-9]{1,3}(\.[0-9]{1,3}){3}$ ]] || die "\"$address\" is not an IPv4 address"
done
[ "$(printf '%s\n' "${addresses[@]}" | sort -u | wc -l)" = 3 ] || die "the three addresses must differ"
[ ! -e "$out" ] || die "$out already exists; name a new directory"
umask 077
mkdir -p "$out"

# certificate PATH NAME ARGUMENT...: writes PATH.key and PATH.crt.
certificate() {
  openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1.key"
  openssl req -x509 -days 3650 -key "$1.key" -out "$1.crt" -subj "/CN=$2" "${@:3}"
}

certificate "$out/ca" "HCP control database"
superuser=$(openssl rand -hex 24) replication=$(openssl rand -hex 24)
for i in 1 2 3; do
  dir=$out/db-$i address=${addresses[i - 1]}
  mkdir "$dir"
  certificate "$dir/member" "db-$i" -CA "$out/ca.crt" -CAkey "$out/ca.key" -addext basicConstraints=critical,CA:FALSE \
    -addext extendedKeyUsage=serverAuth,clientAuth -addext "subjectAltName=IP:$address,IP:127.0.0.1"
  cp "$dir/member.key" "$dir/etcd.key" # PostgreSQL refuses a key that etcd's user can read too.
  cp "$out/ca.crt" "$templates/watchdog.conf" "$templates/etcd-restart.conf" "$dir"
  for file in patroni.yml etcd.env; do
    sed -f - "$templates/$file" >"$dir/$file" <<SCRIPT
/^# configure.sh fills/d
s/@NAME@/db-$i/
s/@ADDRESS@/$address/
s/@ADDRESS_1@/${addresses[0]}/
s/@ADDRESS_2@/${addresses[1]}/
s/@ADDRESS_3@/${addresses[2]}/
s/@SUPERUSER_PASSWORD@/$superuser/
s/@REPLICATION_PASSWORD@/$replication/
SCRIPT
  done
done
