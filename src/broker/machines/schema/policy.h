// What the confluent.* keys of a topic ask of its records.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/machines/configs/topic_settings.h"
#include "common/protocol/records/schema_id.h"

namespace highwater::schema {

// The subject is TOPIC-key or TOPIC-value; the full name of the schema's record; TOPIC-NAME.
enum class Strategy : std::uint8_t { topic_name, record_name, topic_record_name };

struct Policy {
  std::string topic;
  std::optional<Strategy> key;  // nothing: not validated
  std::optional<Strategy> value;
  std::string context;  // starts with a dot; empty: the registry chooses

  const std::optional<Strategy>& of(records::RecordField field) const {
    return field == records::RecordField::key ? key : value;
  }
  bool operator==(const Policy&) const = default;
};

// Nothing if the topic validates neither keys nor values. An invalid value counts as the default.
std::optional<Policy> read_policy(const std::string& topic, const configs::ConfigMap& configs);

// The subject without its context. `record_name` is not used by Strategy::topic_name.
std::string subject_of(const Policy& policy, records::RecordField field, const std::string& record_name);

// The reason in the error of a record whose id is not registered.
std::string refusal_of(const Policy& policy, const records::SchemaUse& use);

}  // namespace highwater::schema
