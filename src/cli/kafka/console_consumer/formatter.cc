#include "cli/kafka/console_consumer/formatter.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "common/foundation/base/try.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

struct FormatterClass {
  std::string_view name;
  std::optional<CoordinatorRecords> records;
};
constexpr std::array formatter_classes = {
    FormatterClass{"DefaultMessageFormatter", std::nullopt},
    FormatterClass{"OffsetsMessageFormatter", {{CoordinatorLog::groups, 0, 1}}},
    FormatterClass{"GroupMetadataMessageFormatter", {{CoordinatorLog::groups, 2, 2}}},
    FormatterClass{"ShareGroupMessageFormatter", {{CoordinatorLog::groups, 10, 15}}},
    FormatterClass{"TransactionLogMessageFormatter", {{CoordinatorLog::transactions}}},
    FormatterClass{"group.share.ShareGroupStateMessageFormatter", {{CoordinatorLog::shares}}},
};

constexpr std::string_view layout_keys[] = {
    "print.timestamp", "print.partition",   "print.offset", "print.delivery",     "print.epoch",
    "print.headers",   "print.key",         "print.value",  "print.schema.ids",   "key.separator",
    "line.separator",  "headers.separator", "null.literal", "schema.id.separator"};

}  // namespace

Outcome<void> Formatter::read_layout(const Properties& properties) {
  // Apache's tool takes any other value for false.
  for (const auto& [key, value] : properties)
    if (const std::string word = lower_case(trimmed(value));
        key.starts_with("print.") && std::ranges::count(layout_keys, key) > 0 && word != "true" && word != "false")
      return thrown("org.apache.kafka.common.KafkaException", key + " must be true or false, without quotes");
  const auto flag = [&properties](std::string_view key, bool& value) {
    if (const auto found = properties.find(key); found != properties.end())
      value = lower_case(std::string(trimmed(found->second))) == "true";
  };
  const auto text = [&properties](std::string_view key, std::string& value) {
    if (const auto found = properties.find(key); found != properties.end()) value = found->second;
  };
  flag("print.timestamp", timestamp_);
  flag("print.partition", partition_);
  flag("print.offset", offset_);
  flag("print.delivery", delivery_);
  flag("print.epoch", epoch_);
  flag("print.headers", headers_);
  flag("print.key", key_);
  flag("print.value", value_);
  text("key.separator", separator_);
  text("line.separator", line_end_);
  text("headers.separator", headers_separator_);
  text("null.literal", null_);
  flag("print.schema.ids", schema_ids_);
  text("schema.id.separator", id_separator_);
  return {};
}

Outcome<Formatter> Formatter::make(const SchemaConsumer& schemas, Properties properties) {
  Formatter formatter;
  HW_TRY(formatter.read_layout(properties));
  const auto key_class = properties.find("key.deserializer");
  formatter.has_plain_keys_ =
      key_class != properties.end() && !key_class->second.starts_with("io.confluent.kafka.serializers.");
  if (formatter.has_plain_keys_) {
    HW_ASSIGN(formatter.key_deserializer_, Deserializer::create(properties, "key.deserializer"));
  }
  if (properties.contains("headers.deserializer")) {
    HW_ASSIGN(formatter.headers_deserializer_, Deserializer::create(properties, "headers.deserializer"));
  }
  std::erase_if(properties, [&](const auto& entry) {
    return std::ranges::count(layout_keys, entry.first) > 0 || entry.first.starts_with("headers.deserializer") ||
           (formatter.has_plain_keys_ && entry.first.starts_with("key.deserializer"));
  });
  HW_ASSIGN(formatter.decoder_, schemas.open(properties));
  return formatter;
}

Outcome<Formatter> Formatter::make(std::string_view name, const Properties& properties) {
  const auto* const known = std::ranges::find_if(formatter_classes, [name](const FormatterClass& one) {
    return name == fmt::format("org.apache.kafka.tools.consumer.{}", one.name);
  });
  if (known == formatter_classes.end()) return misused(std::string(name));
  Formatter formatter;
  formatter.coordinator_records_ = known->records;
  if (known->records) formatter.line_end_.clear();  // Apache's classes print nothing between records
  HW_TRY(formatter.read_layout(properties));
  formatter.key_deserializer_ = Deserializer::configure(properties, "key.deserializer");
  formatter.value_deserializer_ = Deserializer::configure(properties, "value.deserializer");
  formatter.headers_deserializer_ = Deserializer::configure(properties, "headers.deserializer");
  return formatter;
}

