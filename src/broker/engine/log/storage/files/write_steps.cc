#include "broker/engine/log/storage/files/write_steps.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/io/file.h"

namespace highwater::engine {

void WriteSteps::add(ByteView bytes) {
  while (!bytes.empty()) {
    if (open_.empty()) open_ = io::aligned_slice(step_bytes);
    const std::size_t count = std::min(bytes.size(), step_bytes - used_);
    std::memcpy(open_.writable().data() + used_, bytes.data(), count);
    bytes = bytes.subspan(count);
    used_ += count;
    if (used_ < step_bytes) return;
    full_.push_back(std::exchange(open_, Slice()));
    used_ = 0;
  }
}

std::vector<Slice> WriteSteps::take_full() { return std::exchange(full_, {}); }

Slice WriteSteps::take_rest() {
  const Slice rest = std::exchange(open_, Slice());
  return rest.part(0, std::exchange(used_, 0));
}

}  // namespace highwater::engine
