#include "broker/server/network/client_host.h"

#include <doctest/doctest.h>

namespace highwater::server {

TEST_CASE("the host of a client is written as Java writes it") {
  CHECK(client_host("127.0.0.1") == "/127.0.0.1");
  CHECK(client_host("::1") == "/0:0:0:0:0:0:0:1");
  CHECK(client_host("::") == "/0:0:0:0:0:0:0:0");
  CHECK(client_host("fe80::1:2%eth0") == "/fe80:0:0:0:0:0:1:2%eth0");
  CHECK(client_host("2001:db8::") == "/2001:db8:0:0:0:0:0:0");
  CHECK(client_host("1:2:3:4:5:6:7:8") == "/1:2:3:4:5:6:7:8");
  CHECK(client_host("::ffff:10.0.0.1") == "/10.0.0.1");
}

}  // namespace highwater::server
