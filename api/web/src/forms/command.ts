// These functions write a form's values as an hcpctl command. A command has its target's ID, because the name may
// belong to another resource by the time that someone runs it.
import type { Values } from "@/api/types";
import { isObject, textOf } from "./draft";
import type { Field } from "./operation";

export function flagName(field: Field): string {
  if (typeof field.flag === "string") return field.flag;
  // hcpctl takes any bytes with one flag, and chooses the field in base64 by itself.
  return (field.base64_of ?? field.name).replaceAll("_", "-") + (field.secret ? "-file" : "");
}

/** Returns the flags for the values. The name of a new resource is an argument instead, so pass it separately. */
export function flags(fields: Field[], values: Values): string[] {
  return fields.flatMap((field) => (field.name in values ? flagsOf(field, values[field.name]) : []));
}

function flagsOf(field: Field, value: unknown): string[] {
  if (typeof field.flag === "function") return field.flag(value);
  const flag = field.name === "labels" ? "--label" : `--${flagName(field)}`;
  // Other users of a computer can read its command lines.
  if (field.secret) return [flag, field.base64_of ? `./${field.base64_of}.bin` : `./${field.name}.txt`];
  if (value === null) return field.name === "description" ? [flag, ""] : ["--unset", field.name];
  if (typeof value === "boolean") return [value ? flag : `${flag}=false`];
  if (field.type === "strings") return (value as string[]).flatMap((item) => [flag, item]);
  if (field.type !== "map" || !isObject(value)) return [flag, textOf(value)];
  return Object.entries(value).flatMap(([key, text]) => {
    if (text !== null) return [flag, `${key}=${textOf(text)}`];
    return field.name === "labels" ? ["--remove-label", key] : ["--unset", `${field.name}.${key}`];
  });
}

/** Returns the arguments of a command that ends with the field "name" and then has the other fields as flags. */
export function named(fields: Field[], { name, ...others }: Values): string[] {
  return [textOf(name) || "NAME", ...flags(fields, others)];
}

/** The flag of a field that hcpctl sets with --NAME and clears with --no-NAME. */
export function switchFlag(name: string): (value: unknown) => string[] {
  return (value) => [value ? `--${name}` : `--no-${name}`];
}

export function shellLine(args: string[]): string {
  return args
    .map((arg) => (/^[\w@%+:,./-][\w@%+:,./=-]*$/.test(arg) ? arg : `'${arg.replaceAll("'", `'\\''`)}'`))
    .join(" ");
}
