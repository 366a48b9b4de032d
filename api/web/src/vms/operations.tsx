import type { ReactNode } from "react";
import type { Accepted, Values, VM } from "@/api/types";
import { flags, named } from "@/forms/command";
import { pick, type Field, type Operation } from "@/forms/operation";
import { checkUnchanged, patchCall } from "@/forms/update";
import { leave } from "@/kinds/operations";
import { Affected } from "@/kinds/related";
import type { Workspace } from "@/session/workspace";
import { count, dateTime, gib, heading } from "@/ui/format";
import { vmFields } from "./create";

/** An operation that is a POST to the VM's path and a command of "hcpctl vm". */
function verb(workspace: Workspace, vm: VM, name: string, more: Partial<Operation> = {}): Operation {
  const fields = more.fields ?? [];
  return {
    label: heading(name),
    title: `${heading(name)} VM ${vm.name}`,
    isAllowed: workspace.can(`vm.${name}`, vm.id),
    isDisabled: vm.lifecycle !== "active",
    call: (body) => ({
      method: "POST",
      path: `${workspace.api}/vms/${vm.id}/${name}`,
      body: fields.length > 0 ? body : undefined,
    }),
    command: (values) => ["vm", name, vm.id, ...flags(fields, values)],
    ...more,
  };
}

/** Returns the power operations that the VM's state allows. */
export function powerOperations(workspace: Workspace, vm: VM): Operation[] {
  const power = (name: string, states: string[], about: string, more?: Partial<Operation>): Operation[] =>
    [...states, "unknown"].includes(vm.state) ? [verb(workspace, vm, name, { about: <p>{about}</p>, ...more })] : [];
  const force: Field = {
    name: "force",
    type: "boolean",
    doc: "Cut the power at once. The guest can lose unsaved data",
  };
  return [
    ...power("start", ["stopped", "stopping"], "The VM boots."),
    ...power("resume", ["paused", "suspended"], "The VM continues where it was."),
    ...power("stop", ["running", "starting", "restarting", "paused", "suspended"], "The guest is asked to shut down.", {
      fields: [force],
      call: (values) => ({
        method: "POST",
        path: `${workspace.api}/vms/${vm.id}/stop`,
        body: values.force ? { mode: "force" } : {},
      }),
    }),
    ...power("reboot", ["running"], "The guest restarts."),
    ...power("pause", ["running"], "The VM is frozen, and keeps its memory on the host."),
    ...power("suspend", ["running"], "The VM's memory is saved to disk, and the VM stops running."),
  ];
}

export function vmOperations(workspace: Workspace, vm: VM): Operation[] {
  if (vm.lifecycle === "deleted") return [];
  if (vm.lifecycle === "binned") {
    const about = <p>The VM leaves the recycle bin, and stays stopped.</p>;
    return [verb(workspace, vm, "restore", { about, isDisabled: false }), remove(workspace, vm)];
  }
  return [
    ...powerOperations(workspace, vm),
    edit(workspace, vm),
    resize(workspace, vm),
    clone(workspace, vm),
    verb(workspace, vm, "rebuild", {
      isAllowed: workspace.can("vm.rebuild"),
      isDanger: true,
      about: (
        <>
          <p>
            The VM is shut down. Its boot disk of {gib(vm.flavor.disk_gib)} is erased, and so is its TPM if it has one.
            The recycle bin does not keep them.
          </p>
          <p>It keeps its volumes and static addresses. Its user data runs again, and could format those volumes.</p>
        </>
      ),
      fields: vmFields(workspace, { image: { required: false, doc: `By default, ${vm.image.name}` } }),
    }),
    remove(workspace, vm),
  ];
}

function edit(workspace: Workspace, vm: VM): Operation {
  const fields = vmFields(workspace, {
    name: {},
    description: {},
    labels: {},
    expires_at: {},
    deletion_protection: {},
    auto_restart: {},
  });
  return verb(workspace, vm, "update", {
    label: "Edit",
    title: `Edit VM ${vm.name}`,
    isDisabled: false,
    fields,
    initial: vm,
    isUpdate: true,
    call: (patch) => patchCall(workspace.scope, `${workspace.api}/vms/${vm.id}`, vm, patch),
  });
}

