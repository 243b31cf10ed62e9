#include "tools/traffic/consumer_settings.h"

#include "client/consumer/consumer_settings.h"
#include "tools/frame/settings.h"

namespace highwater::tools {

Outcome<InboxOptions> read_consumer_settings(const Properties& properties) {
  client::SettingReader reader(properties);
  InboxOptions options;
  client::read_consumer(reader, options.consumer);
  options.metadata_age_max = reader.milliseconds("metadata.max.age.ms", 300'000);
  options.commit_interval = reader.milliseconds("auto.commit.interval.ms", 5'000);
  options.commits = reader.flag("enable.auto.commit", "true");
  options.group = client::read_group(reader);
  if (reader.wrong()) return wrong_setting(*reader.wrong());
  return options;
}

}  // namespace highwater::tools
