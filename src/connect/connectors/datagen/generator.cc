#include "connect/connectors/datagen/generator.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>

#include "common/foundation/base/try.h"
#include "connect/api/results.h"
#include "serde/avro/binary.h"

namespace highwater::connect::datagen {
namespace {

using serde::avro::Kind;
using serde::avro::Node;

constexpr std::string_view annotations_name = "arg.properties";
constexpr Interval<std::int64_t> usual_length{8, 16};
// From this depth on, unions are null and collections empty, which ends a type that contains itself.
constexpr std::size_t shallow_depth = 12;
constexpr int max_regex_attempts = 1000;

}  // namespace

// Writes one record in Avro's binary encoding, so that the usual decoder applies logical types and union conventions.
class Generator::Writer {
 public:
  Writer(const Generator& generator, Position& position)
      : rules_(generator.rules_), counters_(position.counters), random_(position.seed) {}

  const std::string& bytes() const { return out_; }
  std::uint64_t next_seed() { return random_.next(); }

  Result<void> write(const Node& type, const Rule& rule, std::size_t depth) {
    HW_TRY(spend(1));
    if (depth > serde::max_depth)
      return failure("a recursive type must refer to itself through a union with null, an array or a map");
    if (type.kind == Kind::string) return write_string(rule);
    if (!rule.options.empty()) return append(pick(rule.options));
    switch (type.kind) {
      case Kind::null:
      case Kind::string:
        break;
      case Kind::boolean:
        out_ += (rule.counting ? next_integer(rule) != 0 : fraction() < rule.odds) ? '\1' : '\0';
        break;
      case Kind::int32:
      case Kind::int64:
        serde::avro::write_long(out_, next_integer(rule));
        break;
      case Kind::float32:
        serde::avro::write_float(out_, next_real<float>(rule));
        break;
      case Kind::float64:
        serde::avro::write_float(out_, next_real<double>(rule));
        break;
      case Kind::enumeration:
        serde::avro::write_count(out_, random_.below(type.symbols.size()));
        break;
      case Kind::bytes:
      case Kind::fixed:
        return write_binary(type, rule);
      case Kind::record:
        return write_record(type, depth + 1);
      case Kind::array:
      case Kind::map:
        return write_items(type, rule, depth + 1);
      case Kind::union_of:
        return write_union(type, depth);
    }
    return {};
  }

 private:
  static std::unexpected<Failure> too_large() {
    return failure(
        fmt::format("a record would exceed {} MiB; reduce the \"length\" annotations", max_record_work >> 20));
  }

  Result<void> spend(std::size_t work) {
    if (work > work_left_) return too_large();
    work_left_ -= work;
    return {};
  }

  Result<void> append(std::string_view bytes) {
    HW_TRY(spend(bytes.size()));
    out_ += bytes;
    return {};
  }

  const std::string& pick(const std::vector<std::string>& options) { return options[random_.below(options.size())]; }
  double fraction() { return static_cast<double>(random_.next() >> 11) * 0x1p-53; }

  std::size_t next_length(const Rule& rule) {
    const auto [min, max] = rule.length.value_or(usual_length);
    return static_cast<std::size_t>(random_.between(min, max - 1));
  }

  std::int64_t next_integer(const Rule& rule) {
    if (const auto& steps = rule.counting) {
      const __int128_t distance = steps->first + (steps->step * counters_[rule.counter]++);
      return static_cast<std::int64_t>(steps->start + (distance % steps->span));
    }
    const auto count = static_cast<__uint128_t>(rule.integers.max - rule.integers.min);
    return static_cast<std::int64_t>(rule.integers.min + static_cast<__int128_t>((random_.next() * count) >> 64));
  }

  template <class Float>
  Float next_real(const Rule& rule) {
    if (const auto& steps = rule.real_counting) {
      const double distance = steps->first + (steps->step * static_cast<double>(counters_[rule.counter]++));
      return static_cast<Float>(steps->start + std::fmod(distance, steps->span));
    }
    const auto number = static_cast<Float>(std::lerp(rule.reals.min, rule.reals.max, fraction()));
    // Rounding may reach the end, which is excluded.
    return number < rule.reals.max ? number : static_cast<Float>(rule.reals.min);
  }

  Result<std::string> next_match(const Rule& rule) {
    const auto [min, max] = rule.length.value_or(Interval<std::int64_t>{0, INT64_MAX});
    const auto extra = static_cast<std::size_t>(std::min(max, (2 * min) + 8));
    for (int attempt = 0; attempt < max_regex_attempts; ++attempt) {
      std::string text;
      if (!rule.pattern->generate(random_, extra, work_left_, text)) return too_large();
      const auto length = std::ranges::count_if(text, [](char byte) { return (byte & 0xC0) != 0x80; });
      // Unlike elsewhere, the maximum is included, as in Confluent's generator.
      if (length >= min && length <= max) return text;
    }
    return failure("the regex gives no string of the given \"length\"; specify the length in the regex instead");
  }

  Result<void> write_string(const Rule& rule) {
    std::string text;
    if (!rule.options.empty()) {
      text = pick(rule.options);
    } else if (rule.counting) {
      text = std::to_string(next_integer(rule));
    } else if (rule.pattern) {
      HW_ASSIGN(text, next_match(rule));
    } else {
      text.resize(next_length(rule));
      for (char& letter : text) letter = static_cast<char>('a' + random_.below(26));
    }
    serde::avro::write_count(out_, rule.prefix.size() + text.size() + rule.suffix.size());
    return append(rule.prefix + text + rule.suffix);
  }

