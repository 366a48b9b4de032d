import { useId, useState, type ReactNode } from "react";
import { heading, sentence } from "@/ui/format";
import { Icon } from "@/ui/icon";
import { itemField, suggestedKinds, textOf, toDraft, type Draft, type Drafts } from "./draft";
import type { Field } from "./operation";
import { ListSelect, Picker, Select, type ControlProps } from "./picker";

interface Props {
  field: Field;
  draft: Draft | undefined;
  /** With isFinal, the person has made a choice. Typed text is final when its field loses the focus. */
  onChange: (draft: Draft, isFinal?: boolean) => void;
  error?: string;
  autoFocus?: boolean;
}

export function labelOf(field: Field): string {
  return field.label ?? heading(field.name);
}

function helpOf(field: Field): string {
  const format = field.type === "map" ? "Write one key=value on each line." : "Write one on each line.";
  const hasLines = field.type === "map" || (field.type === "strings" && !itemField(field));
  return [field.doc && sentence(field.doc), hasLines && format].filter(Boolean).join(" ");
}

/** One field of a form, with its label, help and error. */
export function FormField({ field, draft, onChange, error, autoFocus }: Props): ReactNode {
  const id = useId();
  const help = helpOf(field);
  const described = { "aria-describedby": `${id}-notes`, "aria-invalid": error !== undefined };
  const notes = (
    <div id={`${id}-notes`} className="text-xs wrap-anywhere">
      {help && <p className="text-quiet">{help}</p>}
      <p aria-live="polite" className="font-medium text-bad">
        {error}
      </p>
    </div>
  );
  if (field.type === "boolean") {
    return (
      <div className="grid grid-cols-[auto_1fr] items-center gap-x-2 *:last:col-start-2">
        <input
          id={id}
          type="checkbox"
          className="size-4 accent-accent"
          checked={draft === true}
          onChange={(event) => onChange(event.target.checked, true)}
          {...described}
        />
        <label htmlFor={id} className="py-0.5 font-medium">
          {labelOf(field)}
        </label>
        {notes}
      </div>
    );
  }
  const optional = !field.required && <span className="text-xs font-normal text-quiet">Optional</span>;
  const item = itemField(field);
  if (item || field.type === "object") {
    return (
      <fieldset
        className="flex min-w-0 flex-col gap-1"
        aria-describedby={`${id}-notes`}
        data-invalid={error}
        tabIndex={-1}
      >
        <legend className="mb-1 font-medium">{labelOf(field)}</legend>
        {item ? (
          <Rows field={item} draft={draft} onChange={onChange} />
        ) : (
          <Group field={field} draft={draft} onChange={onChange} />
        )}
        {notes}
      </fieldset>
    );
  }
  return (
    <div className="flex flex-col gap-1">
      <div className="flex items-baseline justify-between">
        <label htmlFor={id} className="font-medium">
          {labelOf(field)}
        </label>
        {optional}
      </div>
      <Control
        field={field}
        id={id}
        value={textOf(draft)}
        onChange={onChange}
        autoFocus={autoFocus}
        aria-required={field.required}
        {...described}
      />
      {notes}
    </div>
  );
}

function Control({
  field,
  onChange,
  ...props
}: Omit<ControlProps, "onChange"> & Pick<Props, "field" | "onChange">): ReactNode {
  // An input would drop the line breaks of a text that was written with hcpctl or the API.
  const [hasLines] = useState(props.value.includes("\n"));
  const choose = (value: string): void => onChange(value, true);
  const blank = field.required ? "Select one" : "Default";
  if (field.choices) return <ListSelect {...props} choices={field.choices} blank={blank} onChange={choose} />;
  if (field.enum) {
    const options = field.enum.map((value): [string, string] => [value, value]);
    return <Select {...props} options={options} blank={field.default ? undefined : blank} onChange={choose} />;
  }
  const kinds = suggestedKinds(field);
  if (kinds.length > 0) return <Picker {...props} kinds={kinds} label={labelOf(field)} onChange={onChange} />;
  const typed = {
    ...props,
    placeholder: textOf(field.default),
    autoCapitalize: "none",
    spellCheck: false,
    onChange: (event: { target: { value: string } }): void => onChange(event.target.value),
  };
  if (hasLines || field.write_only || field.file || field.type === "strings" || field.type === "map") {
    return <textarea {...typed} className="input font-mono" rows={field.file ? 5 : 2} autoComplete="off" />;
  }
  return (
    <input
      {...typed}
      className="input"
      type={field.secret ? "password" : "text"}
      autoComplete={field.secret ? "new-password" : "off"}
      inputMode={field.type === "integer" ? "numeric" : undefined}
    />
  );
}

function Group({ field, draft, onChange, autoFocus }: Props): ReactNode {
  const drafts = draft as Drafts;
  return (
    <div className="flex min-w-0 flex-1 flex-col gap-3 rounded-md border border-line p-3">
      {field.fields
        ?.filter((inner) => !inner.read_only)
        .map((inner, index) => (
          <FormField
            key={inner.name}
            field={inner}
            draft={drafts[inner.name]}
            onChange={(value, isFinal) => onChange({ ...drafts, [inner.name]: value }, isFinal)}
            autoFocus={autoFocus && index === 0}
          />
        ))}
    </div>
  );
}

/** A list whose items can be added and removed. The field is that of one item. */
function Rows({ field, draft, onChange }: Props): ReactNode {
  const id = useId();
  const rows = draft as Draft[];
  const [added, setAdded] = useState<number>();
  return (
    <>
      {rows.map((row, index) => {
        const label = `${labelOf(field)} ${index + 1}`;
        const props = {
          field,
          autoFocus: index === added,
          onChange: (value: Draft, isFinal?: boolean): void => onChange(rows.with(index, value), isFinal),
        };
        return (
          <div key={index} className="flex items-start gap-1">
            {field.type === "object" ? (
              <Group {...props} draft={row} />
            ) : (
              <Control {...props} id={id + String(index)} aria-label={label} value={textOf(row)} />
            )}
            <button
              type="button"
              className="button plain"
              aria-label={`Remove ${label}`}
              onClick={() => onChange(rows.toSpliced(index, 1), true)}
            >
              <Icon name="close" />
            </button>
          </div>
        );
      })}
      <button
        type="button"
        className="button self-start pl-2"
        disabled={rows.length >= (field.limits?.max_items ?? Infinity)}
        onClick={() => {
          setAdded(rows.length);
          onChange([...rows, toDraft(field)]);
        }}
      >
        <Icon name="plus" />
        Add<span className="sr-only"> to {labelOf(field)}</span>
      </button>
    </>
  );
}
