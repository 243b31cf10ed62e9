// COUNT_DISTINCT. The state lists the 64-bit hashes of up to 511 values. From then on it is a HyperLogLog sketch
// (Flajolet et al., 2007) of 4096 one-byte registers, with a standard error of 1.6 %.
#include <xxhash.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstring>

#include "sql/functions/aggregate_definition.h"

namespace highwater::sql {
namespace {

// Unlike Value::hash(), this never changes.
std::uint64_t stable_hash(const Value& value, std::uint64_t seed) {
  const auto of_text = [&](std::string_view text) { return XXH64(text.data(), text.size(), seed); };
  if (value.type() == serde::Type::string || value.type() == serde::Type::bytes) return of_text(value.as_string());
  if (value.type() == serde::Type::decimal) return of_text(value.as_decimal().without_trailing_zeros().to_string());
  std::uint64_t bits = serde::is_container(value.type()) ? 0 : static_cast<std::uint64_t>(value.as_int());
  for (std::size_t i = 0; i < value.size(); ++i) {
    bits += value.type() == serde::Type::map ? stable_hash(value.value(i), stable_hash(value.key(i), 0))
                                             : stable_hash(value[i], i);
  }
  return XXH64(&bits, value.is_null() ? 1 : sizeof bits, seed);
}

class DistinctCount final : public Aggregate {
 public:
  explicit DistinctCount(const AggregateSetup& setup) : Aggregate({setup.result, TypeKind::bytes}) {}

  Value initial() const override { return Value::bytes(""); }

  Result<void> add(Value& state, std::span<const Value> row) const override {
    if (!row[0].is_null()) insert(state, stable_hash(row[0], 0));
    return {};
  }

  Result<void> merge(Value& state, const Value& later) const override {
    Value other = later;
    if (other.as_string().size() > state.as_string().size()) std::swap(state, other);
    const std::string_view smaller = other.as_string();
    if (smaller.size() < registers) {
      for (std::size_t i = 0; i < smaller.size() / 8; ++i) insert(state, hash_at(smaller, i));
      return {};
    }
    std::string sketch(state.as_string());
    for (std::size_t i = 0; i < registers; ++i) sketch[i] = std::max(sketch[i], smaller[i]);
    state = Value::bytes(sketch);
    return {};
  }

  Value result(const Value& state) const override {
    const std::string_view sketch = state.as_string();
    if (sketch.size() < registers) return Value::int64(std::ssize(sketch) / 8);
    std::array<int, 64> ranks{};
    for (const char rank : sketch) ++ranks[static_cast<unsigned char>(rank) % ranks.size()];
    double sum = 0;
    for (std::size_t rank = ranks.size(); rank-- > 0;) sum = (sum / 2) + ranks[rank];
    constexpr double m = registers;
    const double estimate = 0.7213 / (1 + (1.079 / m)) * m * m / sum;
    return Value::int64(std::llround(estimate <= 2.5 * m && ranks[0] > 0 ? m * std::log(m / ranks[0]) : estimate));
  }

 private:
  static constexpr std::size_t registers = 4096;

  static std::uint64_t hash_at(std::string_view list, std::size_t index) {
    std::uint64_t hash = 0;
    std::memcpy(&hash, list.data() + (index * sizeof hash), sizeof hash);
    return hash;
  }

  static void insert(Value& state, std::uint64_t hash) {
    const std::string_view bytes = state.as_string();
    if (bytes.size() >= registers) {
      const auto rank = static_cast<char>(std::countl_zero(hash | (registers - 1)) + 1);
      if (bytes[hash % registers] < rank)
        state = Value::bytes(std::string(bytes).replace(hash % registers, 1, 1, rank));
      return;
    }
    for (std::size_t i = 0; i < bytes.size() / 8; ++i) {
      if (hash_at(bytes, i) == hash) return;
    }
    const std::string list = std::string(bytes).append(reinterpret_cast<const char*>(&hash), sizeof hash);
    state = Value::bytes(list.size() < registers ? list : std::string(registers, '\0'));
    for (std::size_t i = 0; list.size() >= registers && i < list.size() / 8; ++i) insert(state, hash_at(list, i));
  }
};

constexpr AggregateDefinition distinct_count{"COUNT_DISTINCT(T) BIGINT", create_aggregate<DistinctCount>};

}  // namespace

std::span<const AggregateDefinition> distinct_count_aggregates() { return {&distinct_count, 1}; }

}  // namespace highwater::sql
