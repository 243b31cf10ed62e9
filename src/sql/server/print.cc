#include "sql/server/print.h"

#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include <algorithm>

#include "common/foundation/base/utf8.h"
#include "serde/datetime/calendar.h"
#include "sql/formats/model.h"
#include "sql/formats/schema_header.h"

namespace highwater::sql {
namespace {

struct Guess {
  std::string format;
  std::string text;
};

bool is_text(std::string_view bytes) {
  const auto is_control = [](char c) { return c >= 0 && c < ' ' && c != '\t' && c != '\n' && c != '\r'; };
  return is_utf8(bytes) && std::ranges::none_of(bytes, is_control);
}

// Of four or eight bytes.
std::int64_t read_number(std::string_view bytes) {
  const auto decoder = serde::primitive_decoder(bytes.size() == 4 ? serde::Type::int32 : serde::Type::int64);
  return decoder.value()->decode(bytes).value().as_int();
}

class PartPrinter {
 public:
  // `window` is that of a source on the topic.
  PartPrinter(std::string topic, RecordPart part, const RegistryPtr& registry, std::optional<SourceWindow> window = {})
      : topic_(std::move(topic)), part_(part), window_(window) {
    if (registry) deserializer_.emplace(registry);
  }

  // Also writes a line when the format differs from the previous record's.
  std::string text(std::optional<std::string_view> bytes, streams::HeaderSpan headers, ResultWriter& writer) {
    if (!bytes) return "<null>";
    header_ = schema_header(headers, serde_part(part_));
    Guess found = part_ == RecordPart::key ? guess_key(*bytes) : guess(*bytes);
    if (std::exchange(format_, found.format) != found.format)
      writer.add_note(fmt::format("{} format: {}", part_ == RecordPart::key ? "Key" : "Value", found.format));
    return std::move(found.text);
  }

 private:
  std::optional<Guess> guess_with_registry(std::string_view bytes) {
    // Numbers also begin with a zero, and their schema id would be 0 or unknown.
    const bool has_prefix = bytes.size() > 5 && serde::schema_id_of(bytes).value_or(0) != 0;
    if (!deserializer_ || (header_.empty() && !has_prefix)) return std::nullopt;
    const std::string id(header_.empty() ? bytes.substr(0, 5) : header_.substr(0, guid_header_bytes));
    if (unknown_ids_.contains(id) || unknown_ids_.size() >= max_unknown_ids) return std::nullopt;
    const serde::RecordOrigin origin{topic_, serde_part(part_)};
    const auto schema = deserializer_->schema_of(bytes, header_, origin);
    if (!schema) unknown_ids_.insert(id);
    const auto json = schema ? deserializer_->to_json(bytes, serde::JsonStyle::plain, header_, origin)
                             : std::unexpected(schema.error());
    if (!json) return std::nullopt;
    const serde::Format format = schema->schema->format();
    return Guess{std::string(format == serde::Format::json_schema ? "JSON_SR" : serde::format_name(format)), *json};
  }

  Guess guess(std::string_view bytes) {
    if (auto found = guess_with_registry(bytes)) return std::move(*found);
    if (is_text(bytes)) {
      const bool is_json = (bytes.starts_with('{') || bytes.starts_with('[')) && Json::parse(bytes);
      return {is_json ? "JSON" : "KAFKA_STRING", printable(bytes)};
    }
    if (bytes.size() == 4 || bytes.size() == 8)
      return {bytes.size() == 4 ? "KAFKA_INT" : "KAFKA_BIGINT", std::to_string(read_number(bytes))};
    std::string hex = "0x";
    for (const char c : bytes) hex += fmt::format("{:02X}", static_cast<unsigned char>(c));
    return {"BYTES", hex};
  }

  // A session's key ends with its end and its start, and that of another window with its start.
  std::optional<Guess> guess_windowed(std::string_view bytes, bool is_session) {
    const std::size_t suffix = (is_session ? 2 : 1) * time_bytes;
    if (bytes.size() < suffix) return std::nullopt;
    const std::int64_t start = read_number(bytes.substr(bytes.size() - time_bytes));
    const std::int64_t end = read_number(bytes.substr(bytes.size() - suffix, time_bytes));
    const Guess key = guess(bytes.substr(0, bytes.size() - suffix));
    const bool is_plausible = key.format != "BYTES" && bytes.size() > suffix && start >= earliest_guessed_time &&
                              start <= end && end <= latest_guessed_time;
    if (!window_ && !is_plausible) return std::nullopt;
    std::string format = is_session ? "SESSION({0})" : "HOPPING({0}) or TUMBLING({0})";
    if (window_) format = std::string(to_sql(window_->kind)) + "({0})";
    return Guess{fmt::format(fmt::runtime(format), key.format),
                 fmt::format("[{}@{}/{}]", key.text, start, is_session ? std::to_string(end) : "-")};
  }

