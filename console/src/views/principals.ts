// The names of users, as people type them and as the pages show them.
import { newName } from "../components/form";
import { printable } from "../format";

/** Credentials and quotas name a user without the type that ACLs have. */
export const withoutType = (text: string) => text.trim().replace(/^user:\s*/i, "");

export const newUserName = (text: string) => newName(withoutType(text), "user name");

/** For an ACL. A name without a type is a user's. */
export function newPrincipal(text: string): string {
  const [, type = "User", name = text] = /^\s*([^:]+?)\s*:(.*)$/s.exec(text) ?? [];
  const known = ["User", "Group"].find((each) => each.toLowerCase() === type.toLowerCase());
  return `${known ?? type}:${newName(name, "principal")}`;
}

/** Quotes a name whose blanks would not show. */
export const exactName = (name: string) => (name && name === name.trim() ? printable(name) : `"${printable(name)}"`);
