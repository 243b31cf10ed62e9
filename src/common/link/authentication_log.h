// Logs why a node's outgoing connections fail to authenticate. They are retried constantly, so each peer gets at most
// one line in ten seconds. Thread-safe.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "common/foundation/base/log.h"
#include "common/foundation/base/mutex.h"
#include "common/io/socket.h"

namespace highwater::link {

class AuthenticationLog {
 public:
  explicit AuthenticationLog(Logger log) : log_(std::move(log)) {}

  void report(const io::Address& peer, std::string_view cause, Instant now);

 private:
  Logger log_;
  Mutex mutex_;
  std::map<std::string, Instant> quiet_until_ HW_GUARDED_BY(mutex_);
};

}  // namespace highwater::link
