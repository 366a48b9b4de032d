#!/usr/bin/env bash
# make bench: measures HCP beside the machine's own limits of the same run, and writes what
# came out into docs/performance.md.
#   SECTION  names of sections (sections() in tests/load/load_test.go); default: all but million and compare
#   BASE     a commit, or the path of an hcpd, for the section compare; default: the release before
#   SAVE=1   takes the costs of a call as those that later runs and tests compare with
. "$(dirname "$0")/runner.sh"
# shellcheck source=deploy/ci/vault-tools.sh
. deploy/ci/vault-tools.sh
need_go
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
say "building"
build_bin
export HCPTEST_BIN="$PWD/bin" HCP_BENCH="${SECTION:-all}" HCP_BENCH_DOCS="$PWD/docs" HCP_BENCH_SAVE="${SAVE:-}"
export HCP_BENCH_BASE="" HCP_BENCH_BASE_NAME=""
# A section that compares with a commit is skipped if the history lacks it (status 3).
if [[ " $HCP_BENCH " =~ \ (all|release)\  ]]; then
  export HCP_BENCH_RELEASE=$scratch/hcpd-release
  deploy/ci/previous.sh "$HCP_BENCH_RELEASE" 48b4a5add9fc8f3e2c58f8f7bea6e61027fb6ad6 || [ $? = 3 ]
fi
if [[ " $HCP_BENCH " =~ \ (all|fleet|million)\  ]]; then
  export HCP_BENCH_FIRST_RELEASE=$scratch/hcpd-first-release
  deploy/ci/previous.sh "$HCP_BENCH_FIRST_RELEASE" 99396fb45746d63f9bc536cf278ce817f7c5b75e || [ $? = 3 ]
fi
if [[ " $HCP_BENCH " =~ \ compare\  ]]; then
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
[[ ! " $HCP_BENCH " =~ \ (all|web)\  ]] || install_playwright
[[ ! " $HCP_BENCH " =~ \ (all|databases|mongodb|mysql|kubernetes|edge|containers)\  ]] || install_test_packages
[[ ! " $HCP_BENCH " =~ \ (all|mongodb)\  ]] || install_mongodb
[[ ! " $HCP_BENCH " =~ \ (all|keyvault)\  ]] || install_vault
[[ ! " $HCP_BENCH " =~ \ (all|queues)\  ]] || without_services rabbitmq-server epmd -- apt_install rabbitmq-server postgresql
[[ ! " $HCP_BENCH " =~ \ (all|patroni)\  ]] || install_patroni
go test -count 1 -timeout 4h -v -run '^TestBench$' ./tests/load | { grep --line-buffered -vE '^ *(=== |--- |PASS|ok\s)' || true; }
[ "$HCP_BENCH" = compare ] || say "updated docs/performance.md"
