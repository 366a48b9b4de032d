"""Runs a module: reads the resource, plans the requests, validates them, and sends them unless in check mode."""

from __future__ import annotations

import random
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace

from ansible.module_utils.basic import AnsibleModule, _load_params

from .api import OPS_PATH, Client
from .connection import CONNECTION_SPEC, Connection, reject_empty
from .errors import Difference, HcpError, Json, invalid, not_selected
from .lookup import string_map

WAIT_SPEC: Json = {"wait": {"type": "bool", "default": True}, "wait_timeout": {"type": "int", "default": 600}}
METADATA_SPEC: Json = {
    "description": {"type": "str"},
    "labels": {"type": "dict"},
    "purge_labels": {"type": "bool", "default": True},
}
RACES = ("name_taken", "already_in_state", "job_running", "nic_exists")
MAX_PLANS = 5


@dataclass
class Step:
    """One request that changes a resource."""

    action: str
    method: str
    path: str
    body: Json | None = None
    changes: Json = field(default_factory=dict)  # The new values, for the diff.
    query: Json = field(default_factory=dict)
    headers: dict[str, str] = field(default_factory=dict)
    resolves: tuple[str, ...] = ()  # The error reasons that dry runs of later steps get until this step has run.
    references: tuple[str, ...] = ()  # The fields of the body that name something that an earlier task can create.
    can_dry_run: bool = True
    is_cleanup: bool = False  # The step restores the state that an earlier one changed, so it also runs after an error.


def check_raw_options(*selectors: str) -> None:
    """Checks the task's own values, because Ansible reads null as an omitted option and converts a map to a string."""
    raw = _load_params()
    for name in (*CONNECTION_SPEC, *selectors):
        if name in raw and raw[name] is None:
            raise invalid(f"{name} is empty", "set a value, or omit the option")
    if isinstance(raw.get("user_data"), (dict, list)):
        raise invalid("user_data must be a string, got a map or list",
                      "use a YAML block (|) that starts with #cloud-config")


def run_info(spec: Json, read: Callable[[Client, Json], Json]) -> None:
    module = AnsibleModule({**CONNECTION_SPEC, **spec}, supports_check_mode=True)
    try:
        check_raw_options(*spec)
        module.exit_json(changed=False, **read(Client(Connection(module.params)), module.params))
    except HcpError as error:
        module.fail_json(msg=str(error), error=error.as_result())


