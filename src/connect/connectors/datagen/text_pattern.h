// Generates strings that match a regular expression. It has literals, `.`, classes, \d \w \s and their opposites,
// groups, alternatives and all repetitions. `.` and negated classes give printable ASCII.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/random.h"
#include "common/foundation/base/result.h"

namespace highwater::connect::datagen {

class TextPattern {
 public:
  static constexpr std::size_t max_repetitions = 100'000;

  static Result<TextPattern> compile(std::string_view regex);

  // Appends one match. `*`, `+` and `{n,}` add up to `extra` repetitions to their minimum. Each step takes one from
  // `work_left`; returns false when none is left.
  bool generate(Random& random, std::size_t extra, std::size_t& work_left, std::string& out) const;

  using Ranges = std::vector<std::pair<std::uint32_t, std::uint32_t>>;  // of code points, with both ends

  // One character out of `ranges`, or else one of the `alternatives`, each a sequence.
  struct Term {
    Ranges ranges;
    std::vector<std::vector<Term>> alternatives;
    std::size_t min = 1;
    std::size_t max = 1;  // SIZE_MAX: unbounded
  };

 private:
  Term root_;
};

}  // namespace highwater::connect::datagen
