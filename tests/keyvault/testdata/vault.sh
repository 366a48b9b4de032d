#!/usr/bin/env bash
# Uses HCP through the Vault CLI. TestVaultCLI sets the environment.
set -euo pipefail
trap 'echo "line $LINENO failed: $BASH_COMMAND" >&2' ERR

# fails TEXT COMMAND...: requires the command to fail, and to say the text.
fails() {
  local out
  if out=$("${@:2}" 2>&1) || [[ $out != *"$1"* ]]; then
    echo "$out" >&2
    return 1
  fi
}

vault status
vault login -no-print - <<<"$OWNER_TOKEN"
vault token lookup >/dev/null

vault kv put demo/kv/app/db user=app password=one
vault kv put -mount=demo/kv -cas=1 app/db user=app password=two
fails "did not match" vault kv put -cas=1 demo/kv/app/db password=lost
vault kv patch demo/kv/app/db port=5432
vault kv patch -method=rw demo/kv/app/db host=db
vault kv get demo/kv/app/db
[ "$(vault kv get -field=password demo/kv/app/db)" = two ]
[ "$(vault kv get -field=port demo/kv/app/db)" = 5432 ]
vault kv rollback -version=1 demo/kv/app/db
[ "$(vault kv get -field=password demo/kv/app/db)" = one ]
[[ $(vault kv list demo/kv) = *app/* && $(vault kv list demo/kv/app) = *db*token* ]]
vault kv delete demo/kv/app/db
[[ $(vault kv get demo/kv/app/db) != *password* ]]
vault kv undelete -versions=5 demo/kv/app/db
vault kv delete -versions=2,3 demo/kv/app/db
vault kv destroy -versions=1 demo/kv/app/db
[[ $(vault kv get -version=1 demo/kv/app/db) =~ destroyed\ +true ]]
vault kv metadata put -max-versions=10 -custom-metadata=team=web demo/kv/app/db
vault kv metadata patch -custom-metadata=tier=1 demo/kv/app/db
[[ $(vault kv metadata get demo/kv/app/db) = *"team:web tier:1"* ]]
vault kv metadata delete demo/kv/app/db
fails "No value found" vault kv get demo/kv/app/db
fails "PROJECT/kv" vault kv get secret/app/db

vault write -f demo/transit/keys/orders
ciphertext=$(vault write -field=ciphertext demo/transit/encrypt/orders plaintext=aGVsbG8=)
vault write -f demo/transit/keys/orders/rotate
ciphertext=$(vault write -field=ciphertext demo/transit/rewrap/orders ciphertext="$ciphertext")
[[ $ciphertext = vault:v2:* && $(vault write -field=plaintext demo/transit/decrypt/orders ciphertext="$ciphertext") = aGVsbG8= ]]
fails "does not implement" vault write demo/transit/keys/derived derived=true
fails "response wrapping" vault kv get -wrap-ttl=60s demo/kv/app/token

# This account's role is limited to one secret.
VAULT_TOKEN=$(printf %s "$ACCESS_KEY" | vault write -field=token auth/approle/login role_id=hcp secret_id=-)
export VAULT_TOKEN
[ "$(vault kv get -field=value demo/kv/app/token)" = vault-marker ]
fails "permission denied" vault kv put demo/kv/app/token value=mine
vault token revoke -self
fails "permission denied" vault kv get demo/kv/app/token