class Reconciler(ABC):
    """A module implements find, summary, create, update and delete. Only find and dry runs may send requests."""

    result_key: str
    validates_fields_first = False  # The server reports a missing reference only if the other fields are valid.

    def __init__(self, module: AnsibleModule) -> None:
        self.module = module
        self.options: Json = module.params
        reject_empty(self.options, "name", "vm")
        self.client = Client(Connection(self.options), module.warn)
        self.project = self.scope_path()
        self.should_wait = self.options.get("wait", True)
        self.deadline = time.monotonic() + self.options.get("wait_timeout", 0)
        self.actions: list[str] = []
        self.job_ids: list[str] = []
        self.diff: Json = {}

    def scope_path(self) -> str:
        """Returns the path below which the resource and its jobs are."""
        return self.client.project_path()

    @abstractmethod
    def find(self) -> Json | None:
        """Returns the resource, or None if it is known not to exist."""

    @abstractmethod
    def summary(self, current: Json) -> Json:
        """Returns the values that a diff shows."""

    @abstractmethod
    def create(self) -> list[Step]:
        ...

    @abstractmethod
    def update(self, current: Json) -> list[Step]:
        ...

    @abstractmethod
    def delete(self, current: Json) -> list[Step]:
        ...

    def check_identity(self, current: Json) -> None:
        """Raises a Difference if an option that tells the resource from a namesake has another value."""

    def check_selectors(self, current: Json) -> None:
        """Refuses to delete a resource that has the name, but is not the one that the task describes."""
        for key, wanted in string_map("labels", self.options.get("labels") or {}).items():
            if (actual := (current.get("labels") or {}).get(key)) != wanted:
                raise not_selected(f"labels.{key}", "unset" if actual is None else repr(actual), repr(wanted))
        try:
            self.check_identity(current)
        except Difference as difference:
            raise not_selected(difference.option, difference.old, difference.new) from None

    def unsettled(self, current: Json | None) -> str:
        """Says what has to end before a plan can be trusted, or returns ""."""
        return f"the job {current['activity']} is still active" if current and current.get("activity") else ""

    def finish(self, current: Json | None) -> Json | None:
        """Returns the module's result after a real run that waits."""
        return current

    def note_response(self, response: Json) -> None:
        """Receives the response to each change, which may have something that no later read returns."""

    @classmethod
    def run(cls, spec: Json) -> None:
        module = AnsibleModule({**CONNECTION_SPEC, **spec}, supports_check_mode=True)
        self = None
        try:
            check_raw_options()
            self = cls(module)
            result = self.reconcile()
        except HcpError as error:
            module.fail_json(msg=str(error), error=error.as_result(), **(self.progress() if self else {}))
        module.exit_json(**result)

    def progress(self) -> Json:
        return {"changed": bool(self.actions), "actions": self.actions, "job_ids": self.job_ids}

    def plan(self, current: Json | None) -> list[Step]:
        if self.options["state"] == "absent":
            steps = self.delete(current) if current else []
            if current and steps:
                self.check_selectors(current)
            return steps
        return self.update(current) if current else self.create()

    def reconcile(self) -> Json:
        for attempt in range(1, MAX_PLANS + 1):
            try:
                current = self.find()
                if self.unsettled(current) and (self.should_wait or self.plan(current)):
                    current = self.poll(self.unsettled)
                steps = self.plan(current)
                self.record_diff(current, steps)
                self.apply(steps)
                break
            except HcpError as error:
                if not self.is_race(error) or attempt == MAX_PLANS:
                    raise
                time.sleep(random.uniform(0, 0.1 * attempt))
        if not self.module.check_mode:
            current = self.find() if self.actions else current
            current = self.finish(current) if self.should_wait else current
        result = {**self.progress(), self.result_key: current}
        return {**result, "diff": self.diff} if self.actions and self.module._diff else result

    def is_race(self, error: HcpError) -> bool:
        """Reports whether another client changed the resource after it was read."""
        if error.ids.get("job_id") in self.job_ids:
            return False
        if error.reason == "not_found":
            return bool(self.options["state"] == "absent")
        return error.reason in RACES or error.code == "PRECONDITION_FAILED"

    def record_diff(self, current: Json | None, steps: list[Step]) -> None:
        after = self.summary(current) if current else {}
        if not self.actions:
            self.diff["before"] = dict(after)
        for step in steps:
            after.update(step.changes)
        self.diff["after"] = {} if self.options["state"] == "absent" else after

    def apply(self, steps: list[Step]) -> None:
        # Validating first keeps a request that will be refused from leaving half of a change behind.
        if self.module.check_mode or len(steps) > 1:
            resolved: set[str] = set()
            for step in steps:
                self.validate(step, resolved)
                resolved.update(step.resolves)
        if self.module.check_mode:
            self.actions = [step.action for step in steps]
            return
        for i, step in enumerate(steps):
            try:
                job = self.send(step)
                if job and (self.should_wait or step is not steps[-1]):
                    self.wait_for_job(job)
            except HcpError:
                for later in steps[i + 1:]:
                    if later.is_cleanup and self.job_ids:
                        with suppress(HcpError):  # The first error is the one to report.
                            self.send(later)
                raise

    def send(self, step: Step) -> Json | None:
        response = self.client.request(step.method, step.path, step.body, step.query, step.headers)
        self.actions.append(step.action)
        self.note_response(response)
        job: Json | None = response["job"] if "job_id" in response else None
        if job:
            self.job_ids.append(job["id"])
        return job

    def dry_run(self, step: Step) -> Json:
        return self.client.request(step.method, step.path, step.body, {**step.query, "dry_run": "true"}, step.headers)

    def validate(self, step: Step, resolved: set[str]) -> None:
        """Raises the error that the step would get after the steps before it."""
        omitted: set[str] = set()
        while step.can_dry_run:
            try:
                body = step.body and {name: value for name, value in step.body.items() if name not in omitted}
                self.dry_run(replace(step, body=body))
                return
            except HcpError as error:
                fields = {f["pointer"].strip("/").split("/")[0] for f in error.fields}
                if error.reason in resolved or fields and fields <= omitted:
                    return
                if self.module.check_mode and error.reason == "in_use" and step.method == "DELETE":
                    self.module.warn(f"{error.message}; check mode assumes that an earlier task ends this use")
                    return
                if not self.is_pending(step, error):
                    raise
                self.assume_created(f"{' or '.join(sorted(fields))} names something that does not exist")
                if self.validates_fields_first:
                    return
                omitted |= fields

    def is_pending(self, step: Step, error: HcpError) -> bool:
        """Reports whether check mode got the error only because an earlier task has not created something."""
        return bool(self.module.check_mode and error.fields) and all(
            f["pointer"].strip("/").split("/")[0] in step.references
            and (f["reason"] == "not_found" or "has no stored SSH key" in f["detail"])
            for f in error.fields)

    def assume_created(self, missing: str) -> None:
        self.module.warn(f"{missing}; check mode assumes that an earlier task creates it")

    def patch(self, path: str, current: Json, wanted: Json, references: tuple[str, ...] = ()) -> list[Step]:
        """Plans an update of the wanted values that differ once the server has normalized them."""
        def differs(name: str, value: object) -> bool:
            return (current.get(name) or None) != (value or None)  # Responses omit empty values.

        body = {name: value for name, value in wanted.items() if value is not None and differs(name, value)}
        if not body:
            return []
        step = Step("update", "PATCH", path, body, body, headers={"If-Match": "*"}, references=references)
        try:
            response = self.dry_run(step)
            preview = response["resource"] if "job_id" in response else response
            step.changes = {name: preview.get(name) for name in body if differs(name, preview.get(name))}
        except HcpError as error:
            if not self.is_pending(step, error):
                raise
        step.body = {name: body[name] for name in step.changes}
        step.headers = {"If-Match": f'"{current["generation"]}"'}
        return [step] if step.body else []

    def compare(self, path: str, body: Json, names: list[str], *, may_update: bool = False) -> bool:
        """Has the server compare values that it never returns, and reports whether an update should send them."""
        try:
            fields = self.client.request("POST", path + "/compare", body)["fields"]
        except HcpError as error:
            if error.code != "FORBIDDEN" and error.reason != "no_route":
                raise
            reason = "the server is too old for that" if error.reason == "no_route" else error.message
            fields = [{"name": name, "result": "unknown", "reason": reason} for name in names]
        for compared in fields:
            if compared["result"] == "updatable" and not may_update:
                compared.update(result="fixed", reason="to replace it, set update_secrets to on_change")
            if compared["result"] == "fixed":
                self.module.warn(f"{compared['name']} differs, and is not applied: {compared['reason']}")
            elif compared["result"] == "unknown":
                self.module.warn(f"{compared['name']} was not compared, so a change of it is not applied: "
                                 f"{compared['reason']}")
        return any(compared["result"] == "updatable" for compared in fields)

    def metadata(self, current: Json | None) -> Json:
        """Returns the wanted description and labels. None leaves a value alone."""
        labels = self.options["labels"]
        if labels is not None:
            kept = current["labels"] if current and not self.options["purge_labels"] else {}
            labels = {**kept, **string_map("labels", labels)}
        return {"description": self.options["description"], "labels": labels}

    def poll(self, obstacle: Callable[[Json | None], str]) -> Json | None:
        """Reads the resource until obstacle returns ""."""
        pause = 0.1
        while why := obstacle(current := self.find()):
            remaining = self.deadline - time.monotonic()
            if remaining <= 0:
                raise self.timeout(why)
            time.sleep(min(pause, remaining))
            pause = min(2 * pause, 3)
        return current

    def wait_for_job(self, job: Json) -> None:
        path = f"{self.project}/jobs/{job['id']}"
        ids = {"job_id": job["id"], "trace_id": job["trace_id"]}
        while job["state"] not in ("succeeded", "failed", "cancelled", "needs_attention"):
            remaining = self.deadline - time.monotonic()
            if remaining <= 0:
                why = f"the job {job['kind']} is {job['state']} and continues on the server"
                with suppress(HcpError):  # The explanation is optional.
                    why += ": " + self.client.get(path + "/explain")["summary"]
                raise self.timeout(why, **ids)
            try:
                if self.project == OPS_PATH:  # Operators have no route that waits.
                    time.sleep(min(remaining, 0.25))
                    job = self.client.get(path)
                else:
                    job = self.client.get(path + "/wait", timeout=f"{min(remaining, 30):.3f}s")
            except HcpError as error:  # The job outlives a restart of the server.
                if not error.is_transient():
                    error.ids["job_id"] = job["id"]
                    raise
                time.sleep(min(remaining, 1))
        for warning in job.get("warnings", []):
            self.module.warn(warning)
        if job["state"] != "succeeded":
            fault = job.get("error") or {"code": "CANCELLED" if job["state"] == "cancelled" else "INTERNAL"}
            message = f"the job {job['kind']} did not succeed: {fault.get('message', job['state'])}"
            raise HcpError(fault["code"], fault.get("reason", job["state"]), message, fault.get("hint", ""), **ids)

    def timeout(self, why: str, **ids: str) -> HcpError:
        return HcpError("TIMEOUT", "wait_timeout", f"gave up after {self.options['wait_timeout']} seconds: {why}",
                        "run the task again to continue waiting, or raise wait_timeout", **ids)


def given(values: Json) -> Json:
    return {name: value for name, value in values.items() if value is not None}
