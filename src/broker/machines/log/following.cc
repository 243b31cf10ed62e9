#include "broker/machines/log/following.h"

#include <algorithm>

#include "common/foundation/base/planted.h"

namespace highwater::log {

Offset shared_end(const EpochCache& ours, Offset log_end, EpochEnd leaders) {
  if (HW_PLANTED("cut_without_own_epochs")) return std::min(leaders.end_offset, log_end);
  if (HW_PLANTED("cut_to_nothing")) return 0;
  const EpochEnd own = ours.end_offset_for(leaders.epoch, log_end);
  if (own.epoch == no_epoch) return std::min(leaders.end_offset, log_end);
  if (own.epoch != leaders.epoch) return std::min(own.end_offset, log_end);
  return std::min({own.end_offset, leaders.end_offset, log_end});
}

}  // namespace highwater::log
