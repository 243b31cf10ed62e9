#include "broker/recovery/offline/log_files.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/retention/tiered_log.h"

namespace highwater::node {

restore::Copy copy_of(const LogFiles& files) {
  restore::Copy copy{.name = "", .known_end = files.end};
  copy.topic_id = engine::parse_partition_metadata(files.partition_metadata).value_or(Uuid());
  copy.epochs = log::EpochCache::from_checkpoint_text(files.epochs).value_or(log::EpochCache());
  copy.log_start = files.bases.empty() ? 0 : files.bases.front();
  if (std::optional<engine::LocalStart> tiered = engine::decode_local_start(as_bytes(files.local_start))) {
    copy.log_start = tiered->log_start;
    copy.epochs = engine::join_epochs(std::move(tiered->epochs), tiered->local_start, copy.epochs);
  }
  copy.log_start = std::max(copy.log_start, files.checkpointed_start);
  for (std::size_t i = 0; i < files.bases.size(); ++i)
    copy.extents.push_back({files.bases[i], i + 1 < files.bases.size() ? files.bases[i + 1] : files.end});
  return copy;
}

}  // namespace highwater::node
