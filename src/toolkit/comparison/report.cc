#include "toolkit/comparison/report.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"

namespace highwater::tools::comparison {

Outcome<std::optional<RateLimit>> RateLimit::of(const Arguments& arguments) {
  if (arguments.has(content_rule.name)) return always(arguments);
  if (arguments.has(rate_rule.name)) return terse("--rate applies only to --content.");
  return std::nullopt;
}

Outcome<RateLimit> RateLimit::always(const Arguments& arguments) {
  const std::optional<std::int64_t> rate = arguments.long_integer(rate_rule.name);
  if (rate.value_or(1) < 1) return terse("--rate must be at least 1.");
  return RateLimit(rate.value_or(32 << 20));
}

Instant RateLimit::after(std::uint64_t bytes, Instant began) {
  next_ = std::max(next_, began) + Duration::from_us(static_cast<std::int64_t>(bytes) * 1'000'000 / bytes_per_second_);
  return next_;
}

void Part::add(Verdict found, std::string finding) {
  verdict = std::max(verdict, found);
  if (findings.size() < findings_max) {
    findings.push_back(std::move(finding));
  } else {
    ++more_findings;
  }
}

int report(const std::vector<Part>& parts, Output output) {
  using Row = nlohmann::ordered_json;
  constexpr std::array verdict_names = {"equal", "unknown", "different"};
  std::vector<Row> rows;
  std::string lines;
  for (const Part& part : parts) {
    Row& row = rows.emplace_back(Row{{"name", part.name},
                                     {"result", verdict_names[std::to_underlying(part.verdict)]},
                                     {"checked", part.checked},
                                     {"lag", part.lag.has_value() ? Row(*part.lag) : Row()}});
    if (output == Output::json) {
      row["findings"] = part.findings;
      row["more_findings"] = part.more_findings;
      continue;
    }
    for (const std::string& finding : part.findings) lines += printable(part.name + ": " + finding) + '\n';
    if (part.more_findings > 0) lines += fmt::format("{}: and {} more\n", printable(part.name), part.more_findings);
  }
  write_out(rows_text(rows, output));
  if (!lines.empty()) write_out('\n' + lines);
  const int status = end_well();
  return std::ranges::all_of(parts, [](const Part& part) { return part.verdict == Verdict::equal; }) ? status : 1;
}

}  // namespace highwater::tools::comparison
