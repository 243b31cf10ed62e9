#include "common/io/tls/stores.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "common/foundation/base/random.h"
#include "common/io/tls/session.h"
#include "common/io/tls/test_fixtures.h"

namespace highwater::io::tls {
namespace {

Properties key_store_at(const std::string& name) {
  Properties config{{"ssl.keystore.location", fixture_path(name)}};
  if (!name.ends_with("pem")) config["ssl.keystore.password"] = "store-secret";
  if (name != "legacy.p12") config["ssl.key.password"] = name.ends_with("jks") ? jks_key_password : "key-secret";
  return config;
}

std::string load_error(const std::string& store, Properties changes) {
  changes.merge(key_store_at(store));
  const auto context = Context::load(Role::server, Settings(changes, "listener.name.a."));
  return context ? "" : context.error().text;
}

}  // namespace

TEST_CASE("every key store format works with every trust store format") {
  for (const char* keys : {"keystore.jks", "keystore.p12", "legacy.p12", "encrypted.pem"}) {
    REQUIRE(load_error(keys, {}) == "");
    const auto server = Context::load(Role::server, Settings(key_store_at(keys)));
    for (const char* trust : {"truststore.jks", "truststore.p12", "keystore.jks"}) {
      const Properties config{{"ssl.truststore.location", fixture_path(trust)},
                              {"ssl.truststore.password", "store-secret"}};
      CHECK(try_handshake(*Context::load(Role::client, Settings(config)).value(), **server));
    }
  }
}

TEST_CASE("keys with legacy ciphers load, and only a wrong password is called one") {
  for (const char* keys : {"PBE-MD5-DES.pem", "PBE-SHA1-RC4-128.pem"}) {
    CHECK(load_error(keys, {}) == "");
    CHECK(load_error(keys, {{"ssl.key.password", "wrong"}}).contains("ssl.key.password is incorrect"));
  }
  CHECK(load_error("rc2_key.p12", {{"ssl.key.password", "store-secret"}}) == "");
  CHECK(load_error("traditional_des.pem", {}).contains("the cipher DES-CBC is not supported"));
}

TEST_CASE("the issuer in a key's chain is sent but not trusted") {
  for (const char* name : {"keystore.jks", "keystore.p12", "legacy.p12"}) {
    Properties config = key_store_at(name);
    config["ssl.truststore.location"] = fixture_path(name);
    config["ssl.truststore.password"] = "store-secret";
    const Store store = load_stores(Settings(config)).value();
    CHECK(store.keys.at(0).chain.size() == 2);
    REQUIRE(store.trusted.size() == 1);
    CHECK(java_subject(*store.trusted[0]) == "CN=localhost");
  }
}

TEST_CASE("inline PEM may have spaces or nothing for line breaks") {
  std::string text = fixture("encrypted.pem");
  std::ranges::replace(text, '\n', ' ');
  CHECK(parse_pem_key(text, "key-secret"));
  text = fixture("subjects.pem");
  std::erase(text, '\n');
  CHECK(parse_pem_certificates(text).value().size() == 3);
}

TEST_CASE("a wrong password is reported by its key, without its value") {
  for (const char* store : {"keystore.jks", "keystore.p12"}) {
    for (const std::string key : {"ssl.keystore.password", "listener.name.a.ssl.key.password"}) {
      const std::string error = load_error(store, {{key, "hunter2"}});
      CHECK(error.contains(": " + key + " is incorrect"));
      CHECK_FALSE(error.contains("hunter2"));
    }
  }
  CHECK(load_error("encrypted.pem", {{"ssl.key.password", ""}}).contains("ssl.key.password is incorrect"));
  CHECK(load_error("keystore.jks", {{"listener.name.b.ssl.key.password", "other"}}) == "");
  CHECK(load_error("keystore.jks", {{"ssl.truststore.location", fixture_path("truststore.jks")}}) == "");
  CHECK(load_error("keystore.jks", {{"ssl.truststore.location", fixture_path("truststore.p12")}})
            .contains("needs ssl.truststore.password"));
}

TEST_CASE("unusable TLS settings are refused with their cause") {
  CHECK(load_error("missing.jks", {}).contains("No such file"));
  CHECK(load_error(".", {}).contains("not a regular file"));
  CHECK(load_error("subjects.txt", {}).contains("not a complete JKS, PKCS12 or PEM"));
  CHECK(load_error("truststore.jks", {}).contains("no private key"));
  CHECK(load_error("subjects.pem", {}).contains("one private key"));
  const Properties wrong{{"ssl.keystore.type", "PKCS11"},      {"ssl.keystore.key", "x"},
                         {"ssl.enabled.protocols", "TLSv1.1"}, {"ssl.cipher.suites", "TLS_RSA_WITH_NULL_SHA"},
                         {"ssl.engine.factory.class", "a.B"},  {"ssl.protocol", "x"},
                         {"ssl.truststore.password", "x"}};
  for (const auto& [key, value] : wrong) CHECK_MESSAGE(load_error("keystore.jks", {{key, value}}).contains(key), key);
}

TEST_CASE("a truncated or altered JKS store is never accepted") {
  const std::string bytes = fixture("keystore.jks");
  const StoreAccess access{StoreUse::keys, "store-secret", jks_key_password};
  REQUIRE(parse_jks(bytes, access));
  Random random(1);
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    CHECK_FALSE(parse_jks(bytes.substr(0, i), access));
    std::string altered = bytes;
    altered[i] = static_cast<char>(altered[i] ^ random.between(1, 255));
    CHECK_FALSE(parse_jks(altered, access));
  }
}

TEST_CASE("subjects are printed as Java prints them") {
  const auto certificates = parse_pem_certificates(fixture("subjects.pem")).value();
  std::string subjects;
  for (const Certificate& certificate : certificates) subjects += java_subject(*certificate) + '\n';
  CHECK(subjects == fixture("subjects.txt"));
}

// Java 17.0.15 reads these as UTF-8 and so gives different subjects the same garbled name.
TEST_CASE("T61 and BMP strings are decoded in their own encoding") {
  const auto certificates = parse_pem_certificates(fixture("legacy_subjects.pem")).value();
  CHECK(java_subject(*certificates.at(0)) == "CN=Müller,O=a_b");
  CHECK(java_subject(*certificates.at(1)) == "CN=日本");
}

}  // namespace highwater::io::tls
