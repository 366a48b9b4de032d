#!/bin/bash
# initialize.sh DIRECTORY creates the data directory of a new database.
data=$1
# shellcheck source-path=SCRIPTDIR source=staging.sh
. /usr/lib/hcp-postgres/staging.sh

initdb --data-checksums --encoding=UTF8 --locale=C.UTF-8 --auth=reject --no-sync
# The settings keep the tenant's parameters away from Patroni, pgBackRest and the agent.
run_sql <<'SQL'
CREATE ROLE admin IN ROLE pg_monitor, pg_signal_backend
REVOKE ALL ON DATABASE postgres, template1 FROM PUBLIC
ALTER ROLE postgres SET default_transaction_isolation = 'read committed'
ALTER ROLE postgres SET default_transaction_read_only = off
ALTER ROLE postgres SET idle_in_transaction_session_timeout = 0
ALTER ROLE postgres SET idle_session_timeout = 0
ALTER ROLE postgres SET jit = off
ALTER ROLE postgres SET lock_timeout = 0
ALTER ROLE postgres SET log_min_duration_statement = -1
ALTER ROLE postgres SET statement_timeout = 0
ALTER ROLE postgres SET work_mem = '4MB'
SQL
publish
