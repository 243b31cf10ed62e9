// What the readers of a partition's history share.
#pragma once

#include <cstdint>

#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/legacy.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::tools::topic_restore {

// Between two batches of a history, where transaction markers may be missing.
enum class Interruption : std::uint8_t {
  gap,
  // Another copy of a compacted log follows. It may have removed a marker whose records the former still has.
  seam,
};

// Calls visit(const records::Record&) for each. False if they cannot be decoded.
template <class Visit>
bool for_each_record(const records::RawBatch& batch, const Visit& visit) {
  const auto read_all = [&visit](auto reader) {
    for (;;) {
      const auto record = reader.next();
      if (!record.has_value() || !record->has_value()) return record.has_value();
      visit(**record);
    }
  };
  return batch.is_current() ? read_all(records::RecordReader(batch.view()))
                            : read_all(records::LegacyReader(batch.bytes));
}

}  // namespace highwater::tools::topic_restore
