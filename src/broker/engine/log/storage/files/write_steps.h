// Gathers the bytes of a file, in their order, into aligned blocks of equal size, which direct writes need
// (io/file.h).
#pragma once

#include <cstddef>
#include <vector>

#include "common/foundation/base/slice.h"

namespace highwater::engine {

class WriteSteps {
 public:
  // Larger ones keep the writes of others waiting, smaller ones cost more calls for the same bytes.
  static constexpr std::size_t step_bytes = std::size_t{256} << 10;

  void add(ByteView bytes);
  // The steps that are full, each handed out once.
  std::vector<Slice> take_full();
  // The end of the file: less than a step, and not for a direct write.
  Slice take_rest();

 private:
  std::vector<Slice> full_;
  Slice open_;
  std::size_t used_ = 0;  // of open_
};

}  // namespace highwater::engine
