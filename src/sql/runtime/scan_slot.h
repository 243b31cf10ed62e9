// A pull query that reads topics holds a batch of each partition, however small its share of memory is. So the memory
// limit also bounds the number of such queries. Any thread may call.
#pragma once

#include <memory>

#include "sql/syntax/error.h"

namespace highwater::sql {

class ScanSlot {
 public:
  // Waits a few seconds for a free slot.
  static SqlResult<std::unique_ptr<ScanSlot>> take();
  ScanSlot(const ScanSlot&) = delete;
  ScanSlot& operator=(const ScanSlot&) = delete;
  ~ScanSlot();

 private:
  ScanSlot() = default;
};

}  // namespace highwater::sql
