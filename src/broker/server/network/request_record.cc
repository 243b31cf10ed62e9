#include "broker/server/network/request_record.h"

#include <algorithm>

#include "common/protocol/api/api_table.h"

namespace highwater::server {

activity::SlowRequest RequestRecord::phases() const {
  // Whole milliseconds, so that the phases also add up on the wire.
  const auto rounded = [](Duration time) { return Duration::from_ms(std::max<std::int64_t>(time.ms(), 0)); };
  activity::SlowRequest out{.partition = partition, .follower = follower};
  if (const api::Api* known = api::find_api(api_key)) out.api = known->name;
  const Duration served = rounded(completed - started - requested_wait);
  out.queue = rounded(started - std::max(received, blocked_until)) + rounded(released - completed);
  out.disk = std::min(rounded(disk), served);
  out.replication = std::min(rounded(replication), served - out.disk);
  out.processing = served - out.disk - out.replication;
  out.network = rounded(received - first_byte) + rounded(sent - released);
  out.total = out.queue + served + out.network;
  return out;
}

}  // namespace highwater::server
