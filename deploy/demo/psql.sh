#!/usr/bin/env bash
# psql.sh [PSQL_ARGUMENT...]: runs hcpctl database connect on the subnet of the database of make demo-cloud SERVICES=postgres.
# shellcheck source=deploy/demo/lib.sh
. "$(dirname "$0")/lib.sh"
[ -e "$D/password" ] || die "the cloud demo has no database" "run make demo-cloud SERVICES=postgres"
[ "$(id -u)" = 0 ] || exec sudo deploy/demo/psql.sh "$@" # sudo would drop the variables below.
HCP_SERVER=http://127.0.0.1 HCP_PROJECT=$(ready project) HCP_TOKEN=$(ready token) HCP_CONFIG=$D/hcpctl.yaml PGPASSWORD=$(<"$D/password") \
  lab exec client env -u HCP_LAB "$PWD/bin/hcpctl" database connect orders -- "$@"
