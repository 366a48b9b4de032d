import { useEffect, useRef, useState, type ReactNode } from "react";
import { isSignedOut, problemOf, type Reply } from "@/api/client";
import type { Job, Values } from "@/api/types";
import { useWorkspace } from "@/session/workspace";
import { sentence } from "@/ui/format";
import { ErrorNotice, Notice, SignInAgain } from "@/ui/notice";
import { copy } from "@/ui/text";
import { shellLine } from "./command";
import { isSame, mistakeIn, textOf, toBody, toDrafts, toPatch, type Drafts } from "./draft";
import { FormField } from "./field";
import type { Field, Operation } from "./operation";
import { Submission, type Outcome } from "./submission";

interface Props {
  operation: Operation;
  onDone: (reply: Reply<unknown>, values: Values) => void;
  onCancel: () => void;
}

/** Returns the errors of a response by the field that they point at. */
function fieldErrors(error: unknown): Map<string, string> {
  const problem = problemOf(error);
  if (problem?.reason === "name_taken") return new Map([["name", sentence(problem.detail)]]);
  return new Map(problem?.errors?.map(({ pointer, detail }) => [pointer.split("/")[1] ?? "", sentence(detail)]));
}

export function OperationForm({ operation, onDone, onCancel }: Props): ReactNode {
  const { scope } = useWorkspace();
  const { fields = [], isUpdate, isDanger, confirmName } = operation;
  const form = useRef<HTMLFormElement>(null);
  const isSending = useRef(false);
  const [initial] = useState(() => toDrafts(fields, operation.initial));
  const [drafts, setDrafts] = useState(initial);
  const [outcome, setOutcome] = useState<Outcome>();
  const [submission] = useState(() => new Submission(scope, operation, setOutcome));
  const [isBusy, setBusy] = useState(false);
  const [refusals, setRefusals] = useState(0);
  const [left, setLeft] = useState<string[]>([]);
  const [typedName, setTypedName] = useState("");
  // The drafts that the dry run is for. It waits for typing to end, because the audit log records it.
  const [settled, settle] = useState(initial);

  const valuesOf = (given: Drafts): Values => (isUpdate ? toPatch(fields, initial, given) : toBody(fields, given));
  const isComplete = (given: Drafts): boolean => fields.every((field) => !mistakeIn(field, given[field.name]));
  const isUnchanged = (given: Drafts): boolean => isUpdate === true && isSame(valuesOf(given), {});
  const values = valuesOf(drafts);
  const toCheck = isComplete(settled) && !isUnchanged(settled) ? JSON.stringify(valuesOf(settled)) : undefined;
  useEffect(() => {
    if (toCheck !== undefined) submission.check(JSON.parse(toCheck) as Values);
  }, [submission, toCheck]);
  useEffect(() => {
    if (refusals === 0) return;
    const problem = form.current?.querySelector<HTMLElement>('[aria-invalid="true"], fieldset[data-invalid]');
    problem?.closest("details")?.setAttribute("open", "");
    problem?.focus();
  }, [refusals]);

  const isCurrent = isSame(outcome?.values, values);
  // Nobody should confirm a destructive change before they can see what it affects.
  const isUnseen = isDanger === true && operation.preview !== undefined && !isCurrent;
  const isUnconfirmed = confirmName !== undefined && typedName.trim().normalize() !== confirmName;
  const isBlocked = isBusy || isUnchanged(drafts) || isUnseen || isUnconfirmed;
  const errors = fieldErrors(outcome?.error);
  const isExplained =
    errors.size > 0 && [...errors.keys()].every((name) => fields.some((field) => field.name === name));

  async function submit(): Promise<void> {
    if (isBlocked || isSending.current) return;
    isSending.current = true;
    setBusy(true);
    const reply = isComplete(drafts) ? await submission.submit(values, outcome?.reply?.warning) : undefined;
    if (reply) {
      onDone(reply, values);
      return;
    }
    isSending.current = false;
    setBusy(false);
    setRefusals(refusals + 1);
  }

  function show(field: Field, index: number): ReactNode {
    const draft = drafts[field.name];
    const isJudged = refusals > 0 || (left.includes(field.name) && draft !== "");
    const refusal = isSame(outcome?.values[field.name], values[field.name]) ? errors.get(field.name) : undefined;
    return (
      <div key={field.name} onBlur={() => setLeft([...new Set([...left, field.name])])}>
        <FormField
          field={field}
          draft={draft}
          error={(isJudged ? mistakeIn(field, draft) : undefined) ?? refusal}
          autoFocus={index === 0 && !field.advanced}
          onChange={(value, isFinal) => {
            setDrafts({ ...drafts, [field.name]: value });
            if (isFinal) settle({ ...drafts, [field.name]: value });
          }}
        />
      </div>
    );
  }

  const preview = outcome?.reply && operation.preview?.(outcome.reply.body, outcome.values);
  const advanced = fields.filter((field) => field.advanced);
  return (
    <form
      ref={form}
      noValidate
      className="flex min-h-0 flex-1 flex-col"
      onBlur={() => settle(drafts)}
      onSubmit={(event) => {
        event.preventDefault();
        void submit();
      }}
    >
      <div
        className="relative flex min-h-0 flex-1 flex-col gap-4 overflow-y-auto px-5 py-4"
        tabIndex={fields.length > 0 ? undefined : 0}
      >
        {operation.about && <div className="flex flex-col gap-2 wrap-anywhere">{operation.about}</div>}
        {isDanger && preview}
        {fields.filter((field) => !field.advanced).map(show)}
        {advanced.length > 0 && (
          <details open={advanced.some((field) => errors.has(field.name)) || undefined}>
            <summary className="link py-1">More options</summary>
            <div className="mt-3 flex flex-col gap-4">{advanced.map(show)}</div>
          </details>
        )}
        {!isDanger && isCurrent && preview}
        {confirmName !== undefined && (
          <FormField
            field={{ name: "confirmation", type: "string", required: true, label: `Type ${confirmName} to confirm` }}
            draft={typedName}
            onChange={(text) => setTypedName(textOf(text))}
          />
        )}
      </div>
      <div className="flex max-h-[60dvh] flex-col gap-3 overflow-y-auto border-t border-line px-5 py-3">
        {outcome && !isExplained && <Verdict outcome={outcome} />}
        <Footer operation={operation} values={values} isBlocked={isBlocked} onCancel={onCancel} />
      </div>
    </form>
  );
}

