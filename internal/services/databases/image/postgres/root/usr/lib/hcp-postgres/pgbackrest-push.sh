#!/bin/bash
# pgbackrest-push.sh PATH is PostgreSQL's archive_command, which pgBackRest requires to contain its name.
# A file stays on the volume until this succeeds.

# A shutdown must not wait for an unreachable object store.
limit=0
if grep -qs '^stopping' postmaster.pid; then limit=2; fi

output=$(timeout --foreground $limit pgbackrest --config=/run/hcp-postgres/pgbackrest.conf --stanza=db archive-push "$1" 2>&1)
status=$?
if [ $status = 0 ]; then exit 0; fi

# Members differ in what follows the end of a timeline, which no restore reads. 45 says that another version is archived.
histories=(pg_wal/*.history)
if [[ $status = 45 && (-e standby.signal || $1 != "${histories[-1]%.history}"*) ]]; then exit 0; fi

# Tenants read the log, and the other lines have the exchange with the object store.
echo "${output%%$'\n'*}" >&2
exit 1
