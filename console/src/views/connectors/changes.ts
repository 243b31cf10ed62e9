// An edit of a configuration is saved as its changes, so that it keeps those that others have made meanwhile.
import { api, asError } from "../../api";
import { Settings } from "./connect";

/** Null removes a key. */
export type Changes = Record<string, string | null>;

export function changesOf(before: Settings, after: Settings): Changes {
  const keys = Object.keys({ ...before, ...after }).filter((key) => before[key] !== after[key]);
  return Object.fromEntries(keys.map((key) => [key, after[key] ?? null]));
}

export function withChanges(settings: Settings, changes: Changes): Settings {
  const entries = Object.entries({ ...settings, ...changes }).filter(([key]) => changes[key] !== null);
  return Object.fromEntries(entries) as Settings;
}

/** A sentence for each key that both sides have changed, to different values. */
export function conflictsOf(ours: Changes, theirs: Changes): string[] {
  return Object.keys(ours)
    .filter((key) => key in theirs && theirs[key] !== ours[key])
    .map((key) => `Someone else has ${theirs[key] === null ? `removed ${key}` : `set ${key} to ${theirs[key]}`}.`);
}

/** `path` is that of the configuration, and `whole` the result of the changes. */
export async function saveChanges(path: string, changes: Changes, whole: Settings) {
  try {
    await api("PATCH", path, changes);
  } catch (caught) {
    // Apache's workers have PATCH since 3.8.
    if (asError(caught).status !== 405) throw caught;
    await api("PUT", path, whole);
  }
}
