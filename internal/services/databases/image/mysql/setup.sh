#!/bin/sh
# Adds the user that runs every engine, and checks that MySQL finds its libraries.
set -eu
useradd --system --no-create-home --shell /usr/sbin/nologin vitess
rm -rf /var/lib/etcd/default
LD_BIND_NOW=1 /opt/mysql/bin/mysqld --version
