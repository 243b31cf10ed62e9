#include "connect/connectors/iceberg/sink/row_remover.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"

namespace highwater::connect::iceberg {
namespace {

constexpr std::uint64_t mark_bits = origins::marks::count - 1;

// The same after a column is widened.
void append_key_bytes(std::string& bytes, const Value& value) {
  for (const Value& item : value.items()) append_key_bytes(bytes, item);
  if (serde::is_container(value.type())) return;
  const bool is_text = value.type() == Type::string || value.type() == Type::bytes;
  const std::string number = is_text                         ? ""
                             : value.type() == Type::decimal ? value.as_decimal().to_string()
                                                             : std::to_string(value.as_int());
  const std::string_view text = is_text ? value.as_string() : number;
  bytes.append(std::to_string(text.size())).append(":").append(text);
}

std::uint64_t hash_of_key(const Value& key) {
  std::string bytes;
  append_key_bytes(bytes, key);
  return std::hash<std::string>()(bytes) & ~mark_bits;
}

class KeyRemover final : public origins::RemovalTarget {
 public:
  KeyRemover(const Record& truncate, std::size_t buffer_bytes, std::function<TableWriter&()> writer)
      : truncate_(truncate), writer_(std::move(writer)), max_marks_(buffer_bytes / sizeof(std::uint64_t)) {}

  TaskResult<Facts> inspect() override {
    marks_.clear();
    highest_ = UINT64_MAX;
    HW_ASSIGN(Facts facts, writer_().removal_facts(truncate_));
    origins_ = facts.origins;
    return facts;
  }

  TaskResult<> mark(std::span<const origins::MarkedRow> rows) override {
    TableWriter& writer = writer_();
    for (const auto& [record, mark] : rows) {
      HW_ASSIGN(const std::optional<Value> key, writer.written_key(*record));
      if (const std::uint64_t hash = key ? hash_of_key(*key) : 0; key && is_in_range(hash))
        marks_.push_back(hash | mark);
      if (marks_.size() >= max_marks_) shrink();
    }
    return {};
  }

  TaskResult<Outcome> remove(const Scope& scope, const std::function<TaskResult<>()>& catch_up) override {
    const auto sorted_catch_up = [&]() -> TaskResult<> {
      HW_TRY(catch_up());
      sort();
      return {};
    };
    const auto fate_of = [&](const Value& key, std::string_view owner) {
      const std::uint64_t hash = hash_of_key(key);
      if (!is_in_range(hash)) return origins::Fate::kept;
      using enum origins::Whose;
      return origins::fate_of(owner.empty()           ? unknown
                              : owner == scope.origin ? own
                                                      : other,
                              scope.rest, marks_of(hash));
    };
    const bool is_whole = lowest_ == 0 && highest_ == UINT64_MAX;
    HW_ASSIGN(Outcome outcome,
              writer_().remove_rows({origins_, scope.origin, scope.claims_table && is_whole ? scope.origin : "",
                                     sorted_catch_up, fate_of}));
    if (outcome.kind != Outcome::Kind::done) return outcome;
    outcome.doubtful = doubtful_ += outcome.doubtful;
    outcome.removed = removed_ += outcome.removed;
    if (highest_ == UINT64_MAX) return outcome;
    lowest_ = highest_ + 1;
    return Outcome{Outcome::Kind::again};
  }

 private:
  bool is_in_range(std::uint64_t hash) const { return hash >= lowest_ && hash <= highest_; }

  void sort() {
    std::ranges::sort(marks_);
    marks_.erase(std::ranges::unique(marks_).begin(), marks_.end());
  }

  // Leaves the upper half to a later pass.
  void shrink() {
    sort();
    if (marks_.size() <= max_marks_ / 4 * 3) return;
    highest_ = marks_[marks_.size() / 2] | mark_bits;
    marks_.erase(std::ranges::upper_bound(marks_, highest_), marks_.end());
  }

  unsigned marks_of(std::uint64_t hash) const {
    unsigned found = 0;
    for (auto next = std::ranges::lower_bound(marks_, hash); next != marks_.end() && *next <= (hash | mark_bits);
         ++next)
      found |= static_cast<unsigned>(*next & mark_bits);
    return found;
  }

  const Record& truncate_;
  std::function<TableWriter&()> writer_;
  std::size_t max_marks_;
  origins::TableOrigins origins_;
  std::vector<std::uint64_t> marks_;                 // hashes, each with a mark in its lowest bits
  std::uint64_t lowest_ = 0, highest_ = UINT64_MAX;  // of the hashes of this pass
  std::int64_t doubtful_ = 0, removed_ = 0;          // in all passes
};

}  // namespace

std::unique_ptr<origins::RemovalTarget> open_row_remover(const Record& truncate, std::size_t buffer_bytes,
                                                         std::function<TableWriter&()> writer) {
  return std::make_unique<KeyRemover>(truncate, buffer_bytes, std::move(writer));
}

}  // namespace highwater::connect::iceberg
