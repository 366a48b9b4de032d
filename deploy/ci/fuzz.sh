#!/usr/bin/env bash
# make fuzz: every fuzz target of the repository, or of the files that are named as git
# does, one after the other, each for FUZZTIME. What is found lands in testdata/fuzz of
# its package: keep it, it is a test from then on. A target that never gets past its
# seeds is a failure, too.
. "$(dirname "$0")/lib.sh"
need_go

failed=0
out=$(mktemp)
trap 'rm -f "$out"' EXIT
while IFS=: read -r file target; do
  pkg=./$(dirname "$file")
  say "$pkg $target"
  # By default, minimizing one new input may use up a whole run.
  go test "$pkg" -run '^$' -fuzz "^$target\$" -fuzztime "${FUZZTIME:-20s}" -fuzzminimizetime 100x -parallel 2 | tee "$out" || failed=1
  if ! grep -q 'new interesting' "$out"; then
    say "$target tried nothing but its seeds"
    failed=1
  fi
done < <(git grep -oE 'func Fuzz[A-Za-z0-9_]+' -- "${@:-*_test.go}" | sed 's/:func /:/')
[ "$failed" = 0 ] || die "a fuzz target failed" "its input stands in testdata/fuzz of the package: run go test there"
