import type { ReactNode } from "react";
import { Link, useParams } from "wouter";
import { useApi } from "@/api/queries";
import type { Named, Schemas } from "@/api/types";
import { OperationButton, OperationMenu } from "@/forms/buttons";
import type { Operation } from "@/forms/operation";
import { commonProperties, Detail } from "@/kinds/detail";
import { useWorkspace, type Workspace } from "@/session/workspace";
import { sentence, sizes } from "@/ui/format";
import { WholeList } from "@/ui/list";
import { Notice } from "@/ui/notice";
import { Page, Properties, Section } from "@/ui/page";
import { Status } from "@/ui/status";
import type { Column } from "@/ui/table";
import { pairsOf, Time } from "@/ui/text";
import { HostList } from "./hosts";
import { connect, remove, verb } from "./operations";
import { probeResult } from "./results";

type Cluster = Schemas["ClusterView"];

export function ClusterLink({ id, name }: Named): ReactNode {
  return (
    <Link href={`/ops/clusters/${id}`} className="link">
      {name}
    </Link>
  );
}

interface StateProps {
  cluster: Pick<Cluster, "maintenance" | "reachability" | "info">;
  hasTrouble?: boolean;
}

export function ClusterState({ cluster, hasTrouble }: StateProps): ReactNode {
  const { reachability: seen, maintenance, info } = cluster;
  const reached = [hasTrouble, seen?.unreached?.length, info?.warnings?.length].some(Boolean)
    ? "degraded"
    : "reachable";
  return (
    <span className="inline-flex flex-wrap gap-1">
      <Status state={!seen ? "unknown" : seen.reachable ? reached : "unreachable"} />
      {maintenance && <Status state="maintenance" />}
    </span>
  );
}

function operations(workspace: Workspace, cluster: Cluster): Operation[] {
  const { api, can } = workspace;
  const enabled = !cluster.maintenance;
  return [
    verb(workspace, "cluster", cluster, "probe", {
      label: "Probe",
      isAllowed: can("ops.cluster.probe"),
      about: <p>HCP connects to the cluster, and reads its hosts and capabilities again.</p>,
      skipsDryRun: true,
      result: probeResult,
    }),
    verb(workspace, "cluster", cluster, "maintenance", {
      label: enabled ? "Enter maintenance" : "Leave maintenance",
      isAllowed: can("ops.cluster.maintenance"),
      about: (
        <p>
          In maintenance mode, the cluster gets no new VMs and HCP migrates none. Power changes, rebuilds and restores
          in place wait, but tenants can still delete and otherwise change VMs. Running jobs finish.
        </p>
      ),
      call: () => ({ method: "POST", path: `${api}/clusters/${cluster.id}/maintenance`, body: { enabled } }),
      command: () => ["cluster", "maintenance", cluster.id, enabled ? "on" : "off"],
    }),
    remove(workspace, "cluster", cluster, "HCP forgets its credentials, and changes nothing on the hypervisor.", {
      isAllowed: can("ops.cluster.delete"),
    }),
  ];
}

const columns: Column<Cluster>[] = [
  ["Name", (cluster): ReactNode => <ClusterLink {...cluster} />],
  ["State", (cluster): ReactNode => <ClusterState cluster={cluster} />],
  ["Driver", (cluster): ReactNode => cluster.driver],
  ["Hosts", (cluster): ReactNode => cluster.info?.hosts.length],
  ["Claimed", (cluster): ReactNode => cluster.claimed && sizes(cluster.claimed)],
];

export function ClustersPage(): ReactNode {
  const workspace = useWorkspace();
  const register = connect(workspace, "cluster", "register", "libvirt, proxmox, vsphere or hyperv", {
    label: "Register cluster",
    isAllowed: workspace.can("ops.cluster.register"),
  });
  return (
    <Page
      title="Clusters"
      summary="A cluster is a hypervisor, or a group of hosts with one endpoint."
      actions={<OperationButton operation={register} isPrimary />}
    >
      <WholeList
        path={`${workspace.api}/clusters`}
        noun="clusters"
        columns={columns}
        operations={(cluster) => operations(workspace, cluster)}
        searchable
      />
    </Page>
  );
}

export function ClusterPage(): ReactNode {
  const workspace = useWorkspace();
  const { id } = useParams<{ id: string }>();
  const parent: [string, string] = ["Clusters", "/ops/clusters"];
  return (
    <Detail result={useApi<Cluster>(`${workspace.api}/clusters/${encodeURIComponent(id)}`)} parent={parent}>
      {(cluster) => (
        <Page
          title={cluster.name}
          parent={parent}
          status={<ClusterState cluster={cluster} />}
          actions={<OperationMenu name={cluster.name} operations={operations(workspace, cluster)} hasText />}
        >
          {[cluster.reachability?.reason, ...(cluster.info?.warnings ?? [])].map(
            (warning) =>
              warning && (
                <Notice key={warning} tone="warn">
                  {sentence(warning)}
                </Notice>
              ),
          )}
          <Properties
            items={[
              ["Driver", [cluster.driver, cluster.info?.version].filter(Boolean).join(" ")],
              ["Endpoint", cluster.endpoint],
              ["Options", pairsOf(cluster.options)],
              ["Claimed", cluster.claimed && sizes(cluster.claimed)],
              ["Limit", cluster.limit && sizes(cluster.limit)],
              ["Probed", cluster.info && <Time at={cluster.info.probed_at} />],
              ...commonProperties(cluster),
            ]}
          />
          <Section title="Hosts">
            <HostList cluster={cluster.id} />
          </Section>
        </Page>
      )}
    </Detail>
  );
}
