import type { ReactNode } from "react";
import { queryClient } from "@/api/queries";
import type { Schemas } from "@/api/types";
import { parseLRN, useWorkspace } from "@/session/workspace";
import { dateTime } from "@/ui/format";
import { PagedList, SearchBox, useParam } from "@/ui/list";
import { Page } from "@/ui/page";
import type { Column } from "@/ui/table";

function targetOf({ target = "" }: Schemas["AuditRecord"]): string {
  return target.startsWith("lrn:") ? parseLRN(target).id : target;
}

const columns: Column<Schemas["AuditRecord"]>[] = [
  [
    "Action",
    (row): ReactNode => (
      <span className="font-medium">
        {row.action}
        {row.dry_run && " (dry run)"}
      </span>
    ),
  ],
  ["Time", (row): ReactNode => <span className="whitespace-nowrap">{dateTime(row.time)}</span>],
  ["Actor", (row): ReactNode => row.actor],
  ["Target", (row): ReactNode => row.target && <span className="code">{targetOf(row)}</span>],
  [
    "Result",
    (row): ReactNode => (
      <span className={(row.status ?? 0) >= 400 && !row.dry_run ? "text-bad" : undefined}>
        {row.result}
        {row.reason && <span className="block text-xs text-quiet">{row.reason}</span>}
      </span>
    ),
  ],
  ["Source", (row): ReactNode => row.source],
];

/** The audit log of a project, or that of the installation. */
export function AuditPage(): ReactNode {
  const { api } = useWorkspace();
  const actor = useParam("actor")[0].trim();
  const action = useParam("action")[0].trim();
  return (
    <Page
      title="Audit log"
      actions={
        <button className="button" onClick={() => void queryClient.invalidateQueries({ queryKey: ["audited"] })}>
          Refresh
        </button>
      }
    >
      <PagedList
        path={`${api}/audit`}
        query={{ actor, action }}
        noun="entries"
        isAudited
        empty={actor || action ? "No entries have exactly this actor and action." : undefined}
        columns={columns}
        filters={
          <>
            <SearchBox param="actor" label="Actor" />
            <SearchBox param="action" label="Action" />
          </>
        }
      />
    </Page>
  );
}
