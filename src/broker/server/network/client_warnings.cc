#include "broker/server/network/client_warnings.h"

#include <algorithm>

#include "broker/server/network/request_context.h"
#include "common/foundation/base/utf8.h"

namespace highwater::server {

bool ClientWarnings::admit(const ClientUsage& client, Instant now) {
  if (now >= period_end_) {
    period_end_ = now + period;
    logged_.clear();
  }
  const auto is_same = [&client](const activity::ClientKey& key) {
    return key.client_id == client.client_id() && key.address == client.peer().address;
  };
  // One host with many client ids must leave lines for the others.
  const auto of_host = std::ranges::count(logged_, client.peer().address, &activity::ClientKey::address);
  if (logged_.size() < lines_per_period && std::cmp_less(of_host, lines_per_period / 2) &&
      std::ranges::none_of(logged_, is_same))
    return true;
  ++suppressed_;
  return false;
}

void ClientWarnings::write(const ClientUsage& client, std::string_view text) {
  constexpr std::size_t text_bytes_max = 1000;
  const activity::ClientKey& key = logged_.emplace_back(client.key());
  const std::uint64_t count = std::exchange(suppressed_, 0);
  log_.warn("Client '{}' of {} at {}: {}{}", printable(key.client_id), printable(key.user), key.address,
            printable(text.substr(0, text_bytes_max)),
            count > 0 ? fmt::format(" ({} similar events were not logged)", count) : "");
}

}  // namespace highwater::server
