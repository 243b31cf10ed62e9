#include "tools/traffic/producer_settings.h"

#include <algorithm>

#include "client/producer/producer_settings.h"
#include "tools/frame/settings.h"

namespace highwater::tools {
Outcome<ProducerSettings> read_producer_settings(const Properties& properties) {
  client::SettingReader reader(properties);
  ProducerSettings settings;
  client::ProducerOptions& options = settings.options;
  client::read_producer(reader, options);
  options.limits.in_flight_max = std::min<std::size_t>(options.limits.in_flight_max, 5);
  options.limits.linger = reader.milliseconds("linger.ms", 5);
  options.limits.bytes_max = static_cast<std::size_t>(reader.int32("batch.size", 16'384));
  options.limits.records_max = 100'000;
  settings.request_bytes_max = static_cast<std::size_t>(reader.int32("max.request.size", 1'048'576));
  settings.block_max = reader.milliseconds("max.block.ms", 60'000);
  if (reader.wrong()) return wrong_setting(*reader.wrong());
  return settings;
}

Properties parse_pairs(const std::vector<std::string>& words) {
  Properties properties;
  for (const std::string& word : words) {
    const std::size_t equals = word.find('=');
    properties[word.substr(0, equals)] = equals == std::string::npos ? "" : word.substr(equals + 1);
  }
  return properties;
}

}  // namespace highwater::tools
