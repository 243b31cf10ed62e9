// POST /events/{topic}: plain JSON or JSON Lines, encoded by the topic's schema if it has one.
#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/server/json_body.h"
#include "common/io/linux/clock.h"
#include "rest/routes.h"
#include "rest/splitter/json_splitter.h"

namespace highwater::rest {
namespace {

constexpr std::size_t max_events = 200'000;
// Query parameters are copied into each record.
constexpr std::size_t max_encoded_bytes = 256 << 20;

struct EventOptions {
  Message prototype;  // everything but the key and the value
  std::optional<std::string> key;
  std::optional<std::string> key_field;
  std::optional<int> version = serde::latest_version;  // nothing: no schema is used
  std::string message;
};

struct Event {
  std::string text;
  std::size_t line = 0;  // 0 for an element of an array
};

struct EventSchemas {
  std::optional<RegisteredSchema> key;
  std::optional<RegisteredSchema> value;
};

struct EncodedEvents {
  std::vector<Message> records;
  Json schema_id;
};

Outcome<void> apply_parameter(EventOptions& options, const std::string& name, const std::string& value) {
  const auto number = whole_number<std::int32_t>(value);
  if (name == "key") {
    options.key = value;
  } else if (name == "key_field") {
    options.key_field = value;
  } else if (name == "message") {
    options.message = value;
  } else if (name == "partition") {
    if (!number || *number < 0) return refuse(Code::bad_request, "The 'partition' parameter must be a number.");
    options.prototype.partition = *number;
  } else if (name == "header") {
    const std::size_t colon = value.find(':');
    if (colon == std::string::npos) return refuse(Code::bad_request, "header must be NAME:VALUE.");
    options.prototype.headers.push_back({value.substr(0, colon), value.substr(colon + 1)});
  } else if (name == "schema") {
    if (value != "none" && value != "latest" && number.value_or(0) < 1)
      return refuse(Code::bad_request, "The 'schema' parameter must be latest, none or a version number.");
    options.version = value == "latest" ? serde::latest_version : number;
  }
  return {};
}

Outcome<EventOptions> read_event_options(const http::Request& request) {
  EventOptions options{.prototype = {request.parameter("topic"), any_partition, io::read_wall().ms}};
  for (const auto& [name, value] : request.query_parameters)
    if (const auto applied = apply_parameter(options, name, value); !applied) return refuse(applied.error());
  if (options.key && options.key_field)
    return refuse(Code::bad_request, "The parameters 'key' and 'key_field' are mutually exclusive.");
  return options;
}

Outcome<std::vector<Event>> split_events(const http::Request& request) {
  const std::string_view body = request.body;
  if (body.starts_with("\xFF\xFE") || body.starts_with("\xFE\xFF"))
    return refuse(Code::bad_request, "The body is UTF-16: send it as UTF-8.");
  // The splitter's copy and the events. An event has at least two bytes, with its separator.
  HW_TRY(reserved(request.reserve(2 * body.size() + 2 * sizeof(Event) * std::min(body.size() / 2, max_events))));
  JsonSplitter splitter;
  splitter.add(body);
  splitter.end();
  std::vector<Event> events;
  for (auto item = splitter.next(); item && events.size() <= max_events; item = splitter.next())
    events.push_back({std::string(item->text), item->line});
  if (events.size() == 1 && events[0].text.starts_with('[')) {
    http::Reservation memory = request.reservation();
    const Outcome<Json> array = parse_part(events[0].text, memory);
    if (!array) return refuse(array.error());
    events.clear();
    for (const Json& element : array->items())
      if (events.size() <= max_events) events.push_back({element.dump()});
  }
  if (events.empty()) return refuse(Code::bad_request, "The body has no event: send JSON or JSON Lines.");
  if (events.size() > max_events)
    return refuse(Code::too_large, fmt::format("A request may have at most {} events.", max_events));
  return events;
}

Outcome<EventSchemas> find_event_schemas(SchemaCache& cache, const EventOptions& options) {
  EventSchemas schemas;
  if (!options.version) return schemas;
  const std::string& topic = options.prototype.topic;
  auto value = cache.by_version(topic + "-value", *options.version);
  if (!value) return refuse(value.error().at("Cannot look up the topic's schema (use schema=none to send plain JSON)"));
  if (!*value && options.version != serde::latest_version)
    return refuse(Code::invalid_schema, fmt::format("Subject '{}-value' has no version {}.", topic, *options.version));
  schemas.value = std::move(*value);
  if (!options.key && !options.key_field) return schemas;
  auto key = cache.by_version(topic + "-key", serde::latest_version);
  if (!key) return refuse(key.error());
  schemas.key = std::move(*key);
  return schemas;
}

Outcome<std::string> encode_plain(const RegisteredSchema& schema, std::string_view json, std::string_view message) {
  auto record = serde::serialize_json(schema, json, serde::JsonStyle::plain, message);
  if (record) return std::move(*record);
  return refuse(Code::record_mismatch, fmt::format("{} (schema version {})", record.error().text, schema.version));
}

Outcome<std::string> encode_event_key(const Json& event, const EventOptions& options, const EventSchemas& schemas) {
  const Json key = options.key ? Json(*options.key) : event[options.key_field.value_or("")];
  if (key.is_null())
    return refuse(Code::invalid_body, fmt::format("the key field '{}' is missing", options.key_field.value_or("")));
  if (!schemas.key) return options.key.value_or(key.is_string() ? utf8_text(key) : key.dump());
  auto encoded = encode_plain(*schemas.key, key.dump(), {});
  // The parameter is text, but may spell a number or an object.
  if (!encoded && options.key && Json::parse(*options.key)) encoded = encode_plain(*schemas.key, *options.key, {});
  if (!encoded) return refuse(encoded.error().at("key"));
  return encoded;
}

Outcome<Message> encode_event(const Event& event, const EventOptions& options, const EventSchemas& schemas,
                              http::Reservation& scratch) {
  const auto json = http::parse_json(event.text, scratch);
  if (!json && json.error().status != 400) return refuse(json.error());
  if (!json) return refuse(Code::bad_request, "not JSON: " + json.error().message);
  Message record = options.prototype;
  if (options.key || options.key_field) {
    auto key = encode_event_key(*json, options, schemas);
    if (!key) return refuse(key.error());
    record.key = std::move(*key);
  }
  if (json->is_null()) return record;
  Outcome<std::string> value = schemas.value ? encode_plain(*schemas.value, event.text, options.message) : json->dump();
  if (!value) return refuse(value.error());
  record.value = std::move(*value);
  return record;
}

Outcome<EncodedEvents> encode_events(const http::Request& request, const std::vector<Event>& events,
                                     const EventOptions& options, SchemaCache& cache) {
  const auto schemas = find_event_schemas(cache, options);
  if (!schemas) return refuse(schemas.error());
  if (!options.message.empty() && !(schemas->value && schemas->value->schema->format() == serde::Format::protobuf))
    return refuse(Code::bad_request, "The 'message' parameter needs a topic with a Protobuf schema.");
  EncodedEvents encoded{.schema_id = schemas->value ? Json(schemas->value->id) : Json()};
  encoded.records.reserve(events.size());
  http::Reservation scratch = request.reservation();
  std::size_t bytes = 0;
  for (const Event& event : events) {
    auto record = encode_event(event, options, *schemas, scratch);
    const std::size_t number = encoded.records.size() + 1;
    if (!record)
      return refuse(record.error().at(event.line == 0 ? fmt::format("event {}", number)
                                                      : fmt::format("event {}, line {}", number, event.line)));
    bytes += record->memory_bytes();
    if (bytes > max_encoded_bytes) return refuse(Code::too_large, "The encoded events exceed 256 MiB.");
    HW_TRY(reserved(request.reserve(record->request_bytes())));
    encoded.records.push_back(std::move(*record));
  }
  return encoded;
}

http::Response event_response(const Deliveries& deliveries, const std::string& topic, const Json& schema_id) {
  if (!deliveries) return error_response(deliveries.error());
  Json offsets = Json::array();
  std::size_t stored = 0;
  for (const Outcome<Stored>& result : *deliveries) {
    stored += result ? 1 : 0;
    offsets.push(result ? Json::object({{"partition", result->partition}, {"offset", result->offset}})
                        : result.error().to_json());
  }
  Json body = Json::object({{"topic", topic}, {"stored", stored}, {"schema_id", schema_id}});
  body.add("offsets", std::move(offsets));
  return produce_response(std::move(body), *deliveries, plain_json);
}

Outcome<void> post_events(ClientPool& clients, const http::ExchangePtr& exchange) {
  const http::Request& request = exchange->request();
  const std::string& topic = request.parameter("topic");
  const auto options = read_event_options(request);
  if (!options) return refuse(options.error());
  const auto client = clients.writer_of(request, topic);
  if (!client) return refuse(client.error());
  const auto events = split_events(request);
  if (!events) return refuse(events.error());
  SchemaCache& cache = (*client)->schemas();
  auto encoded = encode_events(request, *events, *options, cache);
  if (!encoded && encoded.error().code == Code::record_mismatch) {
    // The sender may have just registered a new version.
    cache.expire_latest(topic + "-value");
    cache.expire_latest(topic + "-key");
    encoded = encode_events(request, *events, *options, cache);
  }
  if (!encoded) return refuse(encoded.error());
  (*client)->produce(std::move(encoded->records), kafka::BadRecord::fails_all,
                     [exchange, topic, id = encoded->schema_id](const Deliveries& deliveries) {
                       exchange->respond(event_response(deliveries, topic, id));
                     });
  return {};
}

}  // namespace

void add_event_routes(const Routes& routes) {
  routes.router.add_async(
      "POST", "/events/{topic}",
      [&routes](const http::ExchangePtr& exchange) {
        if (const auto sent = post_events(routes.clients, exchange); !sent)
          exchange->respond(error_response(sent.error()));
      },
      {.audit = http::Audit::denials, .accepts = {"key key_field partition header:list schema message", "*"}});
}

}  // namespace highwater::rest