function Verdict({ outcome: { reply, error, isUncertain } }: { outcome: Outcome }): ReactNode {
  if (isSignedOut(error)) return <SignInAgain newTab />;
  const title = isUncertain
    ? "The change may have been applied. Submitting again is safe: HCP applies it only once."
    : undefined;
  if (error !== undefined) return <ErrorNotice title={title} error={error} />;
  const job = (reply?.body as { job?: Job } | undefined)?.job;
  const warnings = [...new Set([reply?.warning ?? "", ...(job?.warnings ?? [])])].filter(Boolean);
  return (
    warnings.length > 0 && (
      <div role="alert">
        <Notice tone="warn">
          {warnings.map((warning) => (
            <p key={warning}>{sentence(warning)}</p>
          ))}
        </Notice>
      </div>
    )
  );
}

interface FooterProps {
  operation: Operation;
  values: Values;
  isBlocked: boolean;
  onCancel: () => void;
}

function Footer({ operation, values, isBlocked, onCancel }: FooterProps): ReactNode {
  const { project } = useWorkspace();
  const command = shellLine(["hcpctl", ...operation.command(values), ...(project ? ["--project", project.name] : [])]);
  const [copied, setCopied] = useState<{ text?: string }>();
  const hasFields = Boolean(operation.fields?.some((field) => field.type !== "boolean" && !field.advanced));
  return (
    <>
      {copied && (
        <output aria-label="hcpctl command" className="code rounded-md bg-raised p-3 whitespace-pre-wrap select-all">
          {command}
        </output>
      )}
      <div className="flex flex-wrap justify-end gap-2">
        <button
          type="button"
          className="button plain mr-auto -ml-2"
          onClick={() => void copy(command).then((isCopied) => setCopied({ text: isCopied ? command : undefined }))}
        >
          {copied?.text === command ? "Copied" : "Copy as hcpctl"}
        </button>
        <button type="button" className="button" onClick={onCancel} autoFocus={!hasFields && operation.isDanger}>
          Cancel
        </button>
        <button
          className={`button ${operation.isDanger ? "danger" : "primary"}`}
          aria-disabled={isBlocked}
          autoFocus={!hasFields && !operation.isDanger}
        >
          {operation.label === "Edit" ? "Save" : operation.label}
        </button>
      </div>
    </>
  );
}
