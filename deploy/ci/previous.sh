#!/usr/bin/env bash
# previous.sh [FILE [COMMIT]]: builds hcpd of the release before this one, the commit in
# deploy/ci/previous, or of another, from the git history into FILE (bin/hcpd-previous), unless it
# is there. Ends with 3 when the history does not hold that commit.
# Builds are cached outside the checkout, by commit and Go version.
out=$(realpath -m "${1:-$(dirname "$0")/../../bin/hcpd-previous}")
. "$(dirname "$0")/lib.sh"
commit=${2:-$(sed 's/#.*//; /^$/d' deploy/ci/previous)}
[ "$("$out" version 2>/dev/null)" != "hcpd $commit" ] || exit 0
need_go

# publish FROM TO copies and then renames, so that a concurrent run never sees a partial file.
publish() { install -D "$1" "$2.$$" && mv "$2.$$" "$2"; }

cached=${XDG_CACHE_HOME:-$HOME/.cache}/hcp/previous/$commit-$(go env GOVERSION GOOS GOARCH | paste -sd-)/hcpd
# Only a full hash is a safe cache key, because a branch or a tag can move.
if [[ ! $commit =~ ^[0-9a-f]{40}$ || ! -x $cached ]]; then
  git cat-file -e "$commit^{commit}" 2>/dev/null ||
    { (die "hcpd of the release before cannot be built: the git history here does not hold commit $commit" "git fetch --unshallow, in a clone of the repository") || exit 3; }
  source=$(mktemp -d)
  trap 'rm -rf "$source"' EXIT
  git archive "$commit" | tar -x -C "$source"
  (cd "$source" && go build -buildvcs=false -ldflags "-X main.version=$commit" -o hcpd ./cmd/hcpd)
  publish "$source/hcpd" "$cached"
fi
publish "$cached" "$out"
