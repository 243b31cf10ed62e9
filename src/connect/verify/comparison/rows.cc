#include "connect/verify/comparison/rows.h"

#include <algorithm>

#include "common/foundation/base/random.h"
#include "common/foundation/base/try.h"
#include "connect/api/scanning.h"

namespace highwater::connect::comparison {
namespace {

constexpr std::uint64_t null_digest = 0x9e3779b97f4a7c15;
constexpr std::size_t length_bytes = 4;

std::uint64_t digest_of(Cell text) { return text ? std::hash<std::string_view>()(*text) : null_digest; }

class RowReader {
 public:
  RowReader(const Plan& plan, const End& end, const RowVisitor& visitor) : plan_(plan), end_(end), visitor_(visitor) {
    for (const Field& field : end.fields) {
      places_.push_back(wanted_.size());
      if (field.column) wanted_.push_back(*field.column);
    }
    if (end.deleted_column) wanted_.push_back(*end.deleted_column);
    row_.column_digests.resize(end.fields.size());
  }

  std::span<const std::size_t> wanted() const { return wanted_; }

  TaskResult<> operator()(std::span<const Cell> cells) {
    std::size_t bytes = 0;
    for (const Cell& cell : cells) bytes += 1 + cell.value_or("").size();
    HW_TRY(visitor_.on_read(bytes));
    if (end_.deleted_column && (cells.back() == "true" || cells.back() == "t" || cells.back() == "1")) return {};
    row_.key.clear();
    for (std::size_t i = 0; i < plan_.key_count; ++i) append_key_part(row_.key, text_of(i, cells));
    row_.digest = row_.key_hash = Random(digest_of(row_.key)).next();
    if (!visitor_.wants(row_)) return {};
    for (std::size_t i = plan_.key_count; i < end_.fields.size(); ++i) {
      const std::uint64_t digest = digest_of(text_of(i, cells));
      row_.column_digests[i] = static_cast<std::uint32_t>(digest);
      row_.digest = Random(row_.digest + null_digest).next() ^ digest;
    }
    row_.digest = Random(row_.digest).next();
    visitor_.visit(row_);
    return {};
  }

 private:
  Cell text_of(std::size_t index, std::span<const Cell> cells) {
    const Field& field = end_.fields[index];
    return field.column ? field.rule.apply(cells[places_[index]], buffer_) : Cell(field.constant);
  }

  const Plan& plan_;
  const End& end_;
  const RowVisitor& visitor_;
  std::vector<std::size_t> wanted_;
  std::vector<std::size_t> places_;  // of each field in wanted_
  Row row_;
  std::string buffer_;
};

}  // namespace

void append_key_part(std::string& key, Cell part) {
  const std::size_t length = part ? part->size() + 1 : 0;
  for (std::size_t byte = length_bytes; byte-- > 0;) key += static_cast<char>(length >> (8 * byte));
  key += part.value_or("");
}

Key split_key(std::string_view key) {
  Key parts;
  while (!key.empty()) {
    const std::size_t length = read_big_endian(key.substr(0, length_bytes));
    key.remove_prefix(length_bytes);
    parts.emplace_back();
    if (length == 0) continue;
    parts.back() = key.substr(0, length - 1);
    key.remove_prefix(length - 1);
  }
  return parts;
}

bool has_null(const Key& key) {
  return std::ranges::any_of(key, [](const auto& part) { return !part; });
}

std::uint32_t column_digest(Cell text) { return static_cast<std::uint32_t>(digest_of(text)); }

TaskResult<> scan_rows(const Plan& plan, const End& end, const RowVisitor& visitor) {
  if (end.table->columns.empty()) return {};
  RowReader reader(plan, end, visitor);
  return end.table->scan(reader.wanted(), std::ref(reader));
}

std::vector<std::size_t> key_columns(const Plan& plan, const End& end) {
  std::vector<std::size_t> columns;
  for (const Field& field : std::span(end.fields).first(plan.key_count))
    if (field.column) columns.push_back(*field.column);
  return columns;
}

Key own_key(const Plan& plan, const End& end, const Key& key) {
  Key own;
  for (std::size_t i = 0; i < plan.key_count; ++i) {
    if (end.fields[i].column) {
      own.push_back(key[i]);
    } else if (end.fields[i].constant != key[i]) {
      return {};
    }
  }
  return own;
}

bool can_look_up(const Plan& plan, const End& end) {
  return plan.can_look_up && end.table->has_index(key_columns(plan, end));
}

TaskResult<> find_rows(const Plan& plan, const End& end, std::span<const Key> keys, const RowVisitor& visitor) {
  std::vector<Key> own;
  for (const Key& key : keys)
    if (Key parts = own_key(plan, end, key); !parts.empty()) own.push_back(std::move(parts));
  if (own.empty()) return {};
  RowReader reader(plan, end, visitor);
  return end.table->find(reader.wanted(), key_columns(plan, end), own, std::ref(reader));
}

std::size_t DifferenceFilter::place(std::uint64_t key_hash, std::uint64_t which) const {
  const std::size_t part = sums_.size() / sums_per_key;
  return (which * part) + (Random(key_hash + which).next() % part);
}

void DifferenceFilter::change(std::uint64_t key_hash, std::uint64_t amount) {
  for (std::uint64_t which = 0; which < sums_per_key; ++which) sums_[place(key_hash, which)] += amount;
}

bool DifferenceFilter::is_empty() const {
  return std::ranges::all_of(sums_, [](std::uint64_t sum) { return sum == 0; });
}

bool DifferenceFilter::may_differ(std::uint64_t key_hash) const {
  for (std::uint64_t which = 0; which < sums_per_key; ++which)
    if (sums_[place(key_hash, which)] == 0) return false;
  return true;
}

}  // namespace highwater::connect::comparison
