#include "broker/machines/share_state/operations.h"

#include <fmt/format.h>

namespace highwater::share_state {

std::string coordinator_key(const Key& key) {
  return fmt::format("{}:{}:{}", key.group, key.partition.topic_id.to_text(), key.partition.index);
}

}  // namespace highwater::share_state
