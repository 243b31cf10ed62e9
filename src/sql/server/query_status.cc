#include "sql/server/query_status.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <future>
#include <utility>

#include "common/io/linux/clock.h"
#include "serde/datetime/calendar.h"
#include "sql/server/errors.h"
#include "streams/operators/task.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_messages = 10;
constexpr std::int64_t reported_wait_ms = 1'000;  // as for persistent queries
constexpr std::int64_t peer_timeout_ms = 5'000;
constexpr std::int64_t latest_shown_time = 253'402'300'799'999;  // the end of the year 9999
// From best to worst. A query is not yet paused while one server runs it.
constexpr std::array<std::string_view, 3> states = {"RUNNING", "PAUSED", "ERROR"};
constexpr std::array<std::string_view, 7> phases = {"PAUSED",   "RUNNING",  "RESTORING", "REBALANCING",
                                                    "STARTING", "RETRYING", "FAILED"};

struct HeldCause {
  std::string_view name;
  std::string_view text;
};
// As streams::Held::Cause.
constexpr std::array<HeldCause, 3> held_causes{{{"FINAL_WINDOW", "windows are open"},
                                                {"NO_PARTNER", "rows have no join match yet"},
                                                {"SORTING", "rows are waiting to be sorted"}}};

std::string host_of(const std::string& url) {
  const std::size_t scheme_end = url.find("://");
  return scheme_end == std::string::npos ? url : url.substr(scheme_end + 3);
}

Json messages_json(const std::deque<QueryMessage>& messages) {
  Json list = Json::array();
  for (const auto& [time, text] : messages) list.push(Json::object({{"time", time}, {"text", text}}));
  return list;
}

// The writer may be several queries away, so the user need not have a right to see it.
Json wait_json(const Session& session, const streams::Wait& wait) {
  Json json = Json::object({{"topic", wait.input}, {"since", wait.since}, {"text", wait.text}});
  const auto& queries = session.engine().queries();
  const auto writer = std::ranges::find(
      queries, wait.writer, [&](const auto& entry) { return application_id(session.backend.settings, entry.second); });
  if (writer == queries.end()) {
    if (!session.user->is_anonymous())
      json.set(
          "text",
          fmt::format(
              "It is waiting for an open transaction or an unavailable broker that delays the writing of topic '{}'",
              wait.input));
  } else if (session.rights().to_describe(writer->second)) {
    std::string text = wait.text;
    const std::string name = fmt::format("application '{}'", wait.writer);
    if (const std::size_t at = text.find(name); at != std::string::npos)
      text.replace(at, name.size(), "query " + writer->first);
    json.set("text", text);
    json.add("queryId", writer->first);
  } else {
    json.set("text", fmt::format("It is waiting for a query that you may not see, upstream of topic '{}'", wait.input));
  }
  return json;
}

Json waits_json(const Session& session, const std::vector<streams::Wait>& waits) {
  Json list = Json::array();
  for (const streams::Wait& wait : waits)
    if (list.size() < max_messages) list.push(wait_json(session, wait));
  return list;
}

Json drops_json(const streams::Drops& drops) {
  Json json = Json::object();
  for (const DropKind& kind : drop_kinds) json.add(std::string(kind.member), drops.*kind.count);
  return json;
}

// The text may quote a value of the record.
RecordErrors visible_errors(RecordErrors errors, const Session& session, const PersistentQuery& query) {
  if (!errors.last_text.empty() && !session.rights().to_read(*query.plan))
    errors.last_text = "Only a user who may read the query's sources can see the cause.";
  return errors;
}

Json record_errors_json(const RecordErrors& errors) {
  return Json::object({{"unreadable", errors.unreadable},
                       {"unwritable", errors.unwritable},
                       {"failedValues", errors.failed_values},
                       {"text", errors.last_text},
                       {"time", errors.last_time_ms}});
}

