import type { ReactNode } from "react";
import type { Call } from "@/api/client";
import type { KindField, Named, Values } from "@/api/types";

/** The items of a list that a field selects one of. */
export interface Choices {
  path: string;
  /** Returns an item's text, or undefined to leave it out. */
  describe?(item: Named): string | undefined;
}

/** A field of a form. Those of GET /v1/kinds need no addition. */
export interface Field extends Omit<KindField, "doc" | "fields" | "enum"> {
  doc?: string;
  fields?: Field[];
  enum?: string[];
  choices?: Choices;
  /** The kinds whose resources are suggested, if there is no ref. */
  suggests?: string[];
  /** It is behind "More options". */
  advanced?: boolean;
  /** Its flag in hcpctl, if that is not its name, or a function that returns its arguments. */
  flag?: string | ((value: unknown) => string[]);
}

/** What has come of a change that has no job. "started" means that its end is reported elsewhere. */
export interface Result {
  state: "succeeded" | "degraded" | "failed" | "running" | "started" | "unknown";
  /** What went wrong. Those that are undefined are left out. */
  notes?: (string | undefined)[];
}

/**
 * One change that a person can make. It is plain data, from which the console derives the button, the form, the dry
 * run, the request and the hcpctl command.
 */
export interface Operation {
  /** The text of its button or menu item. */
  label: string;
  title: string;
  /** The person's roles allow it. Otherwise it is not offered. */
  isAllowed: boolean;
  /** The resource's state does not allow it. */
  isDisabled?: boolean;
  isDanger?: boolean;
  /** It destroys data for good, so the person must type this name. */
  confirmName?: string;
  /** What it does, and what it affects. */
  about?: ReactNode;
  fields?: Field[];
  initial?: Values;
  /** The values are a merge patch of the initial ones. The call must use patchCall or checkUnchanged. */
  isUpdate?: boolean;
  /** Its route has no dry run. */
  skipsDryRun?: boolean;
  call: (values: Values) => Call | Promise<Call>;
  /** The arguments of hcpctl. */
  command: (values: Values) => string[];
  /** Shows what the response to the dry run adds. */
  preview?(response: unknown, values: Values): ReactNode;
  /** Returns what the preview depends on. If that has changed by the time of the submit, the person must confirm again. */
  effects?(response: unknown): unknown;
  /** Returns the values with which the server refuses a request that would affect more than its dry run has shown. */
  confirmed?(response: unknown): Values;
  /** Shows a response that cannot be read again, such as a secret. */
  reveal?(response: unknown, values: Values): ReactNode;
  /** Reads the result from a response without a job. Without it, such a response means that the change is complete. */
  result?(response: unknown): Result;
  /** Returns the path that has a newer response for result, while that is "running". */
  follow?(response: unknown): string;
  /** The page to open afterwards. */
  next?(response: unknown): string | undefined;
}

export const nameField: Field = { name: "name", type: "string", required: true };
export const descriptionField: Field = { name: "description", type: "string" };
export const labelsField: Field = { name: "labels", type: "map" };
export const reasonField: Field = { name: "reason", type: "string", required: true };

/** Returns the named fields in that order, with changes. */
export function pick(fields: Field[], changes: Record<string, Partial<Field>>): Field[] {
  return Object.entries(changes).flatMap(([name, change]) =>
    fields.filter((field) => field.name === name).map((field) => ({ ...field, ...change })),
  );
}
