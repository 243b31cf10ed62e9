#include "broker/server/network/peer_text.h"

#include "broker/server/network/limits.h"
#include "common/foundation/base/utf8.h"

namespace highwater::server {

std::string shown(std::string_view text) {
  return printable(text.substr(0, shown_text_max)) + (text.size() > shown_text_max ? "..." : "");
}

}  // namespace highwater::server
