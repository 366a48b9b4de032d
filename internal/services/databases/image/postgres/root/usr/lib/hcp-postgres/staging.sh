# shellcheck shell=bash
# A data directory is built under another name, so that an interruption leaves nothing that looks like data.
set -euo pipefail
export PATH=/usr/lib/postgresql/15/bin:$PATH
data=${data:-/srv/data/postgres/data}
export PGDATA=$data.new
rm -rf "$PGDATA"
trap 'rm -rf "$PGDATA"' EXIT

# publish fails if there is data already.
publish() {
  sync --file-system "$PGDATA"
  mv --no-target-directory "$PGDATA" "$data"
  sync "${data%/*}"
}
