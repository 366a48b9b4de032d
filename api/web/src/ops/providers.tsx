import type { ReactNode } from "react";
import type { Schemas } from "@/api/types";
import { OperationButton } from "@/forms/buttons";
import type { Operation } from "@/forms/operation";
import { useWorkspace, type Workspace } from "@/session/workspace";
import { heading, sentence } from "@/ui/format";
import { WholeList } from "@/ui/list";
import { Page } from "@/ui/page";
import { Status } from "@/ui/status";
import type { Column } from "@/ui/table";
import { connect, Name, remove, verb } from "./operations";
import { checkResult, repairResult } from "./results";

type Provider = Schemas["Provider"];

const columns: Column<Provider>[] = [
  ["Name", (provider): ReactNode => <Name item={provider} />],
  ["Health", (provider): ReactNode => <Status state={provider.health.state} />],
  ["Service", (provider): ReactNode => heading(provider.service)],
  ["Driver", (provider): ReactNode => provider.driver],
  ["Endpoint", (provider): ReactNode => provider.endpoint && <span className="code">{provider.endpoint}</span>],
  [
    "Note",
    ({ health }): ReactNode =>
      [health.cause, health.hint, ...(health.warnings ?? [])].flatMap((text) => (text ? sentence(text) : [])).join(" "),
    "rare",
  ],
];

function operations(workspace: Workspace, provider: Provider): Operation[] {
  return [
    verb(workspace, "provider", provider, "check", {
      label: "Check",
      isAllowed: workspace.can("ops.provider.check"),
      about: <p>HCP connects to the provider, and updates its health.</p>,
      skipsDryRun: true,
      result: checkResult,
    }),
    verb(workspace, "provider", provider, "repair", {
      label: "Repair",
      isAllowed: workspace.can("ops.provider.write"),
      about: <p>HCP compares the provider with its store, and undoes changes that were made there by hand.</p>,
      result: repairResult,
      follow: () => `${workspace.api}/providers/${provider.id}`,
    }),
    remove(workspace, "provider", provider, "HCP forgets its credentials, and tenants can no longer use it."),
  ];
}

export function ProvidersPage(): ReactNode {
  const workspace = useWorkspace();
  const add = connect(workspace, "provider", "add", "ovn, powerdns or rgw", {
    label: "Add provider",
    result: checkResult,
  });
  return (
    <Page
      title="Providers"
      summary="Providers carry networks, DNS, object storage and backups."
      actions={<OperationButton operation={add} isPrimary />}
    >
      <WholeList
        path={`${workspace.api}/providers`}
        noun="providers"
        columns={columns}
        operations={(provider) => operations(workspace, provider)}
      />
    </Page>
  );
}
