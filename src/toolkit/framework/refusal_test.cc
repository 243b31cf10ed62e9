#include "toolkit/framework/refusal.h"

#include <doctest/doctest.h>

#include "client/cluster/errors.h"

namespace highwater::tools {
namespace {

TEST_CASE("a failed TLS handshake has another exception than a refused login, whatever its text") {
  client::ClientError error = client::ClientError::of(link::LinkError::authentication, "refused");
  error.failed_step = link::AuthenticationStep::credentials;
  CHECK(refused_by_broker(error).type == "org.apache.kafka.common.errors.SaslAuthenticationException");
  error.failed_step = link::AuthenticationStep::tls;
  CHECK(refused_by_broker(error).type == "org.apache.kafka.common.errors.SslAuthenticationException");
  CHECK(refused_by_broker(error).text == "refused");
}

}  // namespace
}  // namespace highwater::tools
