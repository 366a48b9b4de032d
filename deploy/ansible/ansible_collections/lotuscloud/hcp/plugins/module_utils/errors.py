"""The collection's one error type, and its translation from HTTP responses."""

from __future__ import annotations

import json
from email.message import Message
from typing import Any

Json = dict[str, Any]


class HcpError(Exception):
    """An error with the fields of HCP's problem documents."""

    def __init__(self, code: str, reason: str, message: str, hint: str = "", **ids: str) -> None:
        super().__init__(message)
        self.code, self.reason, self.message, self.hint = code, reason, message, hint
        self.ids = {name: value for name, value in ids.items() if value}
        self.fields: list[Json] = []
        self.retry_after = 0

    def __str__(self) -> str:
        parts = [f"{self.code} ({self.reason}): {self.message}"]
        parts += [f"{f['pointer']}: {f['detail']}" for f in self.fields if f["detail"] not in self.message]
        if self.hint:
            parts.append(f"hint: {self.hint}")
        parts += [f"{name}: {value}" for name, value in self.ids.items() if name != "request_id"]
        return "; ".join(parts)

    def as_result(self) -> Json:
        return {"code": self.code, "reason": self.reason, "message": self.message, "hint": self.hint, **self.ids}

    def is_transient(self) -> bool:
        """Reports whether the same request may succeed if it is sent again."""
        if self.code == "CONFLICT":
            return self.reason == "superseded"
        return self.code in ("UNAVAILABLE", "RATE_LIMITED", "IDEMPOTENCY_IN_PROGRESS")


def invalid(message: str, hint: str = "") -> HcpError:
    return HcpError("INVALID_REQUEST", "invalid_option", message, hint)


class Difference(HcpError):
    """The resource has another value than the task, and cannot be given that of the task."""

    def __init__(self, option: str, old: object, new: object, hint: str) -> None:
        super().__init__("CONFLICT", "cannot_change", f"{option} cannot be changed from {old} to {new}", hint)
        self.option, self.old, self.new = option, old, new


def immutable(option: str, old: object, new: object, hint: str = "") -> HcpError:
    return Difference(option, old, new,
                      hint or "omit the option, set it to the current value, or delete the resource first")


def not_selected(option: str, actual: object, wanted: object) -> HcpError:
    return HcpError("CONFLICT", "selector_mismatch",
                    f"nothing was deleted, because the resource has {option} {actual}, and the task has {wanted}",
                    "check the server, the project and the name; to delete this resource, correct or omit the option")


def response_error(status: int, headers: Message, body: bytes) -> HcpError:
    try:
        problem = json.loads(body) if headers.get_content_type() == "application/problem+json" else {}
        error = HcpError(problem["code"], problem["reason"], problem["detail"], problem.get("hint", ""),
                         **{name: problem.get(name, "") for name in ("trace_id", "request_id", "job_id")})
        error.fields = problem.get("errors") or []
    except (ValueError, KeyError, TypeError):
        error = _gateway_error(status)
    wait = headers.get("Retry-After", "")
    if wait.isdecimal():
        error.retry_after = min(int(wait), 30)
    return error


def _gateway_error(status: int) -> HcpError:
    """Describes a response that is not from HCP by its status. The body is foreign text and is never shown."""
    code, hint = "INTERNAL", "check that the server URL points to HCP"
    if status in (502, 503, 504):
        code, hint = "UNAVAILABLE", "retry later; if the error persists, check hcpd and the gateway's error log"
    elif status == 429:
        code, hint = "RATE_LIMITED", "use fewer forks, or ask the gateway's operator to raise its rate limit"
    elif status in (401, 403):
        code, hint = "FORBIDDEN", "check that the gateway accepts HCP's tokens and forwards the Authorization header"
    elif 300 <= status < 400:
        code, hint = "INVALID_REQUEST", "redirects are not followed; use the final URL of the API as the server URL"
    return HcpError(code, "not_hcp", f"a gateway or another server returned HTTP {status}", hint)
