#!/usr/bin/env bash
# vet.sh: runs go vet on every module.
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "$0")/lib.sh"
need_go

failed=0
while read -r module; do
  GOGC=400 go vet -C "$(dirname "$module")" ./... || failed=1
done < <(git ls-files go.mod '*/go.mod')
exit "$failed"
