#!/usr/bin/env bash
# new-files.sh COMMIT: lists the files of the current repository that were added after COMMIT,
# including untracked ones. A file that existed at COMMIT is not new, even if moved or edited.
set -euo pipefail
base=$1
cd "$(git rev-parse --show-toplevel)"
git() { command git -c core.quotePath=false -c diff.renameLimit=0 "$@"; }

# A private index lets rename detection see untracked files without staging anything.
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
cp -p "$(git rev-parse --git-path index)" "$tmp/index"
export GIT_INDEX_FILE=$tmp/index
git add --all --intent-to-add

# Renames are also followed commit by commit, because a file that was moved and later rewritten
# no longer resembles its original.
{
  git ls-tree -r --name-only "$base" | sed 's/^/O\t/'
  git log --reverse --topo-order --format= --name-status -M --diff-filter=R "$base..HEAD"
  git diff --name-status -M --diff-filter=R HEAD --
  git diff --name-status -M --diff-filter=A "$base" --
} | awk -F'\t' '
  $1 == "O" { old[$2] }
  $1 ~ /^R/ && $2 in old { old[$3] }
  $1 == "A" && !($2 in old) { print $2 }'
