#!/usr/bin/env bash
# go.sh ARGUMENT...: runs the go command in the root of the repository with the flags of the make targets, so that
# it shares their compiled packages.
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "$0")/lib.sh"
need_go
exec go "$@"
