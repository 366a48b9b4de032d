from __future__ import annotations

from functools import cached_property

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.common.validation import (
    check_type_bool,
    check_type_dict,
    check_type_float,
    check_type_int,
    check_type_list,
)

from ..module_utils.api import OPS_PATH, id_in
from ..module_utils.errors import HcpError, Json, immutable, invalid
from ..module_utils.identity import selects
from ..module_utils.lookup import find_kind, holds_name, name_scope, split_name, string_map, within
from ..module_utils.named import Candidates
from ..module_utils.reconciler import METADATA_SPEC, WAIT_SPEC, Reconciler, Step, given

DOCUMENTATION = """
module: resource
short_description: Manage a resource of any kind, such as an SSH key or a subscription
description:
  - The module reads the kinds and their fields from the server (C(GET /v1/kinds)), so it also manages kinds that are
    newer than the collection. An operator-scope kind needs an operator's token, and no project.
  - An omitted option or field leaves the resource's value alone. The task fails if an immutable field differs.
  - An existing backup or volume snapshot is never taken again, even if its source is gone or the name of the source
    means another one by now.
  - A resource whose creation failed is deleted and created again, and a failed update is repeated.
author: LotusCloud
extends_documentation_fragment: [lotuscloud.hcp.hcp, lotuscloud.hcp.hcp.wait, lotuscloud.hcp.hcp.metadata]
options:
  kind:
    description: The kind, such as C(ssh-key) or C(subscription).
    type: str
    required: true
  name:
    description:
      - The resource's name. An existing resource can also be given by ID or LRN.
      - The name of some kinds is unique only within a parent, as that of a rule is in its security group. Give the
        parent in I(fields), or as C(PARENT/NAME). The task then touches no resource of another parent. Without a
        parent, it fails if several resources have the name.
    type: str
    required: true
  state:
    description:
      - Whether the resource exists.
      - C(absent) fails if the resource lacks one of I(labels), or if one of I(fields) differs that is immutable or
        refers to another resource.
    type: str
    choices: [present, absent]
    default: present
  fields:
    description:
      - The kind's own fields. A list, map or object replaces the stored one, and an empty value resets an optional
        field.
      - A field that refers to another resource takes its name, ID or LRN.
      - The values appear in results, diffs and logs. A field that the kind marks as secret belongs in I(secrets).
    type: dict
  secrets:
    description: The kind's secret fields, such as a password. Ansible does not log their values.
    type: dict
  update_secrets:
    description:
      - With C(on_create), only a new resource gets I(secrets). The module warns if a stored value differs, which may
        have been rotated on purpose.
      - With C(on_change), it sets those that differ. With C(always), every run sets them and reports a change.
    type: str
    choices: [on_change, on_create, always]
    default: on_create
"""

EXAMPLES = """
- name: Store an SSH key
  lotuscloud.hcp.resource:
    kind: ssh-key
    name: laptop
    fields:
      public_key: "{{ lookup('file', '~/.ssh/id_ed25519.pub') }}"

- name: Send failed jobs to a webhook
  lotuscloud.hcp.resource:
    kind: subscription
    name: failures
    fields:
      target: https://hooks.example.org/hcp
      event_types: [job.failed]

- name: Create a storage key, whose secret is in key.resource.secret_access_key after the first run only
  lotuscloud.hcp.resource:
    kind: storage-key
    name: uploader
  register: key
  no_log: true

- name: Allow HTTPS to the VMs of a security group
  lotuscloud.hcp.resource:
    kind: security-group-rule
    name: web-https
    fields: {security_group: web, protocol: tcp, ports: 443, cidr: 0.0.0.0/0}
"""

RETURN = """
resource:
  description:
    - The resource as the API returns it, or null. In check mode, it is the resource before the change.
    - It has a generated secret, such as C(secret_access_key), only in the run that generates it, even if the job then
      fails. Set C(no_log) on such a task.
  returned: success
  type: dict
actions:
  description: The operations that the module performed, or would perform in check mode, in order.
  returned: success
  type: list
  elements: str
job_ids:
  description: The IDs of the jobs that the module started.
  returned: success
  type: list
  elements: str
"""

ARGUMENT_SPEC = {
    **WAIT_SPEC,
    **METADATA_SPEC,
    "kind": {"type": "str", "required": True},
    "name": {"type": "str", "required": True},
    "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
    "fields": {"type": "dict"},
    "secrets": {"type": "dict", "no_log": True},
    "update_secrets": {"type": "str", "choices": ["on_change", "on_create", "always"], "default": "on_create"},
}


def convert_object(name: str, field: Json, value: object) -> Json:
    known, values = {nested["name"]: nested for nested in field["fields"]}, given(check_type_dict(value))
    if unknown := sorted(values.keys() - known.keys()):
        raise invalid(f"fields.{name} has no field {unknown[0]}", "use " + ", ".join(known))
    return {key: convert(f"{name}.{key}", known[key], item) for key, item in values.items()}


