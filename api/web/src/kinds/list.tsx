import type { ReactNode } from "react";
import type { Query } from "@/api/client";
import type { Kind, Resource } from "@/api/types";
import { OperationButton } from "@/forms/buttons";
import { labelOf } from "@/forms/field";
import { useWorkspace } from "@/session/workspace";
import { capitalize, sentence } from "@/ui/format";
import { PagedList } from "@/ui/list";
import { Page } from "@/ui/page";
import { ResourceStatus } from "@/ui/status";
import type { Column } from "@/ui/table";
import { Time } from "@/ui/text";
import { createOperation, operationsOf, pluralNoun } from "./operations";
import { Reference } from "./reference";
import { showField } from "./value";

export function KindListPage({ kind }: { kind: Kind }): ReactNode {
  const workspace = useWorkspace();
  return (
    <Page
      title={capitalize(pluralNoun(kind))}
      summary={sentence(kind.summary)}
      actions={<OperationButton operation={createOperation(workspace, kind)} isPrimary />}
    >
      <KindList kind={kind} searchable />
    </Page>
  );
}

interface Props {
  kind: Kind;
  query?: Query;
  searchable?: boolean;
  /** The field whose column is left out, because all rows have the same value. */
  without?: string;
  empty?: string;
}

export function KindList({ kind, query, searchable, without, empty }: Props): ReactNode {
  const workspace = useWorkspace();
  const columns: Column<Resource>[] = [
    ["Name", (row): ReactNode => <Reference kind={kind.name} id={row.id} name={row.name} />],
    ["State", (row): ReactNode => <ResourceStatus resource={row} />],
    ...kind.fields
      .filter((field) => field.column && field.name !== without)
      .map((field): Column<Resource> => [labelOf(field), (row): ReactNode => showField(field, row), "rare"]),
    ["Created", (row): ReactNode => <Time at={row.created_at} />],
  ];
  return (
    <PagedList
      path={`${workspace.api}/${kind.plural}`}
      query={query}
      noun={pluralNoun(kind)}
      columns={columns}
      empty={empty}
      searchable={searchable}
      operations={(row) => operationsOf(workspace, kind, row)}
    />
  );
}
