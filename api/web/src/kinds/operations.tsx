// The operations of every registered kind, derived from its description in GET /v1/kinds.
import type { ReactNode } from "react";
import type { Accepted, Kind, Named, Resource, Schemas, Values } from "@/api/types";
import { flagName, flags, named } from "@/forms/command";
import { descriptionField, labelsField, nameField, type Field, type Operation } from "@/forms/operation";
import { patchCall } from "@/forms/update";
import { pageOf, type Workspace } from "@/session/workspace";
import { heading, sentence, words } from "@/ui/format";
import { backupOperations, LastCopy } from "@/vms/backups";
import { dangerousVerbs, isArchive, lossOfDelete } from "./losses";
import { Dependents } from "./related";
import reservedFlags from "./reserved-flags.json";
import { LostSecret, ReplaceableSecret, revealSecrets } from "./secrets";

/** Returns the name of a verb in roles. */
export function actionOf(workspace: Workspace, kind: Kind, verb: string): string {
  return (workspace.scope === "ops" ? "ops." : "") + `${kind.name}.${verb}`.replaceAll("-", "_");
}

export function pluralNoun(kind: Kind): string {
  const isRegular = kind.plural.startsWith(kind.name);
  return isRegular ? kind.noun + kind.plural.slice(kind.name.length) : kind.plural.replaceAll("-", " ");
}

/** hcpctl puts the kind's name before the flag of a field if all commands have that flag. */
function withFlags(kind: Kind, fields: Field[], taken = reservedFlags): Field[] {
  return fields.map((field) =>
    taken.includes(flagName(field)) ? { ...field, flag: `${kind.name}-${flagName(field)}` } : field,
  );
}

function resourceIn(response: Accepted | Values): Values {
  return ("job" in response && "resource" in response ? response.resource : response) as Values;
}

/** Shows the secret that a create has generated. The response to a repeated request lacks it. */
function revealCreated(workspace: Workspace, kind: Kind, resource: Resource, given: Values): ReactNode {
  const generated = kind.fields.find((field) => field.once && !(field.name in given));
  const shown = revealSecrets(kind, resource);
  if (shown !== undefined || !generated) return shown;
  if (generated.read_only === true || generated.immutable === true) return <LostSecret />;
  const fields = withFlags(kind, [{ ...generated, required: true, doc: undefined }]);
  const label = `Set a new ${words(generated.name)}`;
  const replace: Operation = {
    label,
    title: `${label} for ${kind.noun} ${resource.name}`,
    isAllowed: workspace.can(actionOf(workspace, kind, "update"), resource.id),
    fields,
    call: (patch) => patchCall(workspace.scope, `${workspace.api}/${kind.plural}/${resource.id}`, resource, patch),
    command: (patch) => [kind.name, "update", resource.id, ...flags(fields, patch)],
  };
  return <ReplaceableSecret name={generated.name} replace={replace} />;
}

export function createOperation(workspace: Workspace, kind: Kind, initial?: Values): Operation {
  const own = withFlags(
    kind,
    kind.fields.filter((field) => !field.read_only),
  );
  const fields = [nameField, ...own, { ...descriptionField, advanced: true }, { ...labelsField, advanced: true }];
  return {
    label: `Create ${kind.noun}`,
    title: `Create ${kind.noun}`,
    isAllowed: workspace.can(actionOf(workspace, kind, "create")),
    fields,
    initial,
    call: (body) => ({ method: "POST", path: `${workspace.api}/${kind.plural}`, body }),
    command: (values) => [kind.name, "create", ...named(fields, values)],
    reveal: (response: Values, values) => revealCreated(workspace, kind, resourceIn(response) as Resource, values),
    next: (response: Values) => (initial ? undefined : pageOf(workspace, kind.name, resourceIn(response).id as string)),
  };
}

