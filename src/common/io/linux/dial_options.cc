#include "common/io/linux/dial_options.h"

#include <algorithm>

#include "common/foundation/base/backoff.h"
#include "common/io/linux/linux_network.h"
#include "common/io/linux/linux_reactor.h"

namespace highwater::io {

namespace {

// Addresses of nodes that have left are never connected to again. Beyond this many, all start over.
constexpr std::size_t backoff_addresses_max = 10'000;

}  // namespace

void set_dial_options(LinuxReactor& reactor, const DialOptions& options) {
  static_cast<LinuxNetwork&>(reactor.network()).set_dial_options(options);
}

Duration DialBackoff::timeout(const Address& address, DialOptions::Timeouts limits) const {
  const auto found = timeouts_.find({address.host, address.port});
  const std::uint64_t doublings = found == timeouts_.end() ? 0 : std::min<std::uint64_t>(found->second, 64);
  return exponential_backoff(limits.first, limits.longest, static_cast<std::int32_t>(doublings) + 1);
}

void DialBackoff::on_timeout(const Address& address) {
  if (timeouts_.size() >= backoff_addresses_max) timeouts_.clear();
  ++timeouts_[{address.host, address.port}];
}

}  // namespace highwater::io
