"""Copies a tree between CephFS and a pipe.

The arguments are read or write, the file system, the root, the user and a directory.
Each entry is a line of JSON, followed by the content of a file. The line null ends the tree.
It calls libcephfs itself, because the Python bindings round times to seconds and need names in UTF-8.
"""

import base64
import ctypes
import json
import os
import signal
import stat
import sys
from collections.abc import Iterator
from typing import Any

Entry = dict[str, Any]

CHUNK = 4 << 20  # the size of a RADOS object
HOLE = 64 << 10
NO_FOLLOW, BASIC_STATS = 0x100, 0x7FF
SET_MODE, SET_OWNER, SET_TIMES = 1, 2 | 4, 8 | 16
TYPES = {
    stat.S_IFDIR: "directory",
    stat.S_IFREG: "file",
    stat.S_IFLNK: "symlink",
    stat.S_IFIFO: "fifo",
    stat.S_IFCHR: "char_device",
    stat.S_IFBLK: "block_device",
}


class Statx(ctypes.Structure):
    """It is struct ceph_statx."""

    _fields_ = (
        *((name, ctypes.c_uint32) for name in ("mask", "blksize", "nlink", "uid", "gid")),
        ("mode", ctypes.c_uint16),
        *((name, ctypes.c_uint64) for name in ("ino", "size", "blocks", "dev", "rdev")),
        *((name, ctypes.c_int64 * 2) for name in ("atime", "ctime", "mtime", "btime")),
        ("version", ctypes.c_uint64),
    )


class Dirent(ctypes.Structure):
    _fields_ = (("head", ctypes.c_uint8 * 19), ("name", ctypes.c_char * 261))


lib = ctypes.CDLL("libcephfs.so.2")
handle = ctypes.c_void_p()
buffer = ctypes.create_string_buffer(CHUNK)


def call(name: str, *args: Any) -> int:
    """The error names no path, because operators read it."""
    result: int = getattr(lib, "ceph_" + name)(handle, *(ctypes.c_int64(a) if isinstance(a, int) else a for a in args))
    if result < 0:
        raise OSError(-result, f"{name}: {os.strerror(-result)}")
    return result


def fetch(name: str, *args: Any) -> bytes:
    return ctypes.string_at(buffer, call(name, *args, buffer, CHUNK))


def encode(data: bytes) -> str:
    return base64.b64encode(data).decode()


def names_in(path: bytes) -> Iterator[bytes]:
    directory, entry = ctypes.c_void_p(), Dirent()
    call("opendir", path, ctypes.byref(directory))
    while call("readdir_r", directory, ctypes.byref(entry)):
        if entry.name not in (b".", b".."):
            yield entry.name
    call("closedir", directory)


def describe(path: bytes, name: bytes, st: Statx) -> Entry:
    xattrs = [key for key in fetch("llistxattr", path).split(b"\0") if key]
    return {
        "path": encode(name),
        "type": TYPES[stat.S_IFMT(st.mode)],
        "link": encode(fetch("readlink", path) if stat.S_ISLNK(st.mode) else b""),
        "size": st.size if stat.S_ISREG(st.mode) else 0,
        "mode": stat.S_IMODE(st.mode),
        "uid": st.uid,
        "gid": st.gid,
        "major": os.major(st.rdev),
        "minor": os.minor(st.rdev),
        "mtime": list(st.mtime),
        "atime": list(st.atime),
        "xattrs": [[encode(key), encode(fetch("lgetxattr", path, key))] for key in xattrs],
    }


def send_content(path: bytes, size: int) -> None:
    fd, offset = call("open", path, os.O_RDONLY | os.O_NOFOLLOW, 0), 0
    while offset < size:
        n = call("read", fd, buffer, min(CHUNK, size - offset), offset)
        if n == 0:
            raise EOFError("a file is shorter than its size")
        sys.stdout.buffer.write(ctypes.string_at(buffer, n))
        offset += n
    call("close", fd)


