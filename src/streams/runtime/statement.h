// What a task states about its progress, in the metadata of each offset that it commits (docs/dev/formats/streams.md).
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "streams/cuts/cut_report.h"

namespace highwater::streams {

// Where the records of one input topic come from, and where their results go.
struct Route {
  std::int32_t subtopology = 0;
  std::int32_t partitions = 0;
  bool is_internal = false;
  bool keeps_order = false;  // the task restores the order of event time if several tasks write a partition
  // Both are missing if they do not fit in a statement.
  std::optional<std::set<std::uint32_t>> outputs = std::set<std::uint32_t>();  // by name_hash()
  std::optional<std::set<std::string>> writers = std::set<std::string>();
  bool keeps_partitions = false;  // a task writes only its own partition of a repartition topic, unless it `mixes`

  bool feeds(std::string_view topic) const;
  bool operator==(const Route&) const = default;
};
using Routes = std::map<std::string, Route>;  // of an application, by input topic

// An order time is that of the input record, or of the closing window, that caused a result.
struct TaskTime {
  std::int64_t time = -1;        // no later input record has a lower order time
  std::int64_t held = max_time;  // the lowest order time of a result that waits for its window to close
  std::int64_t newest = -1;      // the highest that its results have reached
  std::int64_t disorder = 0;     // how far timestamps in a sink may be behind their order time
  bool mixes = false;            // it has written to another task's partition of a sink
  bool retimes = false;          // it has given a result an earlier timestamp than these numbers allow
  bool regresses = false;        // it has written a result with a timestamp before `newest`
  bool writes_stream = false;    // as Subtopology::has_stream_sink
  bool has_outliers = false;     // it has processed a record without advancing to its time, which was in the past
  std::int64_t dropped = -1;     // until its first result, in place of `time`, which would be a bound for the results
  bool is_unfinished = false;    // a record before its offsets has results that are still to come

  bool operator==(const TaskTime&) const = default;
};

// The records of a partition that a task has read and not processed.
struct Waiting {
  std::int64_t end = 0;
  std::int64_t time = -1;  // none before `end` has a lower order time

  bool operator==(const Waiting&) const = default;
};

// Which records after a committed offset were processed. No value is negative.
using Cursors = std::map<std::int32_t, std::int64_t>;
inline constexpr std::int32_t max_stated_lanes = 128;

struct Statement {
  static constexpr std::size_t max_bytes = 4096;  // the brokers' default limit

  std::uint32_t topology = 0;  // tells the offsets of an earlier topology from the current ones
  std::int32_t generation = 0;
  std::int32_t inputs = 0;  // topics of the whole application
  Route route = {};
  TaskTime task = {};
  Cursors cursors = {};  // at most max_stated_lanes + 1
  Waiting waiting = {};
  std::int64_t finished = -1;  // if the task is_unfinished: the offset of its last commit that was not
  std::string note = {};       // see TaskNotes
  Cut cut = {};                // whose result the task has, if it follows cuts and has a whole one
  std::int64_t revision = 0;   // of that result; see StageShape

  // The offset before which all records have their results.
  std::int64_t finished_offset(std::int64_t committed) const { return task.is_unfinished ? finished : committed; }

  // ASCII. Without a note, it leaves at least 300 of max_bytes unused.
  std::string encode() const;
  // For a statement that was encoded without one.
  static void append_note(std::string& encoded, std::string_view text);
  static std::optional<Statement> decode(std::string_view text);
  bool operator==(const Statement&) const = default;
};

std::uint32_t name_hash(std::string_view name);
std::uint32_t topology_hash(const Routes& routes);

}  // namespace highwater::streams
