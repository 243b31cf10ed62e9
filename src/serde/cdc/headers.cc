#include "serde/cdc/headers.h"

#include <algorithm>

#include "common/foundation/base/whole_number.h"

namespace highwater::cdc {

bool is_for_other_sink(std::string_view repair, std::string_view connector) {
  constexpr std::string_view prefix = "delete:";
  return repair.starts_with(prefix) && repair.substr(prefix.size()) != connector;
}

std::optional<PartitionEnds> parse_partition_ends(std::string_view text) {
  constexpr std::string_view prefix = "topic:";
  if (!text.starts_with(prefix)) return std::nullopt;
  const auto take_word = [&text] {
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(text.size(), word.size() + 1));
    return word;
  };
  PartitionEnds ends{.topic_id = std::string(take_word().substr(prefix.size()))};
  while (!text.empty()) {
    const auto offset = whole_number<std::int64_t>(take_word());
    if (!offset || *offset < 0) return std::nullopt;
    ends.offsets.push_back(*offset);
  }
  return ends;
}

std::optional<std::vector<std::int64_t>> truncate_boundary(const std::optional<PartitionEnds>& ends,
                                                           const TruncatePlace& place) {
  std::vector<std::int64_t> offsets;
  if (place.partition_count > 1) {
    // A copy of the topic has other offsets.
    if (!ends || (!ends->topic_id.empty() && ends->topic_id != place.topic_id)) return std::nullopt;
    offsets = ends->offsets;
  }
  offsets.resize(static_cast<std::size_t>(std::max(place.partition_count, place.partition + 1)));
  offsets[static_cast<std::size_t>(place.partition)] = place.offset;
  return offsets;
}

}  // namespace highwater::cdc
