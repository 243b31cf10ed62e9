// What the coordination host (engine/coordination) asks of the pure machine behind one internal partition: groups,
// transactions or share partitions.
//
//   request + state -> records + answers + timers
//
// A machine applies its own records at the moment it writes them, by the same functions that load them from the log, so
// that live state and loaded state cannot differ. The host appends the records of one step together and lets every
// answer leave only when all that the machine had written by then is below the high watermark. When an append fails the
// host throws the machine away and loads a new one from the log: no machine has undo code.
// Kafka: CoordinatorShard, CoordinatorRuntime.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"
#include "common/machines/metadata/image.h"

namespace highwater::coordination {

// The instant is for timers, the wall time for what goes into records.
struct Now {
  Instant instant;
  WallTime wall;
  std::int64_t doubted_ms = 0;  // how far `wall` is ahead because of a jump that ExpiryClock does not believe yet

  // What is too old by this time may be removed.
  WallTime expiry() const { return {wall.ms - doubted_ms}; }
};

// Names one request until it is answered. The host gives the ids, and no id twice to one machine.
using RequestId = std::uint64_t;

// The transaction in which a client has a record written.
struct InTransaction {
  ProducerId producer_id = no_producer_id;
  std::int16_t epoch = -1;
  // Of the partition, which has asked the coordinator of the transaction (KIP-890). Nothing: it does not ask.
  std::optional<std::uint64_t> guard;

  bool operator==(const InTransaction&) const = default;
};

// A record to be written. Without a value it is a tombstone.
struct StateRecord {
  std::vector<std::uint8_t> key;
  std::optional<std::vector<std::uint8_t>> value;
  std::optional<InTransaction> transaction = std::nullopt;

  bool operator==(const StateRecord&) const = default;
};

// A record as the log holds it. Views live as long as the call.
struct StoredRecord {
  Offset offset = 0;
  std::int64_t timestamp = -1;
  ByteView key;
  std::optional<ByteView> value;
  ProducerId producer_id = no_producer_id;  // of a record in a transaction, else no_producer_id
};

enum class TransactionEnd : std::uint8_t { committed, aborted };

class Machine {
 public:
  virtual ~Machine() = default;

  // Loading, in the order of the log. A record of an unknown type is skipped, as Kafka skips it.
  virtual void replay(const StoredRecord& record) = 0;
  virtual void replay_marker(ProducerId producer, TransactionEnd end) = 0;
  // Everything has been replayed: timers begin to run now.
  virtual void on_loaded(const metadata::ImageHandle& image, Now now) = 0;

  // The cluster's metadata changed; only after on_loaded().
  virtual void on_image(const metadata::ImageHandle& image, Now now) = 0;
  // Does what is due, a slice of it (rule L1): next_deadline() lies in the past when there is more.
  virtual void tick(Now now) = 0;
  virtual Instant next_deadline() const = 0;

  // The records written since the last call. The host appends them together.
  virtual std::vector<StateRecord> take_records() = 0;
};

}  // namespace highwater::coordination
