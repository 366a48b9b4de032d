#!/usr/bin/env bash
# Uses HCP through sops, with a token whose role is limited to the key sops. TestSOPS sets the environment.
set -euo pipefail
trap 'echo "line $LINENO failed: $BASH_COMMAND" >&2' ERR

keys=$VAULT_ADDR/v1/demo/transit/keys
echo 'password: vault-marker' >plain.yaml
sops encrypt --hc-vault-transit "$keys/sops" plain.yaml >sealed.yaml
[[ $(<sealed.yaml) = *vault:v1:* && $(<sealed.yaml) != *vault-marker* ]]
sops decrypt sealed.yaml | cmp - plain.yaml
sops rotate --in-place sealed.yaml
sops decrypt sealed.yaml | cmp - plain.yaml
[[ $(sops encrypt --hc-vault-transit "$keys/foreign" plain.yaml 2>&1 || true) = *"no such"* ]]
[[ $(VAULT_TOKEN=wrong sops decrypt sealed.yaml 2>&1 || true) = *permission*denied* ]]
