#!/usr/bin/env bash
# make test-long: the suites that are too slow for every change. PART names one or more parts;
# without it all of them run. docs/testing.md says when to run which.
# shellcheck source=deploy/ci/runner.sh
. "$(dirname "$0")/runner.sh"
# shellcheck source=deploy/ci/vault-tools.sh
. deploy/ci/vault-tools.sh
# shellcheck source=deploy/ci/queue-tools.sh
. deploy/ci/queue-tools.sh

read -ra parts <<<"${PART:-}"
[ -z "${PART:-}" ] || [ ${#parts[@]} -gt 0 ] || die "PART is blank" "name one or more parts, or leave it out to run all"
choose_suites test-long "${parts[@]}"
need_root "make test-long"
install_all_tools
install_libvirt
with_ceph=' (application|upgrade|storage|archives|mongodb-archives|mysql-archives|databases'
with_ceph+='|k8s-cloud|k8s-backups|rbd|encrypted-volumes|shares)'
if [[ ${#parts[@]} = 0 || " ${parts[*]} " =~ $with_ceph ]]; then
  install_ceph
  export HCP_REQUIRE_CEPH=1
fi
[[ ${#parts[@]} != 0 && " ${parts[*]} " != *" keyvault "* ]] || install_vault_tools
[[ ${#parts[@]} != 0 && " ${parts[*]} " != *" queue-clients "* ]] || install_queue_tools
[[ ${#parts[@]} != 0 && " ${parts[*]} " != *" patroni "* ]] || install_patroni
[[ ${#parts[@]} != 0 && " ${parts[*]} " != *" kafka "* ]] || apt_install kcat
[[ ${#parts[@]} != 0 && " ${parts[*]}" != *" application"* ]] || apt_install gettext-base
[[ ${#parts[@]} != 0 && " ${parts[*]}" != *" mongodb"* ]] || install_mongodb
run_suites