def choice(field: Json, text: str) -> str:
    """Returns a fixed choice in the server's case, and any other text as it is."""
    return next((str(word) for word in field.get("enum", ()) if word.lower() == text.lower()), text)


def convert(name: str, field: Json, value: object) -> object:
    """Gives a value its field's JSON type. Templates turn numbers and booleans into strings."""
    option, field_type = "fields." + name, field["type"]
    if value == "" and field_type in ("strings", "objects"):  # check_type_list would make it a list with one item.
        return []
    try:
        if field_type == "object":
            return convert_object(name, field, value)
        if field_type == "objects":
            return [convert_object(name, field, item) for item in check_type_list(value)]
        if field_type == "integer":
            return check_type_int(value)
        if field_type == "number":
            return check_type_float(value)
        if field_type == "boolean":
            return check_type_bool(value)
        if field_type == "strings":
            items = string_map(option, dict(enumerate(check_type_list(value))))
            return [choice(field, item) for item in items.values()]
        if field.get("comma_list") and isinstance(value, list) and value:
            return ",".join(string_map(option, dict(enumerate(value))).values())
        if field_type == "map":
            return string_map(option, check_type_dict(value))
    except (TypeError, ValueError):
        raise invalid(f"{option} must be of the type {field_type}") from None
    return choice(field, string_map("fields", {name: value})[name]) if field_type == "string" else value


