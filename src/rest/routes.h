// The groups of routes, and what they share.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "rest/client_pool.h"
#include "rest/request_fields.h"

namespace highwater::rest {

class ConsumerInstances;

inline constexpr std::string_view plain_json = "application/json";
inline constexpr std::string_view v2_json = "application/vnd.kafka.v2+json";

// How keys and values appear in the JSON of a request or response.
enum class Embedding : std::uint8_t { binary, json, avro, protobuf, jsonschema, string };
// In any letter case.
std::optional<Embedding> parse_embedding(std::string_view name);
std::string_view embedding_name(Embedding embedding);  // in upper case
std::string embedding_media_type(Embedding embedding);
std::optional<serde::Format> format_of(Embedding embedding);
Embedding embedding_of(serde::Format format);
// The bytes of a key or value. Null stays null. `schema` is needed if the embedding has a format.
Outcome<std::optional<std::string>> encode_data(const Json& data, Embedding embedding, const RegisteredSchema* schema);
// Of a JSON string. Half of a surrogate pair, which UTF-8 cannot hold, becomes U+FFFD.
std::string utf8_text(const Json& string);
// A header whose name is in the member `name_field`, with a value in base64 or null.
Outcome<MessageHeader> read_header(const Json& json, std::string_view name_field, Code code);
// For a part that has been encoded with an id in its prefix. Readers would prefer the header, and misread the bytes.
void drop_schema_header(Message& message, serde::RecordPart part);

struct Routes {
  services::Context& context;
  http::Router& router;
  ClientPool& clients;
  std::string advertised_url;  // empty: as the client addressed this server

  std::string base_url(const http::Request& request) const {
    return advertised_url.empty() ? request.base_url() : advertised_url;
  }
};

http::Response error_response(const ApiError& error, std::string_view content_type = plain_json);
// A null body is a 204.
http::Response to_response(const Outcome<Json>& body, std::string_view content_type);
// API v2 refuses an unknown member with 422, as Confluent's proxy does.
http::Accepts v2_accepts(std::string members, std::string parameters = {});
// The media type for a response of API v2.
std::string_view v2_media_type(const http::Request& request);
// Adds "error_code" and "message" of the first failure to `body`, and then has its status.
http::Response produce_response(Json body, const std::vector<Outcome<Stored>>& results, std::string_view content_type);
// From the path's {partition}.
Outcome<std::int32_t> partition_parameter(const http::Request& request);

// `routes` must outlive the server.
void add_event_routes(const Routes& routes);
void add_v2_produce_routes(const Routes& routes);
void add_v2_metadata_routes(const Routes& routes);
void add_v2_consumer_routes(const Routes& routes, ConsumerInstances& consumers);
void add_v3_produce_routes(const Routes& routes);
void add_v3_cluster_routes(const Routes& routes);
void add_v3_topic_routes(const Routes& routes);
void add_v3_partition_routes(const Routes& routes);
void add_v3_group_routes(const Routes& routes);
void add_v3_config_routes(const Routes& routes);
void add_v3_acl_routes(const Routes& routes);

}  // namespace highwater::rest
