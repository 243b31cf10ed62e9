#include "cli/record_io/producer_settings.h"

#include "client/producer/producer_settings.h"
#include "toolkit/framework/properties_file.h"
#include "toolkit/framework/settings.h"

namespace highwater::tools {
Outcome<ProducerSettings> read_producer_settings(const Properties& properties) {
  const Outcome<Properties> resolved = resolve_settings(properties);
  if (!resolved) return std::unexpected(resolved.error());
  SettingReader reader(*resolved);
  ProducerSettings settings;
  client::read_producer(reader, settings);
  if (reader.wrong()) return wrong_setting(*reader.wrong(), properties);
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
