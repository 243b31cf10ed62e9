#include "common/foundation/base/nearest_word.h"

#include <algorithm>
#include <vector>

namespace highwater {
namespace {

// Levenshtein distance, given up beyond `limit`.
std::size_t edit_distance(std::string_view a, std::string_view b, std::size_t limit) {
  if (a.size() > b.size() + limit || b.size() > a.size() + limit) return limit + 1;
  std::vector<std::size_t> row(b.size() + 1);
  for (std::size_t j = 0; j <= b.size(); ++j) row[j] = j;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    std::size_t diagonal = row[0];
    row[0] = i;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t changed = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
      diagonal = row[j];
      row[j] = std::min({changed, row[j] + 1, row[j - 1] + 1});
    }
  }
  return row[b.size()];
}

// In a short word, two other letters make another word, unless they have only changed places.
bool are_similar(std::string_view a, std::string_view b, std::size_t distance) {
  const std::size_t dashes = a.starts_with("--") && b.starts_with("--") ? 2 : 0;
  const std::size_t letters = std::max(a.size(), b.size()) - dashes;
  return 2 * distance < letters || (distance == 1 && letters == 2) || std::ranges::is_permutation(a, b);
}

}  // namespace

NearestWord::NearestWord(std::string_view unknown)
    : unknown_(unknown), limit_(std::max<std::size_t>(2, unknown.size() / 4)) {}

void NearestWord::offer(std::string_view known) {
  const std::size_t needed = found_.empty() ? 0 : 1;  // nearer than the one that was found
  if (limit_ < needed) return;
  const std::size_t distance = edit_distance(unknown_, known, limit_ - needed);
  if (distance > limit_ - needed || !are_similar(unknown_, known, distance)) return;
  limit_ = distance;
  found_ = known;
}

}  // namespace highwater
