// API v3: POST /v3/clusters/{cluster}/topics/{topic}/records, with one record or a stream of them. Each record gets one
// line in the response, in order. And records:batch, whose records have ids.
#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <set>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "rest/routes.h"
#include "rest/splitter/json_splitter.h"
#include "rest/v3_record.h"

namespace highwater::rest {
namespace {

constexpr std::size_t max_record_text_bytes = 16 << 20;
// A body of known length up to this is answered at once, without a thread that waits for the broker.
constexpr std::size_t small_body_bytes = 256 << 10;
constexpr std::size_t max_batch_entries = 200'000;
constexpr std::size_t max_entry_id_bytes = 80;
// A record's entry in the response, which is held as a document twice.
constexpr std::size_t entry_memory_bytes = 32 * sizeof(Json::Member);
constexpr Duration stream_idle_limit = Duration::from_seconds(600);
constexpr Duration body_idle_limit = Duration::from_seconds(10);

std::string record_members() {
  return fmt::format("partition_id headers{{name value}} key{0} value{0} timestamp",
                     "{type subject subject_name_strategy schema_id schema_version schema data}");
}

// The records that are complete so far.
struct RecordBatch {
  std::shared_ptr<http::Reservation> memory;  // to be kept until the producer is done
  std::vector<Message> messages;              // of those without an error
  std::vector<Outcome<Json>> entries;
  bool is_cut_short = false;  // the start of the next record is unknown, or there is no memory for it

  explicit RecordBatch(const http::Request& request)
      : memory(std::make_shared<http::Reservation>(request.reservation())) {}