void add_record_errors(RecordErrors& kept, const Json& json) {
  const auto count = [&](std::string_view name) { return static_cast<std::uint64_t>(json[name].as_int().value_or(0)); };
  kept.unreadable += count("unreadable");
  kept.unwritable += count("unwritable");
  kept.failed_values += count("failedValues");
  if (const std::int64_t time = json["time"].as_int().value_or(0); time > kept.last_time_ms) {
    kept.last_time_ms = time;
    kept.last_text = json["text"].text();
  }
}

// The servers count from their start, but the state still lacks what was skipped before.
void add_earlier_errors(RecordErrors& kept, const NotedErrors& noted) {
  if (noted.time_ms == 0) return;
  kept.unreadable = std::max(kept.unreadable, noted.unreadable);
  kept.unwritable = std::max(kept.unwritable, noted.unwritable);
  kept.failed_values = std::max(kept.failed_values, noted.failed_values);
  if (!kept.last_text.empty()) return;
  kept.last_text = "It skipped records or values before a server's restart. The processing log has the causes.";
  kept.last_time_ms = noted.time_ms;
}

Json held_json(const std::vector<streams::Held>& all) {
  Json list = Json::array();
  for (const streams::Held& held : all) {
    const HeldCause& cause = held_causes.at(std::to_underlying(held.cause));
    const std::string text = fmt::format(
        "{} {}. The first row is released when event time reaches {}Z, through a later record or after "
        "highwater.window.idle.close.ms without input",
        held.rows, cause.text, datetime::format_iso_timestamp(std::min(held.until, latest_shown_time)));
    list.push(Json::object({{"cause", cause.name}, {"rows", held.rows}, {"until", held.until}, {"message", text}}));
  }
  return list;
}

void add_held_rows(std::vector<streams::Held>& kept, const Json& list) {
  for (const Json& item : list.items()) {
    const auto cause = std::ranges::find(held_causes, item["cause"].text(), &HeldCause::name);
    if (cause == held_causes.end()) continue;
    streams::add_held(
        kept, {static_cast<streams::Held::Cause>(cause - held_causes.begin()),
               static_cast<std::uint64_t>(item["rows"].as_int().value_or(0)), item["until"].as_int().value_or(0)});
  }
}

Json report_json(const Session& session, const PersistentQuery& query) {
  const QueryReport report = session.backend.queries.report(query);
  const auto time_json = [](const std::optional<WallTime>& time) { return time ? Json(time->ms) : Json(); };
  Json json = Json::object({{"state", state_name(query, report)},
                            {"phase", phase_name(report)},
                            {"holdReason", report.hold_reason},
                            {"stalledMs", session.backend.stalls.duration(query, report).ms()},
                            {"lastError", report.life.last_error},
                            {"lastErrorTime", time_json(report.life.last_error_time)},
                            {"lastProgressTime", time_json(report.life.last_progress_time)},
                            {"errors", messages_json(report.errors)},
                            {"warnings", messages_json(report.warnings)},
                            {"waits", waits_json(session, report.status.waits)},
                            {"drops", drops_json(report.counts.drops)},
                            {"recordErrors", record_errors_json(visible_errors(report.record_errors, session, query))},
                            {"held", held_json(report.status.held)},
                            {"waiting", report.status.waiting},
                            {"produced", report.status.produced},
                            {"failed", report.status.errors}});
  for (const CountKind& kind : count_kinds) json.add(std::string(kind.member), report.counts.*kind.count);
  return json;
}

void keep_worse(std::string& kept, const std::string& other, std::span<const std::string_view> order) {
  if (kept.empty() || std::ranges::find(order, other) > std::ranges::find(order, kept)) kept = other;
}

void add_messages(std::vector<HostMessage>& kept, const Json& list, const std::string& host) {
  for (const Json& item : list.items()) {
    const std::int64_t time = item["time"].as_int().value_or(0);
    kept.insert(std::ranges::upper_bound(kept, time, {}, &HostMessage::time_ms), {time, item["text"].text(), host});
  }
  if (kept.size() > max_messages) kept.erase(kept.begin(), kept.end() - max_messages);
}