class Resource(Reconciler):
    result_key = "resource"
    validates_fields_first = True

    def __init__(self, module: AnsibleModule) -> None:
        super().__init__(module)
        self.path = f"{self.project}/{self.kind['plural']}"
        self.writable = {field["name"]: field for field in self.kind["fields"] if not field.get("read_only")}
        self.references = tuple(name for name, field in self.writable.items()
                                if field.get("ref") or field.get("names"))
        self.fields = given(self.options["fields"] or {})
        self.scope = name_scope(self.kind)
        parent, self.name = split_name(self.kind, self.options["name"])
        if parent and self.scope and self.fields.setdefault(self.scope["name"], parent) != parent:
            raise invalid(f"name begins with {parent}, but fields.{self.scope['name']} differs", "omit one of them")
        self.namesakes: list[Json] = []  # Those of other parents that the author of the task may have meant.
        self.secrets = self.read_secrets()
        self.generated: Json = {}  # The secrets that only the response to a change has.
        self.check_names()
        self.fields = {name: convert(name, self.writable[name], value) for name, value in self.fields.items()}

    @cached_property
    def kind(self) -> Json:
        return find_kind(self.client, self.options["kind"])

    def scope_path(self) -> str:
        return OPS_PATH if self.kind.get("ops_scope") else super().scope_path()

    def read_secrets(self) -> dict[str, str]:
        """No error shows a value, because Ansible does not mask the keys of a map. YAML may have respelled a number."""
        secrets = given(self.options["secrets"] or {})
        for name, value in secrets.items():
            allowed = (str,) if self.writable.get(name, {}).get("write_only") else (str, int)
            if isinstance(value, bool) or not isinstance(value, allowed):
                raise invalid(f"secrets.{name} must be a string", "put the value in quotes, or use the filter string")
        return string_map("secrets", secrets)

    def check_names(self) -> None:
        secret = [name for name, field in self.writable.items() if field.get("secret")]
        if misplaced := [name for name in secret if name in self.fields]:
            self.module.no_log_values.update(str(self.fields[name]) for name in misplaced)
            raise invalid(f"{misplaced[0]} is a secret, and Ansible logs the option fields",
                          "move it to secrets, and change it if the log of the host is not safe")
        for name in self.fields:
            if name not in self.writable:
                raise invalid(f"the kind {self.kind['name']} has no writable field {name}",
                              "use " + ", ".join(self.writable))
        for name, value in self.secrets.items():
            if name not in secret:
                raise invalid(f"the kind {self.kind['name']} has no secret field {name}",
                              "use " + ", ".join(secret) if secret else "omit secrets")
            if not value:
                raise invalid(f"secrets.{name} is empty", "set a value, or omit it")

    def note_response(self, response: Json) -> None:
        resource = response["resource"] if "job_id" in response else response
        self.generated.update({field["name"]: resource[field["name"]] for field in self.kind["fields"]
                               if field.get("once") and resource.get(field["name"])})

    def progress(self) -> Json:
        return {**super().progress(), "resource": self.generated} if self.generated else super().progress()

    def reconcile(self) -> Json:
        result = super().reconcile()
        return {**result, "resource": {**(result["resource"] or {}), **self.generated}} if self.generated else result

    def find(self) -> Json | None:
        found = self.client.search(self.path, self.name)
        if self.scope and not id_in(self.name):
            found = self.in_scope(self.scope, found)
        found.sort(key=lambda resource: bool(resource["state"] == "deleting"))
        return found[0] if found else None

    def in_scope(self, scope: Json, found: list[Json]) -> list[Json]:
        """Returns those of the resources with the name that the task can mean."""
        if scope["name"] in self.fields:
            own = within(self.client, scope, str(self.fields[scope["name"]]), found)
            self.namesakes = found if not own and self.name == self.options["name"] else []
            return own
        if len(found) > 1:
            candidates = ", ".join(f"{resource[scope['name']]}/{self.name}" for resource in found)
            raise HcpError("CONFLICT", "ambiguous", f"more than one {self.kind['noun']} has this name: {candidates}",
                           f"set fields.{scope['name']}, or use PARENT/NAME")
        return found

    def summary(self, current: Json) -> Json:
        return given({name: current.get(name) for name in ("name", "description", "labels", *self.writable)})

    def create(self) -> list[Step]:
        if self.namesakes:
            ids = ", ".join(resource["id"] for resource in self.namesakes)
            self.module.warn(f"The name {self.name} is also in use under another parent ({ids}), which stays as it is. "
                             "To move a resource, delete the old one. The name PARENT/NAME avoids this warning.")
        body = given({"name": self.name, **self.metadata(None), **self.fields})
        if (label := self.kind.get("reserved_label")) in body.get("labels", {}):
            raise invalid(f"the label {label} is for what HCP creates and deletes by itself",
                          "remove the label or the task")
        for name, ref in self.fields.items():
            if ref and self.writable[name].get("names"):
                body[name] = self.candidates(name).disambiguate(ref)
        return [Step("create", "POST", self.path, {**body, **self.secrets}, body, references=self.references)]

    def update(self, current: Json) -> list[Step]:
        path, failed = f"{self.path}/{current['id']}", ""
        if current["state"] == "deleting":
            return self.create()
        if current["state"] == "error" and not current.get("activity"):
            failed = current.get("last_job", {}).get("kind", "unknown").rpartition(".")[2]
            if failed != "delete" and 0 < current.get("observed_generation", 0) < current.get("generation", 0):
                failed = "update"  # Repairs and other verbs can follow it.
        is_outdated = current.get("last_job", {}).get("error", {}).get("reason") == "database_restored"
        if failed == "create" and not is_outdated:  # The result of an outdated create may be complete and in use.
            return [Step("delete", "DELETE", path, resolves=("name_taken",)), *self.create()]
        if failed not in ("", "update"):
            raise HcpError("CONFLICT", "in_error", f"the {self.kind['noun']} is in the error state",
                           f"see hcpctl {self.kind['name']} explain {current['id']}")
        fields = self.by_identity(current)
        steps = self.patch(path, current, {**self.metadata(current), **fields}, self.references)
        if self.secrets and self.are_secrets_due(path):
            steps = steps or [Step("update", "PATCH", path, headers={"If-Match": "*"})]
            steps[0].body = {**(steps[0].body or {}), **self.secrets}
        if failed and not steps:
            return [Step("update", "PATCH", path, {"name": current["name"]}, headers={"If-Match": "*"})]
        return steps

    def are_secrets_due(self, path: str) -> bool:
        policy = self.options["update_secrets"]
        if policy == "always":
            return True
        return self.compare(path, {"secrets": self.secrets}, list(self.secrets), may_update=policy == "on_change")

    def candidates(self, name: str) -> Candidates:
        return Candidates(self.client, self.project, self.writable[name]["names"])

    def by_identity(self, current: Json) -> Json:
        """Returns the fields to compare. Where a name means another resource now, current gets the old ID instead."""
        fields = dict(self.fields)
        for name, ref in self.fields.items():
            field = self.writable[name]
            stored = current.get(field.get("id_field", name))
            if name in self.kind.get("copy_of", ()):
                del fields[name]
                if ref and stored and self.source_id(name, stored) != stored:
                    self.module.warn(f"The {self.kind['noun']} is kept, although {name} does not refer to its source "
                                     "any more. To take a new one, choose another name.")
            elif ref and stored and field.get("names") and (candidates := self.candidates(name)).are_known:
                is_unclaimed = ref == current.get(name) and not id_in(ref) and not candidates.named(ref)
                if is_unclaimed or candidates.resolve(ref, stored) == stored:
                    del fields[name]
                elif field.get("immutable"):
                    raise immutable(name, stored, ref)
                else:
                    current[name], fields[name] = stored, candidates.disambiguate(ref)
        return fields

    def source_id(self, name: str, stored: str) -> str:
        """Returns the ID that the source of a backup or snapshot means now."""
        ref = self.fields[name]
        if self.writable[name].get("names"):
            return self.candidates(name).resolve(ref, stored)
        vms = self.client.search(self.project + "/vms", ref)
        return next((str(vm["id"]) for vm in vms if holds_name(vm)), "")

    def check_identity(self, current: Json) -> None:
        for name, wanted in self.fields.items():
            if not selects(self.client, f"{self.path}/{current['id']}", self.writable[name], current, wanted):
                raise immutable(name, current.get(name) or "none", wanted)

    def delete(self, current: Json) -> list[Step]:
        if current["state"] == "deleting":
            return []
        return [Step("delete", "DELETE", f"{self.path}/{current['id']}")]


if __name__ == "__main__":
    Resource.run(ARGUMENT_SPEC)
