#include "tools/console_consumer/formatter.h"

#include <fmt/format.h>

#include <array>

#include "tools/frame/words.h"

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

}  // namespace

Outcome<Formatter> Formatter::make(std::string_view name, const Properties& properties) {
  const auto* const known = std::ranges::find_if(formatter_classes, [name](const FormatterClass& one) {
    return name == fmt::format("org.apache.kafka.tools.consumer.{}", one.name);
  });
  if (known == formatter_classes.end()) return misused(std::string(name));
  Formatter formatter;
  formatter.coordinator_records_ = known->records;
  if (known->records) formatter.line_end_.clear();  // Apache's classes print nothing between records
  const auto flag = [&properties](std::string_view key, bool& value) {
    if (const auto found = properties.find(key); found != properties.end())
      value = lower_case(std::string(trimmed(found->second))) == "true";
  };
  const auto text = [&properties](std::string_view key, std::string& value) {
    if (const auto found = properties.find(key); found != properties.end()) value = found->second;
  };
  flag("print.timestamp", formatter.timestamp_);
  flag("print.partition", formatter.partition_);
  flag("print.offset", formatter.offset_);
  flag("print.delivery", formatter.delivery_);
  flag("print.epoch", formatter.epoch_);
  flag("print.headers", formatter.headers_);
  flag("print.key", formatter.key_);
  flag("print.value", formatter.value_);
  text("key.separator", formatter.separator_);
  text("line.separator", formatter.line_end_);
  text("headers.separator", formatter.headers_separator_);
  text("null.literal", formatter.null_);
  formatter.key_deserializer_ = Deserializer::configure(properties, "key.deserializer");
  formatter.value_deserializer_ = Deserializer::configure(properties, "value.deserializer");
  formatter.headers_deserializer_ = Deserializer::configure(properties, "headers.deserializer");
  return formatter;
}

Outcome<void> Formatter::add_value(const records::Nullable& value, const Deserializer& deserializer,
                                   std::string& text) const {
  return deserializer.write(value.present ? value.bytes : as_bytes(null_), text);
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

Outcome<void> Formatter::write(const client::FetchedRecord& fetched, std::int32_t partition, std::string& text,
                               std::optional<std::int16_t> delivery_count) const {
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
    if (auto added = add_value(record.key, key_deserializer_, text); !added) return added;
    end(value_);
  }
  if (!value_) return {};
  if (auto added = add_value(record.value, value_deserializer_, text); !added) return added;
  text += line_end_;
  return {};
}

}  // namespace highwater::tools
