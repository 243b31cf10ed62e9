// The topics between some tables and their copy: how far the sink has come, and what was written since some moment.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "connect/verify/connector.h"

namespace highwater::connect::verify {

class Topics {
 public:
  // The sink outlives the object. Its clients' settings are used.
  Topics(Connector& sink, std::set<std::string> names) : sink_(sink), names_(std::move(names)) {}

  // The high watermarks. A topic that does not exist has none.
  TaskResult<kafka::Offsets> ends();
  TaskResult<kafka::Offsets> starts();
  // As comparison::Route::obstacle(), until the sink has committed `ends`.
  TaskResult<std::string> obstacle(const kafka::Offsets& ends);
  // Gives the records from `starts` up to the present ends, after the sink's converters and transforms; nothing for one
  // that those fail on. `value` is the record's before the transforms. Records of open and aborted transactions count
  // too.
  using Visit = std::function<TaskResult<>(const Record* record, const TypedValue& value)>;
  TaskResult<> read_since(const kafka::Offsets& starts, const Visit& visit);

 private:
  TaskResult<kafka::Offsets> offsets_at(std::int64_t timestamp);

  Connector& sink_;
  std::set<std::string> names_;
  std::optional<kafka::Admin> admin_;
};

// Those of which the sink has committed offsets.
TaskResult<std::set<std::string>> committed_topics(const Connector& sink);

}  // namespace highwater::connect::verify