// Servers that wait for the same writer give one entry.
void add_waits(std::vector<QueryWait>& kept, const Json& list) {
  for (const Json& item : list.items()) {
    QueryWait wait{item["topic"].text(), item["queryId"].text(), "", item["text"].text(),
                   item["since"].as_int().value_or(0)};
    const auto same = std::ranges::find_if(
        kept, [&](const QueryWait& other) { return other.topic == wait.topic && other.query_id == wait.query_id; });
    if (same != kept.end()) {
      same->since_ms = std::min(same->since_ms, wait.since_ms);
    } else if (kept.size() < max_messages) {
      kept.push_back(std::move(wait));
    }
  }
}

void add_last_error(QueryStatus& status, const Json& report, const std::string& host) {
  const HostMessage error{report["lastErrorTime"].as_int().value_or(0), report["lastError"].text(), host};
  const auto rank = [&](const HostMessage& message) {
    return std::pair(status.hosts.at(message.host) == "ERROR", message.time_ms);
  };
  if (!error.text.empty() && (!status.last_error || rank(error) > rank(*status.last_error))) status.last_error = error;
}

void add_report(QueryStatus& status, const Json& report, const std::string& host) {
  const auto count = [&](std::string_view name) {
    return static_cast<std::uint64_t>(report[name].as_int().value_or(0));
  };
  status.hosts[host] = report["state"].text();
  keep_worse(status.state, report["state"].text(), states);
  keep_worse(status.phase, report["phase"].text(), phases);
  if (status.hold_reason.empty()) status.hold_reason = report["holdReason"].text();
  status.stalled_ms = std::max(status.stalled_ms, report["stalledMs"].as_int().value_or(0));
  add_last_error(status, report, host);
  if (const auto time = report["lastProgressTime"].as_int(); time > status.last_progress_time)
    status.last_progress_time = time;
  add_messages(status.errors, report["errors"], host);
  add_messages(status.warnings, report["warnings"], host);
  add_waits(status.waits, report["waits"]);
  for (const DropKind& kind : drop_kinds)
    status.counts.drops.*kind.count += static_cast<std::uint64_t>(report["drops"][kind.member].as_int().value_or(0));
  for (const CountKind& kind : count_kinds) status.counts.*kind.count += count(kind.member);
  add_record_errors(status.record_errors, report["recordErrors"]);
  add_held_rows(status.held, report["held"]);
  status.waiting += count("waiting");
  status.produced += count("produced");
  status.failed += count("failed");
}

// By application id, which tells apart two uses of a query id.
SqlResult<Json> own_reports(Backend& backend, const http::ExchangePtr& exchange) {
  HW_ASSIGN(const Json body, parse_body(exchange->request()));
  HW_ASSIGN(const Session session, Session::open(backend, exchange, body));
  Json reports = Json::object();
  for (const auto& [id, query] : session.engine().queries()) {
    if (body.contains("queryId") && body["queryId"].text() != id) continue;
    HW_ASSIGN(const bool is_visible, is_granted(session.rights().to_describe(query)));
    if (is_visible) reports.add(application_id(backend.settings, query), report_json(session, query));
  }
  return reports;
}

}  // namespace

// At the same time, so that servers which hang delay the statement only once.
StatusCollector::Reports StatusCollector::ask_peers() const {
  Json body = Json::object({{"commandSequenceNumber", session_.state->sequence}});
  if (!only_id_.empty()) body.add("queryId", only_id_);
  const auto ask = [text = body.dump(), headers = session_.forwarded_headers(),
                    &client = session_.backend.peers](const std::string& url) -> std::optional<Json> {
    const auto response =
        client.send({"POST", url + std::string(query_reports_path), headers, text, Duration::from_ms(peer_timeout_ms)});
    if (!response || !response->ok()) return std::nullopt;
    auto reports = Json::parse(response->body);
    return reports ? std::optional(std::move(*reports)) : std::nullopt;
  };
  std::map<std::string, std::future<std::optional<Json>>> pending;
  for (const std::string& url : session_.backend.servers.peers())
    pending[url] = std::async(pending.empty() ? std::launch::deferred : std::launch::async, ask, url);
  Reports reports;
  for (auto& [url, answer] : pending) reports[url] = answer.get();
  return reports;
}

