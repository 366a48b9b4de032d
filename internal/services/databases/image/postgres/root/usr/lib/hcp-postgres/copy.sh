#!/bin/bash
# Patroni runs this to create a replica.
# shellcheck source-path=SCRIPTDIR source=staging.sh
. /usr/lib/hcp-postgres/staging.sh

for option; do
  case $option in --connstring=*) primary=${option#*=} ;; esac
done
pg_basebackup --dbname="$primary keepalives_idle=10 keepalives_interval=2 connect_timeout=10" \
  --pgdata="$PGDATA" --checkpoint=fast --no-manifest --no-sync
touch "$PGDATA/standby.signal"
publish
