// What checking the files has found. Checks go on after an error, so that one run shows them all.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace highwater::declared {

struct Findings {
  std::vector<std::string> errors;
  std::vector<std::string> notes;

  void error(std::string_view place, std::string_view text) {
    std::string line = placed(place, text);
    // Two checks of one value may find the same fault.
    if (errors.empty() || !line.starts_with(errors.back())) errors.push_back(std::move(line));
  }
  void note(std::string_view place, std::string_view text) { notes.push_back(placed(place, text)); }

  static std::string placed(std::string_view place, std::string_view text) {
    return std::string(place).append(place.empty() ? "" : ": ").append(text);
  }
};

}  // namespace highwater::declared
