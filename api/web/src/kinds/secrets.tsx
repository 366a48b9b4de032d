// The secrets that HCP generates, and that only the first response to a request has.
import type { ReactNode } from "react";
import type { Kind, Values } from "@/api/types";
import { OperationButton } from "@/forms/buttons";
import type { Operation } from "@/forms/operation";
import { words } from "@/ui/format";
import { Notice } from "@/ui/notice";
import { Properties } from "@/ui/page";
import { propertiesOf } from "./value";

export function SecretNotice({ children }: { children: ReactNode }): ReactNode {
  return (
    <>
      <Notice tone="warn">Copy the secret now. It cannot be shown again.</Notice>
      {children}
    </>
  );
}

export function LostSecret(): ReactNode {
  return (
    <Notice tone="warn">
      The response that had the secret was lost. Delete what you have just created, and create it again.
    </Notice>
  );
}

/** For a secret that an update can replace, so that nothing has to be deleted. */
export function ReplaceableSecret({ name, replace }: { name: string; replace: Operation }): ReactNode {
  return (
    <Notice tone="warn">
      <p>The response that had the {words(name)} was lost, and it cannot be shown again. Set a new one.</p>
      <OperationButton operation={replace} />
    </Notice>
  );
}

export function revealSecrets(kind: Kind, resource: Values): ReactNode {
  if (!kind.fields.some((field) => field.once && resource[field.name])) return undefined;
  const shown = kind.fields.filter((field) => field.once ?? field.read_only);
  return (
    <SecretNotice>
      <Properties items={propertiesOf(shown, resource)} />
    </SecretNotice>
  );
}
