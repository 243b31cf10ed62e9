#include "console/record_routes.h"

#include <fmt/core.h>

#include <algorithm>
#include <deque>

#include "common/http/server/memory_pressure.h"
#include "common/io/linux/clock.h"
#include "console/browse.h"
#include "console/record_search.h"
#include "console/token_renewal.h"
#include "toolkit/records/record_export.h"

namespace highwater::console {
namespace {

constexpr std::int64_t page_records = 50;
constexpr std::int64_t page_records_max = 500;
constexpr Duration search_time = Duration::from_seconds(5);
constexpr Duration progress_interval = Duration::from_ms(250);
constexpr Duration export_stall_time = Duration::from_seconds(30);
constexpr Duration tail_tick = Duration::from_ms(250);
constexpr Duration tail_lookup_interval = Duration::from_seconds(2);
constexpr std::size_t tail_records_per_tick = 50;

std::function<bool()> stop_after(Duration duration) {
  return [deadline = io::read_monotonic() + duration] { return io::read_monotonic() >= deadline; };
}

struct PageRequest {
  Browse browse;
  OffsetRanges ranges;
  std::size_t limit = 0;

  Json to_json(SearchPage page) const {
    Json report = browse.filter.report();
    report.set("unevaluated", page.searched.unevaluated);
    Json json = Json::object({{"scanned", page.searched.records},
                              {"examined", page.examined},
                              {"total", offset_count(ranges)},
                              {"filter", report},
                              {"unavailable", json_array(browse.unavailable)},
                              {"open_transaction", browse.ends_at_open_transaction},
                              {"cursor", page.remaining.empty() ? Json() : cursor_json(page.remaining)},
                              {"bounds", cursor_json(browse.ranges)},
                              {"partitions", browse.partition_count},
                              {"topic_id", browse.reader.topic_id()}});
    json.add("records", std::move(page.records));
    return json;
  }

