#include "connect/connectors/web/elasticsearch/unchanged_values.h"

#include <fmt/core.h>

#include <algorithm>
#include <vector>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"

namespace highwater::connect::elasticsearch {
namespace {

constexpr std::size_t documents_per_read = 32;  // they are long
constexpr std::size_t max_incomplete = 10'000;
constexpr std::int64_t replacement_wait_ms = 5000;

}  // namespace

TaskResult<> UnchangedValues::fill(std::deque<Action>& actions, std::int64_t steady_ms) {
  if (incomplete_.empty() &&
      std::ranges::all_of(actions, [](const Action& action) { return action.unavailable.empty(); }))
    return {};
  std::map<DocumentId, const Action*> latest;
  std::vector<Action*> firsts;
  std::vector<std::pair<Action*, const Action*>> followers;
  for (Action& action : actions) {
    const Action* earlier = std::exchange(latest[{action.index, action.id}], &action);
    // After an update of the key, a document with this id is another row's.
    if (action.unavailable.empty() || origins::key_change_of(*action.record) == cdc::Key::changed) continue;
    if (earlier == nullptr) firsts.push_back(&action);
    if (earlier != nullptr) followers.emplace_back(&action, earlier);
  }
  for (std::size_t done = 0; done < firsts.size(); done += documents_per_read)
    HW_TRY(fill_from_index(std::span(firsts).subspan(done, std::min(documents_per_read, firsts.size() - done))));
  for (const auto& [action, earlier] : followers) fill_unavailable(*action, document_of(*earlier));
  for (Action& action : actions) {
    note(action, steady_ms);
    if (!action.is_versioned && !action.unavailable.empty()) omit_unavailable(action);
  }
  return {};
}

// Unlike a search, this sees documents before a refresh.
TaskResult<> UnchangedValues::fill_from_index(std::span<Action* const> actions) {
  Json request;
  Json& wanted = request.set("docs", Json::array());
  for (const Action* action : actions) wanted.push(Json::object({{"_index", action->index}, {"_id", action->id}}));
  HW_ASSIGN(const http::Response response, servers_.call("POST", "/_mget", request.dump()));
  if (!response.ok() && response.status != 403) return fatal(web::describe(server, response));
  const Json found = body_of(response);
  is_refused_ = !response.ok();
  for (std::size_t index = 0; index < actions.size(); ++index) {
    const Json& document = found["docs"].at(index);
    // The second is for an alias with several indexes.
    const std::string& type = document["error"]["type"].text();
    const bool is_refused =
        type == "security_exception" || type == "illegal_argument_exception" || type == "routing_missing_exception";
    if (!type.empty() && !is_refused && type != "index_not_found_exception") return repeatable(item_error(document));
    is_refused_ = is_refused_ || is_refused;
    fill_unavailable(*actions[index], document["_source"]);
  }
  return {};
}

void UnchangedValues::note(const Action& action, std::int64_t steady_ms) {
  if (action.unavailable.empty()) {
    incomplete_.erase({action.index, action.id});
    return;
  }
  const kafka::Received& place = *action.record->origin;
  incomplete_.try_emplace({action.index, action.id}, Incomplete{{std::string(place.topic), place.partition},
                                                                place.offset,
                                                                steady_ms + replacement_wait_ms,
                                                                action.unavailable.front()});
}

TaskResult<> UnchangedValues::review(std::int64_t steady_ms) {
  const bool is_full = incomplete_.size() > max_incomplete;
  for (auto entry = incomplete_.begin(); entry != incomplete_.end();) {
    if (!is_full && entry->second.due_ms > steady_ms) {
      ++entry;
      continue;
    }
    HW_TRY(gaps_.report_rows(
        entry->first.first, "placeholder",
        fmt::format("Documents may have a placeholder in {}: the source did not send an unchanged long value, and {}. "
                    "REPLICA IDENTITY FULL on the source table prevents that",
                    printable(entry->second.field),
                    is_refused_ ? "the server does not let the sink read the document" : "the index did not have it")));
    entry = incomplete_.erase(entry);
  }
  return {};
}

std::int64_t UnchangedValues::review_ms() const {
  std::int64_t due_ms = INT64_MAX;
  for (const auto& [id, entry] : incomplete_) due_ms = std::min(due_ms, entry.due_ms);
  return due_ms;
}

void UnchangedValues::hold_back(kafka::Offsets& offsets) const {
  for (const auto& [id, entry] : incomplete_)
    if (const auto found = offsets.find(entry.partition); found != offsets.end())
      found->second = std::min(found->second, entry.offset);
}

void UnchangedValues::close(const kafka::Partitions& removed) {
  std::erase_if(incomplete_, [&](const auto& entry) { return removed.contains(entry.second.partition); });
}

}  // namespace highwater::connect::elasticsearch
