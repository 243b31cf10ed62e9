#include "mirror/cli/output.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <nlohmann/json.hpp>

#include "common/foundation/base/utf8.h"
#include "connect/api/config.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/words.h"
#include "toolkit/service_client/output_format.h"

namespace highwater::mirror_cli {

void print_table(const Json& rows) {
  std::vector<nlohmann::ordered_json> lines;
  for (const Json& row : rows.items()) {
    nlohmann::ordered_json& line = lines.emplace_back();
    for (const auto& [title, cell] : row.members()) line[title] = cell.is_null() ? "unknown" : cell.text();
  }
  tools::write_out(tools::rows_text(lines, tools::Output::table));
}

void print_json(const Json& value) { tools::write_out(value.dump() + '\n'); }

void print_line(std::string_view line) { tools::write_out(printable(line) + '\n'); }

void print_warnings(const std::vector<std::string>& warnings) {
  for (const std::string& warning : warnings) tools::complain("Warning: {}\n", printable(warning));
}

int tell_done(const Invocation& call, std::string_view participle, std::string_view detail) {
  if (services::wants_json(call.arguments)) {
    print_json(Json::object({{"mirror", call.name}, {lower_case(std::string(participle)), true}}));
  } else {
    print_line(fmt::format("{} mirror '{}'{}.", participle, call.name, detail));
  }
  return tools::end_well();
}

std::string counted(std::size_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string partition_name(const Json& topic, const Json& partition) {
  return topic["topic"].text() + '-' + partition["partition"].text();
}

std::string topics_pattern(const std::vector<std::string>& topics) {
  return connect::replace_all(fmt::format("{}", fmt::join(topics, ",")), ".", "\\.");
}

}  // namespace highwater::mirror_cli