  kafka::Result<Json> search(const ShouldStopSearch& should_stop) {
    HW_ASSIGN(SearchPage page, search_records(browse, ranges, limit, should_stop));
    if (const auto trouble = browse.reader.trouble(); trouble && page.examined == 0) return std::unexpected(*trouble);
    return to_json(std::move(page));
  }
};

Outcome<PageRequest> begin_page(Registries& registries, Call& call) {
  const auto limit = call.input.query_integer("limit", {1, page_records_max});
  auto cursor = read_cursor(call);
  HW_ASSIGN(Browse browse, begin_browse(registries, call, BrowsePurpose::search));
  OffsetRanges ranges = browse.ranges;
  if (cursor) {
    for (auto& [index, range] : ranges)
      range = {std::max(range.first, (*cursor)[index].first), std::min(range.end, (*cursor)[index].end)};
  }
  return PageRequest{std::move(browse), std::move(ranges), static_cast<std::size_t>(limit.value_or(page_records))};
}

Reply get_records(Registries& registries, Call& call) {
  HW_ASSIGN(PageRequest request, begin_page(registries, call));
  return checked(request.search([is_late = stop_after(search_time)](auto, const auto&) { return is_late(); }));
}

// A search that runs until its page is full or the client leaves. Each line of JSON is the page so far, from whose
// cursor a later request can continue. The last one has "done", or else "error".
Outcome<void> scan_records(Sessions& sessions, Registries& registries, Call& call, http::Exchange& exchange) {
  HW_ASSIGN(PageRequest request, begin_page(registries, call));
  const auto has_logged_out = sessions.watch(call.request);
  Instant sent_at = io::read_monotonic(), advanced_at = sent_at;
  std::size_t last_examined = 0;
  const auto report = [&](std::size_t examined, const std::function<SearchPage()>& page) {
    const Instant now = io::read_monotonic();
    if (std::exchange(last_examined, examined) != examined) advanced_at = now;
    if (now - sent_at >= progress_interval && exchange.is_writable()) {
      exchange.write(request.to_json(page()).dump() + '\n');
      sent_at = now;
    }
    return exchange.is_closed() || has_logged_out() || now - advanced_at > search_time;
  };
  exchange.begin(as_data({200, "application/x-ndjson"}));
  auto page = request.search(report);
  if (has_logged_out()) page = std::unexpected(kafka::Error{.text = session_end_message(call.caller)});
  if (page) page->add("done", true);
  if (exchange.wait_writable())
    exchange.write((page ? *page : Json::object({{"error", page.error().text}})).dump() + '\n');
  exchange.finish();
  return {};
}

Reply get_record(Registries& registries, Call& call) {
  const std::int64_t offset = read_record_offset(call.input);
  HW_ASSIGN(Browse browse, begin_browse(registries, call, BrowsePurpose::search));
  Json found;
  HW_TRY(browse.read_one(offset, [&](const kafka::Received& record) { found = browse.row(record).to_json(); }));
  found.add("topic_id", browse.reader.topic_id());
  return found;
}

// The partitions that a tail has yet to read, and that have a leader by now. One that was added is read from its start,
// and one that was offline from the time at which the tail began.
OffsetRanges find_late_partitions(AdminPool& clients, Call& call, Browse& browse, std::int64_t began_ms) {
  call.client = clients.acquire(call.caller.client_key(), call.config).value_or(nullptr);
  if (!call.client) return {};
  OffsetRanges late;
  const auto topic = call.admin_without_retries().describe_topic(call.request.parameter("name"));
  for (const auto& facts : topic.value_or(kafka::TopicFacts()).partitions) {
    const bool was_offline = std::ranges::count(browse.unavailable, facts.index) > 0;
    const bool is_wanted = was_offline || call.input.query("partition").empty();
    if (!is_wanted || facts.leader == no_node || browse.ranges.contains(facts.index)) continue;
    const kafka::Partition partition{topic->name, facts.index};
    // The end comes first, so that no record falls between the two requests.
    const auto ends = call.offsets({partition}, kafka::latest);
    const auto starts = call.offsets({partition}, was_offline ? began_ms : kafka::earliest);
    if (ends.empty() || starts.empty()) continue;
    late[facts.index] = {(starts.at(partition) == no_offset ? ends : starts).at(partition), INT64_MAX};
    std::erase(browse.unavailable, facts.index);
  }
  call.client.reset();
  return late;
}

// A cursor continues at its ends. A partition that was added after the topic had `known_partitions` has only new
// records.
Outcome<void> begin_tail(Browse& browse, const OffsetRanges& cursor, std::optional<std::int64_t> known_partitions) {
  for (const std::int32_t index : browse.unavailable)
    if (cursor.contains(index)) browse.ranges[index] = cursor.at(index);
  std::erase_if(browse.unavailable, [&](std::int32_t index) { return cursor.contains(index); });
  if (browse.ranges.empty()) return refuse(503, "No partition has a leader.");
  for (auto& [index, range] : browse.ranges) {
    const std::int64_t start = known_partitions && index >= *known_partitions ? range.first : range.end;
    range = {cursor.contains(index) ? std::min(cursor.at(index).end, range.end) : start, INT64_MAX};
  }
  return {};
}

// One line of JSON per tick, with the newest matches and the number of those left out.
Outcome<void> tail_records(Api& api, Registries& registries, Call& call, http::Exchange& exchange) {
  // It keeps a consumer for as long as the page is open.
  if (const auto admitted = http::admit_new_state(); !admitted)
    return refuse(admitted.error().status, admitted.error().message);
  const OffsetRanges cursor = read_cursor(call).value_or(OffsetRanges());
  const auto known_partitions =
      call.request.body.empty() ? std::nullopt : call.input.optional_integer(call.input.body(), "partitions");
  auto browse = begin_browse(registries, call, BrowsePurpose::tail);
  if (!browse) return std::unexpected(browse.error());
  HW_TRY(begin_tail(*browse, cursor, known_partitions));

  std::deque<decoding::RecordText> newest;
  std::size_t skipped = 0;
  const auto keep = [&](const kafka::Received& record) {
    if (browse->matches(record)) newest.push_back(browse->row(record));
    if (newest.size() > tail_records_per_tick) {
      newest.pop_front();
      ++skipped;
    }
    return true;
  };
  Instant sent_at = io::read_monotonic(), looked_at = sent_at;
  const std::int64_t began_ms = io::read_wall().ms;
  OffsetRanges late;
  const auto has_logged_out = api.sessions().watch(call.request);
  const auto send = [&] {
    if (has_logged_out()) return true;
    if (io::read_monotonic() - looked_at >= tail_lookup_interval) {
      late = find_late_partitions(api.clients(), call, *browse, began_ms);
      browse->decoder.forget_registry_failure();
      looked_at = io::read_monotonic();
    }
    if (!late.empty()) return true;
    const Duration silence = io::read_monotonic() - sent_at;
    if (silence < (newest.empty() ? tail_tick * 20 : tail_tick)) return exchange.is_closed();
    sent_at = sent_at + silence;
    Json line = Json::object({{"skipped", std::exchange(skipped, 0)}, {"filter", browse->filter.report()}});
    line.add("unavailable", json_array(browse->unavailable));
    Json& records = line.add("records", Json::array());
    for (const decoding::RecordText& record : std::exchange(newest, {})) records.push(record.to_json(preview_bytes));
    OffsetRanges positions;
    for (const auto& [index, range] : browse->ranges) positions[index] = {range.first, range.first};
    line.add("cursor", cursor_json(positions));
    return !exchange.wait_writable() || !exchange.write(line.dump() + '\n');
  };
  exchange.begin(as_data({200, "application/x-ndjson"}));
  auto status = browse->reader.read(browse->ranges, keep, send);
  while (status && !late.empty()) {
    browse->ranges.merge(std::exchange(late, {}));
    status = browse->reader.read(browse->ranges, keep, send);
  }
  if (has_logged_out()) status = std::unexpected(kafka::Error{.text = session_end_message(call.caller)});
  if (!status)
    exchange.write(Json::object({{"error", status.error().text}, {"final", is_topic_gone(status.error())}}).dump() +
                   '\n');
  exchange.finish();
  return {};
}

// Passes on all matches of the ranges, and fails rather than omit any.
Outcome<void> read_all_matches(Browse& browse, const std::function<void(const kafka::Received&)>& on_match,
                               const std::function<bool()>& is_cancelled) {
  Instant progress = io::read_monotonic();
  const auto examine = [&](const kafka::Received& record) {
    if (browse.matches(record)) on_match(record);
    progress = io::read_monotonic();
    return true;
  };
  bool has_stopped = false;
  const auto should_stop = [&] {
    return has_stopped =
               is_cancelled() || !browse.require_registry() || io::read_monotonic() - progress > export_stall_time;
  };
  OffsetRanges unread = browse.ranges;
  if (const auto status = browse.reader.read(unread, examine, should_stop); !status) return refuse(status.error());
  HW_TRY(browse.require_registry());
  if (has_stopped) return refuse(504, "The records could not be read in time.");
  return {};
}

// All matches up to the current ends, in offset order within each partition. The file has no place for the
// records on which the condition fails. So a first pass counts them for a header, unless the client has set a limit.
Outcome<void> export_records(Sessions& sessions, Registries& registries, Call& call, http::Exchange& exchange) {
  const std::string_view format = call.input.query_choice("format", {"jsonl", "csv"});
  const auto unevaluated_max = call.input.query_integer("unevaluated", non_negative);
  auto browse = begin_browse(registries, call, BrowsePurpose::download);
  if (!browse) return std::unexpected(browse.error());
  HW_TRY(browse->require_leaders());
  const auto has_logged_out = sessions.watch(call.request);
  const auto has_left = [&] { return exchange.is_closed() || has_logged_out(); };
  // A browser shows neither headers nor why a download was refused, so the page asks first.
  const bool is_check = call.request.query_flag("check");
  const bool counts_first = is_check ? !browse->filter.empty() : !call.input.query("where").empty() && !unevaluated_max;
  const auto ignore = [](const kafka::Received&) {};
  if (counts_first) HW_TRY(read_all_matches(*browse, ignore, has_left));
  if (is_check) {
    const Json omitted =
        Json::object({{"filter", browse->filter.report()}, {"open_transaction", browse->ends_at_open_transaction}});
    exchange.respond(as_data(http::Response::json(200, omitted)));
    return {};
  }
  const bool is_csv = format == "csv";
  // The byte order mark makes spreadsheets read UTF-8.
  http::Response head{
      200,
      is_csv ? "text/csv; charset=utf-8" : "application/x-ndjson",
      is_csv ? fmt::format("\xEF\xBB\xBF{}", decoding::export_csv_header) : "",
      {{"Content-Disposition", fmt::format("attachment; filename=\"{}.{}\"", call.request.parameter("name"), format)}}};
  const std::size_t counted = browse->filter.unevaluated();
  if (counts_first) head.headers.push_back({"Highwater-Unevaluated-Records", std::to_string(counted)});
  if (browse->ends_at_open_transaction) head.headers.push_back({"Highwater-Open-Transaction", "true"});
  exchange.begin(as_data(std::move(head)));
  const std::size_t tolerated = unevaluated_max ? static_cast<std::size_t>(*unevaluated_max) : counted;
  const auto omits_too_many = [&] { return browse->filter.unevaluated() - counted > tolerated; };
  const auto write = [&](const kafka::Received& record) {
    if (exchange.wait_writable())
      exchange.write(
          (is_csv ? decoding::export_csv_line : decoding::export_json_line)(record, browse->decoder.decode(record)));
  };
  if (read_all_matches(*browse, write, [&] { return has_left() || omits_too_many(); }) && !omits_too_many()) {
    exchange.finish();
  } else {
    exchange.abort();
  }
  return {};
}

}  // namespace

void add_record_routes(Api& api, Registries& registries) {
  const auto shared = std::ref(registries);
  const auto sessions = std::ref(api.sessions());
  const std::string one = "partition offset committed:bool ", formats = "key_format value_format columns ";
  const std::string matching = formats + "partition committed:bool filter where ";
  const std::string range = matching + "from at to until ", placement = "partitions timestamps ";
  const std::string place = "cursor topic_id ";
  const std::string record =
      "partition key{format text subject} value{format text subject} headers{key value{format text subject} original} ";
  constexpr http::Audit own_audit = http::Audit::denials;
  api.add("GET", "/topics/{name}/records", std::bind_front(get_records, shared), {range + "limit"});
  api.add("POST", "/topics/{name}/records", std::bind_front(produce_record, shared), {.members = record}, own_audit);
  api.add_read("POST", "/topics/{name}/search", std::bind_front(get_records, shared), {range + "limit", place});
  api.add_read_stream("POST", "/topics/{name}/scan", std::bind_front(scan_records, sessions, shared),
                      {range + "limit", place});
  api.add("POST", "/topics/{name}/copy", std::bind_front(copy_records, shared),
          {range + placement + "limit", place + "target target_id"}, own_audit);
  api.add("POST", "/topics/{name}/import", std::bind_front(import_records, shared),
          {placement + "format schemas check resume", "*"}, own_audit);
  api.add("GET", "/topics/{name}/record", std::bind_front(get_record, shared), {one + formats});
  api.add("POST", "/topics/{name}/record", std::bind_front(produce_again, shared), {one, record + "topic_id"},
          own_audit);
  api.add("GET", "/topics/{name}/sample", std::bind_front(get_sample, shared), {"part"});
  api.add_read_stream("POST", "/topics/{name}/tail", std::bind_front(tail_records, std::ref(api), shared),
                      {matching, place + "partitions"});
  api.add_read_stream("GET", "/topics/{name}/export", std::bind_front(export_records, sessions, shared),
                      {range + "format unevaluated check:bool"});
}

}  // namespace highwater::console
