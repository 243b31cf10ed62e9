// A listener of an HTTP server for another protocol, whose sessions turn their messages into requests.
#pragma once

#include "common/http/server/server.h"
#include "common/http/server/session.h"

namespace highwater::http {

// Call it before Server::start(). A connection begins without TLS; Session::State::awaits_tls uses the stores of the
// https listeners. Returns the address with its actual port.
Result<io::Address> listen_for_protocol(Server& server, const io::Address& address, SessionFactory factory);

}  // namespace highwater::http
