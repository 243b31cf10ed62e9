// Where a task starts to read, given what the group, its changelogs and this instance know (docs/clients/streams.md).
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/protocol/api/lineage.h"
#include "streams/state/encoding.h"

namespace highwater::streams {

using Positions = std::map<kafka::Partition, kafka::Position>;

// In a changelog, the cursors of an ordered topic's partition are stored as the positions of a topic with this name.
std::string cursor_topic(const kafka::Partition& partition);
// Likewise `earlier`, as the topic id of this partition.
kafka::Partition earlier_partition(const kafka::Partition& partition);
// Likewise the note of the task that reads it (see TaskNotes).
kafka::Partition note_partition(const kafka::Partition& partition);
// Those of one input: its position, its earlier topics, its cursors and the note.
Positions positions_of(const kafka::Partition& partition, const Positions& positions);
std::string encode_positions(const Positions& positions);
std::optional<Positions> decode_positions(std::string_view bytes);

// State or positions are lost, so that results would be wrong.
std::unexpected<Error> lost_state(std::string text);
// Keys have moved to other partitions than their state.
std::unexpected<Error> moved_keys(std::string text);
// True for these two. A new start fails in the same way until a person has acted.
bool needs_repair(const Error& error);
bool has_moved_keys(const Error& error);

struct InputFacts {
  kafka::Partition partition = {};
  std::string topic_id = {};  // now
  bool is_internal = false;
  bool is_new = false;  // the partition or its topic was created after the application first ran
  bool is_stateful = false;
  bool is_logged = false;                    // `remembered` is from the PositionLog
  bool has_state_without_positions = false;  // from an earlier release, and no input of its task has an offset
  std::optional<std::int64_t> committed = {};
  std::optional<kafka::Position> remembered = {};  // of a commit: from a log, or else from this instance
  std::optional<kafka::Position> configured = {};
  std::string earlier = {};           // as it was stored with `remembered`
  Result<api::Lineage> lineage = {};  // an error counts only if the topic was replaced
};

struct InputStart {
  std::optional<std::int64_t> offset = {};  // also kafka::earliest; nothing: as auto.offset.reset says
  std::string warning = {};
  std::string earlier = {};     // see api::continue_reading()
  std::int64_t shared_end = 0;  // likewise
};

// For all inputs that a worker starts together.
Result<std::map<kafka::Partition, InputStart>> choose_starts(std::span<const InputFacts> inputs);

}  // namespace highwater::streams