function resize(workspace: Workspace, vm: VM): Operation {
  const path = `${workspace.api}/vms/${vm.id}`;
  const disk = { flag: "disk-gib", required: true, doc: "It applies instead of the flavor’s size, and can only grow" };
  const fields = vmFields(workspace, { flavor: {}, disk_gib: disk });
  const valuesOf = ({ flavor }: VM): Values => ({ flavor: flavor.name, disk_gib: flavor.disk_gib });
  // Without disk_gib, the API would give the disk the size of the new flavor.
  const withDisk = (patch: Values): Values => ({ ...patch, disk_gib: patch.disk_gib ?? vm.flavor.disk_gib });
  return verb(workspace, vm, "resize", {
    about: <p>Depending on the hypervisor, a running VM is restarted or must be stopped first.</p>,
    fields,
    initial: valuesOf(vm),
    isUpdate: true,
    async call(patch) {
      const body = withDisk(patch);
      await checkUnchanged(workspace.scope, path, vm, body, valuesOf);
      return { method: "POST", path: `${path}/resize`, body };
    },
    command: (patch) => ["vm", "resize", vm.id, ...flags(fields, withDisk(patch))],
  });
}

function clone(workspace: Workspace, vm: VM): Operation {
  const fields = pick(vmFields(workspace, { name: {}, power: {} }), {
    name: { label: "Name of the clone" },
    power: {},
  });
  return verb(workspace, vm, "clone", {
    isAllowed: workspace.can("vm.clone"),
    about: <p>The clone is a new VM with copies of this one’s disks.</p>,
    fields,
    command: (values) => ["vm", "clone", vm.id, ...named(fields, values)],
    next: (accepted: Accepted) => `${workspace.home}/vms/${accepted.resource_id}`,
  });
}

function ownData(vm: VM): (string | false)[] {
  const snapshots = vm.snapshots.map((snapshot) => snapshot.name);
  return [
    `the boot disk of ${gib(vm.flavor.disk_gib)}`,
    snapshots.length > 0 && `${count(snapshots.length, "snapshot")}: ${snapshots.join(", ")}`,
  ];
}

function remove(workspace: Workspace, vm: VM): Operation {
  const now = vm.lifecycle === "binned";
  const own = vm.volumes?.filter((volume) => !volume.independent).map((volume) => volume.name) ?? [];
  const fields: Field[] =
    own.length > 0 && workspace.can("vm.delete")
      ? [{ name: "delete_volumes", type: "boolean", label: `Also delete its volumes (${own.join(", ")})` }]
      : [];
  return verb(workspace, vm, "delete", {
    isDanger: true,
    isDisabled: vm.lifecycle === "deleting",
    fields,
    call: async (values) => {
      const path = `${workspace.api}/vms/${vm.id}`;
      // A VM that someone has restored meanwhile must not bypass the recycle bin.
      if (now) await checkUnchanged(workspace.scope, path, vm, { lifecycle: vm.lifecycle });
      return {
        method: "DELETE",
        path,
        query: { now: now || undefined, volumes: values.delete_volumes ? "delete" : undefined },
      };
    },
    command: (values) => ["vm", "delete", vm.id, ...(now ? ["--now"] : []), ...flags(fields, values)],
    preview: ({ resource }: Accepted<VM>, values) => <Deletion vm={resource} values={values} />,
    effects: ({ resource }: Accepted<VM>) => [
      resource.name,
      resource.binned_until === undefined,
      ownData(resource),
      resource.volumes?.map((volume) => [volume.id, volume.independent]),
    ],
    next: () => leave(workspace, "vms", vm),
  });
}

/** Shows the VM of the dry run, which is current even if the page is not. */
function Deletion({ vm, values }: { vm: VM; values: Values }): ReactNode {
  const volumes = vm.volumes ?? [];
  const isLost = (volume: (typeof volumes)[number]): boolean => values.delete_volumes === true && !volume.independent;
  const names = (list: typeof volumes): string[] =>
    list.map((volume) => `volume ${volume.name} of ${gib(volume.size_gib)}`);
  const title = vm.binned_until
    ? `The VM ${vm.name} is stopped, and stays in the recycle bin until ${dateTime(vm.binned_until)}. Then these are deleted:`
    : `The VM ${vm.name} is deleted, which cannot be undone. These are deleted with it:`;
  return (
    <>
      <Affected title={title} items={[...ownData(vm), ...names(volumes.filter(isLost))]} />
      <Affected title="These are kept:" items={names(volumes.filter((volume) => !isLost(volume)))} />
      <p>Its backups are kept. The delete waits for one that is still running, and fails if that does.</p>
    </>
  );
}
