#!/bin/sh
# Removes the database that Debian's package has initialized.
set -eu
rm -rf /etc/postgresql/15 /var/lib/postgresql/15 /var/lib/etcd/default

version=$(/usr/lib/hcp-postgres/patroni --version)
[ "$version" = "patroni 3.0.2" ] || { echo "review the corrections in /usr/lib/hcp-postgres/patroni for $version" >&2; exit 1; }
