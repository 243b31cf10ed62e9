// Which batches of a fetch response a read_committed consumer skips. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "common/foundation/base/ids.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::tools {

// What a read_committed consumer of the replica makes of a batch. Unknown at and above the last stable offset.
enum class Visibility : std::uint8_t { shown, aborted, unknown };

// Applies the aborted transactions of one fetch response to its batches, as consumers do.
class AbortFilter {
 public:
  // The producer id of each by its first offset.
  explicit AbortFilter(std::multimap<Offset, ProducerId> aborted) : ahead_(std::move(aborted)) {}
  // For each batch, in order. It must be sound.
  Visibility next(const records::RawBatch& batch);

 private:
  std::multimap<Offset, ProducerId> ahead_;
  std::set<ProducerId> hidden_;
};

}  // namespace highwater::tools
