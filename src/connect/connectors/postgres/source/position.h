// The source offset of the PostgreSQL source. Debezium's offsets read as positions too, and it reads these.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/foundation/json/json.h"
#include "connect/connectors/postgres/source/pgoutput.h"

namespace highwater::connect::postgres_source {

// The log that a position belongs to. Empty or zero where it is unknown.
struct Timeline {
  std::string system;  // the identifier that a server shares with its standbys and backups
  std::int64_t number = 0;
  Lsn start = 0;  // two servers may give the same number to different timelines
};

// The last transaction that the stream has begun. No other commits between it and the position.
struct LastTransaction {
  Lsn commit = 0;            // where its commit record starts
  std::int64_t time_us = 0;  // zero if there is none yet; `commit` is then where the stream started
  std::uint32_t id = 0;
  std::string publication;  // another one has other transactions
};

// Debezium's lsn_commit precedes the transaction of its last event. It has sent that transaction up to this change.
struct SentChange {
  std::uint32_t transaction = 0;
  Lsn lsn = 0;
};

struct Position {
  // Nothing without an offset, or for one within a snapshot.
  static std::optional<Position> from_json(const Json& offset);
  Json to_json() const;

  Lsn lsn = 0;               // every transaction that commits before it is delivered
  Lsn open_commit = 0;       // where the commit of a partly delivered transaction starts
  std::int64_t changes = 0;  // delivered of that transaction
  bool is_own = true;        // Debezium may advance a slot beyond its offset; this source does not
  Timeline timeline;
  std::optional<LastTransaction> last;
  std::optional<SentChange> sent;  // until the stream has passed it, the offset keeps Debezium's form
};

}  // namespace highwater::connect::postgres_source
