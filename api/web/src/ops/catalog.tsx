import type { ReactNode } from "react";
import type { Named, Schemas, Values } from "@/api/types";
import { OperationButton } from "@/forms/buttons";
import { flags } from "@/forms/command";
import { textOf } from "@/forms/draft";
import { nameField, type Field, type Operation } from "@/forms/operation";
import { checkUnchanged } from "@/forms/update";
import { References } from "@/kinds/reference";
import { useWorkspace, type Workspace } from "@/session/workspace";
import { gib, heading, mib, sentence } from "@/ui/format";
import { WholeList } from "@/ui/list";
import { Page } from "@/ui/page";
import { Status } from "@/ui/status";
import type { Column } from "@/ui/table";
import { Time } from "@/ui/text";
import { create, Name, remove } from "./operations";
import { importResult } from "./results";

const nameColumn: Column<Named> = ["Name", (item): ReactNode => <Name item={item} />];

/** Changes whether tenants can use an image or a flavor. */
function offer(
  { api, can, scope }: Workspace,
  noun: string,
  item: Named,
  verb: string,
  isOffered: boolean,
  body: Values,
): Operation {
  const effects: Partial<Record<string, string>> = {
    activate: "New VMs can use it.",
    deprecate: "It is marked as outdated, but new VMs can still use it.",
    retire: "New VMs cannot use it. Existing VMs are not affected.",
  };
  return {
    label: heading(verb),
    title: `${heading(verb)} ${noun} ${item.name}`,
    isAllowed: isOffered && can(`ops.${noun}.write`),
    about: <p>{effects[verb]}</p>,
    async call() {
      const path = `${api}/${noun}s/${item.id}`;
      await checkUnchanged(scope, path, item, body);
      return { method: "PATCH", path, body };
    },
    command: () => [noun, verb, item.id],
  };
}

function copiesOf({ copies, fault }: Schemas["OpsImage"]): string {
  const pending = copies
    .filter((copy) => copy.state !== "ready")
    .map((copy) => `${copy.cluster_name}: ${copy.fault?.message ?? copy.state}`);
  return fault ? sentence(fault.message) : pending.join("; ");
}

export function ImagesPage(): ReactNode {
  const workspace = useWorkspace();
  const fields: Field[] = [
    { name: "version", type: "string", required: true },
    {
      name: "url",
      type: "string",
      required: true,
      label: "URL",
      doc: "HCP downloads the image. To upload a file, use hcpctl image import",
    },
    { name: "checksum", type: "string", required: true, doc: "The SHA-256 or SHA-512 checksum of the file" },
    { name: "firmware", type: "string", enum: ["bios", "uefi"] },
    { name: "os", type: "string", enum: ["linux", "windows"], label: "Operating system" },
  ];
  const importImage = create(workspace, "image", fields, {
    label: "Import image",
    result: importResult,
    follow: (image: Named) => `${workspace.api}/images/${image.id}`,
    command: ({ url, ...values }) => [
      "image",
      "import",
      textOf(url) || "URL",
      ...flags([nameField, ...fields], values),
    ],
  });
  return (
    <Page title="Images" actions={<OperationButton operation={importImage} isPrimary />}>
      <WholeList<Schemas["OpsImage"]>
        path={`${workspace.api}/images`}
        noun="images"
        columns={[
          nameColumn,
          ["State", (image): ReactNode => <Status state={image.state} />],
          ["Version", (image): ReactNode => image.version],
          ["Firmware", (image): ReactNode => image.firmware.toUpperCase()],
          ["Zones", (image): ReactNode => image.zones.join(", ")],
          ["Created", (image): ReactNode => <Time at={image.created_at} />],
          ["Note", copiesOf, "rare"],
        ]}
        operations={(image) => [
          offer(workspace, "image", image, "activate", ["deprecated", "retired"].includes(image.state), {
            state: "active",
          }),
          offer(workspace, "image", image, "deprecate", image.state === "active", { state: "deprecated" }),
          offer(workspace, "image", image, "retire", ["active", "deprecated"].includes(image.state), {
            state: "retired",
          }),
          remove(workspace, "image", image, `This removes version ${image.version} and the file that HCP keeps of it.`),
        ]}
        searchable
      />
    </Page>
  );
}

export function FlavorsPage(): ReactNode {
  const workspace = useWorkspace();
  const size = (name: string, label: string): Field => ({ name, label, type: "integer", required: true });
  const fields = [size("vcpus", "vCPUs"), size("memory_mib", "Memory (MiB)"), size("disk_gib", "Disk (GiB)")];
  return (
    <Page title="Flavors" actions={<OperationButton operation={create(workspace, "flavor", fields)} isPrimary />}>
      <WholeList<Schemas["Flavor"]>
        path={`${workspace.api}/flavors`}
        noun="flavors"
        columns={[
          nameColumn,
          ["State", (flavor): ReactNode => <Status state={flavor.retired ? "retired" : "active"} />],
          ["vCPUs", (flavor): ReactNode => flavor.vcpus],
          ["Memory", (flavor): ReactNode => mib(flavor.memory_mib)],
          ["Disk", (flavor): ReactNode => gib(flavor.disk_gib)],
          ["GPUs", (flavor): ReactNode => flavor.gpus, "rare"],
        ]}
        operations={(flavor) => [
          offer(workspace, "flavor", flavor, flavor.retired ? "activate" : "retire", true, {
            retired: !flavor.retired,
          }),
          remove(workspace, "flavor", flavor, "New VMs can no longer use it."),
        ]}
        searchable
      />
    </Page>
  );
}

export function ZonesPage(): ReactNode {
  const workspace = useWorkspace();
  const path = `${workspace.api}/zones`;
  const fields: Field[] = [
    { name: "region", type: "string", required: true },
    { name: "clusters", type: "strings", flag: "cluster", choices: { path: `${workspace.api}/clusters` } },
  ];
  const createZone = create(workspace, "zone", fields, {
    call: ({ clusters = [], ...values }) => ({
      method: "POST",
      path,
      body: { ...values, members: (clusters as string[]).map((cluster) => ({ cluster })) },
    }),
  });
  return (
    <Page
      title="Zones"
      summary="Tenants choose a zone, and HCP places their VMs on its clusters."
      actions={<OperationButton operation={createZone} isPrimary />}
    >
      <WholeList<Schemas["OpsZone"]>
        path={path}
        noun="zones"
        columns={[
          nameColumn,
          ["Region", (zone): ReactNode => zone.region],
          [
            "Clusters",
            (zone): ReactNode => (
              <References kind="cluster" ids={[...new Set(zone.members.map((member) => member.cluster))]} />
            ),
          ],
          ["Created", (zone): ReactNode => <Time at={zone.created_at} />],
        ]}
        operations={(zone) => [remove(workspace, "zone", zone, "Its clusters stay registered.")]}
      />
    </Page>
  );
}
