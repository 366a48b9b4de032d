"""Reads a share's backing, and then answers each line with the claim. The share's key may not use RADOS locks."""

import json
import sys
from typing import Any

import rados


def connect(backing: dict[str, str]) -> Any:
    cluster = rados.Rados(rados_id=backing["user"], conf={
        "mon_host": backing["monitors"],
        "key": backing["key"],
        "keyring": "/dev/null",
        "log_file": "",
        "admin_socket": "",
        # The timeout of a write to a full pool and renewIdleEvery add up to less than stalledAfter.
        "rados_osd_op_timeout": "8",
    })
    cluster.connect()
    return cluster


def write(pool: Any, name: str, claim: dict[str, Any]) -> None:
    with rados.WriteOpCtx() as op:
        if claim["version"]:
            op.assert_version(claim["version"])
        else:
            op.new(rados.LIBRADOS_CREATE_EXCLUSIVE)
        op.write_full(json.dumps(claim).encode())
        try:
            pool.operate_write_op(op, name)
        except rados.Error:  # The other member was first, or the pool is full. The read shows it.
            pass


def read(pool: Any, name: str) -> Any:
    try:
        return json.loads(pool.read(name) or "{}") | {"version": pool.get_last_version()}
    except rados.ObjectNotFound:
        return {}


def main() -> None:
    name, backing = sys.argv[1], json.loads(input())
    cluster = connect(backing)
    pool = cluster.open_ioctx(backing["pool"])
    pool.set_namespace(backing["namespace"])
    for line in sys.stdin:
        if claim := json.loads(line):
            write(pool, name, claim)
        print(json.dumps(read(pool, name)), flush=True)


main()
