#include "common/link/authentication_log.h"

#include "common/foundation/base/utf8.h"
#include "common/io/address_text.h"

namespace highwater::link {

void AuthenticationLog::report(const io::Address& peer, std::string_view cause, Instant now) {
  const std::string address = io::address_text(peer);
  const MutexLock lock(mutex_);
  std::erase_if(quiet_until_, [now](const auto& entry) { return entry.second <= now; });
  if (quiet_until_.emplace(address, now + Duration::from_seconds(10)).second)
    log_.error("Connection to {} failed authentication due to: {}", address, printable(cause));
}

}  // namespace highwater::link
