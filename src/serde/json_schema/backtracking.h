// A pattern that needs backtracking, run by PCRE2. PCRE2's own limit starts again at each position of the text and
// misses the length of scans, so the work is counted in a callout before every item.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::serde::json_schema {

class BacktrackingPattern {
 public:
  // `source` is a portable_pattern().
  static highwater::Result<std::unique_ptr<const BacktrackingPattern>> compile(std::string source);
  explicit BacktrackingPattern(std::string source);
  ~BacktrackingPattern();

  std::size_t compiled_bytes() const;
  // Subtracts its work from `steps`. Returns nothing if they or 64 MiB of memory do not suffice.
  std::optional<bool> search(std::string_view text, std::int64_t& steps) const;

 private:
  struct Program;
  std::unique_ptr<Program> program_;
};

}  // namespace highwater::serde::json_schema
