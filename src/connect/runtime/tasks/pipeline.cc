#include "connect/runtime/tasks/pipeline.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/http/message.h"
#include "connect/api/change_headers.h"
#include "serde/cdc/column_types.h"
#include "serde/cdc/compaction.h"
#include "serde/cdc/event.h"

namespace highwater::connect {
namespace {

// Null if there is no class, or after an error.
template <class Class>
auto instantiate(const PluginConfig<Class>& plugin, std::string& error, auto... more) {
  Config config = plugin.config;
  auto instance = plugin.type != nullptr ? plugin.type->create(config, more...) : nullptr;
  if (!config.errors().empty()) error = config.errors().begin()->second;
  return instance;
}

bool needs_logical_times(const TransformConfig& step) { return step.transform.type->name.contains(".Cast$"); }

}  // namespace

std::string RecordError::describe() const {
  if (stage == "TASK_PUT" || stage == "TASK_POLL" || stage == "KAFKA_PRODUCE") return error.text;
  const std::string_view name = class_name.substr(class_name.rfind('.') + 1);
  if (!stage.ends_with("_CONVERTER")) return fmt::format("{}: {}", name, error.text);
  return fmt::format("{} ({}): {}", name, http::to_lower(stage.substr(0, stage.find('_'))), error.text);
}

TaskResult<Pipeline> Pipeline::create(const ConnectorConfig& config) {
  Pipeline pipeline(config);
  std::string error;
  pipeline.key_ = instantiate(config.key_converter, error, ConverterRole::key);
  pipeline.value_ = instantiate(config.value_converter, error, ConverterRole::value);
  pipeline.header_ = instantiate(config.header_converter, error, ConverterRole::header);
  for (const TransformConfig& step : config.transforms)
    pipeline.steps_.push_back({&step, instantiate(step.transform, error), instantiate(step.predicate, error)});
  if (!error.empty()) return fatal(error);
  if (config.own.flag("highwater.copy") && !config.type->is_sink()) {
    pipeline.key_->follow_tables();
    pipeline.value_->follow_tables();
  }
  if (config.type->keeps_microseconds && std::ranges::none_of(config.transforms, needs_logical_times)) {
    pipeline.key_->keep_microseconds();
    pipeline.value_->keep_microseconds();
  }
  return pipeline;
}

std::unexpected<RecordError> Pipeline::blame(ConverterRole role, TaskError error) const {
  if (role == ConverterRole::key)
    return std::unexpected(RecordError{std::move(error), "KEY_CONVERTER", config_->key_converter.type->name});
  if (role == ConverterRole::value)
    return std::unexpected(RecordError{std::move(error), "VALUE_CONVERTER", config_->value_converter.type->name});
  return std::unexpected(RecordError{std::move(error), "HEADER_CONVERTER", config_->header_converter.type->name});
}

Result<void, RecordError> Pipeline::decode(const kafka::Received& received, Record& record) {
  const bool has_key = std::ranges::count(received.headers, cdc::no_key_header, &kafka::Header::key) == 0;
  auto key = key_->decode(has_key ? received.key : std::nullopt, received);
  if (!key) return blame(ConverterRole::key, key.error());
  auto value = value_->decode(received.value, received);
  if (!value) return blame(ConverterRole::value, value.error());
  record.topic = received.topic;
  record.key = std::move(*key);
  record.value = std::move(*value);
  record.partition = received.partition;
  record.timestamp = received.timestamp >= 0 ? std::optional(received.timestamp) : std::nullopt;
  record.headers.clear();
  for (const kafka::Header& header : received.headers) {
    if (header.key == cdc::column_types_header) continue;  // no sink needs it, and its converter may not read it
    if (header.key == cdc::no_key_header) continue;
    auto decoded = header_->decode(header.value, received);
    if (!decoded) return blame(ConverterRole::header, decoded.error());
    record.headers.push_back({std::string(header.key), std::move(*decoded)});
  }
  return {};
}

Result<Verdict, RecordError> Pipeline::transform(Record& record) {
  if (!keeps_change_events_ || record.value.value.is_null() || !cdc::is_envelope(record.value))
    return apply_all(record);
  TypedValue source = cdc::member_named(record.value, "source");
  const bool had_key_fields = serde::is_container(record.key.value.type()) && record.key.value.size() > 1;
  auto verdict = cdc::operation_code(record.value) == 't' ? route_truncate(record) : apply_all(record);
  record.headers.push_back({std::string(source_block_header), std::move(source)});
  if (had_key_fields && !serde::is_container(record.key.value.type()))
    record.headers.push_back({std::string(partial_key_header), {}});
  return verdict;
}

// Transforms of rows may fail on it. Only a drop by one that does not flatten events, such as a filter, is meant.
Verdict Pipeline::route_truncate(Record& record) {
  Record routed = record;
  const auto is_marked = [&] {
    return std::erase_if(routed.headers, [](const Header& header) { return header.key == operation_header; }) > 0;
  };
  bool is_lost = false;
  for (Step& step : steps_) {
    const Result<Verdict> verdict = apply(step, routed);
    if (verdict && *verdict == Verdict::keep) continue;
    if (verdict && !is_marked() && !is_lost) return Verdict::drop;
    is_lost = true;
  }
  if (is_lost || routed.value.value.is_null()) {
    record.topic = std::move(routed.topic);
    record.headers.push_back({std::string(operation_header), {Schema(Type::string), Value::string("t")}});
  } else {
    record = std::move(routed);
  }
  return Verdict::keep;
}

Result<Verdict> Pipeline::apply(Step& step, Record& record) {
  HW_ASSIGN(const auto selected, step.predicate ? step.predicate->test(record) : true);
  return selected == step.config->negates ? Verdict::keep : step.transform->apply(record);
}

Result<Verdict, RecordError> Pipeline::apply_all(Record& record) {
  for (Step& step : steps_) {
    const Result<Verdict> verdict = apply(step, record);
    if (!verdict)
      return std::unexpected(
          RecordError{{.text = verdict.error().text}, "TRANSFORMATION", step.config->transform.type->name});
    if (*verdict == Verdict::drop) return Verdict::drop;
  }
  return Verdict::keep;
}

Result<void, RecordError> Pipeline::encode_headers(const Record& record) {
  headers_.clear();
  header_values_.resize(record.headers.size());
  for (std::size_t i = 0; i < record.headers.size(); ++i) {
    auto bytes = header_->encode(record.topic, record.headers[i].value);
    // Nobody has chosen the converter for this header.
    if (!bytes && record.headers[i].key == cdc::column_types_header)
      bytes = NullableBytes(record.headers[i].value.value.as_string());
    if (!bytes) return blame(ConverterRole::header, bytes.error());
    header_values_[i] = bytes->value_or("");
    headers_.push_back({record.headers[i].key, *bytes ? NullableBytes(header_values_[i]) : std::nullopt});
  }
  for (const Converter* converter : {key_.get(), value_.get()})
    if (const auto header = converter->header()) headers_.push_back(*header);
  return {};
}

Result<kafka::Record, RecordError> Pipeline::encode(const Record& record) {
  const auto key = key_->encode(record.topic, record.key);
  if (!key) return blame(ConverterRole::key, key.error());
  const auto value = value_->encode(record.topic, record.value);
  if (!value) return blame(ConverterRole::value, value.error());
  if (const auto encoded = encode_headers(record); !encoded) return std::unexpected(encoded.error());
  return kafka::Record{record.topic, *key, *value, headers_, record.partition, record.timestamp};
}

void Pipeline::use_log(const Logger& log) {
  for (const Step& step : steps_) step.transform->use_log(log);
}

void Pipeline::cancel() {
  key_->cancel();
  value_->cancel();
}

}  // namespace highwater::connect
