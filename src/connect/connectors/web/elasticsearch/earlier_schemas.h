// The schemas that a table's rows had before a record, which tell a changed column from a mapping that a user chose.
#pragma once

#include <vector>

#include "connect/api/table_sink.h"

namespace highwater::connect::elasticsearch {

struct EarlierSchemas {
  std::vector<Schema> schemas;
  bool is_expired = false;  // the partition has lost its first records
};

// Those of the oldest rows in the record's partition, and of the last ones before it. Empty if they cannot be read.
TaskResult<EarlierSchemas> read_earlier_schemas(TableSinkContext& context, const Record& record);

}  // namespace highwater::connect::elasticsearch
