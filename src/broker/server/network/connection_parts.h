// What a connection consists of while none of its requests is under way: with this it begins, and with this it goes on
// when it has moved to another core.
#pragma once

#include <memory>

#include "broker/server/network/frame_buffer.h"
#include "broker/server/network/request_context.h"
#include "common/foundation/base/time.h"
#include "common/io/socket.h"

namespace highwater::server {

class Login;

struct ConnectionParts {
  std::unique_ptr<io::Socket> socket;
  Peer peer;
  FrameBuffer frames;  // holds the begin of a request that has not arrived as a whole
  Instant last_active;
  Instant frame_begun = Instant::never();
  std::shared_ptr<Login> login = nullptr;  // on a SASL listener
};

}  // namespace highwater::server
