// Applies change events to a stored copy of their table, and so turns them into the updates and tombstones that all
// other steps expect. A truncate or a new key concerns several partitions, so one task sees all events of a table.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sql/execution/relational_operators.h"
#include "sql/execution/shared_rows.h"

namespace highwater::sql {

class FaultLedger;

struct CapturedTable {
  SourcePtr source;
  std::string name;                     // of its store, and the start of those of its topics
  streams::Mapper reader;               // from a decoded event to the row
  std::size_t width = 0;                // of that row
  streams::Format format;               // of the updates, on their way back to the source's number of partitions
  std::shared_ptr<FaultLedger> faults;  // may be null
  // Set for the table's own query. The rows then have all columns, and the result is that of a SharedRowStore.
  std::optional<std::vector<GeneratedColumn>> shared = {};
  bool has_one_partition = false;  // so the events need no repartition
};

// `events` is a source with change_event_format().
streams::NodeId add_captured_table(const CapturedTable& table, streams::NodeId events, const OperatorContext& context);

// Events without a row keep the timestamp of their record.
streams::TimestampExtractor for_change_events(streams::TimestampExtractor extractor);

}  // namespace highwater::sql
