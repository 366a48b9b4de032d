"""Questions about a directory that the ceph command cannot answer. The caller appends the call of one."""

import atexit
import json
import signal
import sys
from typing import Any

import cephfs


def mount() -> Any:
    """Ignores the signals that stop hcpd, so that the session is always ended."""
    for number in signal.SIGTERM, signal.SIGINT, signal.SIGHUP:
        signal.signal(number, signal.SIG_IGN)
    file_system, directory, user = sys.argv[1:]
    fs = cephfs.LibCephFS(auth_id=user)
    atexit.register(fs.shutdown)
    fs.conf_set("client_permissions", "false")
    fs.mount(mount_root=directory.encode(), filesystem_name=file_system.encode())
    return fs


def print_is_empty() -> None:
    """The ceph command reports only a sum of sizes, which lags. readdir also returns None after an error."""
    fs = mount()
    root = fs.opendir(b"/")
    entries = [fs.readdir(root) for _ in (".", "..", "another")]
    fs.closedir(root)
    print(json.dumps(entries[-1] is None and fs.getxattr(b"/", "ceph.dir.entries") == b"0"))


def print_inode() -> None:
    print(mount().stat(b"/").st_ino)
