// API v2: POST /topics/{topic} and /topics/{topic}/partitions/{partition}.
#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "rest/routes.h"

namespace highwater::rest {
namespace {

constexpr std::size_t max_v2_records = 200'000;
constexpr const char* produce_members =
    "records{key value partition timestamp headers{key name value}} key_schema key_schema_id value_schema "
    "value_schema_id";

Outcome<Embedding> request_embedding(const http::Request& request) {
  const std::string type = request.content_type();
  if (type == v2_json || type == plain_json || type == "application/octet-stream") return Embedding::binary;
  for (const Embedding embedding :
       {Embedding::binary, Embedding::json, Embedding::avro, Embedding::protobuf, Embedding::jsonschema})
    if (type == embedding_media_type(embedding)) return embedding;
  return refuse(Code::unsupported_media_type,
                "Content-Type must be application/vnd.kafka.FORMAT.v2+json with the format binary, json, avro, "
                "protobuf or jsonschema. POST /events/TOPIC takes plain JSON.");
}

// The keys or the values of a request.
class Column {
 public:
  Column(const http::Request& request, std::string name, Embedding embedding, std::span<const Json> records)
      : request_(request), name_(std::move(name)), embedding_(embedding), records_(records) {}

  // A schema that is given as text is registered only if all records match it, and `before_registering` succeeds.
  Outcome<void> select_schema(Fields& body, const std::string& topic, SchemaCache& cache,
                              const std::function<Outcome<void>()>& before_registering) {
    if (schema_) return {};
    const auto id = body.int32(name_ + "_schema_id");
    const auto text = body.text(name_ + "_schema");
    if (body.error()) return refuse(*body.error());
    const auto format = format_of(embedding_);
    if (!format && (id || text))
      return refuse(Code::invalid_body, fmt::format("The format {} does not accept a {}_schema: check Content-Type.",
                                                    embedding_name(embedding_), name_));
    if (!format || (!id && !text && is_empty())) return {};
    if (!id && !text)
      return refuse(name_ == "key" ? Code::key_schema_missing : Code::value_schema_missing,
                    fmt::format("The request has {0}s but neither {0}_schema nor {0}_schema_id.", name_));
    const std::string subject = topic + "-" + name_;
    const auto trial = [&](const RegisteredSchema& candidate) {
      const Outcome<void> tried = encode_all(&candidate, {});
      return tried && before_registering ? before_registering() : tried;
    };
    auto schema = id ? cache.by_id(*id, subject) : cache.by_text(subject, *format, *text, trial);
    if (!schema) return refuse(schema.error());
    if (schema->schema->format() != format)
      return refuse(Code::invalid_schema, fmt::format("Schema {} is {}: check Content-Type.", schema->id,
                                                      serde::format_name(schema->schema->format())));
    schema_ = std::move(*schema);
    return {};
  }

  Outcome<void> encode(std::span<Message> messages) const {
    return encode_all(schema_ ? &*schema_ : nullptr, messages);
  }
  Json schema_id() const { return schema_ ? Json(schema_->id) : Json(); }

 private:
  bool is_empty() const {
    return std::ranges::all_of(records_, [this](const Json& record) { return record[name_].is_null(); });
  }

  // Without messages, only checks the records.
  Outcome<void> encode_all(const RegisteredSchema* schema, std::span<Message> messages) const {
    for (std::size_t i = 0; i < records_.size(); ++i) {
      auto bytes = encode_data(records_[i][name_], embedding_, schema);
      if (!bytes) return refuse(bytes.error().at(fmt::format("records[{}].{}", i, name_)));
      if (messages.empty()) continue;
      if (*bytes) HW_TRY(reserved(request_.reserve(2 * (*bytes)->size())));
      (name_ == "key" ? messages[i].key : messages[i].value) = std::move(*bytes);
      if (schema != nullptr)
        drop_schema_header(messages[i], name_ == "key" ? serde::RecordPart::key : serde::RecordPart::value);
    }
    return {};
  }