  Result<void> write_binary(const Node& type, const Rule& rule) {
    const bool is_fixed = type.kind == Kind::fixed;
    if (is_fixed && type.size > work_left_) return too_large();
    std::string bytes;
    if (type.value_type == serde::Type::decimal) {
      const std::int64_t unscaled = next_integer(rule);
      bytes = serde::Decimal(unscaled).to_bytes();
      if (is_fixed) bytes.insert(0, type.size - std::min(type.size, bytes.size()), unscaled < 0 ? '\xFF' : '\0');
    } else {
      bytes.resize(is_fixed ? type.size : next_length(rule));
      for (char& byte : bytes) byte = static_cast<char>(random_.next());
    }
    if (!is_fixed) serde::avro::write_count(out_, bytes.size());
    return append(bytes);
  }

  Result<void> write_record(const Node& type, std::size_t depth) {
    for (const serde::avro::RecordField& field : type.fields) {
      const auto own = rules_.find(&field);
      auto written = write(*field.type, own != rules_.end() ? own->second : rules_.at(field.type), depth);
      if (!written) return depth > 1 ? written : failure(fmt::format("field {}: {}", field.name, written.error().text));
    }
    return {};
  }

  Result<void> write_items(const Node& type, const Rule& rule, std::size_t depth) {
    const bool recurses = std::ranges::count(open_collections_, &type) > 0;
    const std::size_t count = depth > shallow_depth || (recurses && !rule.length) ? 0 : next_length(rule);
    if (count > 0) serde::avro::write_count(out_, count);
    open_collections_.push_back(&type);
    for (std::size_t i = 0; i < count; ++i) {
      if (type.kind == Kind::map) HW_TRY(write_string(*rule.keys));
      HW_TRY(write(*type.item, rules_.at(type.item), depth));
    }
    open_collections_.pop_back();
    out_ += '\0';
    return {};
  }

  Result<void> write_union(const Node& type, std::size_t depth) {
    const std::size_t index =
        depth > shallow_depth && type.null_branch ? *type.null_branch : random_.below(type.branches.size());
    serde::avro::write_count(out_, index);
    return write(*type.branches[index], rules_.at(type.branches[index]), depth);
  }

  const std::map<const void*, Rule>& rules_;
  std::vector<std::int64_t>& counters_;
  Random random_;
  std::vector<const Node*> open_collections_;
  std::size_t work_left_ = max_record_work;
  std::string out_;
};

Result<Generator> Generator::create(std::string_view schema_text) {
  Generator generator;
  HW_ASSIGN(const auto avro, or_failure(serde::avro::AvroSchema::parse(schema_text)));
  generator.avro_ = avro;
  if (avro->root().kind != Kind::record) return failure("the schema must be a record");
  HW_ASSIGN(const auto model, or_failure(avro->to_model({})));
  generator.model_ = model;
  HW_ASSIGN(generator.decoder_, or_failure(avro->decoder(model, {})));
  HW_TRY(generator.add_type(avro->root(), std::string(avro->root().short_name()), 0));
  return generator;
}

Result<void> Generator::add_rule(const void* owner, const Node& type, const Json& annotations,
                                 const std::string& path) {
  std::vector<std::string> ignored;
  HW_ASSIGN(auto rule, or_failure(read_rule(type, annotations, ignored), path + ": "));
  for (const std::string& name : ignored)
    warnings_.push_back(fmt::format("The annotation {} has no effect on {}", name, path));
  if (rule.iterates()) rule.counter = counter_count_++;
  if (rule.keys && rule.keys->iterates()) rule.keys->counter = counter_count_++;
  rules_.emplace(owner, std::move(rule));
  return {};
}

Result<void> Generator::add_type(const Node& type, const std::string& path, std::size_t depth) {
  if (rules_.contains(&type)) return {};
  if (depth > 2 * serde::max_depth) return failure("the schema is nested too deeply");
  if ((type.kind == Kind::enumeration && type.symbols.empty()) ||
      (type.kind == Kind::union_of && type.branches.empty()))
    return failure(path + " has no possible value");
  HW_TRY(add_rule(&type, type, type.attributes[annotations_name], path));
  if (type.item != nullptr) HW_TRY(add_type(*type.item, path, depth + 1));
  for (const Node* branch : type.branches) HW_TRY(add_type(*branch, path, depth + 1));
  for (const serde::avro::RecordField& field : type.fields) {
    const std::string inner = fmt::format("{}.{}", type.short_name(), field.name);
    HW_TRY(add_type(*field.type, inner, depth + 1));
    if (!field.attributes.contains(annotations_name)) continue;
    if (field.type->attributes.contains(annotations_name)) {
      warnings_.push_back(
          fmt::format("The annotations of {} have no effect: its type is also annotated, and the type's arg.properties "
                      "take precedence",
                      inner));
    } else {
      HW_TRY(add_rule(&field, *field.type, field.attributes[annotations_name], inner));
    }
  }
  return {};
}

Result<serde::Value> Generator::next(Position& position) const {
  Writer writer(*this, position);
  HW_TRY(writer.write(avro_->root(), rules_.at(&avro_->root()), 0));
  position.seed = writer.next_seed();
  return or_failure(decoder_->decode(writer.bytes()));
}

}  // namespace highwater::connect::datagen
