// Modal dialogs, confirmations and toasts.
import { FormEvent, ReactNode, useEffect, useId, useLayoutEffect, useRef, useState } from "react";
import { reloadAll, useSession } from "../api";
import { Input } from "./form";
import { Icon } from "./icon";
import { useOnce } from "./once";
import { Failure, showWarnings, warningsOf } from "./outcome";

interface ModalProps {
  title: string;
  onClose: () => void;
  kind?: "wide" | "drawer" | "palette";
  children: ReactNode;
}

/** Open while it is rendered. The browser traps the focus, and Escape closes it. */
export function Modal({ title, onClose, kind, children }: ModalProps) {
  const ref = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const dialog = ref.current!;
    const opener = document.activeElement as HTMLElement | null;
    dialog.showModal();
    dialog.querySelector<HTMLElement>("input:enabled, select, textarea:enabled, .cancel")?.focus();
    return () => {
      dialog.close();
      setTimeout(() => document.activeElement === document.body && opener?.focus());
    };
  }, []);
  const closesOutside = kind === "drawer" || kind === "palette";
  return (
    <dialog
      ref={ref}
      className={kind}
      aria-labelledby={id}
      onClose={onClose}
      onMouseDown={(event) => closesOutside && event.target === ref.current && event.detail < 2 && onClose()}
    >
      <div>
        <header>
          <h2 id={id}>{title}</h2>
          <button className="quiet" aria-label="Close" onClick={onClose}>
            <Icon name="close" />
          </button>
        </header>
        {children}
      </div>
    </dialog>
  );
}

interface FormDialogProps {
  title: string;
  /** The label of the submit button. */
  action: string;
  /** An error is shown in the dialog. Otherwise it closes and the page reloads, unless the result is KEEP_OPEN. */
  onSubmit: () => Promise<unknown>;
  onClose: () => void;
  /** The toast after success. */
  done?: string;
  danger?: boolean;
  disabled?: boolean;
  wide?: boolean;
  children: ReactNode;
}

export const KEEP_OPEN = Symbol("keep open");

export function FormDialog({
  title,
  action,
  onSubmit,
  onClose,
  done,
  danger,
  disabled,
  wide,
  children,
}: FormDialogProps) {
  const body = useRef<HTMLDivElement>(null);
  const [error, setError] = useState<unknown>();
  const [start, isBusy] = useOnce(async () => {
    setError(undefined);
    try {
      const result = await onSubmit();
      // The next step acts on what this one shows, so no Enter that is already on its way may start it.
      if (result === KEEP_OPEN) return body.current?.focus({ preventScroll: true });
      showWarnings(warningsOf(result));
      if (done) toast(done);
      onClose();
    } catch (caught) {
      setError(caught);
    }
    // A change that failed may have happened in part.
    reloadAll();
  });
  const submit = (event: FormEvent) => {
    event.preventDefault();
    void start();
  };
  return (
    <Modal title={title} onClose={onClose} kind={wide ? "wide" : undefined}>
      <form onSubmit={submit}>
        <div className="body" ref={body} tabIndex={-1}>
          {children}
        </div>
        {error !== undefined && <Failure error={error} />}
        <footer>
          <button type="button" className="cancel" onClick={onClose}>
            Cancel
          </button>
          <button className={danger ? "danger" : "primary"} disabled={disabled} aria-busy={isBusy}>
            {action}
          </button>
        </footer>
      </form>
    </Modal>
  );
}

/** Asks before a destructive action. With `typed`, the user has to type that name first. `details` follow the text. */
export function Confirm({
  typed,
  details,
  children,
  ...rest
}: FormDialogProps & { typed?: string; details?: ReactNode }) {
  const [text, setText] = useState("");
  return (
    <FormDialog danger {...rest} disabled={rest.disabled || (typed !== undefined && text !== typed)}>
      <p>{children}</p>
      {details}
      {typed !== undefined && <Input label={`Type ${typed} to confirm`} value={text} onChange={setText} />}
    </FormDialog>
  );
}

/** A button that opens a dialog. `dialog` receives the function that closes it. */
export function DialogButton(props: {
  className?: string;
  /** The dialog changes nothing, so a read-only console has the button too. */
  reads?: boolean;
  dialog: (close: () => void) => ReactNode;
  children: ReactNode;
}) {
  const [isOpen, setOpen] = useState(false);
  if (useSession().read_only && !props.reads) return null;
  return (
    <>
      <button className={props.className} onClick={() => setOpen(true)}>
        {props.children}
      </button>
      {isOpen && props.dialog(() => setOpen(false))}
    </>
  );
}

export const toast = (text: string) => dispatchEvent(new CustomEvent("toast", { detail: text }));

export function Toasts() {
  const [text, setText] = useState("");
  useEffect(() => {
    let timer = 0;
    const show = (event: Event) => {
      setText((event as CustomEvent<string>).detail);
      clearTimeout(timer);
      timer = setTimeout(() => setText(""), 4000);
    };
    addEventListener("toast", show);
    return () => removeEventListener("toast", show);
  }, []);
  return <div role="status">{text && <div className="toast">{text}</div>}</div>;
}
