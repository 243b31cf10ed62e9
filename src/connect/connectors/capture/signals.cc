#include "connect/connectors/capture/signals.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/http/message.h"
#include "connect/connectors/capture/options.h"

namespace highwater::connect::capture {
namespace {

std::vector<std::string> from_array(const Json& array) { return map_items(array.items(), &Json::text); }

using Requests = std::deque<SnapshotRequest>;

Result<KeyList> read_keys(const Json& given) {
  KeyList keys{from_array(given["columns"])};
  for (const Json& item : given["values"].items()) keys.values.push_back(from_array(item));
  const auto is_whole = [&](const auto& key) { return !key.empty() && key.size() == keys.columns.size(); };
  if (given.is_null() ||
      (!keys.values.empty() && keys.values.size() <= KeyList::max_keys && std::ranges::all_of(keys.values, is_whole)))
    return keys;
  return failure(fmt::format(
      "the field \"keys\" must have \"columns\" and 1 to {} entries in \"values\", each with one string per column",
      KeyList::max_keys));
}

Json to_json(const SnapshotRequest& request) {
  Json json = Json::array({request.table, request.condition, request.surrogate_key});
  const bool has_marks = request.replaces || !request.repair.empty() || request.refills;
  if (!request.is_required && request.keys.columns.empty() && !has_marks) return json;
  json.push(request.is_required);
  if (request.keys.columns.empty() && !has_marks) return json;
  auto values = json_array(request.keys.values, [&](const std::vector<std::string>& key) { return json_array(key); });
  json.push(request.keys.columns.empty()
                ? Json()
                : Json::object({{"columns", json_array(request.keys.columns)}, {"values", std::move(values)}}));
  Json marks = Json::object({{"replaces", request.replaces}, {"repair", request.repair}});
  if (request.refills) marks.add("refills", true);
  if (has_marks) json.push(std::move(marks));
  return json;
}

std::size_t bytes_of(const Requests& requests) {
  std::size_t bytes = 0;
  for (const SnapshotRequest& request : requests) bytes += to_json(request).dump().size() + 6;
  return bytes;
}

Requests debezium_requests(const std::string& text) {
  const std::string key = "incremental_snapshot_collections_";
  Requests requests;
  if (const auto list = Json::parse(text)) {
    for (const Json& item : list->items())
      requests.push_back(
          {item[key + "id"].text(), item[key + "additional_condition"].text(), item[key + "surrogate_key"].text()});
  } else {
    for (const std::string_view table : http::split_list(text)) requests.push_back({std::string(table)});
  }
  return requests;
}

// A name, whose parts may be quoted, or a pattern.
bool names_table(const Json& given, const std::string& table) {
  if (replace_all(given.text(), "\"", "") == table) return true;
  Patterns pattern;
  return pattern.add(given.text()) && pattern.matches(table);
}

// Without data-collections, a signal means all.
bool selects_table(const Signal& signal, const std::string& table) {
  const auto names = signal.data["data-collections"].items();
  return names.empty() || std::ranges::any_of(names, [&](const Json& name) { return names_table(name, table); });
}

// A replacement may have emptied a copy.
bool is_stopped_by(const Signal& signal, const SnapshotRequest& request) {
  return signal.type == "stop-snapshot" && !request.replaces && !request.refills &&
         selects_table(signal, request.table);
}

Result<Requests> read_requests(const Json& data, std::span<const std::string> tables) {
  Requests requests;
  HW_ASSIGN(const KeyList keys, read_keys(data["keys"]));
  for (const Json& given : data["data-collections"].items()) {
    for (const std::string& table : tables) {
      if (!names_table(given, table)) continue;
      SnapshotRequest request{table, data["additional-condition"].text(), data["surrogate-key"].text(), false, keys};
      request.repair = data["repair"].text();
      const auto conditions = data["additional-conditions"].items();
      const auto first = std::ranges::find_if(
          conditions, [&](const Json& condition) { return names_table(condition["data-collection"], table); });
      if (first != conditions.end()) request.condition = (*first)["filter"].text();
      if (std::ranges::count(requests, request) == 0) requests.push_back(std::move(request));
    }
  }
  if (requests.empty())
    return failure("the field \"data-collections\" names no captured table; write the names as in [\"SCHEMA.TABLE\"]");
  if (requests.size() > 1 && !keys.columns.empty())
    return failure("a signal with the field \"keys\" must name only one table");
  return requests;
}

}  // namespace

Result<std::vector<std::size_t>> KeyList::places_of(std::span<const Column> key) const {
  std::vector<std::size_t> places;
  for (const Column& column : key)
    if (const auto found = std::ranges::find(columns, column.name); found != columns.end())
      places.push_back(static_cast<std::size_t>(found - columns.begin()));
  if (places.size() == key.size() && key.size() == columns.size()) return places;
  return failure("the columns in the signal's field \"keys\" differ from the key columns of the table's events");
}

Signal signal_of_row(std::string_view id, std::string_view type, std::string_view data) {
  const auto parsed = Json::parse(data.empty() ? "{}" : data);
  // Without its data, a stop-snapshot would stop every table.
  return {std::string(id), std::string(type) + (parsed ? "" : " with malformed JSON"), parsed.value_or(Json())};
}

Signal signal_of_json(const Json& given) { return {given["id"].text(), given["type"].text(), given["data"]}; }

SnapshotQueue SnapshotQueue::from_offset(const Json& offset) {
  const auto stored = Json::parse(offset["snapshot_queue"].text());
  if (!stored) return {.requests = debezium_requests(offset["incremental_snapshot_collections"].text())};
  const Json& state = *stored;
  SnapshotQueue queue{.progress = {from_array(state["columns"]), from_array(state["last"]), from_array(state["end"]),
                                   state["definition"].text()},
                      .replacement = state["replacement"].text(),
                      .is_paused = state["paused"].as_bool().value_or(false)};
  for (const Json& item : state["tables"].items())
    queue.requests.push_back({item.at(0).text(), item.at(1).text(), item.at(2).text(),
                              item.at(3).as_bool().value_or(false), read_keys(item.at(4)).value_or(KeyList()),
                              item.at(5)["replaces"].as_bool().value_or(false), item.at(5)["repair"].text(),
                              item.at(5)["refills"].as_bool().value_or(false)});
  return queue;
}

void SnapshotQueue::add_to(Json& offset) const {
  if (requests.empty()) return;
  Json state = Json::object({{"paused", is_paused},
                             {"columns", json_array(progress.columns)},
                             {"last", json_array(progress.last)},
                             {"end", json_array(progress.end)},
                             {"definition", progress.definition}});
  if (!replacement.empty()) state.add("replacement", replacement);
  Json& tables = state.add("tables", Json::array());
  for (const SnapshotRequest& request : requests) tables.push(to_json(request));
  offset.add("snapshot_queue", state.dump());  // an offset has only scalars
}

Result<void> SnapshotQueue::apply(const Signal& signal, std::span<const std::string> tables) {
  if (signal.type == "execute-snapshot") {
    HW_ASSIGN(Requests added, read_requests(signal.data, tables));
    // The first request may have passed rows that this signal wants again.
    std::erase_if(added, [&](const SnapshotRequest& request) {
      return !requests.empty() && std::find(requests.begin() + 1, requests.end(), request) != requests.end();
    });
    if (bytes_of(requests) + bytes_of(added) > max_bytes) return failure("too many tables are waiting for a snapshot");
    requests.insert(requests.end(), added.begin(), added.end());
  } else if (signal.type == "stop-snapshot") {
    const auto stops = [&](const SnapshotRequest& request) { return is_stopped_by(signal, request); };
    if (!requests.empty() && stops(requests.front())) progress = {};
    std::erase_if(requests, stops);
  } else if (signal.type == "pause-snapshot" || signal.type == "resume-snapshot") {
    is_paused = signal.type == "pause-snapshot";
  } else {
    return failure("the signal type is unknown");
  }
  is_paused = is_paused && !requests.empty();
  return {};
}

bool SnapshotQueue::has_room() const { return bytes_of(requests) <= max_bytes / 2; }

TaskResult<bool> SnapshotQueue::require(const std::string& table, Reread read, Gaps& gaps,
                                        const std::string& condition) {
  if (read == Reread::none) return false;
  const bool replaces = read != Reread::add;
  const SnapshotRequest wanted{
      .table = table, .condition = replaces ? "" : condition, .is_required = true, .replaces = replaces};
  const auto covers = [&](const SnapshotRequest& request) {
    return request.is_required && request.table == table && request.condition == wanted.condition;
  };
  if (!requests.empty() && covers(requests.front())) {
    SnapshotRequest& first = requests.front();
    if (read != Reread::replace_next || !first.replaces) {
      first.replaces = first.replaces || replaces;
      progress = {};
      replacement.clear();
      return true;
    }
    if (replacement.empty()) return false;  // it reads its rows only after it has begun
  }
  if (const auto waiting = std::find_if(requests.begin() + (requests.empty() ? 0 : 1), requests.end(), covers);
      waiting != requests.end()) {
    waiting->replaces = waiting->replaces || replaces;
    return false;
  }
  if (bytes_of(requests) > max_bytes) {
    HW_TRY(gaps.report(
        table,
        fmt::format("{} has rows that were not sent to Kafka, and too many tables are waiting for a snapshot", table)));
    return false;
  }
  gaps.log().info("{} has rows that were not sent to Kafka, so an incremental snapshot sends them", table);
  requests.push_back(wanted);
  return requests.size() == 1;
}

bool SnapshotQueue::cancel(const std::string& table) {
  const auto is_void = [&](const SnapshotRequest& request) { return request.is_required && request.table == table; };
  const bool is_first = !requests.empty() && is_void(requests.front());
  if (is_first) finish_first();
  std::erase_if(requests, is_void);
  is_paused = is_paused && !requests.empty();
  return is_first;
}

void SnapshotQueue::complete_first(Gaps& gaps) {
  const SnapshotRequest& request = requests.front();
  if (!request.refills) gaps.log().info("The incremental snapshot of {} is complete", request.table);
  if (request.reads_all_rows()) gaps.on_reread(request.table, request.replaces ? Reread::replace : Reread::add);
  finish_first();
}

TaskResult<> SnapshotQueue::give_up(const TaskError& error, Gaps& gaps) {
  const SnapshotRequest& request = requests.front();
  if (request.is_required) {
    HW_TRY(gaps.report(
        request.table,
        fmt::format("{} has rows that were not sent to Kafka, and an incremental snapshot cannot send them: {}",
                    request.table, error.text),
        request.replaces ? TableEvent::changed_rows : TableEvent::gained_rows));
  } else if (request.refills && !request.reads_all_rows()) {
    // The table's key may have changed.
    const SnapshotRequest whole{.table = request.table, .refills = true};
    if (std::ranges::count(requests, whole) == 0) requests.push_back(whole);
  } else {
    refusal = fmt::format("Aborting the incremental snapshot of {}: {}", request.table, error.text);
    gaps.log().error("{}", refusal);
  }
  finish_first();
  return {};
}

bool SnapshotQueue::receive(const Signal& signal, std::span<const std::string> tables, Gaps& gaps) {
  const Logger& log = gaps.log();
  if (signal.type.starts_with("snapshot-window-")) return false;  // Debezium's own marks
  const std::string name = printable(fmt::format("{:.200} of type {:.200}", signal.id, signal.type));
  if (signal.type == "log") {
    log.info("Signal {}: {}", name, printable(signal.data["message"].text().substr(0, 2000)));
    return false;
  }
  if (signal.type == "close-gaps") {
    log.info("Received the signal {}", name);
    gaps.close([&](const std::string& table) { return selects_table(signal, table); });
    return false;
  }
  refusal.clear();
  for (const SnapshotRequest& request : requests)
    if (request.is_required && is_stopped_by(signal, request))
      gaps.add(request.table, TableEvent::gained_rows,
               request.table + " has rows that were not sent to Kafka, and a signal has stopped their snapshot");
  if (const auto applied = apply(signal, tables); applied) {
    log.info("Received the signal {}; {} tables are waiting for a snapshot", name, requests.size());
  } else {
    log.error("Ignoring the signal {}: {}", name, applied.error().text);
  }
  return true;
}

// For a required request, the source finds the table that has its name or its rows.
void SnapshotQueue::skip_first(const Logger& log) {
  if (!requests.front().is_required && !requests.front().refills) {
    refusal = fmt::format("Aborting the incremental snapshot of {}: it is no longer captured", requests.front().table);
    log.error("{}", refusal);
  }
  finish_first();
}

void SnapshotQueue::finish_first() {
  requests.pop_front();
  replacement.clear();
  progress = {};
}

}  // namespace highwater::connect::capture
