// For programs that play a peer in tests: all bytes of a frame, however many the socket takes or gives at a time.
#pragma once

#include "common/foundation/base/bytes.h"
#include "common/io/socket.h"
#include "common/io/task.h"

namespace highwater::io::sim {

// False: the other side hung up first.
Task<bool> read_whole(Socket& socket, MutableBytes target);
Task<bool> write_whole(Socket& socket, ByteView bytes);

}  // namespace highwater::io::sim
