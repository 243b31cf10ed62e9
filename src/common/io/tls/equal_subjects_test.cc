#include <doctest/doctest.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "common/foundation/base/bytes.h"
#include "common/io/tls/context.h"
#include "common/io/tls/openssl.h"
#include "common/io/tls/session.h"
#include "common/io/tls/settings.h"

namespace highwater::io::tls {
namespace {

struct Request {
  std::map<int, const char*> extensions;  // none: version 1
  int days = 1;
  const EVP_MD* digest = EVP_sha256();
  std::string name = "localhost";
};

// A certificate without key identifiers, as `openssl x509 -req` writes them.
struct Signed {
  PrivateKey key{EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256")};
  Certificate certificate{X509_new()};

  explicit Signed(const Request& request, const Signed* issuer = nullptr) {
    if (issuer == nullptr) issuer = this;
    X509* own = certificate.get();
    X509_set_version(own, request.extensions.empty() ? X509_VERSION_1 : X509_VERSION_3);
    X509_time_adj_ex(X509_getm_notBefore(own), -2, 0, nullptr);
    X509_time_adj_ex(X509_getm_notAfter(own), request.days, 0, nullptr);
    X509_NAME_add_entry_by_NID(X509_get_subject_name(own), NID_commonName, MBSTRING_UTF8, as_bytes(request.name).data(),
                               static_cast<int>(request.name.size()), -1, 0);
    X509_set_issuer_name(own, X509_get_subject_name(issuer->certificate.get()));
    X509_set_pubkey(own, key.get());
    for (const auto& [nid, value] : request.extensions)
      REQUIRE(X509_add_ext(own, owned(X509V3_EXT_conf_nid(nullptr, nullptr, nid, value), X509_EXTENSION_free).get(),
                           -1) == 1);
    REQUIRE(X509_sign(own, issuer->key.get(), request.digest) > 0);
  }

  std::string pem() const {
    const Bio text = memory_writer();
    PEM_write_bio_X509(text.get(), certificate.get());
    return written_text(text);
  }
  std::string key_pem() const {
    const Bio text = memory_writer();
    PEM_write_bio_PrivateKey(text.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr);
    return written_text(text);
  }
};

Request authority() { return {{{NID_basic_constraints, "critical,CA:TRUE"}}}; }

Request authority_with(int nid, const char* value) {
  Request request = authority();
  request.extensions[nid] = value;
  return request;
}

// Both ends present `peer`, followed by `issuers`. Returns the first error of either.
std::string handshake_error(const Signed& peer, const std::string& trusted, const std::string& issuers = "",
                            const std::string& host = "localhost") {
  const Properties config = {{"ssl.keystore.key", peer.key_pem()},
                             {"ssl.keystore.certificate.chain", peer.pem() + issuers},
                             {"ssl.truststore.certificates", trusted},
                             {"ssl.client.auth", "required"}};
  const auto client = Context::load(Role::client, Settings(config));
  const auto server = Context::load(Role::server, Settings(config));
  if (!client) return client.error().text;
  Session connecting(**client, host);
  Session accepting(*server.value(), std::nullopt);
  for (Session *active = &connecting, *other = &accepting;; std::swap(active, other)) {
    active->advance_handshake();
    if (active->state() == Session::State::failed) return active->error();
    if (accepting.state() == Session::State::established) return "";
    REQUIRE_FALSE(active->output().empty());
    other->feed(active->output());
    active->consume_output(active->output().size());
  }
}

std::string error_under(const Request& issuer, const Request& peer = {}) {
  const Signed ca(issuer);
  return handshake_error(Signed(peer, &ca), ca.pem());
}

}  // namespace

TEST_CASE("a certificate with the subject of the CA that signed it is accepted") {
  const Signed ca(authority());
  const Signed peer({}, &ca);
  CHECK(handshake_error(peer, ca.pem()) == "");
  CHECK(handshake_error(peer, ca.pem(), ca.pem()) == "");
  CHECK(handshake_error(peer, Signed(authority()).pem() + ca.pem()) == "");
  CHECK(error_under({}) == "");

  const Signed intermediate(authority(), &ca);
  CHECK(handshake_error(Signed({}, &intermediate), ca.pem(), intermediate.pem()) == "");
  CHECK(handshake_error(Signed({.name = "node"}, &intermediate), ca.pem(), intermediate.pem(), "node") == "");
}

TEST_CASE("the subject of a CA without its signature is not trusted") {
  const Signed ca(authority());
  const Signed other(authority());
  CHECK(handshake_error(Signed(Request{}), ca.pem()).contains("self-signed"));
  CHECK(handshake_error(Signed({}, &other), ca.pem()).contains("self-signed"));
  CHECK(handshake_error(Signed({.name = "node"}, &other), ca.pem(), other.pem(), "node").contains("signature failure"));
  CHECK(handshake_error(Signed({}, &other), ca.pem(), other.pem() + ca.pem()).contains("self-signed"));
}

TEST_CASE("equal subjects exempt a chain from no check") {
  const Signed ca(authority());
  const Signed peer({}, &ca);
  CHECK(handshake_error(peer, ca.pem(), "", "other").contains("not valid for the host other"));
  CHECK(handshake_error(Signed({}, &peer), ca.pem(), peer.pem()).contains("invalid CA"));
  CHECK(error_under(authority(), {.days = -1}).contains("expired"));
  CHECK(error_under({authority().extensions, -1}).contains("expired"));
  CHECK(error_under(authority(), {.digest = EVP_sha1()}).contains("too weak"));
  CHECK(error_under(authority(), {{{NID_ext_key_usage, "clientAuth"}}}).contains("purpose"));
  CHECK(error_under(authority(), {{{NID_ext_key_usage, "serverAuth"}}}).contains("purpose"));
  CHECK(error_under(authority_with(NID_basic_constraints, "CA:FALSE")).contains("invalid CA"));
  CHECK(error_under(authority_with(NID_key_usage, "digitalSignature")).contains("invalid CA"));
  CHECK(error_under(authority_with(NID_name_constraints, "excluded;DNS:localhost"),
                    {{{NID_subject_alt_name, "DNS:localhost"}}})
            .contains("excluded"));
}

}  // namespace highwater::io::tls
