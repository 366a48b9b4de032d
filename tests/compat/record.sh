#!/usr/bin/env bash
# record.sh COMMIT: builds the release at COMMIT and records its compatibility baseline in
# tests/compat/testdata. It needs the git history, PostgreSQL, pg_dump, restic, qemu-img and OpenTofu.
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "$0")/../../deploy/ci/lib.sh"
[ $# = 1 ] || die "usage: tests/compat/record.sh COMMIT"
need_go
commit=$(git rev-parse --verify "$1^{commit}")
target=$PWD/tests/compat/testdata/${commit:0:8}
[ ! -e "$target" ] || die "the baseline $target exists" "delete it first to record it again"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/source" "$work/baseline"
git archive "$commit" | tar -x -C "$work/source"
# The linker variable lets the tests set the clock of hcpd; see internal/clock.
go build -C "$work/source" -buildvcs=false -o "$work/bin/" \
  -ldflags "-X main.version=$commit -X github.com/lotuscloud/hcp/internal/clock.wrongBy=CLOCK_ERROR" ./cmd/hcpd ./cmd/hcpctl
ln "$work/bin/hcpd" "$work/bin/hcpd-clock"

flags=(-record-from "$work/source" -record-to "$work/baseline")
export HCPTEST_BIN=$work/bin HCP_REQUIRE_POSTGRES=1 HCP_REQUIRE_TOOLS=1
# Each step reads what the one before it wrote: the routes, and then the names of the Terraform resources.
go test -C tests/compat/api -count 1 . "${flags[@]}"
go test -count 1 -skip TestProgramsReportTheirModuleVersion ./tests/compat "${flags[@]}"
go test -count 1 -run TestTerraformStatesOfReleasesHaveAnEmptyPlan ./tests/iac "${flags[@]}"
mkdir -p "${target%/*}"
mv "$work/baseline" "$target"
say "recorded $target"
