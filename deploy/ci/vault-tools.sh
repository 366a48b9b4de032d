# Sourced after lib.sh by the scripts that test or measure the key vault beside Vault and its clients.
# shellcheck shell=bash

# install_from_conda PROGRAM PACKAGE VERSION: puts the program on PATH, unless it is there. Without micromamba it does nothing.
install_from_conda() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/hcp/$2-$3
  ! command -v "$1" >/dev/null || return 0
  mkdir -p "${prefix%/*}"
  {
    flock 9 # Another checkout may be installing it.
    compgen -G "$prefix/conda-meta/$2-$3-*.json" >/dev/null || conda_install "$prefix" "$2" "$3" || return 0
  } 9>"$prefix.lock"
  export PATH=$PATH:$prefix/bin
}

install_vault() { install_from_conda vault vault 2.0.1; }

# install_vault_tools: installs vault, sops and hvac. Without one, harness.NeedTool skips its tests.
install_vault_tools() {
  install_vault
  install_from_conda sops go-sops 3.13.1
  apt_install python3-hvac
}
