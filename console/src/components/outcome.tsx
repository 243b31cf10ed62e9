// What an action reports: its error, the parts that were done before it, and the server's warnings.
import { useEffect, useState } from "react";
import { asError } from "../api";
import { count } from "../format";
import { Notice } from "./page";

export interface Part {
  name: string;
  /** Why it was not done. A part without an error was done. */
  error?: string | null;
}

/** An action that changed something, but not all that was asked. */
export class PartialError extends Error {
  constructor(
    message: string,
    readonly parts: Part[],
  ) {
    super(message);
  }
}

/** Runs the parts in order, and stops at a failure. That is a PartialError unless it is the first part's. */
export async function inParts<T>(parts: [name: string, run: () => Promise<T>][]): Promise<T[]> {
  const results: T[] = [];
  try {
    for (const [, run] of parts) results.push(await run());
  } catch (caught) {
    const done = results.length;
    if (!done) throw caught;
    const errorOf = (i: number) => (i < done ? null : i === done ? "failed" : "not tried");
    throw new PartialError(
      asError(caught).message,
      parts.map(([name], i) => ({ name, error: errorOf(i) })),
    );
  }
  return results;
}

const LISTED_MAX = 50;

function listed(names: string[]): string {
  const more = names.length - LISTED_MAX;
  return names.slice(0, LISTED_MAX).join(", ") + (more > 0 ? ` and ${count(more)} more` : "");
}

/** The console's routes list the parts in the body of their error. */
function partsOf(error: unknown): Part[] {
  if (error instanceof PartialError) return error.parts;
  const parts = (asError(error).body as { parts?: unknown } | null | undefined)?.parts;
  return Array.isArray(parts) ? (parts as Part[]) : [];
}

/** What was thrown by an action. */
export function Failure({ error }: { error: unknown }) {
  const parts = partsOf(error);
  const done = parts.filter((part) => !part.error).map((part) => part.name);
  const left = parts.filter((part) => part.error).map((part) => `${part.name} (${part.error})`);
  return (
    <Notice>
      {asError(error).message}
      {done.length > 0 && <div>Done: {listed(done)}.</div>}
      {left.length > 0 && <div>Not done: {listed(left)}.</div>}
    </Notice>
  );
}

export function Warnings({ warnings }: { warnings?: string[] | null }) {
  if (!warnings?.length) return null;
  return (
    <Notice tone="warn">
      {warnings.map((text, i) => (
        <div key={i}>{text}</div>
      ))}
    </Notice>
  );
}

/** Keeps them on the screen until the user dismisses them, also after the dialog has closed or the page has changed. */
export const showWarnings = (warnings: string[]) => dispatchEvent(new CustomEvent("warnings", { detail: warnings }));

/** The member `warnings` of a response, or of each in a list. */
export function warningsOf(result: unknown): string[] {
  if (Array.isArray(result)) return result.flatMap(warningsOf);
  const warnings = (result as { warnings?: unknown } | null | undefined)?.warnings;
  return Array.isArray(warnings) ? warnings.filter((text) => typeof text === "string") : [];
}

export function KeptWarnings() {
  const [warnings, setWarnings] = useState<string[]>([]);
  useEffect(() => {
    const add = (event: Event) => {
      const added = (event as CustomEvent<string[]>).detail;
      setWarnings((last) => [...new Set([...last, ...added])].slice(-LISTED_MAX));
    };
    addEventListener("warnings", add);
    return () => removeEventListener("warnings", add);
  }, []);
  if (!warnings.length) return null;
  return (
    <section className="kept-warnings" aria-label="Warnings">
      <Warnings warnings={warnings} />
      <button onClick={() => setWarnings([])}>Dismiss</button>
    </section>
  );
}