  const http::Request& request_;
  std::string name_;
  Embedding embedding_;
  std::span<const Json> records_;
  std::optional<RegisteredSchema> schema_;
};

// Without keys and values.
Outcome<std::vector<Message>> address_records(const http::Request& request, std::span<const Json> records) {
  if (records.empty()) return refuse(Code::invalid_body, "'records' must not be empty");
  if (records.size() > max_v2_records)
    return refuse(Code::too_large, fmt::format("A request may have at most {} records.", max_v2_records));
  const Outcome<std::int32_t> partition =
      request.parameter("partition").empty() ? any_partition : partition_parameter(request);
  if (!partition) return refuse(partition.error());
  const Message prototype{request.parameter("topic"), *partition, io::read_wall().ms};
  HW_TRY(reserved(request.reserve(records.size() * prototype.request_bytes())));
  std::vector<Message> messages(records.size(), prototype);
  for (std::size_t i = 0; i < records.size(); ++i) {
    Fields record(records[i]);
    if (const auto own = record.int32("partition"); own) messages[i].partition = *own;
    if (const auto own = record.time("timestamp", TimeUnit::milliseconds); own) messages[i].timestamp = *own;
    const std::span<const Json> headers = record.array("headers");
    if (record.error()) return refuse(record.error()->at(fmt::format("records[{}]", i)));
    if (headers.empty()) continue;
    for (const Json& each : headers) {
      if (each.contains("name") && each.contains("key"))
        return refuse(Code::invalid_body, fmt::format("records[{}]: a header has both 'name' and 'key'", i));
      auto header = read_header(each, each.contains("name") ? "name" : "key", Code::invalid_body);
      if (!header) return refuse(header.error().at(fmt::format("records[{}]", i)));
      messages[i].headers.push_back(std::move(*header));
    }
    HW_TRY(reserved(request.reserve(messages[i].request_bytes() - prototype.request_bytes())));
  }
  return messages;
}

// Clients decide by these four codes whether to send a record again.
Code record_code(const ApiError& error) {
  const bool is_kept =
      error.code == Code::unauthenticated || error.code == Code::unauthorized || error.code == Code::kafka_retriable;
  return is_kept ? error.code : Code::kafka_error;
}

Json offset_entry(const Outcome<Stored>& result) {
  if (result)
    return Json::object(
        {{"partition", result->partition}, {"offset", result->offset}, {"error_code", nullptr}, {"error", nullptr}});
  return Json::object({{"partition", nullptr},
                       {"offset", nullptr},
                       {"error_code", static_cast<int>(record_code(result.error()))},
                       {"error", result.error().message}});
}

http::Response v2_produce_response(const Deliveries& deliveries, Json body, std::string_view content_type) {
  if (!deliveries) return error_response(deliveries.error(), content_type);
  Json& offsets = body.add("offsets", Json::array());
  for (const Outcome<Stored>& result : *deliveries) offsets.push(offset_entry(result));
  if (std::ranges::none_of(*deliveries, [](const Outcome<Stored>& result) { return result.has_value(); }))
    return produce_response(std::move(body), *deliveries, content_type);
  // After another status, clients would send the stored records again.
  for (const Outcome<Stored>& result : *deliveries)
    if (!result && (result.error().code == Code::unauthenticated || result.error().code == Code::unauthorized))
      return http::Response::json(result.error().status(), body, content_type);
  return http::Response::json(200, body, content_type);
}

Outcome<void> post_records(ClientPool& clients, const http::ExchangePtr& exchange) {
  const http::Request& request = exchange->request();
  const std::string& topic = request.parameter("topic");
  const auto embedding = request_embedding(request);
  if (!embedding) return refuse(embedding.error());
  const auto client = clients.writer_of(request, topic);
  if (!client) return refuse(client.error());
  const auto json = parse_body(request);
  if (!json) return refuse(json.error());
  Fields body(*json);
  const std::span<const Json> records = body.array("records");
  if (body.error()) return refuse(*body.error());
  auto messages = address_records(request, records);
  if (!messages) return refuse(messages.error());
  Column keys(request, "key", *embedding, records);
  Column values(request, "value", *embedding, records);
  const auto prepare_values = [&] {
    const Outcome<void> selected = values.select_schema(body, topic, (*client)->schemas(), {});
    return selected ? values.encode(*messages) : selected;
  };
  Outcome<void> prepared = keys.select_schema(body, topic, (*client)->schemas(), prepare_values);
  if (prepared) prepared = keys.encode(*messages);
  if (prepared) prepared = prepare_values();
  if (!prepared) return prepared;
  const Json ids = Json::object({{"key_schema_id", keys.schema_id()}, {"value_schema_id", values.schema_id()}});
  (*client)->produce(std::move(*messages), kafka::BadRecord::fails_all,
                     [exchange, ids, type = v2_media_type(request)](const Deliveries& deliveries) {
                       exchange->respond(v2_produce_response(deliveries, ids, type));
                     });
  return {};
}

}  // namespace

void add_v2_produce_routes(const Routes& routes) {
  for (const char* pattern : {"/topics/{topic}", "/topics/{topic}/partitions/{partition}"})
    routes.router.add_async("POST", pattern,
                            [&routes](const http::ExchangePtr& exchange) {
                              if (const auto sent = post_records(routes.clients, exchange); !sent)
                                exchange->respond(error_response(sent.error(), v2_media_type(exchange->request())));
                            },
                            {.audit = http::Audit::denials, .accepts = v2_accepts(produce_members)});
}

}  // namespace highwater::rest
