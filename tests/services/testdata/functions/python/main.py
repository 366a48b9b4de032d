"""The function of the long tests. It reports each message to the test before it succeeds."""

import json
import os
import socket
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
    if "exit" in query:
        os._exit(3)
    if "log" in query:
        print(query["log"])
    time.sleep(float(query.get("sleep", "0")))
    return f"{os.environ['HCP_REVISION']} {os.environ.get('GREETING')} {socket.gethostname()} {event['body']}"
