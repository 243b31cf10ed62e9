// The worker's validation of a configuration, which `highwater connector validate` also prints.
import { url } from "../../api";
import { connect, Key, Settings, Validation } from "./connect";

export const validatePath = (settings: Settings) =>
  connect(url`/connector-plugins/${settings["connector.class"]}/config/validate`);

/** Apache's format has no member for warnings, so the worker moves such a key to a group and replaces its help. */
export const warningOf = ({ definition }: Key) =>
  definition.group === "Warnings" ? definition.documentation : undefined;

export function warningsIn({ configs, warning }: Validation, admits: (key: Key) => boolean = () => true): string[] {
  return [warning, ...configs.filter(admits).map(warningOf)].filter((text): text is string => !!text);
}