def read_tree(root: bytes) -> None:
    first_names: dict[int, bytes] = {}
    pending = [b"."]
    while pending:
        name, st = pending.pop(), Statx()
        path = root if name == b"." else root + b"/" + name
        call("statx", path, ctypes.byref(st), BASIC_STATS, NO_FOLLOW)
        if stat.S_ISSOCK(st.mode):
            continue
        entry = describe(path, name, st)
        if stat.S_ISREG(st.mode) and st.nlink > 1 and first_names.setdefault(st.ino, name) != name:
            entry |= {"type": "hard_link", "link": encode(first_names[st.ino]), "size": 0, "xattrs": []}
        sys.stdout.buffer.write(json.dumps(entry).encode() + b"\n")
        if entry["size"]:
            send_content(path, entry["size"])
        if stat.S_ISDIR(st.mode):
            prefix = b"" if name == b"." else name + b"/"
            pending += sorted((prefix + child for child in names_in(path)), reverse=True)
    sys.stdout.buffer.write(b"null\n")
    sys.stdout.buffer.flush()


def without_holes(data: bytes) -> Iterator[tuple[int, bytes]]:
    """CephFS does not report holes, so every block of zeros becomes one."""
    start = 0
    for at in range(0, len(data), HOLE):
        block = data[at:at + HOLE]
        if block == bytes(len(block)):
            if start < at:
                yield start, data[start:at]
            start = at + HOLE
    if start < len(data):
        yield start, data[start:]


def receive_content(path: bytes, size: int) -> None:
    fd, end = call("open", path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_NOFOLLOW, 0o600), 0
    for offset in range(0, size, CHUNK):
        data = sys.stdin.buffer.read(min(CHUNK, size - offset))
        if len(data) < min(CHUNK, size - offset):
            raise EOFError("the input breaks off")
        for at, part in without_holes(data):
            if call("write", fd, part, len(part), offset + at) != len(part):
                raise OSError("a write was cut short")
            end = offset + at + len(part)
    if end < size:
        call("ftruncate", fd, size)
    call("close", fd)


def set_attributes(path: bytes, entry: Entry) -> None:
    """The owner comes first, because its change clears the setuid bit and the capabilities."""
    st = Statx(uid=entry["uid"], gid=entry["gid"], mode=entry["mode"])
    st.mtime, st.atime = tuple(entry["mtime"]), tuple(entry["atime"])
    call("setattrx", path, ctypes.byref(st), SET_OWNER, NO_FOLLOW)
    for pair in entry["xattrs"]:
        name, value = map(base64.b64decode, pair)
        call("lsetxattr", path, name, value, len(value), 0)
    call("setattrx", path, ctypes.byref(st), SET_TIMES | (0 if entry["type"] == "symlink" else SET_MODE), NO_FOLLOW)


def create(path: bytes, entry: Entry) -> None:
    link = base64.b64decode(entry["link"] or "")
    if entry["type"] == "hard_link":
        call("link", b"/" + link, path)
        return
    if entry["type"] == "file":
        receive_content(path, entry["size"])
    elif entry["type"] == "symlink":
        call("symlink", link, path)
    else:
        bits = next(bits for bits, name in TYPES.items() if name == entry["type"])
        call("mknod", path, bits | 0o600, os.makedev(entry["major"], entry["minor"]))
    set_attributes(path, entry)


def write_tree() -> None:
    """A directory gets its attributes last, so that its entries neither change its time nor inherit its ACL."""
    unfinished = [(b"/", json.loads(sys.stdin.buffer.readline()))]
    while entry := json.loads(sys.stdin.buffer.readline()):
        path = b"/" + base64.b64decode(entry["path"])
        while unfinished[-1][0] != os.path.dirname(path):
            set_attributes(*unfinished.pop())
        if entry["type"] == "directory":
            call("mkdir", path, 0o700)
            unfinished.append((path, entry))
        else:
            create(path, entry)
    while unfinished:
        set_attributes(*unfinished.pop())
    call("sync_fs")


def main() -> None:
    """Ignores the signals that stop hcpd, so that the session is always ended. A closed pipe ends the program."""
    for number in signal.SIGTERM, signal.SIGINT, signal.SIGHUP:
        signal.signal(number, signal.SIG_IGN)
    verb, file_system, root, user, directory = map(os.fsencode, sys.argv[1:])
    if lib.ceph_create(ctypes.byref(handle), user) < 0:
        raise OSError("libcephfs cannot be initialized")
    try:
        call("conf_parse_env", None)
        call("conf_set", b"client_permissions", b"false")
        call("conf_set", b"client_acl_type", b"posix_acl")
        call("conf_set", b"client_oc", b"false")  # The cache would discard writes on a full pool.
        call("select_filesystem", file_system)
        call("mount", root)
        if verb == b"read":
            read_tree(directory)
        else:
            write_tree()
    finally:
        lib.ceph_shutdown(handle)


main()
