#!/bin/sh
# Creates the account of mongod, and checks that the supplied program runs in the image.
set -eu
useradd --system --user-group --no-create-home --shell /usr/sbin/nologin mongodb

mount -t sysfs -o ro sysfs /sys # Its allocator counts the CPUs.

# Members and archives of different major versions do not mix.
version=$(/opt/mongodb/bin/mongod --version | head -n 1)
case $version in
  "db version v8.0."*) ;;
  *) echo "HCP_MONGOD must be a mongod 8.0 that runs on Debian, and reports \"$version\"" >&2 && exit 1 ;;
esac
