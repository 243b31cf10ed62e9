#include "common/machines/sasl/scram.h"

#include <doctest/doctest.h>

#include "common/foundation/crypto/base64.h"

namespace highwater::sasl {
namespace {

// RFC 7677, section 3.
constexpr Mechanism sha_256 = Mechanism::scram_sha_256;
constexpr const char* rfc_server_nonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
constexpr const char* rfc_first = "n,,n=user,r=rOprNGfwEbeRWgbNEkqO";
constexpr const char* rfc_challenge =
    "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
constexpr const char* rfc_final =
    "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
constexpr const char* rfc_verifier = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";

ScramCredential rfc_credential() {
  return derive_credential(sha_256, "pencil", {*crypto::decode_base64("W22ZaJ0SNY7soEsUEjb6gQ==")});
}

ScramServer challenged(const ScramCredential& credential, std::string_view nonce) {
  ScramServer server(sha_256);
  REQUIRE(server.read_client_first(rfc_first).has_value());
  server.server_first(credential, nonce);
  return server;
}

TEST_CASE("both sides of SCRAM reproduce the example of RFC 7677") {
  ScramClient client(sha_256, "rOprNGfwEbeRWgbNEkqO");
  CHECK(client.client_first({"user"}) == rfc_first);
  CHECK(client.client_final(salt_password(sha_256, "pencil", client.read_server_first(rfc_challenge).value())) ==
        rfc_final);
  CHECK(client.read_server_final(rfc_verifier).has_value());
  for (const char* forged : {"", "v=", "v=AAAA", "e=other-error"}) CHECK(!client.read_server_final(forged).has_value());
  CHECK(challenged(rfc_credential(), rfc_server_nonce).read_client_final(rfc_final).value() == rfc_verifier);
}

TEST_CASE("a SCRAM proof fails when replayed, changed, cut or made for an unknown user") {
  const ScramCredential credential = rfc_credential();
  CHECK(!challenged(credential, "another").read_client_final(rfc_final).has_value());
  CHECK(!challenged({credential.parameters}, rfc_server_nonce).read_client_final(rfc_final).has_value());
  const ScramServer server = challenged(credential, rfc_server_nonce);
  const std::string message = rfc_final;
  for (std::size_t at = 0; at + 2 < message.size(); ++at) {
    std::string changed = message;
    ++changed[at];
    CHECK(!server.read_client_final(changed).has_value());
    CHECK(!server.read_client_final(message.substr(0, at)).has_value());
  }
}

TEST_CASE("the first SCRAM message carries escaped names and extensions") {
  const auto user =
      ScramServer(sha_256).read_client_first(ScramClient(sha_256, "n").client_first({"a,b=c", true}) + ",x=y");
  CHECK(user.value().name == "a,b=c");
  CHECK(user.value().is_token);
  for (const char* bad :
       {"", "n,,n=,r=x", "n,,n=a=b,r=x", "n,,n=a,r=", "p=tls,,n=a,r=x", "n,a=root,n=a,r=x", "n,,m=x,n=a,r=x"})
    CHECK(!ScramServer(sha_256).read_client_first(bad).has_value());
}

TEST_CASE("a SCRAM client refuses a foreign nonce and unreasonable iterations") {
  for (const char* bad :
       {"r=other,s=AA,i=4096", "r=n,s=AA,i=4096", "r=nx,s=AA,i=1", "r=nx,s=AA,i=2000000000", "r=nx,s=!,i=4096"})
    CHECK(!ScramClient(sha_256, "n").read_server_first(bad).has_value());
}

}  // namespace
}  // namespace highwater::sasl
