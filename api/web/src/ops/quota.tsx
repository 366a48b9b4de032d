import type { ReactNode } from "react";
import { useApi } from "@/api/queries";
import type { Named, Schemas, Values } from "@/api/types";
import { OperationButton } from "@/forms/buttons";
import { flags } from "@/forms/command";
import type { Field, Operation } from "@/forms/operation";
import { checkUnchanged } from "@/forms/update";
import { allowancesOf, QuotaTable } from "@/project/quota";
import { useWorkspace } from "@/session/workspace";
import { heading } from "@/ui/format";
import { Loaded } from "@/ui/notice";
import { Section } from "@/ui/page";

/** An empty field removes its limit. */
function limitsOf(patch: Values): Values {
  return Object.fromEntries(Object.entries(patch).map(([name, limit]) => [name, limit ?? "unlimited"]));
}

function valuesOf({ lines }: Schemas["QuotaSubject"]): Values {
  return Object.fromEntries(
    lines.filter((line) => line.limit !== "unlimited").map((line) => [line.resource, line.limit]),
  );
}

export function Quota({ scope, subject }: { scope: "project" | "org"; subject: Named }): ReactNode {
  const { api, can } = useWorkspace();
  const path = `${api}/quotas/${scope}/${subject.id}`;
  function edit(quota: Schemas["QuotaSubject"]): Operation {
    const { lines, default_limits: defaults } = quota;
    const fields = lines.map(({ resource: name }): Field => ({
      name,
      type: "integer",
      default: defaults?.[name] ?? "Unlimited",
      label: heading(name).replace(/[MG]iB$/, "($&)"),
    }));
    return {
      label: "Set limits",
      title: `Set the limits of ${subject.name}`,
      isAllowed: can("ops.quota.write"),
      about: <p>A limit below the current usage removes nothing. It only refuses requests for more.</p>,
      fields,
      initial: valuesOf(quota),
      isUpdate: true,
      async call(patch) {
        await checkUnchanged("ops", path, quota, patch, valuesOf);
        return { method: "PUT", path, body: { limits: limitsOf(patch) } };
      },
      command: (patch) => ["quota", "set", scope, subject.name, ...flags(fields, limitsOf(patch))],
    };
  }
  return (
    <Loaded result={useApi<Schemas["QuotaSubject"]>(path)}>
      {(quota) => (
        <Section title="Quota" actions={<OperationButton operation={edit(quota)} />}>
          <QuotaTable allowances={allowancesOf(quota)} />
        </Section>
      )}
    </Loaded>
  );
}
