#include "rest/v3_record.h"

#include <absl/time/time.h>
#include <fmt/core.h>

#include "common/io/linux/clock.h"
#include "rest/routes.h"

namespace highwater::rest {
namespace {

// A key or a value.
struct DataRequest {
  const Json& data;
  serde::RecordPart part;
  std::optional<Embedding> type;
  std::optional<std::string> subject;
  serde::SubjectStrategy strategy = serde::SubjectStrategy::topic;
  std::optional<std::int32_t> id;
  std::optional<std::int32_t> version;
  std::optional<std::string> text;
};

struct EncodedData {
  std::optional<std::string> bytes;
  Json details;
};

serde::SubjectStrategy read_strategy(Fields& fields) {
  const std::string name = fields.text("subject_name_strategy").value_or("TOPIC_NAME");
  if (name == "RECORD_NAME") return serde::SubjectStrategy::record;
  if (name == "TOPIC_RECORD_NAME") return serde::SubjectStrategy::topic_record;
  if (name != "TOPIC_NAME")
    fields.reject("subject_name_strategy", "must be TOPIC_NAME, RECORD_NAME or TOPIC_RECORD_NAME");
  return serde::SubjectStrategy::topic;
}

Outcome<DataRequest> read_data_request(const Json& json, serde::RecordPart part) {
  Fields fields(json, Code::bad_request);
  DataRequest request{json["data"],
                      part,
                      parse_embedding(fields.text("type").value_or("")),
                      fields.text("subject"),
                      read_strategy(fields),
                      fields.int32("schema_id"),
                      fields.int32("schema_version", 1),
                      fields.text("schema")};
  // Unlike elsewhere, null differs from a missing member: a forgotten one must not delete the key.
  if (!json.contains("data")) fields.reject("data", "is missing; for a tombstone, set it to null");
  if (fields.has("type") && !request.type)
    fields.reject("type", "must be BINARY, JSON, STRING, AVRO, JSONSCHEMA or PROTOBUF");
  if ((request.id ? 1 : 0) + (request.version ? 1 : 0) + (request.text ? 1 : 0) > 1)
    fields.reject("schema", "is mutually exclusive with schema_id and schema_version; set only one of the three");
  if (request.text && !request.type) fields.reject("schema", "needs a type");
  if (request.type && !format_of(*request.type) && (request.id || request.version || request.text || request.subject))
    fields.reject("type", "must be AVRO, PROTOBUF or JSONSCHEMA when a schema or subject is given");
  if (!request.subject && request.strategy != serde::SubjectStrategy::topic && !request.id && !request.text)
    fields.reject("subject_name_strategy", "needs a schema or a schema_id");
  if (fields.error()) return refuse(*fields.error());
  return request;
}

std::string subject_of(const DataRequest& request, const std::string& topic, std::string_view record) {
  return request.subject.value_or(serde::subject_name(request.strategy, topic, request.part, record));
}

Outcome<RegisteredSchema> register_text(const DataRequest& request, serde::Format format, const std::string& text,
                                        const std::string& topic, SchemaCache& schemas) {
  std::string record;
  if (!request.subject && request.strategy != serde::SubjectStrategy::topic) {
    const auto parsed = serde::ParsedSchema::parse(format, text);
    if (!parsed) return refuse(parsed.error());
    record = (*parsed)->name();
  }
  return schemas.by_text(subject_of(request, topic, record), format, text,
                         [&](const RegisteredSchema& schema) -> Outcome<void> {
                           const auto bytes = encode_data(request.data, embedding_of(format), &schema);
                           if (!bytes) return refuse(bytes.error());
                           return {};
                         });
}

Outcome<RegisteredSchema> find_schema(const DataRequest& request, const std::string& topic, SchemaCache& schemas) {
  if (const auto present = schemas.require_registry(); !present) return refuse(present.error());
  if (const auto format = request.type ? format_of(*request.type) : std::nullopt; format && request.text)
    return register_text(request, *format, *request.text, topic, schemas);
  const std::string subject = subject_of(request, topic, {});
  if (request.id)
    return schemas.by_id(*request.id,
                         request.subject || request.strategy == serde::SubjectStrategy::topic ? subject : "");
  auto found = schemas.by_version(subject, request.version.value_or(serde::latest_version));
  if (!found) return refuse(found.error());
  if (*found) return std::move(**found);
  return refuse(
      Code::bad_request,
      fmt::format("Subject '{}' has no such schema: register one, or set 'type' to BINARY, JSON or STRING.", subject));
}

Outcome<EncodedData> encode_part(const Json& json, serde::RecordPart part, const std::string& topic,
                                 SchemaCache& schemas) {
  if (json.is_null()) return EncodedData{};
  const auto request = read_data_request(json, part);
  if (!request) return refuse(request.error());
  Embedding type = request->type.value_or(Embedding::avro);
  Json details = Json::object();
  std::optional<RegisteredSchema> schema;
  if (format_of(type)) {
    auto found = find_schema(*request, topic, schemas);
    if (!found) return refuse(found.error());
    type = embedding_of(found->schema->format());
    if (request->type && request->type != type)
      return refuse(Code::bad_request,
                    fmt::format("schema {} has the type {}, which differs from the 'type' in the request", found->id,
                                embedding_name(type)));
    details.add("subject", subject_of(*request, topic, found->schema->name()));
    details.add("schema_id", found->id);
    if (found->version != 0) details.add("schema_version", found->version);
    schema = std::move(*found);
  }
  auto bytes = encode_data(request->data, type, schema ? &*schema : nullptr);
  if (!bytes) return refuse(bytes.error());
  details.add("type", embedding_name(type));
  details.add("size", *bytes ? (*bytes)->size() : 0);
  return EncodedData{std::move(*bytes), std::move(details)};
}

// API v3 has one code for all that is wrong with a record.
ApiError as_v3_error(const ApiError& error, std::string_view place) {
  return ApiError{error.status() == 422 ? Code::bad_request : error.code, error.message}.at(place);
}

}  // namespace

Outcome<V3Record> read_v3_record(const Json& json, const std::string& topic, SchemaCache& schemas) {
  Fields fields(json, Code::bad_request);
  V3Record record{{topic, fields.int32("partition_id").value_or(any_partition),
                   fields.time("timestamp", TimeUnit::seconds).value_or(io::read_wall().ms)},
                  {}};
  for (const Json& each : fields.array("headers")) {
    auto header = read_header(each, "name", Code::bad_request);
    if (!header) return refuse(header.error());
    record.message.headers.push_back(std::move(*header));
  }
  if (fields.error()) return refuse(*fields.error());
  auto key = encode_part(fields["key"], serde::RecordPart::key, topic, schemas);
  if (!key) return refuse(as_v3_error(key.error(), "key"));
  auto value = encode_part(fields["value"], serde::RecordPart::value, topic, schemas);
  if (!value) return refuse(as_v3_error(value.error(), "value"));
  if (key->details.contains("schema_id")) drop_schema_header(record.message, serde::RecordPart::key);
  if (value->details.contains("schema_id")) drop_schema_header(record.message, serde::RecordPart::value);
  record.message.key = std::move(key->bytes);
  record.message.value = std::move(value->bytes);
  record.details.add(
      "timestamp",
      absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(record.message.timestamp), absl::UTCTimeZone()));
  if (!key->details.is_null()) record.details.add("key", std::move(key->details));
  if (!value->details.is_null()) record.details.add("value", std::move(value->details));
  return record;
}

}  // namespace highwater::rest
