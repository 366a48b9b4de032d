"""Tells whether the fields of a task describe an existing resource of a registered kind, before it is deleted."""

from __future__ import annotations

import unicodedata

from .api import Client, id_in
from .errors import HcpError, Json
from .lookup import find_kind, read_path
from .named import Candidates


def selects(client: Client, path: str, field: Json, current: Json, wanted: object) -> bool:
    """Reports whether a value fits the resource at path. A mere setting always does, because it may have drifted."""
    stored = current.get(field["name"])
    if (stored or None) == (wanted or None):  # Responses omit empty values.
        return True
    if field.get("names"):
        stored_id = current.get(field.get("id_field", field["name"]), "")
        candidates = Candidates(client, client.project_path(), field["names"])
        return bool(stored_id) and candidates.resolve(str(wanted), stored_id) == stored_id
    if field.get("ref"):
        return _has_references(client, field, _as_list(stored), _as_list(wanted))
    return not field.get("immutable") or _is_same_when_normalized(client, path, field["name"], stored, wanted)


def _as_list(value: object) -> list[str]:
    return [str(item) for item in (value if isinstance(value, list) else [value]) if item]


def _has_references(client: Client, field: Json, stored: list[str], wanted: list[str]) -> bool:
    """Looks up the stored IDs instead of the task's names, because an earlier task may have deleted such a VM."""
    if field["ref"] == "vm":
        path, query = client.project_path() + "/vms", {"deleted": "true"}
    else:
        path, query = read_path(client, find_kind(client, field["ref"])), {}
    known = set(stored)
    if not all(ref in known or id_in(ref) in known for ref in wanted):
        known.update(found["name"] for ref in stored for found in client.search(path, ref, **query))
    # PARENT/NAME is compared by its name, and an LRN by its ID.
    return bool(wanted) and all(unicodedata.normalize("NFC", ref).rpartition("/")[2] in known for ref in wanted)


def _is_same_when_normalized(client: Client, path: str, name: str, stored: object, wanted: object) -> bool:
    """Only the server knows how it normalizes a value, such as a domain or a public key."""
    try:
        response = client.request("PATCH", path, {name: wanted}, {"dry_run": "true"}, {"If-Match": "*"})
    except HcpError as error:
        if error.reason == "immutable" or error.code == "INVALID_REQUEST":
            return False
        raise
    preview = response["resource"] if "job_id" in response else response
    return bool((preview.get(name) or None) == (stored or None))
