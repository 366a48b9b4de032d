"""Finds VMs, kinds and their resources for the modules and the inventory."""

from __future__ import annotations

import ipaddress
import unicodedata
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from .api import OPS_PATH, Client, id_in, refers_to
from .connection import reject_empty
from .errors import HcpError, Json, invalid

SELECTOR_SPEC: Json = {"labels": {"type": "dict"}, "filter": {"type": "str"}}


def string_map(option: str, values: Mapping[Any, Any]) -> dict[str, str]:
    """Converts integers to strings. YAML has lost the spelling of other types, such as 1.10 or yes."""
    for key, value in values.items():
        if isinstance(value, bool) or not isinstance(value, (str, int)):
            raise invalid(f"{option}.{key} must be a string, got {value}", "put the value in quotes")
    return {str(key): str(value) for key, value in values.items()}


def select(client: Client, path: str, options: Mapping[str, Any]) -> list[Json]:
    """Returns the resources that match the options name, labels and filter, oldest first."""
    reject_empty(options, "name", *SELECTOR_SPEC)
    labels = string_map("labels", options["labels"] or {})
    name = options.get("name")
    items = client.items(path, name=None if id_in(name or "") else name, filter=options["filter"],
                         label=[f"{key}={value}" for key, value in labels.items()], page_size=1000)
    return [item for item in reversed(items) if not name or refers_to(name, item)]


def find_kind(client: Client, name: str) -> Json:
    def is_named(kind: Json) -> bool:
        return name.replace("_", "-") in (kind["name"], kind["plural"], kind["type"])

    kinds = client.items("/v1/kinds")
    if not any(map(is_named, kinds)):
        with suppress(HcpError):  # An older server does not know the parameter.
            kinds += [kind for kind in client.items("/v1/kinds", all="true") if kind.get("ops_scope")]
    if found := next(filter(is_named, kinds), None):
        return found
    raise invalid(f"the server has no kind {name!r}", "use one of " + ", ".join(kind["name"] for kind in kinds))


def read_path(client: Client, kind: Json) -> str:
    """Returns the collection of a kind. A tenant reads an operator-scope kind in its project."""
    is_operator = kind.get("ops_scope") and client.get("/v1/whoami")["scope"] == "ops"
    return f"{OPS_PATH if is_operator else client.project_path()}/{kind['plural']}"


def name_scope(kind: Json) -> Json | None:
    """Returns the field within whose target the kind's names are unique, if there is one."""
    return next((field for field in kind["fields"] if field.get("scopes_name")), None)


def split_name(kind: Json, reference: str) -> tuple[str, str]:
    """Splits PARENT/NAME. The parent of any other reference is empty."""
    if not name_scope(kind) or reference.startswith("lrn:") or "/" not in reference:
        return "", reference
    parent, _, name = reference.partition("/")
    if not parent or not name:
        raise invalid(f"the name {reference} has an empty part", "use NAME or PARENT/NAME")
    return parent, name


def within(client: Client, scope: Json, parent: str, resources: list[Json]) -> list[Json]:
    """Returns those of the resources whose field scope refers to parent, which is a name, an ID or an LRN."""
    ids = [id_in(parent)]
    if resources and not id_in(parent):
        path = read_path(client, find_kind(client, scope["ref"]))
        ids = [found["id"] for found in client.search(path, unicodedata.normalize("NFC", parent))]
    return [resource for resource in resources if resource[scope["name"]] in ids]


def holds_name(vm: Json) -> bool:
    """A VM gives up its name as soon as its delete is accepted."""
    return vm["lifecycle"] not in ("deleting", "deleted", "binned") and vm.get("activity") != "vm.delete"


def nics_of(vm: Json) -> list[Json]:
    return vm.get("nics") or [
        {"network": name, "mac": vm.get("mac_addresses", {}).get(name), "state": "attached",
         "address": vm.get("fixed_addresses", {}).get(name)}
        for name in vm.get("networks", [])
    ]


def with_ip_address(vm: Json) -> Json:
    """Adds ip_address, the address that hcpctl vm ssh would use, or None.

    The guest controls the reported addresses, so those that could point at the controller or its link are ignored.
    """
    reported = []
    for address in vm["addresses"]:
        try:
            ip = ipaddress.ip_address(address["ip"])
        except ValueError:
            continue
        ip = getattr(ip, "ipv4_mapped", None) or ip
        is_local = ip.is_loopback or ip.is_link_local or ip.is_multicast or ip.is_unspecified
        if not is_local and "%" not in address["ip"] and str(ip) != "255.255.255.255":
            reported.append(str(ip))
    static = [nic.get("address") if nic["state"] == "attached" else None for nic in nics_of(vm)]
    ipv4_first = sorted(reported, key=lambda ip: ":" in ip)
    candidates = static[:1] + [ip for ip in static if ip in reported] + ipv4_first + static
    return {**vm, "ip_address": next(filter(None, candidates), None)}


def find_independent_volume(client: Client, project: str, reference: str) -> Json | None:
    """A volume that belongs to a VM is not found, even if it has the name."""
    reference = unicodedata.normalize("NFC", reference)
    volumes = client.items(project + "/volumes", page_size=1000)
    return next((volume for volume in volumes if volume.get("independent") and refers_to(reference, volume)), None)
