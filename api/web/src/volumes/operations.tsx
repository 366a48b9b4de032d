import type { Accepted, VM, Volume } from "@/api/types";
import { flags, named, switchFlag } from "@/forms/command";
import { textOf } from "@/forms/draft";
import { descriptionField, labelsField, nameField, pick, type Field, type Operation } from "@/forms/operation";
import { checkUnchanged, patchCall } from "@/forms/update";
import { leave } from "@/kinds/operations";
import { Dependents } from "@/kinds/related";
import type { Workspace } from "@/session/workspace";
import { gib } from "@/ui/format";

function volumeFields(workspace: Workspace, changes: Record<string, Partial<Field>>): Field[] {
  const described = workspace.kinds.find((kind) => kind.name === "volume")?.fields ?? [];
  return pick([nameField, descriptionField, labelsField, ...described], changes);
}

const protection = { flag: switchFlag("protect") };

export function createVolume(workspace: Workspace, near?: VM): Operation {
  const advanced = { advanced: true };
  const fields = volumeFields(workspace, {
    name: {},
    size_gib: {},
    near_vm: { suggests: ["vm"] },
    zone: { choices: { path: `${workspace.api}/zones` }, doc: "By default, that of the VM or the source" },
    storage_class: { doc: "By default, the zone's usual storage" },
    from_volume: { ...advanced, suggests: ["volume"] },
    from_snapshot: { ...advanced, suggests: ["volume-snapshot"] },
    from_backup: { ...advanced, suggests: ["backup"] },
    backup_disk: advanced,
    description: advanced,
    labels: advanced,
    deletion_protection: { ...advanced, ...protection },
  });
  return {
    label: "Create volume",
    title: "Create volume",
    isAllowed: workspace.can("vm.create_volume"),
    fields,
    initial: { near_vm: near?.id },
    call: (body) => ({
      method: "POST",
      path: `${workspace.api}/volumes`,
      body: body.from_backup ? { ...body, restore_labels: true } : body,
    }),
    command: (values) => ["volume", "create", ...named(fields, values)],
    next: (accepted: Accepted) => `${workspace.home}/volumes/${accepted.resource_id}`,
  };
}

export function volumeOperations(workspace: Workspace, volume: Volume): Operation[] {
  const { id, name, vm, independent } = volume;
  const path = `${workspace.api}/volumes/${id}`;
  // The names of the volumes that belong to VMs need not be unique.
  const can = (verb: string): boolean => workspace.can(`vm.${verb}_volume`, id);
  const editable = volumeFields(workspace, { name: {}, description: {}, labels: {}, deletion_protection: protection });
  const size = volumeFields(workspace, { size_gib: { required: true, doc: "A volume cannot shrink" } });
  const isAttached = volume.state === "attached" || (independent === true && vm !== "");
  return [
    {
      label: "Attach",
      title: `Attach volume ${name}`,
      isAllowed: can("attach") && !isAttached,
      fields: [{ name: "vm", type: "string", required: true, ref: "vm" }],
      initial: { vm },
      call: (body) => ({ method: "POST", path: `${path}/attach`, body }),
      command: (values) => ["volume", "attach", textOf(values.vm) || "VM", id],
    },
    {
      label: "Detach",
      title: `Detach volume ${name}`,
      isAllowed: can("detach") && isAttached,
      about: (
        <p>The VM {volume.vm_name} loses access to the volume, which keeps its data. Unmount it in the guest first.</p>
      ),
      call: async () => {
        // The request detaches the volume from whichever VM has it.
        await checkUnchanged(workspace.scope, path, volume, { vm });
        return { method: "POST", path: `${path}/detach` };
      },
      command: () => ["volume", "detach", id],
    },
    {
      label: "Grow",
      title: `Grow volume ${name}`,
      isAllowed: can("grow"),
      fields: size,
      initial: volume,
      isUpdate: true,
      async call(body) {
        await checkUnchanged(workspace.scope, path, volume, body);
        return { method: "POST", path: `${path}/grow`, body };
      },
      command: (values) => ["volume", "grow", id, ...flags(size, values)],
    },
    {
      label: "Edit",
      title: `Edit volume ${name}`,
      isAllowed: can("create") && independent === true,
      fields: editable,
      initial: volume,
      isUpdate: true,
      call: (patch) => patchCall(workspace.scope, path, volume, patch),
      command: (patch) => ["volume", "update", id, ...flags(editable, patch)],
    },
    {
      label: "Delete",
      title: `Delete volume ${name}`,
      isAllowed: can("delete"),
      isDanger: true,
      confirmName: name,
      about: (
        <>
          <p>
            The volume <strong>{name}</strong> of {gib(volume.size_gib)}
            {volume.vm_name && `, which the VM ${volume.vm_name} has,`} is deleted with all its data. This cannot be
            undone.
          </p>
          <Dependents id={id} />
        </>
      ),
      call: () => ({ method: "DELETE", path }),
      command: () => ["volume", "delete", id],
      next: () => leave(workspace, "volumes", volume),
    },
  ];
}
