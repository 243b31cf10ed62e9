#include "common/protocol/api/lineage.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "common/foundation/base/whole_number.h"

namespace highwater::api {
namespace {

constexpr std::size_t lineage_bytes_max = INT16_MAX;  // as for every setting
constexpr std::size_t originals_max = 8;
constexpr std::size_t earlier_topics_max = 2 * originals_max;

std::string_view take_part(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

// Negative if it is invalid. The sum of two cannot overflow.
std::int64_t offset_in(std::string_view text) {
  const std::int64_t offset = whole_number<std::int64_t>(text).value_or(-1);
  return offset > INT64_MAX / 2 ? -1 : offset;
}

struct EarlierTopic {
  std::string_view id;
  std::int64_t read = 0;
  std::int64_t shared = 0;  // what is read below it in the present topic counts as read in this one too
};
using EarlierTopics = std::vector<EarlierTopic>;  // the most recent one last

EarlierTopics parse_earlier(std::string_view text) {
  EarlierTopics topics;
  while (!text.empty()) {
    std::string_view entry = take_part(text, ' ');
    const EarlierTopic topic{take_part(entry, ':'), offset_in(take_part(entry, ':')), offset_in(entry)};
    if (topic.read >= 0 && topic.shared >= 0) topics.push_back(topic);
  }
  return topics;
}

EarlierTopic& make_most_recent(EarlierTopics& topics, std::string_view id) {
  const auto found = std::ranges::find(topics, id, &EarlierTopic::id);
  if (found == topics.end()) return topics.emplace_back(EarlierTopic{id});
  std::rotate(found, found + 1, topics.end());
  return topics.back();
}

Lineage::Ends ends_in(const Lineage::Original& original, std::int32_t partition) {
  const auto index = static_cast<std::size_t>(partition);
  return index < original.partitions.size() ? original.partitions[index] : Lineage::Ends();
}

}  // namespace

Lineage Lineage::parse(std::string_view value) {
  if (value == unfinished_lineage) return {.is_unfinished = true};
  Lineage lineage;
  while (!value.empty()) {
    std::string_view words = take_part(value, ';');
    Original& original = lineage.originals.emplace_back(Original{std::string(take_part(words, ' '))});
    if (original.id.empty() || words.empty()) return {};
    while (!words.empty()) {
      std::string_view word = take_part(words, ' ');
      const std::int64_t end = offset_in(take_part(word, '+'));
      const std::int64_t unused = word.empty() ? 0 : offset_in(word);
      if (end < 0 || unused < 0) return {};
      original.partitions.push_back({end, end + unused});
    }
  }
  return lineage;
}

std::optional<std::string> Lineage::text() const {
  std::optional<std::string> value;
  for (std::size_t count = 1; count <= std::min(originals.size(), originals_max); ++count) {
    const Original& original = originals[originals.size() - count];
    std::string longer = original.id;
    for (const auto& [restored, next] : original.partitions)
      longer += next > restored ? fmt::format(" {}+{}", restored, next - restored) : fmt::format(" {}", restored);
    if (value) longer += ';' + *value;
    if (longer.size() > lineage_bytes_max) break;
    value = std::move(longer);
  }
  return value;
}

Continuation continue_reading(const Lineage& lineage, std::int32_t partition, std::string_view left_id,
                              std::int64_t left_offset, std::string_view earlier) {
  EarlierTopics topics = parse_earlier(earlier);
  for (EarlierTopic& topic : topics)
    topic.read = std::max(topic.read, std::min(left_offset, std::exchange(topic.shared, 0)));
  if (!left_id.empty()) make_most_recent(topics, left_id).read = left_offset;

  Continuation next;
  for (const Lineage::Original& original : lineage.originals) {
    const Lineage::Ends ends = ends_in(original, partition);
    if (const auto known = std::ranges::find(topics, std::string_view(original.id), &EarlierTopic::id);
        known != topics.end())
      next.offset = std::max(next.offset.value_or(0), known->read);
    if (next.offset && *next.offset >= ends.restored) next.offset = ends.next;
    next.restored_end = ends.restored;
  }

  std::int64_t shared = INT64_MAX;
  for (auto original = lineage.originals.rbegin(); original != lineage.originals.rend(); ++original) {
    shared = std::min(shared, ends_in(*original, partition).restored);
    make_most_recent(topics, original->id).shared = shared;
    if (original->id == left_id) next.shared_end = shared;
  }
  for (std::size_t i = topics.size() - std::min(topics.size(), earlier_topics_max); i < topics.size(); ++i)
    next.earlier +=
        fmt::format("{}{}:{}:{}", next.earlier.empty() ? "" : " ", topics[i].id, topics[i].read, topics[i].shared);
  return next;
}

}  // namespace highwater::api
