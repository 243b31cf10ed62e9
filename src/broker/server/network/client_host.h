// The address of a client as groups show their members: as Java writes it (InetAddress.toString of an address without a
// name), because scripts compare it.
#pragma once

#include <string>
#include <string_view>

namespace highwater::server {

// "/127.0.0.1"; "/0:0:0:0:0:0:0:1" for ::1. `address` is numeric.
std::string client_host(std::string_view address);

}  // namespace highwater::server
