#include "sql/runtime/scan_slot.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>

#include "common/foundation/base/reader_share.h"
#include "highwater/runtime.h"

namespace highwater::sql {
namespace {

constexpr std::int64_t bytes_per_scan = 32 << 20;
constexpr std::int64_t scans_min = 4;
constexpr std::chrono::seconds scan_wait_max{5};

struct ScanSlots {
  std::mutex mutex;
  std::condition_variable freed;
  std::int64_t taken = 0;
};

ScanSlots& scan_slots() {
  static ScanSlots slots;
  return slots;
}

}  // namespace

SqlResult<std::unique_ptr<ScanSlot>> ScanSlot::take() {
  if (service_gauge().has_reached(MemoryPressure::refuse_new))
    return std::unexpected(
        Error{ErrorKind::too_many, "The server is short of memory. Try again later, or raise its memory limit."});
  const std::int64_t limit = service_gauge().limit();
  ScanSlots& slots = scan_slots();
  const auto is_free = [&] { return limit == 0 || slots.taken < std::max(limit / bytes_per_scan, scans_min); };
  const kafka::BlockingScope blocking;
  std::unique_lock lock(slots.mutex);
  if (!slots.freed.wait_for(lock, scan_wait_max, is_free))
    return std::unexpected(Error{ErrorKind::too_many,
                                 "Too many queries are reading topics for the server's memory. Try again later, or "
                                 "raise its memory limit."});
  ++slots.taken;
  return std::unique_ptr<ScanSlot>(new ScanSlot);
}

ScanSlot::~ScanSlot() {
  ScanSlots& slots = scan_slots();
  const std::lock_guard lock(slots.mutex);
  --slots.taken;
  slots.freed.notify_one();
}

}  // namespace highwater::sql
