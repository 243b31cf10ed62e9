#include "mirror/machine/log_comparer.h"

#include <algorithm>

namespace highwater::mirror {

std::optional<Offset> LogComparer::take(const RecordDigest* source, const RecordDigest* copy) {
  const Offset in_source = source != nullptr ? source->offset : range_.to;
  const Offset in_copy = copy != nullptr ? copy->offset : range_.to;
  const Offset offset = std::min(in_source, in_copy);
  if (in_copy < in_source) result_.unexplained = only_in_source_;
  if (offset == range_.to || (source == nullptr && range_.is_compacted)) return std::nullopt;
  if (in_source == in_copy ? source->content != copy->content : !range_.is_compacted) {
    result_.difference = offset;
    return std::nullopt;
  }
  if (in_source == in_copy) result_.common_end = offset + 1;
  if (in_source < in_copy && !only_in_source_ && !source->is_tombstone) only_in_source_ = offset;
  return offset;
}

}  // namespace highwater::mirror
