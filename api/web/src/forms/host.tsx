import { useEffect, useState, type ReactNode } from "react";
import { Dialog, Heading, Modal, ModalOverlay } from "react-aria-components";
import { useLocation } from "wouter";
import type { Reply } from "@/api/client";
import { queryClient } from "@/api/queries";
import type { Values } from "@/api/types";
import { OpenOperation } from "./buttons";
import { OperationForm } from "./form";
import type { Operation } from "./operation";
import { Toast, type Report } from "./toast";

/** Shows the form of an operation, and then its result. It is outside the pages, so that no update closes a form. */
export function OperationHost({ children }: { children: ReactNode }): ReactNode {
  const [, navigate] = useLocation();
  const [open, setOpen] = useState<Operation>();
  const [revealed, setRevealed] = useState<{ title: string; content: ReactNode }>();
  const [reports, setReports] = useState<Report[]>([]);
  useEffect(() => {
    // After Back, a form would cover a page that it does not belong to. A secret stays, because it is shown only once.
    const close = (): void => setOpen(undefined);
    addEventListener("popstate", close);
    return (): void => removeEventListener("popstate", close);
  }, []);

  function finish(operation: Operation, { body, warning }: Reply<unknown>, values: Values): void {
    const { title } = operation;
    setOpen((current) => (current === operation ? undefined : current));
    setReports((all) => [...all, { id: (all.at(-1)?.id ?? 0) + 1, operation, warning, body }]);
    const content = operation.reveal?.(body, values);
    if (content) setRevealed({ title, content });
    const next = operation.next?.(body);
    if (next) navigate(next);
    for (const key of ["live", "name", "whoami"]) void queryClient.invalidateQueries({ queryKey: [key] });
  }

  function openInstead(operation: Operation): void {
    setRevealed(undefined);
    setOpen(operation);
  }

  return (
    <OpenOperation value={setOpen}>
      {children}
      {open && (
        <Panel title={open.title} isSheet={(open.fields?.length ?? 0) > 3} onClose={() => setOpen(undefined)}>
          <OperationForm
            operation={open}
            onDone={(reply, values) => finish(open, reply, values)}
            onCancel={() => setOpen(undefined)}
          />
        </Panel>
      )}
      {revealed && (
        <Panel title={revealed.title}>
          <div className="flex flex-col gap-3 overflow-y-auto px-5 py-4">
            <OpenOperation value={openInstead}>{revealed.content}</OpenOperation>
            <button className="button primary self-end" onClick={() => setRevealed(undefined)}>
              Done
            </button>
          </div>
        </Panel>
      )}
      <div
        role="log"
        aria-label="Notifications"
        className="fixed right-3 bottom-3 z-10 flex w-88 max-w-[calc(100vw-1.5rem)] flex-col gap-2"
      >
        {reports.map((report) => (
          <Toast key={report.id} report={report} dismiss={setReports} />
        ))}
      </div>
    </OpenOperation>
  );
}

interface PanelProps {
  title: string;
  /** It is as high as the window, at its right edge. */
  isSheet?: boolean;
  /** Escape calls it. A click beside the panel does not, because that would discard what was typed. */
  onClose?: () => void;
  children: ReactNode;
}

function Panel({ title, isSheet, onClose, children }: PanelProps): ReactNode {
  const position = isSheet ? "justify-end" : "items-start justify-center p-3 sm:py-[10vh]";
  return (
    <ModalOverlay
      isOpen
      onOpenChange={onClose}
      className={`fixed inset-x-0 top-0 z-20 flex h-(--visual-viewport-height) bg-[#0007] ${position}`}
    >
      <Modal
        className={`flex max-h-full w-full max-w-lg flex-col shadow-xl ${isSheet ? "border-line bg-surface sm:border-l" : "card"}`}
      >
        <Dialog className="flex min-h-0 flex-1 flex-col outline-none">
          <Heading slot="title" className="border-b border-line px-5 py-3.5 text-base font-semibold wrap-anywhere">
            {title}
          </Heading>
          {children}
        </Dialog>
      </Modal>
    </ModalOverlay>
  );
}
