#!/usr/bin/env bash
# record.sh COMMIT: builds the release at COMMIT and records its compatibility baseline in
# tests/compat/testdata. It needs the git history, PostgreSQL and pg_dump.
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "$0")/../../deploy/ci/lib.sh"
[ $# = 1 ] || die "usage: tests/compat/record.sh COMMIT"
need_go
commit=$(git rev-parse --verify "$1^{commit}")
target=$PWD/tests/compat/testdata/${commit:0:7}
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
HCPTEST_BIN=$work/bin HCP_REQUIRE_POSTGRES=1 go test -count 1 ./tests/compat "${flags[@]}"
if [ ! -d "$work/source/domain/hcp" ]; then
  # apidiff reports a moved type despite its alias, so a release with the domain at the root is recorded after the same move.
  mkdir -p "$work/source/domain/hcp"
  mv "$work"/source/*.go "$work/source/domain/hcp"
  find "$work/source" -name '*.go' -exec sed -i 's#"github.com/lotuscloud/hcp"#"github.com/lotuscloud/hcp/domain/hcp"#' {} +
fi
go test -C tests/compat/api -count 1 . "${flags[@]}"
mkdir -p "${target%/*}"
mv "$work/baseline" "$target"
say "recorded $target"
