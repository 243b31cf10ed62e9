#include "common/http/server/memory_pressure.h"

#include <cstdint>

#include "common/foundation/base/reader_share.h"

namespace highwater::http {

Rejection short_of_memory() {
  return {503, "The server is short of memory. Try again later, delete what is unused, or raise its memory limit."};
}

Result<void, Rejection> admit_new_state(std::size_t bytes) {
  if (!service_gauge().has_reached(MemoryPressure::refuse_new, static_cast<std::int64_t>(bytes))) return {};
  return std::unexpected(short_of_memory());
}

}  // namespace highwater::http