  // Fails if there is no memory for the record.
  Outcome<void> add(Outcome<V3Record> record) {
    HW_TRY(reserved(memory->grow(entry_memory_bytes + (record ? record->message.request_bytes() : 0))));
    if (record) messages.push_back(std::move(record->message));
    entries.push_back(record ? Outcome<Json>(std::move(record->details)) : refuse(record.error()));
    return {};
  }
  void cut_short(ApiError error) {
    entries.emplace_back(refuse(std::move(error)));
    is_cut_short = true;
  }
};

// The server does not check the members of a streamed body.
Outcome<V3Record> read_streamed_record(std::string_view text, const Json& json, const std::string& topic,
                                       SchemaCache& schemas) {
  static const http::MemberRules rules(record_members());
  if (auto known = rules.check(text); !known) return refuse(Code::bad_request, std::move(known.error().text));
  return read_v3_record(json, topic, schemas);
}

RecordBatch read_batch(JsonSplitter& splitter, const http::Request& request, SchemaCache& schemas) {
  RecordBatch batch(request);
  http::Reservation scratch = request.reservation();
  for (auto item = splitter.next(); item && !batch.is_cut_short; item = splitter.next()) {
    const auto json = parse_part(item->text, scratch);
    const auto added = json ? batch.add(read_streamed_record(item->text, *json, request.parameter("topic"), schemas))
                            : refuse(json.error());
    if (!added) batch.cut_short(added.error());
  }
  if (!batch.is_cut_short && splitter.buffered() > max_record_text_bytes)
    batch.cut_short({Code::too_large, "A record may have at most 16 MiB of JSON."});
  return batch;
}

Outcome<Json> complete_entry(const Json& details, const Outcome<Stored>& result, const http::Request& request) {
  if (!result) return refuse(result.error());
  Json entry = Json::object({{"error_code", 200},
                             {"cluster_id", request.parameter("cluster")},
                             {"topic_name", request.parameter("topic")},
                             {"partition_id", result->partition},
                             {"offset", result->offset}});
  for (const Json::Member& member : details.members()) entry.add(member.key, member.value);
  return entry;
}

std::vector<Outcome<Json>> complete_entries(std::vector<Outcome<Json>> entries, const Deliveries& deliveries,
                                            const http::Request& request) {
  std::size_t sent = 0;
  for (Outcome<Json>& entry : entries)
    if (entry) entry = complete_entry(*entry, deliveries ? (*deliveries)[sent++] : refuse(deliveries.error()), request);
  return entries;
}

// The status is that of the only record, or else 200.
http::Response batch_response(const std::vector<Outcome<Json>>& entries, const Deliveries& deliveries,
                              const http::Request& request) {
  http::Response response{200, std::string(plain_json)};
  for (const Outcome<Json>& entry : complete_entries(entries, deliveries, request)) {
    if (!entry && entries.size() == 1) response.status = entry.error().status();
    (entry ? *entry : entry.error().to_json()).dump_to(response.body);
    response.body += "\r\n";
  }
  return response;
}

void answer_whole_body(const http::ExchangePtr& exchange, UserClient& client) {
  std::string body;
  http::ReadStatus status = http::ReadStatus::data;
  while (status == http::ReadStatus::data) status = exchange->read(body, body_idle_limit);
  if (status != http::ReadStatus::end) return exchange->respond(http::json_error(408, "The body is incomplete."));
  if (const auto fits = reserved(exchange->request().reserve(2 * body.size())); !fits)
    return exchange->respond(error_response(fits.error()));
  JsonSplitter splitter;
  splitter.add(body);
  splitter.end();
  RecordBatch batch = read_batch(splitter, exchange->request(), client.schemas());
  if (batch.entries.empty()) return exchange->respond(error_response({Code::bad_request, "The body has no record."}));
  client.produce(std::move(batch.messages), kafka::BadRecord::fails_alone,
                 [exchange, memory = batch.memory, entries = std::move(batch.entries)](const Deliveries& deliveries) {
                   exchange->respond(batch_response(entries, deliveries, exchange->request()));
                 });
}

// Returns nothing if the exchange closes first.
std::optional<Deliveries> produce_and_wait(RecordBatch& batch, UserClient& client, const http::Exchange& exchange) {
  const auto promise = std::make_shared<std::promise<Deliveries>>();
  std::future<Deliveries> future = promise->get_future();
  client.produce(std::move(batch.messages), kafka::BadRecord::fails_alone,
                 [promise, memory = batch.memory](const Deliveries& deliveries) { promise->set_value(deliveries); });
  while (future.wait_for(std::chrono::milliseconds(200)) != std::future_status::ready)
    if (exchange.is_closed()) return std::nullopt;
  return future.get();
}

// What arrives while a batch waits for the broker becomes the next batch.
void answer_stream(const http::ExchangePtr& exchange, UserClient& client) {
  exchange->begin({200, std::string(plain_json)});
  JsonSplitter splitter;
  http::Reservation buffer = exchange->request().reservation();  // the splitter keeps its largest one
  for (bool is_last = false; !is_last;) {
    std::string bytes;
    const http::ReadStatus status = exchange->read(bytes, stream_idle_limit);
    if (status == http::ReadStatus::closed || status == http::ReadStatus::timeout) return exchange->abort();
    splitter.add(bytes);
    if (status == http::ReadStatus::end) splitter.end();
    RecordBatch batch = read_batch(splitter, exchange->request(), client.schemas());
    if (const auto fits = reserved(buffer.resize(std::max(buffer.bytes(), 2 * (splitter.buffered() + bytes.size()))));
        !fits && !batch.is_cut_short && status != http::ReadStatus::end)
      batch.cut_short(fits.error());
    is_last = status == http::ReadStatus::end || batch.is_cut_short;
    if (batch.entries.empty()) continue;
    const auto deliveries = produce_and_wait(batch, client, *exchange);
    // Without wait_writable(): many clients read only after they have sent the whole body.
    if (!deliveries || !exchange->write(batch_response(batch.entries, *deliveries, exchange->request()).body)) return;
  }
  exchange->finish();
}

void post_v3_records(ClientPool& clients, const http::ExchangePtr& exchange) {
  const http::Request& request = exchange->request();
  const auto client = clients.writer_of(request, request.parameter("topic"));
  if (!client) return exchange->respond(error_response(client.error()));
  const auto length = whole_number<std::size_t>(request.header("Content-Length").value_or(""));
  if (length && *length <= small_body_bytes) return answer_whole_body(exchange, **client);
  answer_stream(exchange, **client);
}

Outcome<std::vector<std::string>> read_entry_ids(std::span<const Json> entries) {
  if (entries.empty() || entries.size() > max_batch_entries)
    return refuse(Code::invalid_batch, fmt::format("'entries' must have 1 to {} records.", max_batch_entries));
  std::vector<std::string> ids;
  std::set<std::string_view> seen;
  for (const Json& entry : entries) {
    const std::string& id = entry["id"].text();
    if (!entry["id"].is_string() || id.empty() || id.size() > max_entry_id_bytes || !seen.insert(id).second)
      return refuse(Code::invalid_batch, fmt::format("entries[{}]: 'id' must be a unique string of 1 to {} bytes.",
                                                     ids.size(), max_entry_id_bytes));
    ids.push_back(id);
  }
  return ids;
}

http::Response multi_status(const std::vector<std::string>& ids, std::vector<Outcome<Json>> entries) {
  Json successes = Json::array(), failures = Json::array();
  for (std::size_t i = 0; i < ids.size(); ++i) {
    if (entries[i]) entries[i]->erase("error_code");
    Json& item = entries[i] ? successes.push(std::move(*entries[i])) : failures.push(entries[i].error().to_json());
    item.add("id", ids[i]);
  }
  Json body = Json::object();
  body.add("successes", std::move(successes));
  body.add("failures", std::move(failures));
  return http::Response::json(207, body);
}

Outcome<void> post_v3_batch(ClientPool& clients, const http::ExchangePtr& exchange) {
  const std::string& topic = exchange->request().parameter("topic");
  const auto client = clients.writer_of(exchange->request(), topic);
  if (!client) return refuse(client.error());
  const auto body = parse_body(exchange->request());
  if (!body) return refuse(body.error());
  Fields fields(*body, Code::bad_request);
  const std::span<const Json> entries = fields.array("entries");
  if (fields.error()) return refuse(*fields.error());
  auto ids = read_entry_ids(entries);
  if (!ids) return refuse(ids.error());
  RecordBatch batch(exchange->request());
  for (const Json& record : entries) HW_TRY(batch.add(read_v3_record(record, topic, (*client)->schemas())));
  (*client)->produce(std::move(batch.messages), kafka::BadRecord::fails_alone,
                     [exchange, memory = batch.memory, ids = std::move(*ids),
                      pending = std::move(batch.entries)](const Deliveries& deliveries) {
                       exchange->respond(multi_status(ids, complete_entries(pending, deliveries, exchange->request())));
                     });
  return {};
}

}  // namespace

void add_v3_produce_routes(const Routes& routes) {
  routes.router.add_async(
      "POST", "/v3/clusters/{cluster}/topics/{topic}/records:batch",
      [&routes](const http::ExchangePtr& exchange) {
        if (const auto sent = post_v3_batch(routes.clients, exchange); !sent)
          exchange->respond(error_response(sent.error()));
      },
      {.audit = http::Audit::denials, .accepts = {.members = "entries{id " + record_members() + "}"}});
  routes.router.add_async("POST", "/v3/clusters/{cluster}/topics/{topic}/records",
                          [&routes](const http::ExchangePtr& exchange) { post_v3_records(routes.clients, exchange); },
                          {.run = http::Run::thread,
                           .body = http::Body::streamed,
                           .audit = http::Audit::denials,
                           .accepts = {.members = record_members()}});
}

}  // namespace highwater::rest
