import type { ReactNode } from "react";
import { useParams } from "wouter";
import { useApi } from "@/api/queries";
import type { VM, Volume } from "@/api/types";
import { OperationButton, OperationMenu } from "@/forms/buttons";
import { Health } from "@/jobs/explain";
import { commonProperties, commonTabs, Detail } from "@/kinds/detail";
import { Reference } from "@/kinds/reference";
import { UsedBy } from "@/kinds/related";
import { useWorkspace } from "@/session/workspace";
import { gib } from "@/ui/format";
import { WholeList } from "@/ui/list";
import { Page, Properties, Section, Tabs } from "@/ui/page";
import { ResourceStatus } from "@/ui/status";
import { Table, type Column } from "@/ui/table";
import { Time } from "@/ui/text";
import { createVolume, volumeOperations } from "./operations";

const vmOf = (volume: Volume): ReactNode => volume.vm && <Reference kind="vm" id={volume.vm} name={volume.vm_name} />;

const columns: Column<Volume>[] = [
  ["Name", (volume): ReactNode => <Reference kind="volume" id={volume.id} name={volume.name} />],
  ["State", (volume): ReactNode => <ResourceStatus resource={volume} />],
  ["Size", (volume): ReactNode => gib(volume.size_gib)],
  ["VM", vmOf],
  ["Storage class", (volume): ReactNode => volume.migrated_to ?? volume.storage_class, "rare"],
  ["Created", (volume): ReactNode => <Time at={volume.created_at} />],
];

export function VolumeListPage(): ReactNode {
  const workspace = useWorkspace();
  return (
    <Page
      title="Volumes"
      summary="A volume is a disk that one VM at a time can attach."
      actions={<OperationButton operation={createVolume(workspace)} isPrimary />}
    >
      <WholeList
        path={`${workspace.api}/volumes`}
        query={{ page_size: 500 }}
        noun="volumes"
        columns={columns}
        operations={(volume) => volumeOperations(workspace, volume)}
        searchable
      />
    </Page>
  );
}

export function VMVolumes({ vm }: { vm: VM }): ReactNode {
  const workspace = useWorkspace();
  return (
    <Section title="Volumes" actions={<OperationButton operation={createVolume(workspace, vm)} />}>
      <Table
        noun="volumes"
        empty="The VM has only its boot disk."
        columns={columns.filter(([label]) => label !== "VM")}
        rows={vm.volumes ?? []}
        operations={(volume) => volumeOperations(workspace, volume)}
      />
    </Section>
  );
}

export function VolumePage(): ReactNode {
  const workspace = useWorkspace();
  const { id, tab } = useParams<{ id: string; tab?: string }>();
  const parent: [string, string] = ["Volumes", `${workspace.home}/volumes`];
  return (
    <Detail result={useApi<Volume>(`${workspace.api}/volumes/${encodeURIComponent(id)}`)} parent={parent}>
      {(volume) => (
        <Page
          title={volume.name}
          parent={parent}
          summary={volume.description}
          status={<ResourceStatus resource={volume} />}
          actions={<OperationMenu name={volume.name} operations={volumeOperations(workspace, volume)} hasText />}
        >
          <Health resource={volume} />
          <Tabs
            path={`${parent[1]}/${volume.id}`}
            current={tab}
            tabs={[
              { name: "", label: "Overview", content: <Overview volume={volume} /> },
              ...(volume.independent ? commonTabs(workspace, volume.id) : []),
            ]}
          />
        </Page>
      )}
    </Detail>
  );
}

function Overview({ volume }: { volume: Volume }): ReactNode {
  return (
    <>
      <Properties
        items={[
          ["Size", gib(volume.size_gib)],
          ["VM", vmOf(volume)],
          ["Zone", volume.zone],
          ["Storage class", volume.migrated_to ?? volume.storage_class],
          ["Serial number", volume.serial],
          ["Deletion protection", volume.deletion_protection ? "On" : "Off"],
          ...commonProperties(volume),
        ]}
      />
      <UsedBy id={volume.id} />
    </>
  );
}
