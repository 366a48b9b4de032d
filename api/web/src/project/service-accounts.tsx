import type { ReactNode } from "react";
import { Link, useParams } from "wouter";
import { useApi } from "@/api/queries";
import type { Schemas } from "@/api/types";
import { OperationButton, OperationMenu } from "@/forms/buttons";
import { flags, named } from "@/forms/command";
import { nameField, type Field, type Operation } from "@/forms/operation";
import { Detail } from "@/kinds/detail";
import { leave } from "@/kinds/operations";
import { LostSecret, SecretNotice } from "@/kinds/secrets";
import { useWorkspace, type Workspace } from "@/session/workspace";
import { count } from "@/ui/format";
import { WholeList } from "@/ui/list";
import { Page, Properties, Section } from "@/ui/page";
import { Status } from "@/ui/status";
import { Table, type Column } from "@/ui/table";
import { Copyable, Time } from "@/ui/text";
import { addMember, SelfServiceNotice } from "./members";
import { WithheldNotice } from "./withheld";

type Account = Schemas["ServiceAccount"];
type Key = Schemas["AccessKey"];

const canGrant = ({ can, me }: Workspace): boolean => can("service_account.write") && me.self_service;

function create(workspace: Workspace): Operation {
  return {
    label: "Create service account",
    title: "Create service account",
    isAllowed: canGrant(workspace),
    fields: [nameField],
    call: (body) => ({ method: "POST", path: `${workspace.api}/service-accounts`, body }),
    command: (values) => ["service-account", "create", ...named([], values)],
    next: (account: Account) => `${workspace.home}/service-accounts/${account.id}`,
  };
}

function createKey(workspace: Workspace, account: Account): Operation {
  const fields: Field[] = [
    { name: "days", type: "integer", label: "Lifetime in days", doc: "Without one, the key never expires" },
  ];
  return {
    label: "Create key",
    title: `Create a key for ${account.name}`,
    isAllowed: canGrant(workspace),
    fields,
    initial: { days: 90 },
    call: (body) => ({ method: "POST", path: `${workspace.api}/service-accounts/${account.id}/keys`, body }),
    command: (values) => ["service-account", "create-key", account.id, ...flags(fields, values)],
    reveal: (key: Key) =>
      key.access_key ? (
        <SecretNotice>
          <Copyable text={key.access_key} label="access key" />
        </SecretNotice>
      ) : (
        <LostSecret />
      ),
  };
}

function deleteKey({ api, can }: Workspace, account: Account, key: Key): Operation {
  return {
    label: "Delete",
    title: `Delete a key of ${account.name}`,
    isAllowed: can("service_account.write"),
    isDanger: true,
    about: <p>Programs that use the key {key.id} lose their access at once.</p>,
    call: () => ({ method: "DELETE", path: `${api}/service-accounts/${account.id}/keys/${key.id}` }),
    command: () => ["service-account", "delete-key", account.id, key.id],
  };
}

function operations(workspace: Workspace, account: Account): Operation[] {
  return [
    addMember(workspace, account.subject),
    createKey(workspace, account),
    {
      label: "Delete",
      title: `Delete service account ${account.name}`,
      isAllowed: workspace.can("service_account.write"),
      isDanger: true,
      about: (
        <p>
          The account <strong>{account.name}</strong> is deleted with its roles and {count(account.keys.length, "key")}.
          Programs that use it lose their access at once.
        </p>
      ),
      call: () => ({ method: "DELETE", path: `${workspace.api}/service-accounts/${account.id}` }),
      command: () => ["service-account", "delete", account.id],
      next: () => leave(workspace, "service-accounts", account),
    },
  ];
}

export function ServiceAccountsPage(): ReactNode {
  const workspace = useWorkspace();
  const columns: Column<Account>[] = [
    [
      "Name",
      (account): ReactNode => (
        <Link href={`${workspace.home}/service-accounts/${account.id}`} className="link">
          {account.name}
        </Link>
      ),
    ],
    ["State", (account): ReactNode => <Status state={account.disabled ? "disabled" : "active"} />],
    ["Keys", (account): ReactNode => account.keys.length],
    ["Created", (account): ReactNode => <Time at={account.created_at} />],
  ];
  return (
    <Page
      title="Service accounts"
      summary="A program logs in with the key of a service account, which can hold roles only in this project."
      actions={<OperationButton operation={create(workspace)} isPrimary />}
    >
      <SelfServiceNotice />
      <WithheldNotice path={`${workspace.api}/service-accounts`} />
      <WholeList
        path={`${workspace.api}/service-accounts`}
        noun="service accounts"
        columns={columns}
        operations={(account) => operations(workspace, account)}
        searchable
      />
    </Page>
  );
}

const keyColumns: Column<Key>[] = [
  ["ID", (key): ReactNode => <span className="code">{key.id}</span>],
  ["Created", (key): ReactNode => <Time at={key.created_at} />],
  ["Expires", (key): ReactNode => (key.expires_at ? <Time at={key.expires_at} /> : "Never")],
];

export function ServiceAccountPage(): ReactNode {
  const workspace = useWorkspace();
  const { id } = useParams<{ id: string }>();
  const parent: [string, string] = ["Service accounts", `${workspace.home}/service-accounts`];
  return (
    <Detail result={useApi<Account>(`${workspace.api}/service-accounts/${encodeURIComponent(id)}`)} parent={parent}>
      {(account) => (
        <Page
          title={account.name}
          parent={parent}
          status={<Status state={account.disabled ? "disabled" : "active"} />}
          actions={<OperationMenu name={account.name} operations={operations(workspace, account)} hasText />}
        >
          <WithheldNotice path={`${workspace.api}/service-accounts`} />
          <Properties
            items={[
              ["Subject", <Copyable key="subject" text={account.subject} label="subject" />],
              ["Created", <Time key="created" at={account.created_at} />],
            ]}
          />
          <Section title="Keys" actions={<OperationButton operation={createKey(workspace, account)} />}>
            <Table
              noun="keys"
              columns={keyColumns}
              rows={account.keys}
              nameOf={(key) => key.id}
              operations={(key) => [deleteKey(workspace, account, key)]}
            />
          </Section>
        </Page>
      )}
    </Detail>
  );
}
