// The order of the listed records. Only those that are loaded are sorted.
import { collator } from "../components/table";
import { FieldText, KafkaRecord } from "./record_source";

export type SortValue = number | FieldText | null | undefined;

const NUMBER = /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i;
const INTEGER = /^-?\d+$/;

/** A 64-bit integer keeps all its digits. */
function comparable(value: SortValue): number | bigint | string | undefined {
  if (value == null || typeof value === "number") return value ?? undefined;
  const text = value.unescaped ?? value.text;
  if (value.format === "hex" || !NUMBER.test(text)) return text;
  return INTEGER.test(text) ? BigInt(text) : Number(text);
}

/** Numbers come before texts, and nulls are last in both directions. Equal records keep their order. */
export function sortRecords(records: KafkaRecord[], value: (record: KafkaRecord) => SortValue, direction: number) {
  return records
    .map((record) => [comparable(value(record)), record] as const)
    .sort(([a], [b]) => {
      if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined);
      if (typeof a === "string" && typeof b === "string") return direction * collator.compare(a, b);
      if (typeof a === "string" || typeof b === "string") return typeof a === "string" ? direction : -direction;
      return direction * (Number(a > b) - Number(a < b));
    })
    .map(([, record]) => record);
}
