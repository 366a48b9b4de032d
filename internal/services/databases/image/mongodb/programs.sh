#!/usr/bin/env bash
# Adds the mongod that the operator supplies, because HCP cannot distribute it, and the libraries that come with that.
set -euo pipefail

if [ ! -f "${HCP_MONGOD:-}" ]; then
  echo "error: the mongodb image needs a mongod 8.0 that you supply under its license; set HCP_MONGOD to that file" >&2
  exit 1
fi
mongod=$(realpath "$HCP_MONGOD")
prefix=${mongod%/*/*}

# libraries prints those that it loads from its own installation. The image has the system's.
libraries() {
  case $prefix in "" | /usr) return ;; esac
  ldd "$mongod" | awk -v prefix="$prefix/" 'index($3, prefix) == 1 {print $3}' | sort
}

mapfile -t bundled < <(libraries)
case $1 in
  key) sha256sum "$mongod" "${bundled[@]}" | sed -E 's|^(\w+)  .*/(.*)|mongodb/\2\tsha256:\1|' ;;
  install)
    install -D "$mongod" "$2/opt/mongodb/bin/mongod"
    for library in "${bundled[@]}"; do install -D -m 644 -t "$2/opt/mongodb/lib" "$library"; done
    ;;
esac
