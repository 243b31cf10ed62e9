// The SASL messages of both sides, tokens and key sets. No input logs in, since the fuzzer lacks the secrets.
#include "common/foundation/base/check.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "common/machines/sasl/jwt.h"
#include "common/machines/sasl/oauthbearer.h"
#include "common/machines/sasl/plain.h"
#include "common/machines/sasl/scram.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {
namespace {

constexpr auto mechanism = sasl::Mechanism::scram_sha_256;
constexpr const char* client_first = "n,a=ann,n=ann,r=c,tokenauth=true";

// The EC key is that of RFC 7517, appendix A.1.
std::string key_set() {
  return R"({"keys":[{"kty":"EC","crv":"P-256","kid":"1","x":"MKBCTNIcKUSDii11ySs3526iDZ8AiTo7Tu6KPAqv7D4",)"
         R"("y":"4Etl6SRW2YiLUrN5vfvVHuhp7x8PxltmWWlbbM4IFyM"},{"kty":"RSA","e":"AQAB","n":")" +
         crypto::encode_base64url(std::string(256, '\xC5')) + "\"}]}";
}

void check_passwords(std::string_view text) {
  const std::string secret = crypto::hash_of(crypto::Hash::sha_256, text);
  HW_CHECK(!sasl::PlainAccounts({"", {{"user_ann", secret}}}).authenticate(text));
  for (const std::string_view first : {text, std::string_view(client_first)}) {
    sasl::ScramServer server(mechanism);
    if (!server.read_client_first(first)) continue;
    server.server_first({{"salt"}, secret, secret}, "s");
    HW_CHECK(!server.read_client_final(text));
  }
  sasl::ScramClient client(mechanism, "c");
  client.client_first({"ann"});
  if (const auto asked = client.read_server_first(text)) HW_CHECK(asked->iterations <= sasl::scram_iterations_max);
  client.client_final(secret);
  HW_CHECK(!client.read_server_final(text));
}

void check_tokens(std::string_view text) {
  if (const auto message = sasl::parse_bearer_message(text)) HW_CHECK(sasl::is_bearer_token(message->token));
  if (const auto token = sasl::parse_token_response(text, {})) HW_CHECK(sasl::is_bearer_token(token->value));
  if (const auto parsed = sasl::KeySet::parse(text); !parsed) HW_CHECK(!parsed.error().text.empty());
  const auto keys = sasl::KeySet::parse(key_set());
  HW_CHECK(keys.has_value());
  const std::string part = crypto::encode_base64url(text);
  HW_CHECK(crypto::decode_base64url(part) == text);
  const auto signed_with = [&](std::string_view header) { return crypto::encode_base64url(header) + ".e30." + part; };
  for (const std::string& token : {std::string(text), part + '.' + part + ".AAAA", signed_with(R"({"alg":"ES256"})"),
                                   signed_with(R"({"alg":"RS256"})"), signed_with(R"({"alg":"PS256"})")}) {
    HW_CHECK(keys->verify(token) != sasl::Signature::valid);
    if (const auto identity = sasl::check_claims(token, {"i", {"a"}, {"s"}}, {1000}))
      HW_CHECK(identity->expires->ms > 1000);
  }
}

}  // namespace

static void run(ByteView input) {
  check_passwords(as_text(input));
  check_tokens(as_text(input));
}

static std::vector<Input> seeds() {
  const std::string texts[] = {
      sasl::plain_message("ann", "guess"),
      client_first,
      "c=biws,r=cs,p=AAAA",
      "r=cs,s=AAAA,i=4096",
      "v=AAAA",
      crypto::encode_base64url(R"({"alg":"RS256"})") + ".e30.AAAAA===",
      crypto::encode_base64url(R"({"alg":"ES256"})") + ".e=30.A=AA",
      "x",
      std::string(64, '\0'),
      std::string(256, 'x'),
      sasl::bearer_message("a.b.c", {{"x", "y"}}),
      key_set(),
      R"({"alg":"ES256","kid":"1","iss":"i","aud":["a"],"scope":"r s","sub":"u","exp":9,"nbf":0})",
      R"({"access_token":"a.b.c","expires_in":1e300})"};
  std::vector<Input> all;
  for (const std::string& text : texts) all.emplace_back(text.begin(), text.end());
  return all;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
