# Sourced by cloud.sh: the steps that all managed services share.
# shellcheck shell=bash
AGENTS_ENDPOINT=198.51.100.1:7443 # kvm1 on the bridge "guests"

# service_relay brings hcpd's listener for agents from the loopback to the service network.
service_relay() {
  [ ! -S "$D/agents.sock" ] || return 0
  in_background nsenter --net="/proc/$$/ns/net" socat "UNIX-LISTEN:$D/agents.sock,fork" "TCP:$HCP_AGENTS__LISTEN"
  host exec kvm1 setsid --fork socat "TCP-LISTEN:${AGENTS_ENDPOINT#*:},bind=${AGENTS_ENDPOINT%:*},reuseaddr,fork" \
    "UNIX:$D/agents.sock" </dev/null >/dev/null 2>&1
}

# service_enable ENGINE
service_enable() {
  local file
  if ! operator image get "hcp-$1" -o json 2>/dev/null | grep -q '"kvm"'; then
    file=$(deploy/servicevm/image.sh --cached "$1")
    show operator image import "$file" --name "hcp-$1" --cluster kvm
  fi
  operator network get services >/dev/null 2>&1 ||
    show operator network create services --zone kvm --cluster kvm=guests --services-only \
      --cidr 198.51.100.0/24 --allocation-range 198.51.100.100-198.51.100.200
  operator managed-service get "$1" >/dev/null 2>&1 ||
    show operator managed-service create "$1" --engine "$1" --image "hcp-$1" --network services \
      --endpoints "$AGENTS_ENDPOINT" --shares-hosts
}

# service_client stands in for a tenant's VM on the subnet. A relay brings the API to its loopback.
service_client() {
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

# service_prepare ENGINE
service_prepare() {
  service_relay
  service_enable "$1"
  tenant subnet get db >/dev/null 2>&1 || show tenant subnet create db --vpc shop --cidr 10.0.2.0/24 --zone kvm
  service_client
}
