#include "sql/runtime/capture_sample.h"

#include <fmt/core.h>
#include <highwater/runtime.h>

#include <algorithm>
#include <functional>
#include <map>
#include <tuple>

#include "client/internal/read_to_end.h"
#include "common/foundation/base/utf8.h"
#include "serde/cdc/headers.h"
#include "sql/formats/change_event_format.h"
#include "sql/types/microseconds.h"

namespace highwater::sql {

namespace {

constexpr std::int64_t sampled_offsets = 16;  // of each partition. Some are tombstones or transaction markers
constexpr kafka::Milliseconds sample_limit{20'000};
constexpr kafka::Milliseconds warning_limit{2000};

SqlResult<void> visit_last_events(Clients& clients, const Source& source, const TopicExtent& extent,
                                  kafka::Milliseconds limit, const std::function<void(const kafka::Received&)>& visit) {
  const std::string context = fmt::format("Cannot read the last events of topic '{}'", source.topic);
  HW_ASSIGN(kafka::Consumer consumer, clients.open_consumer({{"auto.offset.reset", "earliest"},
                                                             {"isolation.level", "read_uncommitted"},
                                                             {"fetch.max.wait.ms", "20"}}));
  kafka::TopicRead read{.time_limit = limit};
  for (std::size_t index = 0; index < extent.ends.size(); ++index)
    read.ranges[{source.topic, static_cast<std::int32_t>(index)}] = {
        std::max(extent.starts[index], extent.ends[index] - sampled_offsets), extent.ends[index], extent.id};
  const kafka::BlockingScope blocking;
  const auto done = kafka::read_to_end(consumer, read, [&](const kafka::Received& record) {
    // A truncate event has no key, and may be of a table that no longer has columns.
    if ((record.key || !source.has_envelope) && record.value) visit(record);
    return kafka::AfterRecord::go_on;
  });
  if (!done) return cluster_error(context, done.error());
  return {};
}

}  // namespace

SqlResult<Columns> sample_captured_columns(Clients& clients, const Source& source, const TopicExtent& extent,
                                           const RegistryPtr& registry) {
  Columns columns = source.columns;
  std::int64_t newest = -1;
  const auto read_types = [&](const kafka::Received& record) {
    if (record.timestamp < newest) return;
    if (auto found = columns_as_captured(source, registry, *record.value, record.headers)) {
      columns = std::move(*found);
      newest = record.timestamp;
    }
  };
  HW_TRY(visit_last_events(clients, source, extent, sample_limit, read_types));
  return columns;
}

SqlResult<bool> begins_with_truncate(Clients& clients, const Source& source, const TopicExtent& extent) {
  TopicExtent first = extent;
  for (std::size_t i = 0; i < first.ends.size(); ++i)
    first.ends[i] = std::min(first.ends[i], first.starts[i] + sampled_offsets);
  bool is_covered = false;
  const auto check = [&](const kafka::Received& record) {
    auto ends = cdc::parse_partition_ends(find_header(record.headers, cdc::partition_ends_header).value_or(""));
    if (!ends) return;
    ends->offsets.resize(extent.starts.size());
    is_covered = is_covered || std::ranges::equal(ends->offsets, extent.starts, std::greater_equal());
  };
  HW_TRY(visit_last_events(clients, source, first, sample_limit, check));
  return is_covered;
}

SqlResult<void> check_sampled_keys(Clients& clients, const Source& source, const TopicExtent& extent,
                                   const RegistryPtr& registry) {
  std::string rounding;
  const auto check_key = [&](const kafka::Received& record) {
    if (rounding.empty()) rounding = column_that_rounds(source, registry, *record.key, record.headers);
  };
  HW_TRY(visit_last_events(clients, source, extent, sample_limit, check_key));
  if (rounding.empty()) return {};
  std::string declared;
  for (const Column& key : source.columns_of(RecordPart::key))
    declared += fmt::format("{}{} {} PRIMARY KEY", declared.empty() ? "" : ", ", quote_identifier(key.name),
                            key.name == rounding ? "STRING" : key.type.text());
  return invalid(fmt::format(
      "The keys in topic '{}' have more digits than the column {} can hold, so their rows would be skipped. Declare "
      "the key as ({}).",
      source.topic, quote_identifier(rounding), declared));
}

std::string absent_columns_warning(Clients& clients, const Source& source, const TopicExtent& extent,
                                   const RegistryPtr& registry) {
  constexpr std::size_t max_named_columns = 10;
  const DataFormat& format = source.value_format;
  if (extent.starts == extent.ends || format.unwrapped ||
      (format.kind != FormatKind::json && !uses_registry(format.kind)))
    return {};
  std::map<std::string, std::string> fields;  // by their upper case
  const auto collect = [&](const kafka::Received& record) {
    for (const std::string& name : written_field_names(source, registry, *record.value, record.headers))
      if (fields.size() < 2 * max_columns) fields.emplace(upper_case(name), name);
  };
  if (!visit_last_events(clients, source, extent, warning_limit, collect) || fields.empty()) return {};
  std::string absent;
  std::size_t count = 0;
  for (const Column& column : source.columns_of(RecordPart::value)) {
    if (!column.generation.expression.empty()) continue;
    if (fields.erase(upper_case(column.name)) > 0 || ++count > max_named_columns) continue;
    absent += (absent.empty() ? "" : ", ") + quote_identifier(column.name);
  }
  if (absent.empty()) return {};
  std::string undeclared;
  for (std::size_t named = 0; const auto& [upper, name] : fields)
    if (source.find(upper) == nullptr && ++named <= max_named_columns)
      undeclared += (undeclared.empty() ? " Their other fields: " : ", ") + printable(name.substr(0, 80));
  return fmt::format("None of the last records of topic '{}' has {}{}, which will be NULL.{}{}", source.topic, absent,
                     count > max_named_columns ? " and more" : "", undeclared, undeclared.empty() ? "" : ".");
}

std::string lost_fraction_warning(Clients& clients, const Source& source, const TopicExtent& extent,
                                  const RegistryPtr& registry) {
  Columns integers = source.columns_of(RecordPart::value);
  std::erase_if(integers, [](const Column& it) { return !has_integers(it); });
  if (extent.starts == extent.ends || source.has_envelope || integers.empty()) return {};
  std::string warning;
  const auto codec = topic_format(source, registry, &integers, ExtraDigits::rounded, [&](std::string_view text) {
                       warning = text;
                     }).value->clone();
  Row row;
  const auto decode = [&](const kafka::Received& record) { std::ignore = codec->decode(*record.value, &row); };
  std::ignore = visit_last_events(clients, source, extent, warning_limit, decode);
  return warning;
}

}  // namespace highwater::sql
