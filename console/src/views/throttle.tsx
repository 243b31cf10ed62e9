// The rate at which moves copy their replicas. All throttled moves share it.
import { useResource } from "../api";
import { Input } from "../components/form";
import { Notice, Unread } from "../components/page";
import { bytes } from "../format";

interface Rates {
  rate: number | null;
  /** An operator has set `rate`, so no move changes it. */
  fixed: boolean;
  default: number;
  /** These apply instead of `rate`. */
  brokers: { id: number; rate: number }[];
}

const MIB = 2 ** 20;
const useRates = () => useResource<Rates>("/api/throttle", 2000);
const brokerRates = ({ brokers }: Rates) =>
  brokers.map(({ id, rate }) => `Broker ${id} has its own rate of ${bytes(rate)}/s.`);

/** Bytes per second, or null to leave the choice to the server. */
export const throttleOf = (mebibytes: string) => (mebibytes === "" ? null : Math.round(Number(mebibytes) * MIB));

/** With `joins`, the move may run beside others, and then keeps their rate unless it is given one. */
export function ThrottleInput({
  joins,
  ...field
}: {
  joins?: boolean;
  value: string;
  onChange: (value: string) => void;
}) {
  const resource = useRates();
  const rates = resource.data;
  const kept = rates && (joins || rates.fixed) ? rates.rate : null;
  const hint = [
    "MiB per second and broker.",
    rates?.fixed
      ? `A rate of ${bytes(kept)}/s is configured for all brokers, and applies.`
      : kept !== null
        ? `Moves now run at ${bytes(kept)}/s. A new rate applies to all of them.`
        : "The throttle is removed when the moves have ended.",
    ...(rates ? brokerRates(rates) : []),
  ];
  return (
    <>
      <Input
        label="Throttle"
        type="number"
        min={0.001}
        step="any"
        placeholder={rates && String(Number(((kept ?? rates.default) / MIB).toFixed(3)))}
        disabled={rates?.fixed && field.value === ""}
        hint={hint.join(" ")}
        {...field}
      />
      <Unread what="The rate in force" resource={resource} />
    </>
  );
}

/** For a page that lists running moves. */
export function RateInForce() {
  const resource = useRates();
  const rates = resource.data;
  if (!rates || resource.error) return <Unread what="The rate in force" resource={resource} />;
  const sentences = brokerRates(rates);
  if (rates.rate !== null) sentences.unshift(`Throttled moves share ${bytes(rates.rate)}/s per broker.`);
  return <Notice tone={sentences.length ? "plain" : "warn"}>{sentences.join(" ") || "No throttle is set."}</Notice>;
}
