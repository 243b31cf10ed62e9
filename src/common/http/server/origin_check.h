// Applies an OriginPolicy. The Host check stops DNS rebinding; the Origin check stops cross-site requests. Programs
// such as curl send no Origin, so they need no token and no special content type.
#pragma once

#include "common/http/server/options.h"

namespace highwater::http {

struct ListenerScope {
  bool is_loopback = true;
  std::vector<std::string> own_names;  // lower case
};

enum class OriginVerdict : std::uint8_t {
  accepted,
  accepted_cross_origin,
  malformed_host,
  unknown_host,
  foreign_origin
};

OriginVerdict check_origin(const OriginPolicy& policy, const ListenerScope& listener, const Request& request);

}  // namespace highwater::http
