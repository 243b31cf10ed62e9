#include <doctest/doctest.h>

#include "common/foundation/crypto/base64.h"
#include "console/oidc/messages.h"
#include "console/oidc/pending_login.h"

namespace highwater::console::oidc {
namespace {

Json changed(std::string_view document, std::string_view changes) {
  Json result = Json::parse(document).value();
  const Json replacements = Json::parse(changes).value();
  for (const auto& [name, value] : replacements.members()) {
    result.erase(name);
    if (!value.is_null()) result.add(name, value);
  }
  return result;
}

std::string id_token(std::string_view changes) {
  constexpr const char* claims = R"({"iss":"https://id","aud":"console","sub":"ann","iat":900,"exp":1100,"nonce":"n"})";
  return "e30." + crypto::encode_base64url(changed(claims, changes).dump()) + ".c2ln";
}

TEST_CASE("a discovery document must be the issuer's and name protected endpoints") {
  const auto parse = [](std::string_view changes) {
    constexpr const char* document = R"({"issuer":"https://id","authorization_endpoint":"https://id/a?p=1",
                                         "token_endpoint":"https://id/t","jwks_uri":"https://keys/"})";
    return Metadata::parse(changed(document, changes).dump(), "https://id");
  };
  const http::Field fields[] = {{"scope", "a b&c"}, {"empty", ""}};
  CHECK(url_with_query(parse("{}")->authorization_endpoint, fields) == "https://id/a?p=1&scope=a%20b%26c");
  CHECK(parse(R"({"token_endpoint_auth_methods_supported":["client_secret_post"]})")->takes_secret_in_form);
  for (const char* changes :
       {R"({"issuer":"https://id/"})", R"({"jwks_uri":null})", R"({"token_endpoint":"http://id/t"})",
        R"({"token_endpoint":"http://localhost/t"})", R"({"end_session_endpoint":"javascript:a"})",
        R"({"authorization_endpoint":"https://id/\r\na: b"})", R"({"jwks_uri":7})"}) {
    CAPTURE(std::string_view(changes));
    CHECK(!parse(changes));
  }
}

TEST_CASE("a token response has a bearer token of bounded size and life") {
  const auto parse = [](std::string_view changes) {
    return Tokens::parse(changed(R"({"access_token":"a","token_type":"bearer"})", changes).dump());
  };
  CHECK(parse(R"({"expires_in":"60"})")->lifetime == Duration::from_seconds(60));
  CHECK(parse(R"({"expires_in":1e300})")->lifetime == Duration::from_seconds(365 * 86'400));
  for (const char* changes : {"{}", R"({"expires_in":-1})", R"({"expires_in":"nan"})"})
    CHECK(!parse(changes)->lifetime);
  for (const char* changes : {R"({"access_token":null})", R"({"access_token":"a\nb"})", R"({"token_type":"DPoP"})"})
    CHECK(!parse(changes));
  CHECK(!parse(Json::object({{"refresh_token", std::string(token_bytes_max + 1, 'r')}}).dump()));
}

TEST_CASE("an ID token must be for this client and this login") {
  const IdTokenRules login{"https://id", "console", "n"};
  const IdTokenRules refresh{"https://id", "console", "", "ann"};
  const WallTime now{1'000'000};
  CHECK(check_id_token(id_token(R"({"aud":["a","console"],"azp":"console"})"), login, now));
  CHECK(check_id_token(id_token(R"({"nonce":null})"), refresh, now));
  CHECK(!check_id_token(id_token(R"({"sub":"bob"})"), refresh, now));
  for (const char* changes :
       {R"({"iss":"https://id2"})", R"({"iss":null})", R"({"aud":"a"})", R"({"aud":null})",
        R"({"aud":["a","console"]})", R"({"azp":"a"})", R"({"exp":900})", R"({"exp":null})", R"({"nbf":1090})",
        R"({"iat":null})", R"({"nonce":"m"})", R"({"nonce":null})", R"({"sub":7})"}) {
    CAPTURE(std::string_view(changes));
    CHECK(!check_id_token(id_token(changes), login, now));
  }
  const std::string token = id_token("{}");
  for (std::size_t size = 0; size < token.rfind('.'); ++size) CHECK(!check_id_token(token.substr(0, size), login, now));
}

TEST_CASE("claims are found by name or path, and UserInfo replaces none") {
  Json claims =
      Json::parse(R"({"sub":"ann","realm":{"roles":["a","b"]},"https://x.test/role":"c","admin":true})").value();
  const std::string values[] = {"b", "c", "true"};
  for (const char* name : {"realm.roles", "https://x.test/role", "admin"})
    CHECK(claim_has_any(find_claim(claims, name), values));
  for (const char* name : {"realm", "realm.roles.b", "sub", "groups", ""})
    CHECK(!claim_has_any(find_claim(claims, name), values));
  CHECK(!merge_user_info(claims, R"({"sub":"bob","groups":["b"]})", "ann"));
  CHECK(merge_user_info(claims, R"({"sub":"ann","admin":false,"email":"e","email_verified":false})", "ann"));
  CHECK(claims["admin"].as_bool() == true);
  CHECK(is_unverified_email(claims, "email"));
}

TEST_CASE("a pending login resumes only with its cookie, state and key, and in time") {
  const PendingLogin login = PendingLogin::begin("key", "random", "/topics?a=b", {});
  const auto resumed = PendingLogin::resume("key", login.cookie, login.state, {}).value();
  CHECK(resumed.verifier == login.verifier);
  CHECK(resumed.return_path == "/topics?a=b");
  CHECK(!PendingLogin::resume("other", login.cookie, login.state, {}));
  CHECK(!PendingLogin::resume("key", login.cookie, PendingLogin::begin("key", "other", "/topics?a=b", {}).state, {}));
  CHECK(!PendingLogin::resume("key", login.cookie, login.state, Instant{} + PendingLogin::lifetime));
  for (std::size_t i = 0; i < login.cookie.size(); ++i) {
    std::string cookie = login.cookie;
    cookie[i] ^= 1;
    CHECK(!PendingLogin::resume("key", cookie, login.state, {}));
    CHECK(!PendingLogin::resume("key", login.cookie.substr(0, i), login.state, {}));
  }
  for (const char* path : {"", "a", "//a", "/\\a", "/\t/a", "https://a", "/api/topics/a/export"})
    CHECK(PendingLogin::begin("key", "random", path, {}).return_path == "/");
}

}  // namespace
}  // namespace highwater::console::oidc
