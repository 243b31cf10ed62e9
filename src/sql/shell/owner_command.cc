#include "sql/shell/owner_command.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/http/url.h"
#include "toolkit/service_client/endpoint.h"
#include "toolkit/service_client/output_format.h"
#include "toolkit/service_client/table.h"

namespace highwater::sql {
namespace {

Result<void> print_owners(const services::Endpoint& endpoint, const tools::Arguments& arguments) {
  HW_TRY(services::check_output_format(arguments));
  HW_ASSIGN(const Json queries, endpoint.call("GET", arguments.has("--orphaned") ? "/highwater/owners?orphaned=true"
                                                                                 : "/highwater/owners"));
  std::vector<services::Row> rows{{"QUERY", "OWNER", "PAUSED BECAUSE", "OTHER PROBLEM"}};
  for (const Json& query : queries.items()) {
    const Json& problem = query["problem"];
    const bool has_other = !problem.is_null() && problem["kind"].text() != "held";
    rows.push_back({query["id"].text(), query["owner"].text(), query["holdReason"].text(),
                    has_other ? problem["kind"].text() + ": " + problem["cause"].text() : ""});
  }
  services::wants_json(arguments) ? fmt::print("{}\n", queries.dump_indented()) : services::print_table(rows);
  return {};
}

Result<void> hand_query_over(const services::Endpoint& endpoint, const tools::Arguments& arguments) {
  const std::string id = arguments.text("query").value_or("");
  if (id.empty()) return failure("The query's id is empty.");
  HW_TRY(services::check_output_format(arguments));
  const auto owner = arguments.text("--to");
  HW_ASSIGN(const Json result, endpoint.call("PUT", "/highwater/owners/" + http::escape(id),
                                             owner ? Json::object({{"owner", *owner}}) : Json::object()));
  if (services::wants_json(arguments))
    fmt::print("{}\n", Json::object({{"query", id}, {"owner", result["owner"]}}).dump());
  else
    fmt::print("Query {} now belongs to {}.\n", printable(id), printable(result["owner"].text()));
  return {};
}

}  // namespace

int owner_command(std::span<const std::string> words) {
  using tools::Need;
  using tools::Takes;
  const auto rules_with = [](std::initializer_list<tools::ArgumentRule> own) {
    return services::with_endpoint_rules(own, "URL of the SQL server (default: HIGHWATER_SQL_URL, or localhost:8088).");
  };
  const auto plain_rules = rules_with({});
  const auto list_rules =
      rules_with({{"--orphaned", "", Takes::nothing, Need::none, "List only queries whose owner was removed."},
                  services::output_format_rule});
  const auto owner_rules =
      rules_with({{"query", "", Takes::text, Need::required, "The id of the query, as SHOW QUERIES prints it."},
                  {"--to", "", Takes::text, Need::none, "The new owner, as Group:NAME or User:NAME (default: you)."},
                  services::output_format_rule});
  const tools::CommandRule commands[] = {
      {"owners",
       "List the owners of the persistent queries, with the reason if a query cannot run.\n"
       "highwater sql owners --orphaned",
       list_rules},
      {"hand-over",
       "Change the owner of a query. Its offsets and state remain.\n"
       "highwater sql hand-over CSAS_ORDERS_3 --to User:bob",
       owner_rules}};
  const tools::ProgramRule program{"highwater sql", "Manage the owners of queries.", plain_rules, commands};
  const auto arguments = tools::Arguments::read(program, words);
  if (!arguments) return services::report(program, arguments.error());
  const auto endpoint = services::Endpoint::open(*arguments, tools::sql_service);
  if (!endpoint) return services::report(endpoint.error());
  const auto done =
      arguments->command() == "owners" ? print_owners(*endpoint, *arguments) : hand_query_over(*endpoint, *arguments);
  return done ? 0 : services::report(done.error());
}

}  // namespace highwater::sql