QueryStatus StatusCollector::of(const PersistentQuery& query) {
  QueryStatus status = collect(query);
  const auto& queries = session_.engine().queries();
  for (QueryWait& wait : status.waits) {
    const auto writer = queries.find(wait.query_id);
    if (writer == queries.end()) continue;
    StatusCollector other(session_, wait.query_id);
    wait.state = (only_id_.empty() || only_id_ == wait.query_id ? *this : other).collect(writer->second).state;
  }
  return status;
}

QueryStatus StatusCollector::collect(const PersistentQuery& query) {
  const Backend& backend = session_.backend;
  QueryStatus status;
  if (query.id.empty()) return status;
  if (!query.target) {
    status.state = status.hosts[host_of(backend.settings.url)] = "RUNNING";
    const OpenQueryPtr push = backend.open_queries.find(query.id);
    const PushStatus::Snapshot own = push ? push->status.get() : PushStatus::Snapshot();
    status.counts = own.counts;
    status.held = own.held;
    if (push) status.record_errors = visible_errors(push->status.record_errors().get(), session_, query);
    if (own.wait && io::read_wall().ms - own.wait->since >= reported_wait_ms)
      add_waits(status.waits, waits_json(session_, {*own.wait}));
    return status;
  }
  if (!reports_) reports_ = ask_peers();
  const std::string id = application_id(backend.settings, query);
  // With the others, so that every server adds them in the same order.
  (*reports_)[backend.settings.url].emplace(Json::object()).add(id, report_json(session_, query));
  for (const auto& [url, reports] : *reports_) {
    if (!reports) status.hosts[host_of(url)] = "UNRESPONSIVE";
    if (reports && reports->contains(id)) add_report(status, (*reports)[id], host_of(url));
  }
  if (const auto noted = session_.state->noted_errors.find(id); noted != session_.state->noted_errors.end())
    add_earlier_errors(status.record_errors, noted->second);
  status.is_read_only = !status.hold_reason.empty() && query.kind != PersistentQuery::Kind::source_table &&
                        !backend.settings.check_not_read_only(query.target->topic);
  return status;
}

void add_counts(const QueryStatus& status, Json& json) {
  const auto add = [&](std::string_view name, Json value) {
    json.add(std::string(name), status.state.empty() ? Json() : std::move(value));
  };
  for (const CountKind& kind : count_kinds) add(kind.shown, status.counts.*kind.count);
  const RecordErrors& errors = status.record_errors;
  Json drops = drops_json(status.counts.drops);
  drops.add("unreadable", errors.unreadable);
  drops.add("unwritable", errors.unwritable);
  add("droppedRecords", std::move(drops));
  add("failedValues", errors.failed_values);
  add("lastRecordError", errors.last_text.empty()
                             ? Json()
                             : Json::object({{"timestamp", errors.last_time_ms}, {"message", errors.last_text}}));
  Json held = held_json(status.held);
  std::uint64_t rows = status.waiting;
  for (const streams::Held& each : status.held) rows += each.rows;
  if (status.waiting > 0) {
    const std::string text = fmt::format(
        "{} input records are waiting for other input partitions to catch up in event time", status.waiting);
    held.push(Json::object({{"cause", "WAIT"}, {"rows", status.waiting}, {"until", Json()}, {"message", text}}));
  }
  add("heldRows", rows);
  add("held", std::move(held));
}

http::Response report_queries(Backend& backend, const http::ExchangePtr& exchange) {
  const SqlResult<Json> reports = own_reports(backend, exchange);
  return reports ? http::Response::json(200, *reports) : generic_error(reports.error());
}

}  // namespace highwater::sql
