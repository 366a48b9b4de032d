"""Plans the changes of a VM."""

from __future__ import annotations

import ipaddress

from ansible.module_utils.basic import AnsibleModule

from .api import escape, id_in, refers_to
from .connection import reject_empty
from .errors import HcpError, Json, immutable, invalid
from .lookup import holds_name, nics_of, string_map, with_ip_address
from .reconciler import Reconciler, Step, given

POWER_OF_STATE = {"running": "running", "restarted": "running", "stopped": "stopped"}
POWER_ERRORS = ("not_stopped", "wrong_power", "already_in_state")


class VM(Reconciler):
    result_key = "vm"

    def __init__(self, module: AnsibleModule) -> None:
        super().__init__(module)
        reject_empty(self.options, "image", "flavor", "zone", "placement_group", "networks", "expires_at")
        self.power = POWER_OF_STATE.get(self.options["state"])

    def find(self) -> Json | None:
        vms = self.client.search(self.project + "/vms", self.options["name"])
        found = [vm for vm in vms if holds_name(vm)]
        if self.options["state"] == "absent":
            found += [vm for vm in vms if vm["lifecycle"] == "deleting" or vm.get("activity") == "vm.delete"]
        return with_ip_address(found[0]) if found else None

    def unsettled(self, current: Json | None) -> str:
        if not current or self.options["state"] == "absent" and holds_name(current):
            return ""  # A delete cancels the VM's other jobs.
        if current["state"] == "unknown" and self.power == current["desired"]["power"]:
            return "the VM's power state is unknown, because its cluster or host is unreachable"
        why = super().unsettled(current)
        return f"{why} and waits because of {current['waiting']['code']}" if why and "waiting" in current else why

    def summary(self, current: Json) -> Json:
        return given({
            **{name: current.get(name) for name in (
                "name", "zone", "power", "description", "labels", "deletion_protection", "auto_restart", "expires_at",
                "placement_group", "reconcile", "security_groups")},
            "image": current["image"]["name"],
            "flavor": current["flavor"]["name"],
            "disk_gib": current["flavor"]["disk_gib"],
            "networks": [nic["network"] for nic in self.with_subnet_names(current) if nic.get("network")],
        })

    def settings(self, current: Json | None) -> Json:
        """Returns the wanted values of the fields that both a create and an update accept."""
        expiry = self.options["expires_at"]
        return {**self.metadata(current), "expires_at": "" if expiry == "never" else expiry,
                **{name: self.options[name] for name in ("deletion_protection", "auto_restart")}}

    def create(self) -> list[Step]:
        options = self.options
        if not options["image"] or not options["flavor"]:
            missing = f"the project has no VM {options['name']}"
            if self.module.check_mode and not options["image"]:
                self.assume_created(missing)
                return [Step("update", "PATCH", "", changes=given({"power": self.power}), can_dry_run=False)]
            raise HcpError("NOT_FOUND", "not_found", missing, "set image and flavor to create it")
        body = given({
            **{name: options[name] for name in (
                "name", "image", "flavor", "zone", "networks", "placement_group", "secure_boot", "tpm", "ssh_keys",
                "security_groups", "port_security")},
            **{name: options[name] and string_map(name, options[name]) for name in ("addresses", "place_labels")},
            **self.settings(None),
            "power": self.power or "running",
        })
        if options["disk_gib"] is not None and options["disk_gib"] > self.flavor()["disk_gib"]:
            body["disk_gib"] = options["disk_gib"]
        steps = [Step("create", "POST", self.project + "/vms", given({**body, "user_data": options["user_data"]}), body,
                      references=("placement_group", "ssh_keys", "networks", "security_groups"))]
        if options["reconcile_power"]:
            policy = {"reconcile": {"power": options["reconcile_power"]}}
            steps.append(Step("update", "PATCH", f"{self.project}/vms/{escape(options['name'])}", policy, policy,
                              headers={"If-Match": "*"}, can_dry_run=False))
        return steps

    def delete(self, current: Json) -> list[Step]:
        query = {"volumes": "delete" if self.options["delete_volumes"] else None,
                 "now": "true" if self.options["delete_permanently"] else None}
        return [Step("delete", "DELETE", self.path(current), query=query)] if holds_name(current) else []

    def update(self, current: Json) -> list[Step]:
        if current["lifecycle"] == "error" and not current.get("activity"):
            return self.recreate(current)
        self.check_immutable(current)
        if at_creation := {name: self.options[name] for name in ("ssh_keys", "user_data") if self.options[name]}:
            self.compare(self.path(current), at_creation, list(at_creation))
        policy = self.options["reconcile_power"]
        wanted = {**self.settings(current), "reconcile": policy and {"power": policy}}
        work = self.resize(current) + self.change_nics(current) + self.change_security_groups(current)
        return self.patch(self.path(current), current, wanted) + self.with_power(current, work)

    def recreate(self, current: Json) -> list[Step]:
        """Replaces a VM whose create failed. Such a VM never had a disk."""
        create_failed = any(condition["type"] == "create_failed" for condition in current["conditions"])
        if not (create_failed and self.options["image"] and self.options["flavor"]):
            raise HcpError("CONFLICT", "in_error", "the VM is in the error state",
                           f"see hcpctl vm explain {current['id']}")
        steps = self.patch(self.path(current), current, {"deletion_protection": False})
        for step in steps:
            step.resolves = ("deletion_protected",)
        return [*steps, Step("delete", "DELETE", self.path(current), resolves=("name_taken",)), *self.create()]

    def check_identity(self, current: Json) -> None:
        self.check_immutable(current)
        nics = self.with_subnet_names(current)
        for ref in self.options["networks"] or ():
            if not any(_is_on(nic, ref) for nic in nics):
                raise immutable("networks", ", ".join(nic.get("network") or "default" for nic in nics) or "none", ref)
        for ref, address in string_map("addresses", self.options["addresses"] or {}).items():
            actual = next((nic.get("address") for nic in nics if _is_on(nic, ref)), None)
            if not _is_address(address, actual):
                raise immutable(f"addresses.{ref}", actual or "none", address)

    def check_immutable(self, vm: Json) -> None:
        image, wanted = vm["image"], self.options["image"]
        if wanted and not refers_to(wanted, image) and wanted != f"{image['name']}@{image['version']}":
            raise immutable("image", f"{image['name']}@{image['version']}", wanted)
        for option, collection in (("zone", "zones"), ("placement_group", "placement-groups")):
            if wanted := self.options[option]:
                if id_in(wanted):
                    wanted = self.client.get(f"{self.project}/{collection}/{escape(wanted)}")["name"]
                if wanted != vm.get(option):
                    raise immutable(option, vm.get(option, "none"), wanted)
        for option, default in (("secure_boot", False), ("tpm", False), ("port_security", True)):
            if self.options[option] not in (None, vm.get(option, default)):
                raise immutable(option, vm.get(option, default), self.options[option])

    def resize(self, vm: Json) -> list[Step]:
        old = new = vm["flavor"]
        if self.options["flavor"] and not refers_to(self.options["flavor"], old):
            new = self.flavor()
        size = self.options["disk_gib"]
        # The flavor's disk is the minimum, so a smaller disk_gib is not a request to shrink below it.
        if size is not None and size < old["disk_gib"] and self.flavor(old["id"])["disk_gib"] < old["disk_gib"]:
            raise immutable("disk_gib", old["disk_gib"], size, "a disk cannot be shrunk; omit disk_gib or raise it")
        body = {"disk_gib": max(old["disk_gib"], new["disk_gib"], size or 0)}
        if new is not old:
            body["flavor"] = new["name"]
        if all({**new, **body}.get(name) == old.get(name) for name in ("vcpus", "memory_mib", "disk_gib", "gpus")):
            if new is not old:
                self.module.warn(f"The VM keeps the flavor {old['name']}, because {new['name']} would not resize it.")
            return []
        return [Step("resize", "POST", self.path(vm) + "/resize", body, body)]

    def change_nics(self, vm: Json) -> list[Step]:
        """Adds NICs before it removes any, because a VM must always have one."""
        nics = {nic["network"]: nic for nic in self.with_subnet_names(vm) if nic.get("network")}
        subnets: dict[str, str] = {nic["subnet"]: name for name, nic in nics.items() if nic.get("subnet")}

        def name_of(ref: str) -> str:
            return subnets.get(id_in(ref), ref)

        networks = list(dict.fromkeys(map(name_of, self.options["networks"] or nics)))
        addresses = {name_of(ref): ip for ref, ip in string_map("addresses", self.options["addresses"] or {}).items()}
        for network, address in addresses.items():
            if network not in networks:
                raise invalid(f"addresses.{network} is set, but the VM has no NIC there", "add it to networks")
            if network in nics and not _is_address(address, nics[network].get("address")):
                raise immutable(f"addresses.{network}", nics[network].get("address") or "DHCP", address,
                                "remove the network from networks in one task, and add it again in the next")
        for network in networks:
            if network in nics and nics[network]["state"] == "unknown" and self.options["networks"]:
                raise HcpError("CONFLICT", "nic_unknown", f"the NIC on {network} may not exist on the hypervisor",
                               "remove the network from networks in one task, and add it again in the next")
        path, added = self.path(vm) + "/nics", [name for name in networks if name not in nics]
        changes = {"networks": [name for name in nics if name in networks] + added}
        return [Step("add_nic", "POST", path, given({"network": name, "address": addresses.get(name)}), changes,
                     resolves=("last_nic",)) for name in added] + [
            Step("remove_nic", "DELETE", f"{path}/{escape(nic['mac'] or name)}", None, changes)
            for name, nic in nics.items() if name not in networks]

    def with_subnet_names(self, vm: Json) -> list[Json]:
        """Returns the NICs with the present names of their subnets. A NIC keeps the name from its creation."""
        nics = [dict(nic) for nic in nics_of(vm)]
        if not self.options["networks"] and not self.options["addresses"]:
            return nics
        networks = [nic.get("network") for nic in nics if not nic.get("subnet")]
        for nic in nics:
            try:
                found = self.client.search(self.project + "/subnets", nic["subnet"]) if nic.get("subnet") else []
            except HcpError as error:
                if error.code != "FORBIDDEN":
                    raise
                found = []  # The recorded name is all that this caller can know.
            for subnet in found:
                nic["network"] = subnet["id"] if subnet["name"] in networks else subnet["name"]
        return nics

    def change_security_groups(self, vm: Json) -> list[Step]:
        if self.options["security_groups"] is None:
            return []
        ids = [self.id_of("security-groups", ref) for ref in self.options["security_groups"]]
        if set(ids) == set(vm.get("security_groups", [])):
            return []
        body = {"security_groups": ids}
        return [Step("set_security_groups", "PUT", self.path(vm) + "/security-groups", body, body,
                     references=("security_groups",))]

    def id_of(self, collection: str, ref: str) -> str:
        """Returns the ID of a resource, or the reference itself if there is no such resource."""
        found = self.client.search(f"{self.project}/{collection}", ref)
        return str(found[0]["id"]) if found else ref

    def with_power(self, vm: Json, work: list[Step]) -> list[Step]:
        """Puts power operations around the work, with at most one stop."""
        def step(verb: str, power: str) -> Step:
            body = {"mode": "force" if self.options["force_stop"] else "graceful"} if verb == "stop" else None
            return Step(verb, "POST", f"{self.path(vm)}/{verb}", body, {"power": power}, resolves=POWER_ERRORS)

        power = vm["desired"]["power"] if vm.get("activity") or vm["power"] == "unknown" else vm["power"]
        is_paused = power in ("paused", "suspended")
        if self.power == "stopped":
            return work if power == "stopped" else [step("stop", "stopped"), *work]
        if power == "stopped":
            return [*work, step("start", "running")] if self.power else work
        if any(self.needs_stop(one) for one in work):
            if is_paused and not self.power:
                raise HcpError("CONFLICT", "wrong_power", f"the VM is {power}", "set state to running or stopped")
            start = step("start", "running")
            start.is_cleanup = True
            return [step("stop", "stopped"), *work, start]
        steps = [step("resume", "running"), *work] if is_paused and self.power else work
        return [*steps, step("reboot", "running")] if self.options["state"] == "restarted" else steps

    def needs_stop(self, step: Step) -> bool:
        """Asks the server, because what a running VM can change depends on its cluster and on how it was started."""
        try:
            self.dry_run(step)
        except HcpError as error:
            if error.reason != "not_stopped":
                return False  # The validation of the whole plan reports the error if it stands.
            if not self.options["allow_stop"] and self.options["state"] != "restarted":
                error.hint = "set allow_stop to true to stop the VM for the change and start it again"
                raise
            return True
        return False

    def finish(self, current: Json | None) -> Json | None:
        def without_address(vm: Json | None) -> str:
            if vm and vm["ip_address"]:
                return ""
            if not vm or vm["state"] in ("error", "stopped", "paused", "suspended"):
                state = vm["state"] if vm else "deleted"
                raise HcpError("CONFLICT", "wrong_power", f"the VM is {state} and will get no IP address")
            return "the VM has no IP address; check the DHCP server and the guest agent"

        if self.options["wait_for_ip"] and current and current["power"] in ("running", "unknown"):
            return self.poll(without_address) if without_address(current) else current
        return current

    def flavor(self, default: str = "") -> Json:
        return self.client.get(f"{self.project}/flavors/{escape(self.options['flavor'] or default)}")

    def path(self, vm: Json) -> str:
        return f"{self.project}/vms/{vm['id']}"


def _is_on(nic: Json, network: str) -> bool:
    return bool(nic.get("network") == network or nic.get("subnet") and nic["subnet"] == id_in(network))


def _is_address(wanted: str, actual: str | None) -> bool:
    try:
        return bool(actual) and (wanted == "auto" or ipaddress.ip_address(wanted) == ipaddress.ip_address(actual or ""))
    except ValueError:
        return False
