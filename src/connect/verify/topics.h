// The topics between some tables and their copy: how far the sink has come, and what was written since some moment.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "connect/verify/connector.h"

namespace highwater::connect::verify {

class Topics {
 public:
  // The sink outlives the object. Its clients' settings are used.
  Topics(Connector& sink, std::set<std::string> names) : sink_(sink), names_(std::move(names)) {}

  // The high watermarks. A topic that does not exist has none. A call fails once, and retriably, after a topic was
  // recreated, since the offsets that the caller has then mean nothing.
  TaskResult<kafka::Offsets> ends();
  TaskResult<kafka::Offsets> starts();
  // As comparison::Route::obstacle(), until the sink has committed `ends`.
  TaskResult<std::string> obstacle(const kafka::Offsets& ends);
  // Gives the records from `starts` up to the present ends, after the sink's converters and transforms; nothing for one
  // that those fail on. `value` is the record's before the transforms.
  enum class Reading : std::uint8_t {
    committed,
    all,  // only to tell which rows may be changing, for which an open transaction counts too
  };
  using Visit = std::function<TaskResult<>(const Record* record, const TypedValue& value)>;
  TaskResult<> read_since(const kafka::Offsets& starts, Reading reading, const Visit& visit);
  // read_since() then also gives the truncate events that a flattening transform drops, as a sink that keeps a copy
  // sees them.
  void keep_change_events() { keeps_change_events_ = true; }

 private:
  TaskResult<kafka::Offsets> offsets_at(std::int64_t timestamp);

  Connector& sink_;
  std::set<std::string> names_;
  std::map<std::string, std::string> ids_;  // of those that were seen
  std::optional<kafka::Admin> admin_;
  bool keeps_change_events_ = false;
};

// Those of which the sink has committed offsets, or has read records.
TaskResult<std::set<std::string>> consumed_topics(Connector& sink);

}  // namespace highwater::connect::verify
