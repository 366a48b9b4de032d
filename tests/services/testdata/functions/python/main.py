"""The function of the long tests. It reports each message to the test before it succeeds."""

import json
import os
import pathlib
import socket
import subprocess
import time
from typing import Any


def report(event: dict[str, Any]) -> None:
    host, port = os.environ["COLLECTOR"].split(":")
    with socket.create_connection((host, int(port)), timeout=5) as collector:
        collector.sendall(json.dumps(event).encode())
        collector.shutdown(socket.SHUT_WR)
        collector.recv(1)


def connect(address: str) -> str:
    host, port = address.split(":")
    try:
        socket.create_connection((host, int(port)), timeout=2).close()
    except OSError:
        return "closed"
    return "open"


def count_zombies() -> int:
    """Leaves an orphan that ends at once."""
    subprocess.run(["python3", "-Sc", "import os; os.fork()"], check=True)
    time.sleep(0.5)
    return sum(") Z " in stat.read_text() for stat in pathlib.Path("/proc").glob("[0-9]*/stat"))


def handler(event: dict[str, Any]) -> Any:
    if event["trigger"] != "http":
        if event["body"] == "poison":
            raise ValueError("this message cannot be handled")
        time.sleep(float(os.environ.get("WORK_SECONDS", "0")))
        report(event)
        return None
    query = event["query"]
    if "connect" in query:
        return connect(query["connect"])
    if "allocate" in query:
        return len(b"x" * (int(query["allocate"]) << 20))
    if "fill" in query:
        os.posix_fallocate(os.open("/tmp/large", os.O_CREAT | os.O_WRONLY), 0, int(query["fill"]) << 20)
    if "orphan" in query:
        return count_zombies()
    if "exit" in query:
        os._exit(3)
    if "log" in query:
        print(query["log"])
    time.sleep(float(query.get("sleep", "0")))
    return f"{os.environ['HCP_REVISION']} {os.environ.get('GREETING')} {socket.gethostname()} {event['body']}"
