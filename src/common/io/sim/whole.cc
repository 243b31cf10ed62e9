#include "common/io/sim/whole.h"

namespace highwater::io::sim {

Task<bool> read_whole(Socket& socket, MutableBytes target) {
  while (!target.empty()) {
    const auto taken = socket.try_read(target);
    if (!taken.has_value() || (taken->has_value() && **taken == 0)) co_return false;
    if (taken->has_value()) {
      target = target.subspan(**taken);
      continue;
    }
    const IoStatus status = co_await socket.readable();
    if (!status.has_value()) co_return false;
  }
  co_return true;
}

Task<bool> write_whole(Socket& socket, ByteView bytes) {
  while (!bytes.empty()) {
    const auto taken = socket.try_write({&bytes, 1});
    if (!taken.has_value()) co_return false;
    bytes = bytes.subspan(*taken);
    if (*taken > 0) continue;
    const IoStatus status = co_await socket.writable();
    if (!status.has_value()) co_return false;
  }
  co_return true;
}

}  // namespace highwater::io::sim
