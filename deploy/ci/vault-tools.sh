# Sourced after lib.sh by the scripts that test or measure the key vault beside Vault and its clients.
# shellcheck shell=bash

install_vault() { install_from_conda vault vault 2.0.1; }

# install_vault_tools: installs vault, sops and hvac. Without one, harness.NeedTool skips its tests.
install_vault_tools() {
  install_vault
  install_from_conda sops go-sops 3.13.1
  apt_install python3-hvac
}
