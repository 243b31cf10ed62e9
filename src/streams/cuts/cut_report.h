// The records of the log of cuts (docs/dev/formats/streams.md). Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "streams/state/encoding.h"

namespace highwater::streams {

// Later cuts have higher numbers. 0 stands for none.
using CutNumber = std::int64_t;

struct Cut {
  CutNumber number = 0;
  std::int64_t time = 0;  // milliseconds since 1970

  bool operator==(const Cut&) const = default;
};

struct TopicEnds {
  std::string id = {};                     // empty if it is unknown
  std::vector<std::int64_t> offsets = {};  // by partition; a missing one ends at 0
  // Its writer is sending the rows again, so no offsets fit the other topics, and its readers must skip such cuts.
  bool is_withheld = false;
  std::int64_t stated_at = 0;  // orders the statements that begin and end that; 0 unless its writer has stated the ends

  std::int64_t of(std::int32_t partition) const;
  void raise(std::int32_t partition, std::int64_t offset);
  // Takes the higher offsets, or all of them if the topic has another id. Returns whether anything has changed.
  bool merge(const TopicEnds& later);
  // Whether merge() would change nothing.
  bool covers(const TopicEnds& other) const;
  bool operator==(const TopicEnds&) const = default;
};
using Ends = std::map<std::string, TopicEnds>;  // by topic

// A stage consists of the tasks of one subtopology.
struct StageId {
  std::string application = {};
  std::int32_t subtopology = 0;

  auto operator<=>(const StageId&) const = default;
};

struct StageShape {
  std::int32_t tasks = 0;
  std::int64_t revision = 0;  // changes when the same input gives other results
  bool is_last = false;       // it has the result of its application
  // By topic: the application whose cuts say where it ends. Empty for a source. A stage that only marks cuts has no
  // inputs here, and gets an order when it is stirred.
  std::map<std::string, std::string> inputs = {};
  std::set<std::string> outputs = {};

  bool operator==(const StageShape&) const = default;
};

struct CutReport {
  // The numbers are stored.
  enum class Kind : std::uint8_t {
    reset = 0,    // forgets everything, and begins a new epoch
    advance = 1,  // the sources have reached `ends`
    join = 2,     // the `tasks` of `stage` have started. Their result is that of `cut`, if they know one
    finish = 3,   // they have committed `cut`, and their output ends at `ends` unless it is unchanged
    stir = 4,     // the result topic of the application of `stage` has records that it has not reported
    leave = 5,    // that application no longer follows cuts
    lease = 6,    // `ends` has for each application the cuts that the readers of the sender need; see CutLeases
    decline = 7,  // the `tasks` of `stage` cannot finish `cut`, and need the latest one
  };

  Kind kind = Kind::advance;
  std::int64_t epoch = 0;
  std::int64_t time = 0;
  CutNumber newest = 0;  // the highest that the sender has seen
  // By these two, a sender recognizes its own report.
  std::int64_t sender = 0;
  std::int64_t sequence = 0;
  StageId stage = {};
  std::set<std::int32_t> tasks = {};
  StageShape shape = {};
  Cut cut = {};
  Ends ends = {};
  std::int64_t due = max_time;  // when the clock changes the result of the tasks

  std::string encode() const;
  // Nothing for a record of another program or format.
  static std::optional<CutReport> decode(std::string_view bytes);
  bool operator==(const CutReport&) const = default;
};

}  // namespace highwater::streams
