#include "connect/connectors/web/elasticsearch/unchanged_values.h"

#include <algorithm>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "connect/connectors/origins/origin.h"

namespace highwater::connect::elasticsearch {
namespace {

constexpr std::size_t documents_per_read = 32;  // they are long

// Unlike a search, this sees documents before a refresh.
TaskResult<> fill_from_index(std::span<Action* const> actions, Servers& servers, bool& has_refusal) {
  const auto name = [](const Action* action) { return Json::object({{"_index", action->index}, {"_id", action->id}}); };
  const Json request = Json::object({{"docs", json_array(actions, name)}});
  HW_ASSIGN(const http::Response response, servers.call("POST", "/_mget", request.dump()));
  if (!response.ok() && response.status != 403) return fatal(web::describe(server, response));
  const Json found = body_of(response);
  for (std::size_t index = 0; index < actions.size(); ++index) {
    const Json& document = found["docs"].at(index);
    // The second is for an alias with several indexes.
    const std::string& type = document["error"]["type"].text();
    const bool is_refused =
        type == "security_exception" || type == "illegal_argument_exception" || type == "routing_missing_exception";
    if (!type.empty() && !is_refused && type != "index_not_found_exception") return repeatable(item_error(document));
    has_refusal = has_refusal || is_refused || !response.ok();
    fill_unavailable(*actions[index], document["_source"]);
  }
  return {};
}

}  // namespace

TaskResult<bool> fill_unchanged_values(std::deque<Action>& actions, Servers& servers) {
  if (std::ranges::all_of(actions, [](const Action& action) { return action.unavailable.empty(); })) return false;
  std::map<std::pair<std::string, std::string>, const Action*> latest;  // by index and id
  std::vector<Action*> firsts;
  std::vector<std::pair<Action*, const Action*>> followers;
  for (Action& action : actions) {
    const Action* earlier = std::exchange(latest[{action.index, action.id}], &action);
    // After an update of the key, a document with this id is another row's.
    if (action.unavailable.empty() || origins::key_change_of(*action.record) == cdc::Key::changed) continue;
    if (earlier == nullptr) firsts.push_back(&action);
    if (earlier != nullptr) followers.emplace_back(&action, earlier);
  }
  bool has_refusal = false;
  for (std::size_t done = 0; done < firsts.size(); done += documents_per_read)
    HW_TRY(fill_from_index(std::span(firsts).subspan(done, std::min(documents_per_read, firsts.size() - done)), servers,
                           has_refusal));
  for (const auto& [action, earlier] : followers) fill_unavailable(*action, document_of(*earlier));
  for (Action& action : actions)
    if (!action.is_versioned && !action.unavailable.empty()) omit_unavailable(action);
  return has_refusal;
}

}  // namespace highwater::connect::elasticsearch
