#include "broker/node/compaction_settings.h"

#include <algorithm>
#include <optional>

#include "common/machines/configs/values.h"

namespace highwater::node {

engine::CompactionSettings compaction_settings(const configs::ConfigMap& broker, std::size_t cores) {
  const configs::ConfigReader config(configs::Scope::broker, broker);
  const auto number = [&](const char* key) { return configs::parse_double(config.text(key)).value_or(0); };
  engine::CompactionSettings settings;
  settings.is_enabled = config.boolean("log.cleaner.enable");
  settings.backoff = Duration::from_ms(config.integer("log.cleaner.backoff.ms"));
  const auto threads = static_cast<std::size_t>(std::max<std::int64_t>(config.integer("log.cleaner.threads"), 1));
  settings.passes = std::min(threads, std::max<std::size_t>(cores, 1));
  const std::int64_t table = std::max<std::int64_t>(config.integer("log.cleaner.dedupe.buffer.size"), 0);
  settings.table_bytes = static_cast<std::uint64_t>(table) / settings.passes;
  settings.load_factor = number("log.cleaner.io.buffer.load.factor");
  // As good as none.
  constexpr double unlimited = 1e15;
  const double rate = number("log.cleaner.io.max.bytes.per.second");
  if (rate > 0 && rate < unlimited) settings.bytes_per_second = rate / static_cast<double>(settings.passes);
  return settings;
}

}  // namespace highwater::node
