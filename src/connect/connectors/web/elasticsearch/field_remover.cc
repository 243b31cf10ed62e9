#include "connect/connectors/web/elasticsearch/field_remover.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"

namespace highwater::connect::elasticsearch {
namespace {

constexpr int documents_per_page = 200;

Json address_of(const Json& hit) {
  Json address = Json::object({{"_index", hit["_index"]}, {"_id", hit["_id"]}});
  if (hit.contains("_routing")) address.add("routing", hit["_routing"]);
  return address;
}

// The document keeps its version, so this neither replaces a newer one nor refuses a later record.
std::string rewriting_lines(const Json& found, std::span<const std::string> fields) {
  Json action = address_of(found), document = found["_source"];
  action.add("version_type", "external_gte");
  action.add("version", found["_version"]);
  action.add("pipeline", "_none");
  for (const std::string& name : fields) document.erase(name);
  return fmt::format("{}\n{}\n", Json::object({{"index", action}}).dump(), document.dump());
}

std::string clearing_lines(const Json& found, std::span<const std::string> fields) {
  Json nulls = Json::object();
  for (const std::string& name : fields) nulls.add(name, Json());
  Json action = address_of(found);
  action.add("retry_on_conflict", 10);
  return fmt::format("{}\n{}\n", Json::object({{"update", action}}).dump(), Json::object({{"doc", nulls}}).dump());
}

}  // namespace

TaskResult<> remove_fields(const std::string& index, std::span<const std::string> fields,
                           const DocumentOptions& options, Servers& servers) {
  const std::string on_failure = "Cannot remove a dropped column from the index " + index;
  const auto has_field = [&](const Json& hit) {
    return std::ranges::any_of(fields, [&](const std::string& name) {
      return options.upserts ? !hit["_source"][name].is_null() : hit["_source"].contains(name);
    });
  };
  const Json query =
      Json::object({{"size", documents_per_page},
                    {"sort", "_doc"},
                    {"_source", json_array(fields, [](const std::string& name) { return Json(name); })}});
  return servers.scroll(index, query.dump(), on_failure, [&](std::span<const Json> hits) -> TaskResult<> {
    Json wanted = Json::array();
    for (const Json& hit : hits)
      if (has_field(hit)) wanted.push(address_of(hit));
    if (wanted.size() == 0) return {};
    // The search is of an earlier moment, and a document that was deleted since must not return.
    HW_ASSIGN(const Json current,
              checked_body(servers.call("POST", "/_mget", Json::object({{"docs", wanted}}).dump()), on_failure));
    std::string lines;
    for (const Json& found : current["docs"].items()) {
      if (found.contains("error")) return repeatable(item_error(found));
      if (has_field(found)) lines += options.upserts ? clearing_lines(found, fields) : rewriting_lines(found, fields);
    }
    if (lines.empty()) return {};
    HW_ASSIGN(const Json response, checked_body(servers.bulk(lines), on_failure));
    const Record tombstone;  // so that a missing document is no error
    for (const Json& element : response["items"].items()) {
      const Outcome outcome = outcome_of({.record = &tombstone, .is_versioned = !options.upserts}, item_in(element));
      if (outcome == Outcome::retry) return repeatable(item_error(item_in(element)));
      if (outcome != Outcome::done) return fatal(fmt::format("{}: {}", on_failure, item_error(item_in(element))));
    }
    return {};
  });
}

}  // namespace highwater::connect::elasticsearch
