// The records of the schema history topic, and the choice of those that lead to an offset; see
// docs/dev/formats/connectors.md. Each record names its predecessor, so records that a failed task left behind,
// duplicates and gaps are all recognized. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/connectors/mysql/schema/catalog.h"
#include "connect/connectors/mysql/source/position.h"

namespace highwater::connect::mysql_source {

using HistoryId = std::uint64_t;
inline constexpr HistoryId no_history = 0;

HistoryId history_id(std::string_view record);
std::string history_id_text(HistoryId id);
std::optional<HistoryId> parse_history_id(std::string_view text);

struct HistoryRecord {
  static Result<HistoryRecord> parse(std::string_view text);
  std::string text(std::int64_t now_ms, Json table_changes) const;
  // Whether a stream from `start` does not have the statement.
  bool precedes(const Position& start) const;

  std::string prefix;  // topic.prefix
  Position position;   // after the statement; Debezium's GTIDs are those before it
  bool is_snapshot = false;
  std::string ddl;
  mysql_schema::Session session;
  std::optional<HistoryId> previous;  // nothing in Debezium's records
  int release = 0;                    // of the server; 0 in Debezium's records
  std::string server;                 // Server::identity; empty in Debezium's records
};

// Takes the records of one connector in the topic's order.
class HistoryChain {
 public:
  // The offset's position names the server that the stream reads.
  explicit HistoryChain(Offset offset) : offset_(std::move(offset)) {}

  // `number` increases, like the record's offset in the topic.
  void add(std::int64_t number, HistoryId id, const HistoryRecord& record);

  struct Selection {
    HistoryId head = no_history;
    std::vector<std::int64_t> numbers;  // ascending
  };
  // Fails if one of the records is missing.
  Result<Selection> select() const;

 private:
  struct Link {
    HistoryId id = no_history;
    HistoryId previous = no_history;
    std::int64_t number = 0;
  };

  static constexpr std::size_t max_own_tail = 10'000;

  HistoryId predecessor_in_debezium(const HistoryRecord& record) const;

  Offset offset_;
  std::vector<Link> links_;
  HistoryId last_before_offset_ = no_history;
  bool may_miss_records_ = false;  // a later one has a position that cannot be compared with the offset
  HistoryId last_of_debezium_ = no_history;
  std::deque<std::pair<HistoryId, Position>> own_tail_;  // our records since then, one for each position
  std::set<HistoryId> statements_of_debezium_;           // it writes a statement again after a restart
};

}  // namespace highwater::connect::mysql_source
