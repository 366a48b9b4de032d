# Sourced by the test and benchmark scripts: prepares the machine, runs Go tests and scripts, and
# prints one report of all of them.
# shellcheck shell=bash
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# install_pwsh: installs PowerShell for the Hyper-V tests, unless it is on PATH. The tests look for it
# in this folder; see Locate in drivers/hyperv/hypervtest/internal/pwsh. Without it they are skipped.
install_pwsh() {
  local version=7.6.6 cache=${XDG_CACHE_HOME:-$HOME/.cache}/hcp
  ! command -v pwsh >/dev/null || return 0
  mkdir -p "$cache"
  {
    flock 9 # Another checkout may be installing it.
    compgen -G "$cache/powershell/conda-meta/powershell-$version-*.json" >/dev/null ||
      conda_install "$cache/powershell" powershell "$version" || return 0
  } 9>"$cache/powershell.lock"
}

# install_tofu: puts OpenTofu on PATH, unless 1.11 or later is there. Without it, harness.NeedTofu skips its tests.
install_tofu() {
  local version=1.11.5 cache=${XDG_CACHE_HOME:-$HOME/.cache}/hcp
  [[ ! $(tofu version 2>/dev/null) =~ OpenTofu\ v([0-9]+)\.([0-9]+) ]] || ((BASH_REMATCH[1] * 1000 + BASH_REMATCH[2] < 1011)) || return 0
  mkdir -p "$cache"
  {
    flock 9 # Another checkout may be installing it.
    compgen -G "$cache/opentofu-$version/conda-meta/opentofu-$version-*.json" >/dev/null ||
      conda_install "$cache/opentofu-$version" opentofu "$version" || return 0
  } 9>"$cache/opentofu.lock"
  export PATH=$cache/opentofu-$version/bin:$PATH
}

# prepare WHAT: installs the test dependencies and builds the programs under test.
prepare() {
  need_go
  need_root "$1"
  install_test_packages
  install_pwsh
  install_tofu
  use_scratch
  results=$scratch/results
  mkdir "$results"

  say "building the programs and the guest image"
  build_test_bin
  deploy/guest/build.sh >/dev/null
  gotestsum=$(go tool -n gotestsum)
  export HCPTEST_BIN=$PWD/bin
  # These tools were installed above, so a test that cannot find one fails instead of skipping.
  export HCP_REQUIRE_POSTGRES=1 HCP_REQUIRE_QEMU_IMG=1 HCP_REQUIRE_PROMTOOL=1 HCP_REQUIRE_TMUX=1 HCP_REQUIRE_LIBVIRT=1 HCP_REQUIRE_BROWSER=1 HCP_REQUIRE_OVN=1
  # Property tests try the same inputs in every run, and save no failure for the next run to replay.
  export RAPID_SEED=${HCPTEST_SEED:-1} RAPID_NOFAILFILE=true
}

# go_test NAME ARGUMENT...: runs go test and prints one line per package. Failures are kept
# for the report.
go_test() {
  local start=$SECONDS
  "$gotestsum" --format standard-quiet --hide-summary all --jsonfile "$results/$1.json" --raw-command -- \
    go test "${@:2}" -json -count 1 -timeout 30m 2>"$results/$1.log" |
    { grep --line-buffered -P '^(ok  |FAIL)\t' || true; } || touch "$results/$1.failed"
  say "$1: $((SECONDS - start)) s"
}

# race_test NAME ARGUMENT...: go_test under the race detector. SQLite is translated C whose memory the detector
# cannot see: instrumenting it finds nothing and makes each statement ten times slower. Its Go driver is instrumented.
race_test() {
  CGO_ENABLED=1 go_test "$1" -race -gcflags=modernc.org/{sqlite/lib,libc/...,memory}'=-race=false -d=checkptr=0' "${@:2}"
}

# system_test NAME ARGUMENT...: go_test as root, for tests that create namespaces.
system_test() {
  local sudo=()
  [ "$(id -u)" = 0 ] || sudo=(-exec 'sudo -E')
  go_test "$1" "${sudo[@]}" "${@:2}"
}

# script_test NAME COMMAND...: runs a command and records it as a test. Each line
# "SKIP: what: reason" in its output becomes a skipped test.
script_test() {
  local start=$SECONDS result=PASS out=$results/$1.out
  "${@:2}" >"$out" 2>&1 </dev/null || { result=FAIL; touch "$results/$1.failed"; }
  {
    echo "=== RUN   $1"
    sed 's/^/    /' "$out"
    printf '\n--- %s: %s (%d.00s)\n' "$result" "$1" $((SECONDS - start))
    sed -nE 's/^SKIP: ([^:]+): (.*)/=== RUN   \1\n    \2\n--- SKIP: \1 (0.00s)/p' "$out"
    echo "$result"
  } | go tool test2json -t -p "$1" >"$results/$1.json"
  say "$1: $result, $((SECONDS - start)) s"
}

# iac_tests: tests the Terraform provider's module, and then the packaged provider and Ansible collection.
iac_tests() {
  go_test provider -C cmd/terraform-provider-lotuscloud ./...
  go_test iac -parallel $((2 * $(nproc))) -skip "$(long_tests tests/iac)" ./tests/iac
}

# together FIRST SECOND: runs two functions at the same time. A pipeline keeps both in the
# foreground; background jobs would ignore Ctrl-C.
together() { { "$1" >&3 | "$2"; } 3>&1; }

# long_tests PACKAGES [PART]: a pattern for -run or -skip that matches the tests which long-tests.txt
# lists for the packages that match a regular expression, in one part or in all.
long_tests() {
  awk -v packages="^($1)$" -v part="${2:-}" '!/^#/ && $2 ~ packages && (part == "" || $1 == part) {
    gsub("/", "$/^", $3); printf "%s^%s$", separator, $3; separator = "|"
  }' deploy/ci/long-tests.txt
}

# long_packages PART: the packages that have tests in a part.
long_packages() { awk -v part="$1" '$1 == part && !seen[$2]++ {print $2}' deploy/ci/long-tests.txt; }

# report: prints the slowest tests, the skips and the failures, in this order, and exits.
report() {
  local events=bin/test-events.json failed name
  cat "$results"/*.json >"$events"
  printf '\n=== Slowest\n'
  "$gotestsum" tool slowest --num 10 --jsonfile "$events" | sed 's|^github.com/lotuscloud/hcp/||'
  "$gotestsum" --format none --raw-command -- cat "$events"
  failed=$(find "$results" -name '*.failed' -printf '%f\n' | sed 's/\.failed$//' | sort | xargs)
  if [ -n "$failed" ]; then
    for name in $failed; do [ ! -e "$results/$name.log" ] || cat "$results/$name.log" >&2; done # errors of go test itself
    die "tests failed in: $failed" "run one again with: go test -run NAME ./path/to/package; $events has the full output"
  fi
  say "all tests passed in $((SECONDS / 60)) min $((SECONDS % 60)) s"
}
