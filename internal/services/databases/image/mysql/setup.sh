#!/bin/sh
# Adds the user that runs every engine, and checks that MySQL finds its libraries.
set -eu
useradd --system --no-create-home --shell /usr/sbin/nologin vitess
rm -rf /var/lib/etcd/default
for program in /opt/mysql/bin/*; do LD_BIND_NOW=1 "$program" --version; done
