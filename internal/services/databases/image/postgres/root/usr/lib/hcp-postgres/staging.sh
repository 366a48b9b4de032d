# shellcheck shell=bash
# A data directory is built under another name, so that an interruption leaves nothing that looks like data.
set -euo pipefail
export PATH=/usr/lib/postgresql/15/bin:$PATH
data=${data:-/srv/data/postgres/data}
export PGDATA=$data.new
rm -rf "$PGDATA"
trap 'rm -rf "$PGDATA"' EXIT

# run_sql runs its input in a stopped directory. It has the lowest limits that tenants may set, because PostgreSQL records
# them, and Patroni first starts with no less than those.
run_sql() {
  postgres --single -c exit_on_error=on -c max_connections=25 -c max_locks_per_transaction=32 -c max_prepared_transactions=0 \
    -c max_worker_processes=2 postgres
}

# publish fails if there is data already.
publish() {
  sync --file-system "$PGDATA"
  mv --no-target-directory "$PGDATA" "$data"
  sync "${data%/*}"
}
