#!/bin/bash
# recover.sh DIRECTORY CONFIG OPTION... restores a backup, and replays the archive in a server that has no clients and
# archives nothing. CONFIG and the options are pgBackRest's.
data=$1 config=$2
# shellcheck source-path=SCRIPTDIR source=staging.sh
. /usr/lib/hcp-postgres/staging.sh

pgbackrest=(pgbackrest --config="$config" --stanza=db --pg1-path="$PGDATA")
mkdir --mode=700 "$PGDATA"
"${pgbackrest[@]}" restore "${@:3}"
rm -f "$PGDATA/patroni.dynamic.json"
echo 'local all postgres peer' >"$PGDATA/pg_hba.conf"
cat >"$PGDATA/postgresql.conf" <<CONF
listen_addresses = ''
unix_socket_directories = '$PGDATA'
hot_standby = off
shared_buffers = 32MB
max_wal_size = 128MB
# The source may have had this many. Few locks for each keep the memory small.
max_prepared_transactions = 10000
max_locks_per_transaction = 10
CONF

# PostgreSQL takes any status up to 125 for the end of the archive, but only 1 means that.
postgres -c restore_command="${pgbackrest[*]} archive-get %f %p || exit \$((\$? == 1 ? 1 : 255))" &
server=$!
trap 'kill -QUIT $server 2>/dev/null && wait; rm -rf "$PGDATA"' EXIT
until grep -qs '^ready' "$PGDATA/postmaster.pid"; do
  kill -0 $server
  sleep 0.5
done

# The source's passwords and tasks do not carry over.
psql --host="$PGDATA" --no-psqlrc --set=ON_ERROR_STOP=1 <<'SQL'
DROP SCHEMA IF EXISTS hcp CASCADE;
SELECT format('ALTER ROLE %I NOLOGIN PASSWORD NULL', rolname) FROM pg_roles WHERE rolcanlogin AND NOT rolsuper \gexec
SQL
kill -INT $server
wait $server
trap - EXIT
: >"$PGDATA/postgresql.auto.conf"
publish
