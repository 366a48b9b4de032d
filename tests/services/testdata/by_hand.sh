#!/bin/bash
# by_hand.sh PRIMARY SYNCHRONOUS_REPLICA SHARED_BUFFERS PASSWORD runs in each member's machine, first in the primary's. It starts
# a second PostgreSQL on port 5433, with the same durability, TLS and memory, and otherwise with the defaults.
set -euo pipefail
primary=$1 synchronous=$2 shared_buffers=$3 password=$4
member=$(cut -d= -f2 /run/hcp-postgres/member.env)
PATH=$PATH:$(echo /usr/lib/postgresql/*/bin)
export PGDATA=/srv/data/by-hand PGPORT=5433
as_postgres() { setpriv --reuid=postgres --regid=postgres --init-groups "$@"; }

nft insert rule inet tenant input tcp dport $PGPORT accept
nft insert rule inet tenant output tcp sport $PGPORT accept
install -d -o postgres -m 700 $PGDATA
if [ -z "$(ip address show to "$primary")" ]; then
  as_postgres pg_basebackup --host="$primary" --pgdata=$PGDATA --checkpoint=fast --write-recovery-conf
else
  as_postgres initdb --data-checksums --auth=trust
  printf '%s\n' "CREATE USER admin PASSWORD '$password'" "CREATE DATABASE app OWNER admin" | as_postgres postgres --single postgres
  printf '%s\n' "hostssl replication postgres all trust" "hostssl app admin all scram-sha-256" >$PGDATA/pg_hba.conf
  cat >>$PGDATA/postgresql.conf <<CONF
listen_addresses = '*'
ssl = on
ssl_cert_file = '/run/hcp-postgres/member.pem'
ssl_key_file = '/run/hcp-postgres/member.pem'
shared_buffers = $shared_buffers
synchronous_standby_names = '$synchronous'
CONF
fi
systemd-run --unit=by-hand --uid=postgres --service-type=notify --property=NetworkNamespacePath=/run/netns/tenant \
  postgres -D $PGDATA -p $PGPORT --cluster_name="$member"
