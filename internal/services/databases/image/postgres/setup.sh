#!/bin/sh
# Removes the database that Debian's package has initialized.
set -eu
rm -rf /etc/postgresql/15 /var/lib/postgresql/15 /var/lib/etcd/default
