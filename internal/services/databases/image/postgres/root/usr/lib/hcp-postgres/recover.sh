#!/bin/bash
# recover.sh DIRECTORY CONFIG SEGMENT LABEL OPTION... restores a backup, and replays the archive in a server that has no clients
# and archives nothing. CONFIG, LABEL and the options are pgBackRest's. The replay must reach SEGMENT, unless that is empty.
data=$1 config=$2 segment=$3 label=$4
# shellcheck source-path=SCRIPTDIR source=staging.sh
. /usr/lib/hcp-postgres/staging.sh

pgbackrest=(pgbackrest --config="$config" --stanza=db --pg1-path="$PGDATA")
mkdir --mode=700 "$PGDATA"
"${pgbackrest[@]}" restore --set="$label" "${@:5}"
rm -f "$PGDATA/patroni.dynamic.json"
echo 'local all postgres peer' >"$PGDATA/pg_hba.conf"
cat >"$PGDATA/postgresql.conf" <<CONF
listen_addresses = ''
unix_socket_directories = '$PGDATA'
log_line_prefix = ''
hot_standby = off
shared_buffers = 32MB
max_wal_size = 128MB
wal_keep_size = 64MB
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

# Without a target, PostgreSQL takes the first missing segment for the end. The first eight digits are the timeline.
psql=(psql --host="$PGDATA" --no-psqlrc --no-align --tuples-only --set=ON_ERROR_STOP=1)
reached=$("${psql[@]}" --command='SELECT pg_walfile_name(pg_current_wal_insert_lsn())')
if [[ ${reached:8} < ${segment:8} ]]; then
  echo "the archive has a gap" >&2
  exit 1
fi

# A replay to a time runs up to the next commit, but DROP DATABASE destroys before it commits. If it has left an invalid
# database, start again and stop right after the last commit.
last_commit=$("${psql[@]}" --command="
  SELECT to_char(pg_last_xact_replay_timestamp(), 'YYYY-MM-DD HH24:MI:SS.US') FROM pg_database WHERE datconnlimit = -2 LIMIT 1")
if [[ ${5:-} = --type=time && $last_commit ]]; then
  position=$(TZ=UTC find "$PGDATA/pg_wal" -maxdepth 1 -size 16M -exec pg_waldump --rmgr=Transaction {} \; 2>/dev/null |
    sed -nE "s/.* lsn: ([^,]+),.* $last_commit UTC.*/\1/p" | tail -1)
  if [ -z "$position" ]; then
    echo "a drop was in progress" >&2
    exit 1
  fi
  kill -INT $server
  wait $server
  exec "$0" "${@:1:4}" --type=lsn --target="$position" --target-action=promote
fi

# The source's passwords and tasks do not carry over.
"${psql[@]}" <<'SQL'
DROP SCHEMA IF EXISTS hcp CASCADE;
SELECT format('ALTER ROLE %I NOLOGIN PASSWORD NULL', rolname) FROM pg_roles WHERE rolcanlogin AND NOT rolsuper \gexec
SQL
kill -INT $server
wait $server
trap - EXIT
: >"$PGDATA/postgresql.auto.conf"
# Prepared transactions need the high limit until their owner has ended them.
if [ -z "$(ls "$PGDATA/pg_twophase")" ]; then run_sql </dev/null; fi
publish
