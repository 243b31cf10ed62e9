#include "broker/recovery/integrity/page_cache_share.h"

namespace highwater::engine {

void PageCacheShare::refresh(Duration age_max) {
  if (tasks_.size() != 0 || (asked_at_ != Instant::never() && reactor_.now() - asked_at_ < age_max)) return;
  asked_at_ = reactor_.now();
  tasks_.spawn(ask());
}

io::Task<void> PageCacheShare::ask() {
  const auto memory = co_await reactor_.files().memory();
  if (memory.has_value()) memory_ = *memory;
}

}  // namespace highwater::engine
