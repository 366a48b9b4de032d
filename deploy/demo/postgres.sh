# Sourced by cloud.sh: the steps of SERVICES=postgres.
# shellcheck shell=bash
AGENTS_ENDPOINT=198.51.100.1:7443 # kvm1 on the bridge "guests"

# postgres_relay brings hcpd's listener for agents from the loopback to the service network.
postgres_relay() {
  [ ! -S "$D/agents.sock" ] || return 0
  in_background nsenter --net="/proc/$$/ns/net" socat "UNIX-LISTEN:$D/agents.sock,fork" "TCP:$HCP_AGENTS__LISTEN"
  host exec kvm1 setsid --fork socat "TCP-LISTEN:${AGENTS_ENDPOINT#*:},bind=${AGENTS_ENDPOINT%:*},reuseaddr,fork" \
    "UNIX:$D/agents.sock" </dev/null >/dev/null 2>&1
}

postgres_enable() {
  local file
  if ! operator image get hcp-postgres -o json 2>/dev/null | grep -q '"kvm"'; then
    file=$(deploy/servicevm/image.sh --cached postgres)
    show operator image import "$file" --name hcp-postgres --cluster kvm
  fi
  operator network get services >/dev/null 2>&1 ||
    show operator network create services --zone kvm --cluster kvm=guests --services-only \
      --cidr 198.51.100.0/24 --allocation-range 198.51.100.100-198.51.100.200
  operator managed-service get postgres >/dev/null 2>&1 ||
    show operator managed-service create postgres --engine postgres --image hcp-postgres --network services \
      --endpoints "$AGENTS_ENDPOINT" --shares-hosts
}

# postgres_client stands in for a VM with psql on the subnet. A relay brings the API to its loopback.
postgres_client() {
  local mac=02:00:00:00:00:fe ip=10.0.2.254 api
  ! lab exec client true 2>/dev/null || return 0
  api=$(ready url | sed 's|.*//||')
  lab exec outside ovn-nbctl --may-exist lsp-add "hcp_$(tenant subnet get db -o json | field id)" client \
    -- lsp-set-addresses client "$mac $ip"
  lab plug client kvm1 client $mac
  lab exec client ip address add $ip/24 dev eth0
  in_background nsenter --net="/proc/$$/ns/net" socat "UNIX-LISTEN:$D/api.sock,fork" "TCP:$api"
  lab exec client setsid --fork socat TCP-LISTEN:80,bind=127.0.0.1,reuseaddr,fork "UNIX:$D/api.sock" </dev/null >/dev/null 2>&1
}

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
  postgres_relay
  postgres_enable
  tenant subnet get db >/dev/null 2>&1 || show tenant subnet create db --vpc shop --cidr 10.0.2.0/24 --zone kvm
  postgres_client
  postgres_create
  printf "\n\033[1m$ deploy/demo/psql.sh -c 'select version()'\033[0m\n"
  deploy/demo/psql.sh --pset pager=off -c 'select version()'
}
