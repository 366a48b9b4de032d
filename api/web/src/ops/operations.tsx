// The operators' resources follow one pattern: a collection below /v1/ops, an action and a command with the same noun.
import type { ReactNode } from "react";
import type { Named } from "@/api/types";
import { flags, named } from "@/forms/command";
import { nameField, type Field, type Operation } from "@/forms/operation";
import { leave } from "@/kinds/operations";
import type { Workspace } from "@/session/workspace";

export function create({ api, can }: Workspace, noun: string, own: Field[], more?: Partial<Operation>): Operation {
  const fields = [nameField, ...own];
  return {
    label: `Create ${noun}`,
    title: more?.label ?? `Create ${noun}`,
    isAllowed: can(`ops.${noun}.write`),
    fields,
    call: (body) => ({ method: "POST", path: `${api}/${noun}s`, body }),
    command: (values) => [noun, "create", ...named(fields, values)],
    ...more,
  };
}

export function remove(
  workspace: Workspace,
  noun: string,
  item: Named,
  effect: string,
  more?: Partial<Operation>,
): Operation {
  return {
    label: "Delete",
    title: `Delete ${noun} ${item.name}`,
    isAllowed: workspace.can(`ops.${noun}.write`),
    isDanger: true,
    about: (
      <p>
        The {noun} <strong>{item.name}</strong> is deleted. {effect}
      </p>
    ),
    call: () => ({ method: "DELETE", path: `${workspace.api}/${noun}s/${item.id}` }),
    command: () => [noun, "delete", item.id],
    next: () => leave(workspace, `${noun}s`, item),
    ...more,
  };
}

interface Verb extends Partial<Operation> {
  label: string;
  isAllowed: boolean;
  about: ReactNode;
}

/** A POST to a path below the item. */
export function verb({ api }: Workspace, noun: string, item: Named, name: string, more: Verb): Operation {
  const { fields } = more;
  return {
    title: `${more.label}: ${noun} ${item.name}`,
    call: (body) => ({ method: "POST", path: `${api}/${noun}s/${item.id}/${name}`, body: fields && body }),
    command: (values) => [noun, name, item.id, ...flags(fields ?? [], values)],
    ...more,
  };
}

/** Creates a cluster or a provider, which have a driver, an endpoint and credentials. */
export function connect(
  workspace: Workspace,
  noun: string,
  command: string,
  drivers: string,
  more: Partial<Operation>,
): Operation {
  const fields: Field[] = [
    { name: "driver", type: "string", required: true, doc: `Such as ${drivers}` },
    { name: "endpoint", type: "string", required: noun === "cluster" },
    {
      name: "credentials",
      type: "string",
      secret: true,
      file: true,
      doc: "A JSON object, as the driver's page of the manual describes it. It cannot be read again",
    },
    { name: "options", type: "map", flag: "option" },
  ];
  return create(workspace, noun, fields, {
    call: ({ credentials, ...values }) => ({
      method: "POST",
      path: `${workspace.api}/${noun}s`,
      body: { ...values, credentials: credentials && parseCredentials(credentials as string) },
    }),
    command: (values) => [noun, command, ...named(fields, values)],
    ...more,
  });
}

function parseCredentials(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // The parser's message would quote the secret.
    throw new Error('The credentials are not JSON. Write them as {"name": "value"}.');
  }
}

export function Name({ item }: { item: { name: string } }): ReactNode {
  return <span className="font-medium">{item.name}</span>;
}
