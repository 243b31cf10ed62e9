// The converters and transforms of one task.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "connect/runtime/config/connector_config.h"

namespace highwater::connect {

struct RecordError {
  TaskError error;
  std::string_view stage;       // Apache's name, as in the header __connect.errors.stage
  std::string_view class_name;  // of the converter, transform or task

  // As in "JsonConverter (value): ...".
  std::string describe() const;
};

class Pipeline {
 public:
  // The configuration must be valid and outlive the pipeline.
  static TaskResult<Pipeline> create(const ConnectorConfig& config);

  // Fills in everything but Record::origin.
  Result<void, RecordError> decode(const kafka::Received& received, Record& record);
  Result<Verdict, RecordError> transform(Record& record);
  // The result is valid until the next call, and while `record` is unchanged.
  Result<kafka::Record, RecordError> encode(const Record& record);
  // Whether a converter calls a registry.
  bool may_block() const {
    return config_->key_converter.type->uses_registry || config_->value_converter.type->uses_registry;
  }
  bool has_protobuf_keys() const { return config_->key_converter.type->name.ends_with(".ProtobufConverter"); }
  // Whether keys, values and headers of the type BYTES are written unchanged.
  bool passes_bytes() const {
    return steps_.empty() && passes_bytes_through(config_->key_converter) &&
           passes_bytes_through(config_->value_converter) && passes_bytes_through(config_->header_converter);
  }
  // As TableSinkContext::keep_change_events().
  void keep_change_events() { keeps_change_events_ = true; }
  bool keeps_change_events() const { return keeps_change_events_; }
  void use_log(const Logger& log);
  // Ends blocking calls. Any thread may call it.
  void cancel();

 private:
  struct Step {
    const TransformConfig* config;
    std::unique_ptr<Transform> transform;
    std::unique_ptr<Predicate> predicate;
  };
  explicit Pipeline(const ConnectorConfig& config) : config_(&config) {}
  std::unexpected<RecordError> blame(ConverterRole role, TaskError error) const;
  static Result<Verdict> apply(Step& step, Record& record);
  Result<Verdict, RecordError> apply_all(Record& record);
  Verdict route_truncate(Record& record);
  Result<void, RecordError> encode_headers(const Record& record);

  const ConnectorConfig* config_;
  ConverterPtr key_, value_, header_;
  std::vector<Step> steps_;
  bool keeps_change_events_ = false;
  std::vector<std::string> header_values_;
  std::vector<kafka::Header> headers_;
};

}  // namespace highwater::connect