export function operationsOf(workspace: Workspace, kind: Kind, resource: Resource): Operation[] {
  const operations = kind.verbs.flatMap((verb) => {
    if (verb.name === "create") return [];
    const build = verb.name === "update" ? update : verb.name === "delete" ? remove : ownVerb;
    const target = { workspace, kind, resource, verb, path: `${workspace.api}/${kind.plural}/${resource.id}` };
    return { ...build(target), isAllowed: workspace.can(actionOf(workspace, kind, verb.name), resource.id) };
  });
  return [...backupOperations(workspace, kind.name, resource), ...operations];
}

interface Target {
  workspace: Workspace;
  kind: Kind;
  resource: Resource;
  verb: Schemas["KindVerb"];
  path: string;
}

type Draft = Omit<Operation, "isAllowed">;

function update({ workspace, kind, resource, path }: Target): Draft {
  const own = kind.fields
    .filter((field) => !field.read_only && !field.immutable)
    .map((field) =>
      field.secret ? { ...field, required: false, doc: `${sentence(field.doc)} Leave it empty to keep it` } : field,
    );
  const fields = [nameField, ...withFlags(kind, own), descriptionField, labelsField];
  return {
    label: "Edit",
    title: `Edit ${kind.noun} ${resource.name}`,
    fields,
    initial: resource,
    isUpdate: true,
    call: (patch) => patchCall(workspace.scope, path, resource, patch),
    command: (patch) => [kind.name, "update", resource.id, ...flags(fields, patch)],
    reveal: (response: Values) => revealSecrets(kind, resourceIn(response)),
  };
}

function remove({ workspace, kind, resource, verb, path }: Target): Draft {
  const loss = lossOfDelete(kind, resource);
  // The person confirms the loss of the backups, which is all that force adds to the delete of an archive.
  const force = isArchive(kind);
  return {
    label: "Delete",
    title: `Delete ${kind.noun} ${resource.name}`,
    isDanger: true,
    confirmName: loss ? resource.name : undefined,
    about: (
      <>
        <p>
          The {kind.noun} <strong>{resource.name}</strong> is deleted
          {workspace.project && ` from the project ${workspace.project.name}`}.{" "}
          {kind.keeps_deleted
            ? `Until its waiting period ends, hcpctl ${kind.name} undelete brings it back.`
            : "This cannot be undone."}
        </p>
        {loss && <p className="font-medium">{loss}</p>}
        {verb.summary.includes(".") && <p>{sentence(verb.summary)}</p>}
        {kind.name === "backup" && <LastCopy backup={resource as Schemas["Backup"]} />}
        <Dependents id={resource.id} />
      </>
    ),
    call: () => ({ method: "DELETE", path, query: { force: force || undefined } }),
    command: () => [kind.name, "delete", resource.id, ...(force ? ["--force"] : [])],
    next: () => leave(workspace, kind.plural, resource),
  };
}

/** Returns the list to open if the current page is that of a deleted resource. */
export function leave({ home }: Workspace, plural: string, { id, name }: Named): string | undefined {
  const list = `${home}/${plural}`;
  return [id, name].some((key) => `${location.pathname}/`.includes(`${list}/${key}/`)) ? list : undefined;
}

function ownVerb({ kind, resource, verb, path }: Target): Draft {
  const fields = withFlags(kind, verb.body?.fields ?? [], [...reservedFlags, "filter", "max"]);
  const states = verb.in ?? ["active"];
  const loss = dangerousVerbs.get(verb.name);
  return {
    label: heading(verb.name),
    title: `${heading(verb.name)}: ${kind.noun} ${resource.name}`,
    isDisabled:
      !states.includes(resource.state) && !(resource.state === "active" && states.includes(resource.phase ?? "")),
    isDanger: dangerousVerbs.has(verb.name),
    confirmName: loss ? resource.name : undefined,
    about: (
      <>
        <p>{sentence(verb.summary)}</p>
        {loss && <p className="font-medium">{loss}</p>}
      </>
    ),
    fields,
    call: (body) => ({ method: "POST", path: `${path}/${verb.name}`, body: verb.body && body }),
    command: (values) => [kind.name, verb.name, resource.id, ...flags(fields, values)],
    reveal: (response: Values) => revealSecrets(kind, resourceIn(response)),
  };
}
