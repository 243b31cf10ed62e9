// What the `arg.properties` of one Avro type demand of its values. The names and meanings are those of Confluent's
// avro-random-generator.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "connect/connectors/datagen/text_pattern.h"
#include "serde/avro/schema.h"

namespace highwater::connect::datagen {

inline constexpr std::int64_t max_length = 1'000'000;

// From `min` up to but without `max`, which is greater.
template <class Number>
struct Interval {
  Number min;
  Number max;
};

// Value n is start + (first + n * step) modulo span. `span` and `step` have the same sign and are not 0.
template <class Number>
struct Iteration {
  Number start;
  Number first;
  Number step;
  Number span;
};

// `options` override the rest, and an iteration overrides ranges and patterns.
struct Rule {
  std::vector<std::string> options;                // in Avro's binary encoding; of a string, its text
  std::optional<Iteration<__int128_t>> counting;   // integers, strings and booleans
  std::optional<Iteration<double>> real_counting;  // float and double
  Interval<__int128_t> integers{0, 1};             // also the unscaled value of a decimal
  Interval<double> reals{0, 1};
  std::optional<Interval<std::int64_t>> length;  // of a string, bytes, an array or a map
  std::optional<TextPattern> pattern;
  std::string prefix;
  std::string suffix;
  double odds = 0.5;           // of true
  std::shared_ptr<Rule> keys;  // set for a map
  std::size_t counter = 0;     // with an iteration: its index in Position::counters

  bool iterates() const { return counting || real_counting; }
};

// `annotations` may be null. Those that have no effect on this type are added to `ignored`.
Result<Rule> read_rule(const serde::avro::Node& type, const Json& annotations, std::vector<std::string>& ignored);

}  // namespace highwater::connect::datagen
