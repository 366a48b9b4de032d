import type { ReactNode } from "react";
import { useApi } from "@/api/queries";
import type { Schemas } from "@/api/types";
import { useWorkspace } from "@/session/workspace";
import { count, number, sentence, words } from "@/ui/format";
import { WholeList } from "@/ui/list";
import { Loaded, Notice } from "@/ui/notice";
import { Columns, Page, Properties, Section } from "@/ui/page";
import { Status } from "@/ui/status";
import { Table, type Column } from "@/ui/table";
import { Time } from "@/ui/text";
import { ClusterLink, ClusterState } from "./clusters";
import { Name } from "./operations";
import { NextStep } from "./recovery";

/** The faults of a cluster that its reachability does not show. */
const troubles = ["cluster_degraded", "cluster_unowned", "inventory_stale"];

const clusterColumns = (attention: Schemas["Attention"][]): Column<Schemas["ClusterStatus"]>[] => [
  ["Name", (cluster): ReactNode => <ClusterLink {...cluster} />],
  [
    "State",
    (cluster): ReactNode => (
      <ClusterState
        cluster={cluster}
        hasTrouble={attention.some((item) => item.subject === cluster.name && troubles.includes(item.reason))}
      />
    ),
  ],
  ["Driver", (cluster): ReactNode => cluster.driver],
  ["Node", (cluster): ReactNode => cluster.holder],
];

const nodeColumns: Column<Schemas["Node"]>[] = [
  ["Name", (node): ReactNode => <Name item={node} />],
  ["State", (node): ReactNode => <Status state={node.state} tone={node.state === "late" ? "warn" : undefined} />],
  ["Version", (node): ReactNode => node.version],
  ["Clusters", (node): ReactNode => node.clusters.length],
  ["Joined", (node): ReactNode => <Time at={node.joined_at} />],
];

function jobCounts(jobs: Schemas["SystemStatus"]["jobs"]): string {
  const totals = new Map<string, number>();
  for (const [state, amount] of Object.values(jobs).flatMap((states) => Object.entries(states))) {
    totals.set(state, (totals.get(state) ?? 0) + amount);
  }
  return [...totals].map(([state, amount]) => `${number(amount)} ${words(state)}`).join(", ") || "None";
}

export function StatusPage(): ReactNode {
  const { api } = useWorkspace();
  const result = useApi<Schemas["SystemStatus"]>(`${api}/system`, { every: 5_000 });
  return (
    <Page
      title="System status"
      status={!result.isPending && <Status state={result.isError ? "unknown" : result.data.health} />}
    >
      <Loaded result={result}>
        {(status) => (
          <>
            {status.next_step && <NextStep step={status.next_step} />}
            {status.attention.map((item, index) => (
              <Notice key={index} tone={item.severity === "critical" ? "bad" : "warn"}>
                <p className="font-medium">{sentence(item.message)}</p>
                <p>{sentence(item.hint)}</p>
                <p className="code text-quiet">{[item.reason, item.subject].filter(Boolean).join(", ")}</p>
              </Notice>
            ))}
            {status.attention.length === 0 && !result.isError && <Notice tone="good">Nothing needs attention.</Notice>}
            <Columns>
              <Section title="Installation">
                <Properties
                  items={[
                    ["Version", status.version],
                    ["Store", status.engine === "sqlite" ? "SQLite" : "PostgreSQL"],
                    [
                      "Nodes",
                      `${count(status.nodes.active, "active node")}${status.nodes.late > 0 ? `, ${status.nodes.late} late` : ""}`,
                    ],
                    ["Unfinished jobs", jobCounts(status.jobs)],
                  ]}
                />
              </Section>
              <Section title="Clusters">
                <Table noun="clusters" columns={clusterColumns(status.attention)} rows={status.clusters} />
              </Section>
            </Columns>
            <Section title="Nodes">
              <WholeList
                path={`${api}/system/nodes`}
                noun="nodes"
                columns={nodeColumns}
                nameOf={(node) => `${node.name} ${node.incarnation}`}
              />
            </Section>
          </>
        )}
      </Loaded>
    </Page>
  );
}
