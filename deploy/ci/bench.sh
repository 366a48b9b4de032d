#!/usr/bin/env bash
# make bench: measures HCP beside the machine's own limits of the same run, and writes what
# came out into docs/performance.md.
#   SECTION  names of sections (sections() in tests/load/load_test.go); default: all but the longest
#   BASE     a commit, or the path of an hcpd, to compare with; default: the release before
#   SAVE=1   takes the costs of a call as those that later runs and tests compare with
. "$(dirname "$0")/runner.sh"
need_go
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
say "building"
build_bin
export HCPTEST_BIN="$PWD/bin" HCP_BENCH="${SECTION:-all}" HCP_BENCH_PAGE="$PWD/docs/performance.md" HCP_BENCH_SAVE="${SAVE:-}"
export HCP_BENCH_BASE="" HCP_BENCH_BASE_NAME=""
if [[ " $HCP_BENCH " =~ \ (all|compare)\  ]]; then
  HCP_BENCH_BASE=$scratch/hcpd HCP_BENCH_BASE_NAME=${BASE:-the release before}
  if [ -f "${BASE:-}" ]; then
    cp "$BASE" "$HCP_BENCH_BASE"
  elif [ -n "${BASE:-}" ]; then
    commit=$(git rev-parse --verify "$BASE^{commit}") || die "BASE=$BASE is neither a file nor a commit" "give the path of an hcpd, or what git knows"
    deploy/ci/previous.sh "$HCP_BENCH_BASE" "$commit"
  else
    deploy/ci/previous.sh "$HCP_BENCH_BASE" || HCP_BENCH_BASE= # the history may not go back so far
  fi
fi
[[ ! " $HCP_BENCH " =~ \ (all|terraform)\  ]] || install_tofu
go test -count 1 -timeout 2h -v -run '^TestBench$' ./tests/load | { grep --line-buffered -vE '^ *(=== |--- |PASS|ok\s)' || true; }
[ "$HCP_BENCH" = compare ] || say "updated docs/performance.md"
