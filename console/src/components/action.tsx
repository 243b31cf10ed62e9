import { ReactNode, useState } from "react";
import { reloadAll, useSession } from "../api";
import { Modal, toast } from "./dialog";
import { useOnce } from "./once";
import { Failure, showWarnings, warningsOf } from "./outcome";

/** A button for a change that needs no confirmation. A failure opens a dialog. A read-only console has none. */
export function ActionButton(props: {
  className?: string;
  run: () => Promise<unknown>;
  done: string;
  children: ReactNode;
}) {
  const [error, setError] = useState<unknown>();
  const [run, isBusy] = useOnce(async () => {
    try {
      showWarnings(warningsOf(await props.run()));
      toast(props.done);
    } catch (caught) {
      setError(caught);
    }
    reloadAll();
  });
  if (useSession().read_only) return null;
  return (
    <>
      <button className={props.className} aria-busy={isBusy} onClick={run}>
        {props.children}
      </button>
      {error !== undefined && (
        <Modal title="The request failed" onClose={() => setError(undefined)}>
          <div className="body">
            <Failure error={error} />
          </div>
        </Modal>
      )}
    </>
  );
}
