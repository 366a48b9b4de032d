#!/usr/bin/env bash
# lint.sh [FILE...]: lints and type-checks the Ansible collection and the given Python files, and checks
# that each module's documentation matches its argument spec. Paths are relative to the repository.
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "$0")/../ci/lib.sh"
mapfile -t wanted < <(packages deploy/ansible/packages.txt)
apt_install "${wanted[@]}"

# Debian's modules belong to Debian's interpreter, which need not be the python3 on PATH.
python=(/usr/bin/python3 -B)
config=deploy/ansible/setup.cfg
mypy=("${python[@]}" -m mypy --config-file "$config" --no-error-summary
  --cache-dir "${XDG_CACHE_HOME:-$HOME/.cache}/hcp/mypy")
others=()
for file in "$@"; do
  [[ $file == deploy/ansible/*.py ]] || others+=("$file")
done

failed=0
"${python[@]}" -m flake8 --config "$config" --jobs 1 deploy/ansible "${others[@]}" || failed=1
MYPYPATH=deploy/ansible "${mypy[@]}" --scripts-are-modules deploy/ansible "${others[@]}" || failed=1
"${python[@]}" deploy/ansible/reference.py check || failed=1
exit "$failed"
