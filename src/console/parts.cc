#include "console/parts.h"

#include <fmt/core.h>

#include <algorithm>

namespace highwater::console {

Reply changed_in_parts(const kafka::Results<kafka::Partition>& results, std::string_view done) {
  const auto is_done = [](const auto& entry) { return entry.second.has_value(); };
  const auto failed = std::ranges::find_if_not(results, is_done);
  if (failed == results.end()) return Json::object();
  const kafka::Error& error = failed->second.error();
  const auto count = std::ranges::count_if(results, is_done);
  if (count == 0) return refuse(error);
  Json parts = Json::array();
  for (const auto& [partition, result] : results) {
    Json& part = parts.push(Json::object({{"name", name_of(partition)}}));
    if (!result) part.add("error", result.error().text);
  }
  const int status = refuse(error).error().status;
  const std::string message = fmt::format("Only {} of {} partitions {}. {}", count, results.size(), done, error.text);
  return std::unexpected(
      http::Response::json(status, Json::object({{"error_code", status}, {"message", message}, {"parts", parts}})));
}

}  // namespace highwater::console
