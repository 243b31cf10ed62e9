// Access to the durable state of share partitions, wherever their share coordinator is. One per core.
// Kafka: Persister.
#pragma once

#include "broker/machines/share_state/operations.h"
#include "common/io/future.h"

namespace highwater::engine {

class SharePersister {
 public:
  virtual ~SharePersister() = default;

  // Completes on this core when the operation is committed in `__share_group_state`, which is created on first use.
  // Retries for some seconds while the coordinator moves or loads, then returns COORDINATOR_NOT_AVAILABLE; a write may
  // have been stored all the same. Calls for one key that are in flight together may be applied in any order. The
  // caller may drop the future.
  virtual io::Future<share_state::Outcome> call(share_state::Key key, share_state::Operation operation) = 0;
};

}  // namespace highwater::engine
