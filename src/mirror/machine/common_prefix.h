// Finds up to which offset a partition of the target has the source's records, before a mirror takes it over. What lies
// behind that offset is the target's own tail. It compares the tail and little else.
#pragma once

#include <cstdint>
#include <optional>

#include "mirror/machine/log_comparer.h"

namespace highwater::mirror {

struct PrefixEvidence {
  Offset source_start = 0, source_stable_end = 0;
  Offset copy_start = 0, copy_stable_end = 0, copy_end = 0;
  std::optional<Offset> recorded_end;  // at which a former mirror between the two has ended
  bool is_compacted = false;
};

struct CommonPrefix {
  // Nothing if the logs differ before the start of the target's, which therefore cannot be continued.
  std::optional<Offset> end;
  bool has_common_record = false;
};

class PrefixSearch {
 public:
  explicit PrefixSearch(const PrefixEvidence& evidence);

  // Nothing when the result is final.
  const std::optional<ComparedRange>& next() const { return next_; }
  void on_compared(const Comparison& comparison);
  const CommonPrefix& result() const { return result_; }

 private:
  void end_backward_search(const Comparison& comparison);
  void finish(Offset end);

  PrefixEvidence logs_;
  Offset first_, limit_;  // what can be read on both sides
  bool is_forward_ = false;
  std::optional<ComparedRange> next_;
  CommonPrefix result_;
};

}  // namespace highwater::mirror
