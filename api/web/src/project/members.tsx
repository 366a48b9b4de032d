import type { ReactNode } from "react";
import type { Schemas } from "@/api/types";
import { OperationButton } from "@/forms/buttons";
import { flags } from "@/forms/command";
import { textOf } from "@/forms/draft";
import type { Field, Operation } from "@/forms/operation";
import { checkUnchanged } from "@/forms/update";
import { Reference } from "@/kinds/reference";
import { parseLRN, useWorkspace, type Workspace } from "@/session/workspace";
import { WholeList } from "@/ui/list";
import { Notice } from "@/ui/notice";
import { Page } from "@/ui/page";
import type { Column } from "@/ui/table";
import { Time } from "@/ui/text";
import { WithheldNotice } from "./withheld";

type Member = Schemas["Member"];

const columns: Column<Member>[] = [
  ["Subject", (member): ReactNode => <span className="font-medium">{member.subject}</span>],
  ["Role", (member): ReactNode => member.role],
  [
    "Applies to",
    ({ resource, resource_name: name, inherited }): ReactNode =>
      resource ? (
        <Reference {...parseLRN(resource)} name={name} />
      ) : inherited ? (
        "The whole organization"
      ) : (
        "The whole project"
      ),
  ],
  ["Expires", (member): ReactNode => (member.expires_at ? <Time at={member.expires_at} /> : "Never")],
];

function roleField({ api }: Workspace): Field {
  const doc = "A viewer can read, an operator can also start and stop, and an owner can do everything";
  return { name: "role", type: "string", required: true, choices: { path: `${api}/roles` }, doc };
}

export function addMember(workspace: Workspace, subject?: string): Operation {
  const resource: Field = {
    name: "resource",
    type: "string",
    label: "Limit to one resource",
    doc: "An ID, an LRN or KIND/NAME, such as vm/web-1",
  };
  const doc =
    "A user such as corp:alice, a group such as group:corp:staff, or a service account. Users see theirs at the top right";
  return {
    label: subject ? "Grant a role" : "Add member",
    title: subject ? `Grant a role to ${subject}` : "Add member",
    isAllowed: workspace.can("member.write") && workspace.me.self_service,
    fields: [{ name: "subject", type: "string", required: true, doc }, roleField(workspace), resource],
    initial: { subject },
    call: (body) => ({ method: "POST", path: `${workspace.api}/members`, body }),
    command: (values) => [
      "member",
      "add",
      textOf(values.subject) || "SUBJECT",
      textOf(values.role) || "ROLE",
      ...flags([resource], values),
    ],
  };
}

function operations(workspace: Workspace, member: Member): Operation[] {
  const path = `${workspace.api}/members/${member.id}`;
  const isAllowed = workspace.can("member.write") && workspace.me.self_service && !member.inherited;
  const fields = [roleField(workspace)];
  const where = member.resource
    ? `on ${member.resource_name ?? member.resource}`
    : `in the project ${workspace.project?.name ?? ""}`;
  return [
    {
      label: "Change role",
      title: `Change the role of ${member.subject}`,
      isAllowed,
      fields,
      initial: member,
      isUpdate: true,
      async call(body) {
        await checkUnchanged(workspace.scope, path, member, body);
        return { method: "PATCH", path, body };
      },
      command: (values) => ["member", "update", member.id, ...flags(fields, values)],
    },
    {
      label: "Remove",
      title: `Remove ${member.subject}`,
      isAllowed,
      isDanger: true,
      about: (
        <p>
          <strong>{member.subject === workspace.me.subject ? "You lose" : `${member.subject} loses`}</strong> the role{" "}
          {member.role} {where}. The roles and keys that this member has created stay valid.
        </p>
      ),
      call: () => ({ method: "DELETE", path }),
      command: () => ["member", "remove", member.id],
    },
  ];
}

export function SelfServiceNotice(): ReactNode {
  return (
    !useWorkspace().me.self_service && (
      <Notice tone="warn">Only operators can grant access and change members in this installation.</Notice>
    )
  );
}

export function MembersPage(): ReactNode {
  const workspace = useWorkspace();
  return (
    <Page
      title="Members"
      summary="These users, groups and service accounts have a role in the project."
      actions={<OperationButton operation={addMember(workspace)} isPrimary />}
    >
      <SelfServiceNotice />
      <WithheldNotice path={`${workspace.api}/members`} />
      <WholeList
        path={`${workspace.api}/members`}
        noun="members"
        columns={columns}
        nameOf={(member) => member.subject}
        operations={(member) => operations(workspace, member)}
        searchable
      />
    </Page>
  );
}