Outcome<void> Formatter::add_value(const records::Nullable& value, const Deserializer& deserializer,
                                   std::string& text) const {
  if (value.present || !decoder_) return deserializer.write(value.present ? value.bytes : as_bytes(null_), text);
  text += null_;  // only Apache's formatter gives this text to the deserializer
  return {};
}

Outcome<void> Formatter::add_part(SchemaDecoder::Part part, std::string_view topic, const records::Record& record,
                                  std::string& text) const {
  const bool is_key = part == SchemaDecoder::Part::key;
  const records::Nullable& content = is_key ? record.key : record.value;
  if (!decoder_ || (is_key && has_plain_keys_))
    return add_value(content, is_key ? key_deserializer_ : value_deserializer_, text);
  SchemaDecoder::Decoded decoded{null_, is_key ? null_ : "null"};
  if (content.present) {
    std::string_view id_header;
    records::HeaderReader reader(record);
    while (const auto header = reader.next())
      if (as_text(header->key) == decoder_->header_name(part)) id_header = as_text(header->value.bytes);
    HW_ASSIGN(decoded, decoder_->decode(part, topic, as_text(content.bytes), id_header));
  }
  text += decoded.json;
  if (schema_ids_) text += id_separator_ + decoded.schema_id;
  return {};
}

Outcome<void> Formatter::add_headers(const records::Record& record, std::string& text) const {
  if (record.header_count == 0) text += "NO_HEADERS";
  records::HeaderReader reader(record);
  bool first = true;
  while (const auto header = reader.next()) {
    if (!std::exchange(first, false)) text += headers_separator_;
    text += fmt::format("{}:", as_text(header->key));
    if (auto added = add_value(header->value, headers_deserializer_, text); !added) return added;
  }
  return {};
}

Outcome<void> Formatter::write(const client::FetchedRecord& fetched, std::string_view topic, std::int32_t partition,
                               std::string& text, std::optional<std::int16_t> delivery_count) const {
  const records::Record& record = fetched.record;
  if (coordinator_records_) {
    const auto json = coordinator_json(*coordinator_records_, record);
    if (!json)
      return thrown("java.lang.RuntimeException",
                    fmt::format("Could not read record at offset {} due to: {}", record.offset, json.error()));
    if (!json->empty()) text += *json + line_end_;
    return {};
  }
  // Each column ends with the separator, and the last one with the line.
  const bool after_headers = key_ || value_;
  const bool after_epoch = headers_ || after_headers;
  const bool after_delivery = epoch_ || after_epoch;
  const bool after_offset = delivery_ || after_delivery;
  const bool after_partition = offset_ || after_offset;
  const auto end = [&](bool more) { text += more ? separator_ : line_end_; };
  if (timestamp_) {
    const bool appended = fetched.batch.timestamp_type() == records::TimestampType::log_append_time;
    text += record.timestamp == records::no_timestamp
                ? "NO_TIMESTAMP"
                : fmt::format("{}:{}", appended ? "LogAppendTime" : "CreateTime", record.timestamp);
    end(partition_ || after_partition);
  }
  if (partition_) {
    text += fmt::format("Partition:{}", partition);
    end(after_partition);
  }
  if (offset_) {
    text += fmt::format("Offset:{}", record.offset);
    end(after_offset);
  }
  if (delivery_) {
    text += delivery_count ? fmt::format("Delivery:{}", *delivery_count) : "Delivery:NOT_PRESENT";
    end(after_delivery);
  }
  if (epoch_) {
    text += "Epoch:NOT_PRESENT";  // Apache's tool does not hand it on
    end(after_epoch);
  }
  if (headers_) {
    if (auto added = add_headers(record, text); !added) return added;
    end(after_headers);
  }
  if (key_) {
    HW_TRY(add_part(SchemaDecoder::Part::key, topic, record, text));
    end(value_);
  }
  if (!value_) return {};
  HW_TRY(add_part(SchemaDecoder::Part::value, topic, record, text));
  text += line_end_;
  return {};
}

}  // namespace highwater::tools
