// What a Connect worker tells SQL servers about a source of change events; see docs/dev/formats/connect.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "serde/cdc/headers.h"

namespace highwater::cdc {

// SQL creates these topics, and workers write to those that exist.
inline constexpr std::string_view capture_status_topic = "__highwater_captures";
// For users whose rights are limited to a prefix: the name up to the first dot, a dot, and the name above.
std::string scoped_status_topic(std::string_view topic);
inline bool is_status_topic(std::string_view topic) { return topic.ends_with(capture_status_topic); }

// Each is followed by the connector's id.
inline constexpr std::string_view state_key_prefix = "state:";
inline constexpr std::string_view outputs_key_prefix = "outputs:";
inline constexpr std::string_view gaps_key_prefix = "gaps:";  // see gap.h
inline constexpr std::string_view statement_key_prefix = "ends:";
inline constexpr std::string_view request_key_prefix = "request:";  // SQL asks for the database's present state
// Is followed by a topic. The value is the id of the connector that has last begun to capture a table into it.
inline constexpr std::string_view writer_key_prefix = "writer:";

inline constexpr std::int64_t status_interval_ms = 2000;
inline constexpr std::size_t max_status_items = 1000;  // of each list, so that a record stays below 1 MiB
inline constexpr std::size_t max_statement_bytes = 900'000;
inline constexpr char every_topic[] = "*";

// A final `*` of a pattern stands for any text.
bool has_topic(const std::set<std::string>& patterns, const std::string& topic);

// On a running connector, the setting would leave the earlier events, and change the type of the field.
inline constexpr std::string_view exact_intervals_remedy =
    "To keep them, create a copy of the connector with interval.handling.mode=string and its own name, topic.prefix, "
    "slot.name and publication.name, and create the tables and views again on its topics";

enum class CaptureState : std::uint8_t {
  current,   // it has read all changes until a few seconds ago
  snapshot,  // of all tables
  behind,    // it is starting, has a backlog, or gets no answer
  retrying,
  paused,
  stopped,
  failed,
  deleted,
};

// Of a database server that replicates another one.
enum class ReplicaState : std::uint8_t { current, behind, stopped };

// Written at each change, and otherwise at the interval. Times are the worker's wall clock.
struct CaptureStatus {
  using Topics = std::map<std::string, std::int64_t>;  // with the time since when

  std::string connector;
  CaptureState state = CaptureState::current;
  std::int64_t since_ms = 0;
  std::int64_t started_ms = 0;                   // when this worker began to report on it
  bool states_ends = false;                      // the worker writes a CaptureStatement when it can
  ReplicaState replica = ReplicaState::current;  // if that is why the connector is behind

  std::string to_text() const;
  // A state of a later release counts as `behind`.
  static std::optional<CaptureStatus> parse(std::string_view text);
  bool operator==(const CaptureStatus&) const = default;
};

// Where the topics of a connector's tables end after a transaction of its database.
struct CaptureStatement {
  std::map<std::string, PartitionEnds> topics = {};  // one that does not exist has no id
  std::set<std::string> held = {};                   // the others, whose rows are being sent again
  std::string position = {};                         // in the database's log, for people
  std::optional<std::int64_t> age_ms = {};           // so long ago, the database had no further commit
  std::int64_t answered = -1;  // it has all commits from before the request at this offset of its status topic

  // Leaves out the topics for which that status topic does not speak.
  void keep_scope_of(std::string_view status_topic);
  std::string to_text() const;
  static std::optional<CaptureStatement> parse(std::string_view text);
};

// What rarely changes.
struct CaptureOutputs {
  std::string prefix;  // topic.prefix
  std::set<std::string> topics = {};
  // The topics of the tables that it captures now, once it knows them. A final `*` stands for any text.
  std::optional<std::set<std::string>> captured = {};
  CaptureStatus::Topics ended = {};  // that it has written or captured, and no longer does

  // Also true while it does not know its tables.
  bool may_capture(const std::string& topic) const;
  std::string to_text() const;
  static std::optional<CaptureOutputs> parse(std::string_view text);
  bool operator==(const CaptureOutputs&) const = default;
};

}  // namespace highwater::cdc
