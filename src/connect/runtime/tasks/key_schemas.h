// The key schemas that a sink's tasks have seen, among the sources' offsets; see docs/dev/formats/origins.md. The calls
// may block.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "connect/api/table_sink.h"
#include "connect/runtime/config/connector_config.h"
#include "connect/runtime/storage/offset_store.h"

namespace highwater::connect {

class KeySchemas {
 public:
  KeySchemas(OffsetStore& store, const ConnectorConfig& config)
      : store_(store), name_("highwater.keys:" + config.group()) {}

  // As TableSinkContext::note_key_schema(). `look` is overlaps_other_keys(), for a stream without a stored schema.
  TaskResult<> note(const std::string& stream, const Record& record, const TableSinkContext::OnOtherKeys& on_other,
                    const std::function<TaskResult<bool>()>& look);
  Result<void> clear();

 private:
  // Since when the record's schema is in use, and the latest other one; -1 if there is none.
  struct Times {
    std::int64_t own_ms = -1, other_ms = -1;
  };

  TaskResult<Times> read(const std::string& stream, const std::string& digest);

  OffsetStore& store_;
  std::string name_;
};

// For what a sink that stores no schemas writes, such as an earlier release: whether another partition has a key of the
// record's table in another schema, and it is later and committed, or earlier and due in another task.
TaskResult<bool> overlaps_other_keys(const Record& record, kafka::Consumer& consumer, TableSinkContext& context);

}  // namespace highwater::connect
