#include "sql/execution/processing_log.h"

#include <fmt/core.h>

#include "common/foundation/crypto/base64.h"
#include "sql/syntax/expression.h"

namespace highwater::sql {

Json ProcessingError::to_json(std::string_view query_id, std::int64_t time_ms) const {
  constexpr const char* members[] = {"deserializationError", "recordProcessingError", "productionError",
                                     "serializationError"};
  Json details = Json::object({{"errorMessage", text}});
  if (kind != Kind::production) details.add("cause", Json::array());
  if (!target.empty()) {
    details.add("target", target);
    details.add("topic", topic);
  }
  if (record) details.add("recordB64", crypto::encode_base64(*record));
  const auto type = std::to_underlying(kind);
  return Json::object({{"level", "ERROR"},
                       {"logger", fmt::format("processing.{}", query_id)},
                       {"time", time_ms},
                       {"message", Json::object({{"type", type}, {members[type], details}})}});
}

std::string input_place(std::string_view topic, std::int64_t partition, std::int64_t offset) {
  return fmt::format(" (input {}-{}, offset {})", topic, partition, offset);
}

ProcessingLog with_span(ProcessingLog log, ProcessingError::Span span) {
  return [log = std::move(log), span](ProcessingError error) {
    error.span = span;
    log(error);
  };
}

std::string skip_statement(const Source& source) {
  return fmt::format("ALTER {} {} SET (ON_ERROR='SKIP');", source.is_view ? "MATERIALIZED VIEW" : to_sql(source.kind),
                     quote_identifier(source.name));
}

std::string processing_log_statement(std::string_view stream, std::string_view topic) {
  return fmt::format(
      "CREATE STREAM IF NOT EXISTS {0} (logger STRING, level STRING, time BIGINT, message STRUCT<type INT, "
      "deserializationError STRUCT<target STRING, {2}, recordB64 STRING, {3}, `topic` STRING>, "
      "recordProcessingError STRUCT<{2}, record STRING, {3}>, productionError STRUCT<{2}>, "
      "serializationError STRUCT<target STRING, {2}, record STRING, {3}, `topic` STRING>, "
      "kafkaStreamsThreadError STRUCT<{2}, threadName STRING, {3}>>) "
      "WITH (KAFKA_TOPIC={1}, KEY_FORMAT='KAFKA', VALUE_FORMAT='JSON');",
      quote_identifier(stream), quote_string(topic), "errorMessage STRING", "cause ARRAY<STRING>");
}

}  // namespace highwater::sql
