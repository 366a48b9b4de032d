import type { ReactNode } from "react";
import type { Values } from "@/api/types";
import { textOf } from "@/forms/draft";
import { labelOf } from "@/forms/field";
import type { Field } from "@/forms/operation";
import { bytes, inCurrency } from "@/ui/format";
import { Properties, Section, type Property } from "@/ui/page";
import { Status } from "@/ui/status";
import { Table, type Column } from "@/ui/table";
import { Copyable, pairsOf, Time } from "@/ui/text";
import { Reference, References } from "./reference";

/** Shows a field of any kind. It returns undefined if the field has no value. */
export function showField(field: Field, values: Values): ReactNode {
  const value = values[field.name];
  if (field.type === "boolean") return value === true ? "Yes" : "No";
  if (value === undefined || value === null || value === "" || (Array.isArray(value) && value.length === 0))
    return undefined;
  switch (field.type) {
    case "strings":
      return field.ref ? <References kind={field.ref} ids={value as string[]} /> : (value as string[]).join(", ");
    case "map":
      return pairsOf(value as Record<string, string>);
    case "object":
      return <Properties items={propertiesOf(field.fields ?? [], value as Values)} />;
    case "objects":
      return (
        <Table noun={labelOf(field)} columns={columnsOf(field.fields ?? [])} rows={(value as Values[]).map(withKey)} />
      );
    case "integer":
      return field.name.endsWith("bytes") ? bytes(value as number) : textOf(value);
    default:
      return showText(field, textOf(value), values);
  }
}

/** The objects of a list need not have a unique ID. */
function withKey(object: Values, index: number): { id: string; object: Values } {
  return { id: String(index), object };
}

/** The fields that are money if their resource has a currency. */
const amounts = ["amount", "spent", "forecast"];

function showText(field: Field, text: string, values: Values): ReactNode {
  if (field.ref) return <Reference kind={field.ref} id={text} />;
  if (field.names && field.id_field)
    return <Reference kind={field.names} id={textOf(values[field.id_field]) || text} />;
  if (field.secret || field.file) return <Copyable text={text} label={labelOf(field)} />;
  if (amounts.includes(field.name) && typeof values.currency === "string" && values.currency)
    return inCurrency(Number(text), values.currency);
  if (field.enum && field.read_only) return <Status state={text} />;
  return field.read_only && /^\d{4}-\d\d-\d\dT[\d:.]+Z$/.test(text) ? <Time at={text} /> : text;
}

function columnsOf(fields: Field[]): Column<{ id: string; object: Values }>[] {
  const isNamed = fields.some((field) => field.name === "name");
  return fields
    .filter((field) => field.name !== "id" || !isNamed)
    .map((field) => [labelOf(field), (row): ReactNode => showField(field, row.object)]);
}

export function propertiesOf(fields: Field[], values: Values): Property[] {
  const isID = (field: Field): boolean => fields.some((other) => other.id_field === field.name);
  return fields.filter((field) => !isID(field)).map((field) => [labelOf(field), showField(field, values)]);
}

/** Shows the fields of a document. A list of objects gets a table of its own, after the others. */
export function Document({
  fields,
  values,
  more = [],
}: {
  fields: Field[];
  values: Values;
  more?: Property[];
}): ReactNode {
  const simple = [
    ...propertiesOf(
      fields.filter((field) => field.type !== "objects"),
      values,
    ),
    ...more,
  ];
  return (
    <>
      {simple.length > 0 && <Properties items={simple} />}
      {fields
        .filter((field) => field.type === "objects")
        .map((field) => (
          <Section key={field.name} title={labelOf(field)}>
            {showField(field, values) ?? <p className="text-quiet">There are none.</p>}
          </Section>
        ))}
    </>
  );
}
