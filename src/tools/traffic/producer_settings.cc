#include "tools/traffic/producer_settings.h"

#include "client/producer/producer_settings.h"
#include "tools/frame/settings.h"

namespace highwater::tools {
Outcome<ProducerSettings> read_producer_settings(const Properties& properties) {
  client::SettingReader reader(properties);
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
