#include "serde/plain/field_index.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

namespace highwater::serde {
namespace {

// Names are compared eight bytes at a time: SQL looks up every member of every JSON record.
constexpr std::uint64_t each_byte = 0x0101010101010101;

template <class Word>
std::uint64_t load(const char* bytes) {
  Word word = 0;
  std::memcpy(&word, bytes, sizeof word);
  return word;
}

// Has every byte from `at` on, up to eight. Near the end it repeats bytes, so texts must have one size to be compared.
inline std::uint64_t word_at(std::string_view text, std::size_t at) {
  const char* const first = text.data();
  const std::size_t size = text.size();
  if (size >= 8) return load<std::uint64_t>(first + std::min(at, size - 8));
  if (size >= 4) return load<std::uint32_t>(first) << 32 | load<std::uint32_t>(first + size - 4);
  return load<std::uint8_t>(first) << 16 | load<std::uint8_t>(first + (size / 2)) << 8 |
         load<std::uint8_t>(first + size - 1);
}

// A to Z in lower case. Each sum sets a byte's high bit if the byte is at least that letter.
std::uint64_t folded(std::uint64_t word) {
  const std::uint64_t low_bits = word & 0x7F * each_byte;
  const std::uint64_t from_a = low_bits + ((0x80 - 'A') * each_byte);
  const std::uint64_t beyond_z = low_bits + ((0x80 - 'Z' - 1) * each_byte);
  return word | (from_a & ~beyond_z & ~word & 0x80 * each_byte) >> 2;
}

std::vector<std::string> field_names(const Schema& structure) {
  std::vector<std::string> names;
  for (const Field& field : structure.fields()) names.push_back(field.name);
  return names;
}

}  // namespace

bool equal_ignoring_case(std::string_view left, std::string_view right) {
  if (left.size() != right.size()) return false;
  for (std::size_t at = 0; at < left.size(); at += 8)
    if (folded(word_at(left, at)) != folded(word_at(right, at))) return false;
  return true;
}

FieldIndex::FieldIndex(const Schema& structure, const CodecOptions& options)
    : FieldIndex(field_names(structure), options) {}

FieldIndex::FieldIndex(std::vector<std::string> names, const CodecOptions& options)
    : names_(std::move(names)), ignore_case_(options.ignore_case) {
  if (names_.empty()) return;
  slots_.resize(std::bit_ceil(3 * names_.size()));
  const std::size_t mask = slots_.size() - 1;
  std::uint32_t entry = 0;
  for (const std::string& name : names_) {
    std::size_t slot = hash(name);
    while (slots_[slot & mask] != 0) ++slot;
    slots_[slot & mask] = ++entry;
  }
}

std::size_t FieldIndex::hash(std::string_view name) const {
  const std::uint64_t case_bits = ignore_case_ ? 0x20 * each_byte : 0;
  std::uint64_t result = name.size();
  for (std::size_t at = 0; at < name.size(); at += 8) {
    result = (result ^ (word_at(name, at) | case_bits)) * 0x9E3779B97F4A7C15ull;
    result ^= result >> 32;
  }
  return result * 0x9E3779B97F4A7C15ull >> 32;
}

std::optional<FieldIndex::Match> FieldIndex::find(std::string_view name) const {
  if (slots_.empty()) return std::nullopt;
  std::optional<Match> loose;
  for (std::size_t slot = hash(name);; ++slot) {
    const std::uint32_t entry = slots_[slot & (slots_.size() - 1)];
    if (entry == 0) return loose;
    const std::string_view known = names_[entry - 1];
    if (known.size() != name.size()) continue;
    std::uint64_t differences = 0;
    std::uint64_t folded_differences = 0;
    for (std::size_t at = 0; at < name.size(); at += 8) {
      const std::uint64_t left = word_at(known, at);
      const std::uint64_t right = word_at(name, at);
      differences |= left ^ right;
      folded_differences |= folded(left) ^ folded(right);
    }
    if (differences == 0) return Match{entry - 1, true};
    if (ignore_case_ && !loose && folded_differences == 0) loose = Match{entry - 1, false};
  }
}

}  // namespace highwater::serde