  Guess guess_key(std::string_view bytes) {
    if (auto known = window_ ? guess_windowed(bytes, window_->kind == WindowKind::session) : std::nullopt)
      return std::move(*known);
    Guess plain = guess(bytes);
    if (window_ || plain.format != "BYTES") return plain;
    for (const bool is_session : {true, false})
      if (auto windowed = guess_windowed(bytes, is_session)) return std::move(*windowed);
    return plain;
  }

  static constexpr std::size_t time_bytes = 8;
  static constexpr std::int64_t earliest_guessed_time = std::int64_t{1} << 39;  // 1987
  static constexpr std::int64_t latest_guessed_time = std::int64_t{1} << 42;    // 2109
  static constexpr std::size_t guid_header_bytes = 17;
  static constexpr std::size_t max_unknown_ids = 100;

  std::string topic_;
  RecordPart part_;
  std::optional<SourceWindow> window_;
  std::string format_;
  std::string_view header_;  // names the schema of the record that is being printed
  std::optional<serde::Deserializer> deserializer_;
  std::set<std::string> unknown_ids_;
};

std::string row_time(std::int64_t timestamp) {
  if (timestamp < 0) return "N/A";
  std::string text = datetime::format_iso_timestamp(timestamp);
  std::ranges::replace(text, '-', '/');
  std::ranges::replace(text, 'T', ' ');
  return text + " Z";
}

class TopicPrinter final : public StreamedQuery {
 public:
  TopicPrinter(std::unique_ptr<TopicReader> reader, const std::string& topic, const RegistryPtr& registry,
               std::optional<SourceWindow> window, std::int64_t interval, ResultWriter& writer)
      : StreamedQuery(std::move(reader)),
        keys_(topic, RecordPart::key, registry, window),
        values_(topic, RecordPart::value, registry),
        interval_(interval),
        writer_(writer) {}

  SqlResult<bool> step() override {
    return reader().read([this](const kafka::Received& record) {
      if (count_++ % interval_ != 0) return true;
      const std::string key = keys_.text(record.key, record.headers, writer_);
      const std::string value = values_.text(record.value, record.headers, writer_);
      return writer_.add_line(fmt::format("rowtime: {}, key: {}, value: {}, partition: {}", row_time(record.timestamp),
                                          key, value, record.partition));
    });
  }

 private:
  PartPrinter keys_;
  PartPrinter values_;
  std::int64_t interval_;
  ResultWriter& writer_;
  std::int64_t count_ = 0;
};

SqlResult<void> check_topic(const Session& session, const Statement& statement) {
  HW_TRY(require(*session.user, api::AclOperation::read, statement.name));
  kafka::Admin& admin = session.clients->admin();
  if (const auto facts = admin.describe_topic(statement.name); facts || !is_unknown_topic(facts.error())) return {};
  const std::vector<std::string> topics = admin.list_topics().value_or(std::vector<std::string>());
  return invalid(fmt::format("There is no topic '{}'.{}", statement.name,
                             suggest_name(statement.name, {topics.begin(), topics.end()})),
                 statement.position);
}

}  // namespace

SqlResult<StreamedQueryPtr> print_topic(const Session& session, const Statement& statement, ResultWriter& writer) {
  const std::int64_t interval = statement.interval.value_or(1);
  if (interval < 1) return invalid("INTERVAL must be at least 1.", statement.position);
  HW_TRY(check_topic(session, statement));
  HW_ASSIGN(auto reader, TopicReader::open(*session.clients, {{statement.name, statement.from_beginning}},
                                           TopicReader::Mode::follow));
  HW_TRY(writer.start({}, ResultWriter::Delivery::streamed));
  std::optional<SourceWindow> window;
  for (const auto& [name, source] : session.engine().catalog().sources)
    if (source->topic == statement.name && source->window) window = source->window;
  return std::make_unique<TopicPrinter>(std::move(reader), statement.name, session.registry, window, interval, writer);
}

}  // namespace highwater::sql
