#include "sql/runtime/event_time.h"

#include <highwater/runtime.h>

#include <algorithm>

#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"
#include "sql/execution/captured_table.h"
#include "sql/execution/source_reader.h"
#include "sql/formats/change_event_format.h"
#include "sql/runtime/topic_reader.h"
#include "streams/operators/header_codec.h"

namespace highwater::sql {

std::function<std::int64_t(const kafka::Received&)> event_time_reader(const Source& source,
                                                                      const RegistryPtr& registry) {
  const Columns decoded = decoded_columns(source, {});
  auto extract = timestamp_extractor(source, decoded).value_or(nullptr);
  if (!extract) return {};
  if (source.has_envelope) extract = for_change_events(std::move(extract));
  const streams::Format format =
      source.has_envelope ? change_event_format(source, registry, decoded) : topic_format(source, registry, &decoded);
  const auto headers = std::make_shared<streams::HeaderSpan>();
  const std::shared_ptr<streams::Codec> keys = streams::clone_reading(format.key, *headers);
  const std::shared_ptr<streams::Codec> values = streams::clone_reading(format.value, *headers);
  return [extract, headers, keys, values, key = Row(), value = Row()](const kafka::Received& record) mutable {
    *headers = record.headers;
    streams::Event event{.timestamp = record.timestamp};
    if (record.key && keys->decode(*record.key, &key).value_or(false)) event.key = &key;
    if (record.value && values->decode(*record.value, &value).value_or(false)) event.value = &value;
    return extract(event).value_or(-1);
  };
}

std::int64_t sample_event_time_delay(Clients& clients, const Source& source, const RegistryPtr& registry) {
  constexpr std::size_t sample_size = 1000;
  constexpr std::int64_t hour_ms = 3'600'000;
  const auto event_time = event_time_reader(source, registry);
  if (!event_time) return 0;
  const auto reader = TopicReader::open(clients, {{source.topic, true}}, TopicReader::Mode::bounded);
  if (!reader) return 0;
  std::vector<std::int64_t> delays;
  const auto add = [&](const kafka::Received& record) {
    if (const std::int64_t time = event_time(record); time >= 0 && record.timestamp >= 0)
      delays.push_back(record.timestamp - time);
    return delays.size() < sample_size;
  };
  const Instant deadline = io::deadline_after(kafka::Milliseconds(5000));
  while (delays.size() < sample_size && !(*reader)->is_complete() && !io::has_passed(deadline)) {
    const SqlResult<bool> has_more = (*reader)->read(add);
    if (!has_more) break;
    if (*has_more) continue;
    const kafka::BlockingScope blocking;
    io::wait_until(io::deadline_after(kafka::Milliseconds(2)));
  }
  if (delays.empty()) return 0;
  std::ranges::sort(delays);
  return std::clamp<std::int64_t>(delays[delays.size() * 9 / 10], 0, io::read_wall().ms) / hour_ms * hour_ms;
}

}  // namespace highwater::sql
