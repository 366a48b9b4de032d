import type { ReactNode } from "react";
import { Link } from "wouter";
import type { Schemas } from "@/api/types";
import { useWorkspace } from "@/session/workspace";
import { heading, words } from "@/ui/format";
import { PagedList } from "@/ui/list";
import { Page } from "@/ui/page";
import { Status } from "@/ui/status";
import type { Column } from "@/ui/table";
import { Time } from "@/ui/text";
import { Name } from "./operations";

type Unhealthy = Schemas["UnhealthyResource"];

const columns: Column<Unhealthy>[] = [
  ["Name", (row): ReactNode => <Name item={row} />],
  ["Health", (row): ReactNode => <Status state={row.health} />],
  ["Reason", (row): ReactNode => heading(row.health_reason)],
  ["Kind", (row): ReactNode => row.kind],
  [
    "Project",
    (row): ReactNode =>
      row.project && (
        <Link href={`/ops/projects/${row.project}`} className="link">
          {row.project_name ?? row.project}
        </Link>
      ),
  ],
  ["Since", (row): ReactNode => row.since && <Time at={row.since} />],
  ["Conditions", (row): ReactNode => row.conditions.map((text) => words(text.replace("/", ": "))).join(", "), "rare"],
];

export function UnhealthyPage(): ReactNode {
  const { api } = useWorkspace();
  return (
    <Page title="Unhealthy resources" summary="The resources of all projects whose health is not OK, the worst first.">
      <PagedList
        path={`${api}/system/unhealthy`}
        noun="resources"
        empty="All resources are healthy."
        columns={columns}
        searchable
      />
    </Page>
  );
}
