#include "common/foundation/metrics/piece_writer.h"

#include <ranges>
#include <utility>

namespace highwater::metrics {

std::string PieceWriter::finish_piece() {
  first_ = std::exchange(end_, {});
  is_done_ = first_.empty();
  bytes_ = 0;
  return std::exchange(writer_, {}).text();
}

// The last metrics are left to the next piece.
void PieceWriter::on_sample(std::size_t bytes) {
  bytes_ += bytes;
  for (auto& [name, family] : std::views::reverse(writer_.families_)) {
    if (bytes_ <= piece_bytes_ || bytes_ == family.samples_.size()) return;
    if (family.samples_.empty()) continue;
    bytes_ -= family.samples_.size();
    std::string().swap(family.samples_);
    end_ = name;
  }
}

}  // namespace highwater::metrics
