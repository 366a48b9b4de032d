# Sourced by cloud.sh: the steps of SERVICES=postgres.
# shellcheck shell=bash

# The database has no backups, because the demo's object storage is on the loopback, which guests do not reach.
postgres_create() {
  ! tenant database get orders >/dev/null 2>&1 || return 0
  say "creating a database; without KVM, its guest needs minutes to boot"
  (umask 077 && openssl rand -hex 16 >"$D/password")
  show tenant database create orders --engine postgres --subnet db --flavor small --members 1 --storage-gib 1 --no-backups \
    --password-file "${D#"$PWD"/}/password"
}

postgres_demo() {
  apt_install postgresql-client
  service_prepare postgres
  postgres_create
  printf "\n\033[1m$ deploy/demo/psql.sh -c 'select version()'\033[0m\n"
  deploy/demo/psql.sh --pset pager=off -c 'select version()'
}
