#include "cli/top/summary_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <vector>

#include "client/lag/lag_report.h"
#include "common/foundation/base/utf8.h"
#include "toolkit/command/rows.h"

namespace highwater::tools {
namespace {

using Summary = highwater::Json;
using SummaryRow = nlohmann::ordered_json;

constexpr std::size_t cell_characters_max = 40;
constexpr std::size_t findings_max = 10;
constexpr std::size_t detail_rows_max = 5;

std::string_view first_characters(std::string_view text, std::size_t count) {
  std::size_t end = 0;
  for (; end < text.size() && count > 0; --count)
    end += first_code_point(text.substr(end)).value_or(CodePoint{0, 1}).bytes;
  return text.substr(0, end);
}

std::string text_cell(const Summary& value) {
  const std::string text = value.text().empty() ? "-" : printable(value.text());
  if (first_characters(text, cell_characters_max) == text) return text;
  return fmt::format("{}...", first_characters(text, cell_characters_max - 3));
}

// The end of a member's name tells it from the others, and that of a group names its SQL query.
std::string uncut_cell(const Summary& name) { return name.text().empty() ? "-" : printable(name.text()); }

std::string client_cell(const Summary& row) {
  return row["client_id"].is_null() ? "(others)" : text_cell(row["client_id"]);
}

std::string rate_cell(const Summary& value) {
  double rate = value.as_double().value_or(0);
  std::string_view unit;
  for (const std::string_view larger : {"k", "M", "G"}) {
    if (rate < 999.5) break;
    rate /= 1000;
    unit = larger;
  }
  return fmt::format("{:.3g}{}", rate, unit);
}

std::string names_cell(const Summary& list) {
  return text_cell(list.at(0)["name"]) + (list.size() > 1 ? fmt::format(" +{}", list.size() - 1) : "");
}

SummaryRow client_row(const Summary& client) {
  return {{"client", client_cell(client)},
          {"req/s", rate_cell(client["requests_per_second"])},
          {"in_b/s", rate_cell(client["bytes_in_per_second"])},
          {"out_b/s", rate_cell(client["bytes_out_per_second"])},
          {"errors", text_cell(client["error_count"])},
          {"new_ids", text_cell(client["new_producer_ids"])},
          {"throttled", text_cell(client["throttled_ms"]) + " ms"},
          {"address", text_cell(client["address"])},
          {"user", text_cell(client["user"])},
          {"topics", names_cell(client["topics"])},
          {"software", text_cell(client["software"])}};
}

SummaryRow busy_partition_row(const Summary& partition) {
  return {{"partition", text_cell(partition["topic"]) + "-" + text_cell(partition["partition"])},
          {"records/s", rate_cell(partition["records_in_per_second"])},
          {"in_b/s", rate_cell(partition["bytes_in_per_second"])},
          {"out_b/s", rate_cell(partition["bytes_out_per_second"])}};
}

SummaryRow lagging_group_row(const Summary& group) {
  const Summary& lag = group["lag"];
  const Summary& oldest = lag["oldest"];
  const auto bound = [&](std::string_view member) { return lag[member].as_bool() == true ? "" : ">="; };
  const auto age = oldest["age_ms"].as_int();
  return {{"lagging_group", uncut_cell(group["group"])},
          {"state", text_cell(group["state"])},
          {"unread", bound("complete") + lag["unread"].text()},
          {"age", age ? bound("ages_complete") + client::lag::age_text(*age) : "?"},
          {"oldest_in", age ? text_cell(oldest["topic"]) + "-" + text_cell(oldest["partition"]) : "-"},
          {"member", uncut_cell(oldest["members"].at(0))}};
}

SummaryRow slow_row(const Summary& slow) {
  const std::string follower = slow["follower"].is_null() ? "" : " (broker " + slow["follower"].text() + ")";
  return {{"slow_request", text_cell(slow["request"])},
          {"broker", text_cell(slow["broker"])},
          {"ms", text_cell(slow["total_ms"])},
          {"queue", text_cell(slow["queue_ms"])},
          {"disk", text_cell(slow["disk_ms"])},
          {"follower", text_cell(slow["replication_ms"]) + follower},
          {"processing", text_cell(slow["processing_ms"])},
          {"network", text_cell(slow["network_ms"])},
          {"client", client_cell(slow)},
          {"partition", text_cell(slow["partition"])}};
}

std::string summary_table(const Summary& list, SummaryRow (*row_of)(const Summary&), std::size_t rows_max) {
  std::vector<SummaryRow> rows;
  for (const Summary& item : list.items().first(std::min(rows_max, list.size()))) rows.push_back(row_of(item));
  return rows.empty() ? "" : "\n" + rows_text(rows, Output::table);
}

std::string summary_head(const Summary& summary) {
  std::string text = fmt::format("Cluster {}, last {} s. Brokers: {}. Clients: {}.\n", text_cell(summary["cluster_id"]),
                                 summary["window_ms"].as_int().value_or(0) / 1000, summary["brokers"].size(),
                                 summary["clients"].size());
  for (const Summary& note : summary["notes"].items()) text += note.text() + '\n';
  const auto findings = summary["findings"].items();
  text += findings.empty() ? "No problems were found.\n" : "\n";
  for (const Summary& finding : findings.first(std::min(findings_max, findings.size())))
    text += fmt::format("{}: {}\n  {}\n", finding["kind"].text(), finding["text"].text(), finding["remedy"].text());
  if (findings.size() > findings_max) text += fmt::format("--json lists {} more.\n", findings.size() - findings_max);
  return text;
}

std::string summary_details(const Summary& summary) {
  return summary_table(summary["slow_requests"], slow_row, detail_rows_max) +
         summary_table(summary["partitions"], busy_partition_row, detail_rows_max) +
         summary_table(summary["groups"], lagging_group_row, detail_rows_max);
}

enum class Overflow : std::uint8_t { wrap, cut };

void add_screen_lines(std::string_view text, std::size_t columns, Overflow overflow, std::vector<std::string>& lines) {
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    std::string_view part = first_characters(line, columns);
    const bool continues = part != line && overflow == Overflow::wrap;
    if (continues && part.contains(' ')) part = part.substr(0, part.rfind(' ') + 1);
    lines.emplace_back(part);
    text.remove_prefix(continues ? part.size() : std::min(line.size() + 1, text.size()));
  }
}

}  // namespace

std::string summary_text(const Summary& summary, std::size_t clients_max) {
  return summary_head(summary) + summary_table(summary["clients"], client_row, clients_max) + summary_details(summary);
}

std::string summary_screen(const Summary& summary, std::size_t clients_max, ScreenSize size) {
  constexpr std::size_t table_head_rows = 2;
  std::vector<std::string> lines;
  add_screen_lines(summary_head(summary), size.columns, Overflow::wrap, lines);
  const std::string details = summary_details(summary);
  const std::size_t used = lines.size() + table_head_rows + static_cast<std::size_t>(std::ranges::count(details, '\n'));
  const std::size_t room = std::max(size.rows, used + detail_rows_max) - used;
  add_screen_lines(summary_table(summary["clients"], client_row, std::min(clients_max, room)) + details, size.columns,
                   Overflow::cut, lines);
  lines.resize(std::min(lines.size(), size.rows));
  return fmt::format("{}\n", fmt::join(lines, "\n"));
}

}  // namespace highwater::tools
