// The settings of a share consumer, for the library and the tools. Kafka: ShareConsumerConfig.
#pragma once

#include <cstdint>
#include <string>

#include "client/cluster/settings.h"

namespace highwater::client {

enum class AcknowledgementMode : std::uint8_t {
  implicit,  // the next poll or commit accepts what the last poll delivered
  explicit_calls,
};

// The numbers are those of ShareFetch (KIP-1206).
enum class AcquireMode : std::int8_t { batch_optimized = 0, record_limit = 1 };

struct ShareOptions {
  std::string group;
  std::string rack;
  AcknowledgementMode acknowledgement = AcknowledgementMode::implicit;
  AcquireMode acquire = AcquireMode::batch_optimized;
  std::int32_t poll_records_max = 500;
  std::int32_t min_bytes = 1;
  std::int32_t max_bytes = 50 << 20;
  std::int32_t wait_ms_max = 500;
  bool check_crcs = true;
  bool allow_auto_create = true;
  Duration backoff = Duration::from_ms(100);
  Duration call_timeout = Duration::from_seconds(60);  // of commit() and close()
  Duration poll_interval_max = Duration::from_seconds(300);
};

// Refuses the settings that belong to the group's configuration or to consumer groups, as Java does.
ShareOptions read_share_consumer(SettingReader& reader);

}  // namespace highwater::client
