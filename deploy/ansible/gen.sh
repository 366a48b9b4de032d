#!/usr/bin/env bash
# Part of make gen: writes docs/ansible from the documentation in the collection's plugins.
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "$0")/../ci/lib.sh"
apt_install python3-yaml
/usr/bin/python3 -B deploy/ansible/reference.py write docs/ansible
