#include "common/io/tls/context.h"

#include <fmt/core.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <set>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/system_files.h"
#include "common/io/tls/client_keys.h"
#include "common/io/tls/stores.h"

namespace highwater::io::tls {
namespace {

void trust_system_certificates(SSL_CTX* context) {
  SSL_CTX_set_default_verify_paths(context);
  if (sk_X509_OBJECT_num(X509_STORE_get0_objects(SSL_CTX_get_cert_store(context))) > 0) return;
  if (const std::string file = system_ca_file(); !file.empty()) SSL_CTX_load_verify_file(context, file.c_str());
}

constexpr const char* default_tls13_suites =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
constexpr const char* default_tls12_suites = "ECDHE+AESGCM+AES128:ECDHE+AESGCM:ECDHE+CHACHA20:DHE+AESGCM:ECDHE+AES";
constexpr std::string_view default_engine_factory = "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory";
constexpr std::uint64_t no_version = SSL_OP_NO_TLSv1_2 | SSL_OP_NO_TLSv1_3;
// More names could exceed the 32 KiB that Java accepts in a handshake message.
constexpr std::size_t announced_authorities_max = 100;

}  // namespace

Context::Context(Role role)
    : role_(role), native_(SSL_CTX_new(role == Role::server ? TLS_server_method() : TLS_client_method())) {
  if (native_ == nullptr) return;
  SSL_CTX_set_options(native(), SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_NO_TICKET);
  SSL_CTX_set_mode(native(), SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_dh_auto(native(), 1);
  // Sessions are never resumed, so every connection is verified. One useless TLS 1.3 ticket is still sent: it carries
  // the TCP acknowledgement that a client with Nagle's algorithm would wait 40 ms for.
  SSL_CTX_set_session_cache_mode(native(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(native(), 1);
  const ByteView id = as_bytes("highwater");
  SSL_CTX_set_session_id_context(native(), id.data(), static_cast<unsigned>(id.size()));
}

Result<void> Context::set_versions(const Settings& settings) {
  constexpr std::string_view key = "ssl.enabled.protocols";
  const std::vector<std::string> enabled = settings.list(key);
  std::uint64_t disabled = enabled.empty() ? 0 : no_version;
  for (const std::string& name : enabled) {
    if (name == "TLSv1.2" || name == "TLSv1.3") {
      disabled &= ~(name == "TLSv1.2" ? SSL_OP_NO_TLSv1_2 : SSL_OP_NO_TLSv1_3);
    } else if (name == "TLSv1" || name == "TLSv1.1" || name.starts_with("SSLv")) {
      warnings_.push_back(fmt::format("{}: {} is obsolete and stays disabled", settings.name(key), name));
    } else {
      return failure(fmt::format("{}: unknown protocol {}; use TLSv1.2 or TLSv1.3", settings.name(key), name));
    }
  }
  const std::string newest = settings.lower_case("ssl.protocol", "tls");
  if (!newest.starts_with("tls") && !newest.starts_with("ssl"))
    return failure(fmt::format("{} must be TLSv1.2 or TLSv1.3", settings.name("ssl.protocol")));
  if (role_ == Role::client && newest == "tlsv1.2" && disabled == 0) disabled = SSL_OP_NO_TLSv1_3;
  if (disabled == no_version) return failure(fmt::format("{} must include TLSv1.2 or TLSv1.3", settings.name(key)));
  SSL_CTX_set_min_proto_version(native(), TLS1_2_VERSION);
  SSL_CTX_set_options(native(), disabled);
  return {};
}

Result<void> Context::set_ciphers(const Settings& settings) {
  constexpr std::string_view key = "ssl.cipher.suites";
  const std::vector<std::string> suites = settings.list(key);
  std::string tls12 = suites.empty() ? default_tls12_suites : "";
  std::string tls13 = suites.empty() ? default_tls13_suites : "";
  for (const std::string& suite : suites) {
    if (suite.ends_with("_SCSV")) continue;  // a signal, not a cipher
    const std::string_view name = OPENSSL_cipher_name(suite.c_str());
    if (name == "(NONE)" || suite.contains("_NULL_") || suite.contains("_anon_")) {
      warnings_.push_back(fmt::format("{}: {} is unknown or insecure and stays disabled", settings.name(key), suite));
      continue;
    }
    std::string& list = suite.contains("_WITH_") ? tls12 : tls13;
    list.append(list.empty() ? "" : ":").append(name);
  }
  if (tls13.empty() || SSL_CTX_set_ciphersuites(native(), tls13.c_str()) != 1)
    SSL_CTX_set_options(native(), SSL_OP_NO_TLSv1_3);
  if (tls12.empty() || SSL_CTX_set_cipher_list(native(), tls12.c_str()) != 1)
    SSL_CTX_set_options(native(), SSL_OP_NO_TLSv1_2);
  ERR_clear_error();
  if ((SSL_CTX_get_options(native()) & no_version) != no_version) return {};
  return failure(
      fmt::format("{} has no usable suite for the enabled TLS versions; use names like TLS_AES_128_GCM_SHA256",
                  settings.name(key)));
}

Result<void> Context::set_keys(const Settings& settings, const std::vector<KeyEntry>& keys) {
  if (role_ == Role::server && keys.empty())
    return failure(
        "TLS needs a certificate: set ssl.keystore.location, or ssl.keystore.key and ssl.keystore.certificate.chain");
  const std::string source =
      settings.name(settings.text("ssl.keystore.key").empty() ? "ssl.keystore.location" : "ssl.keystore.key");
  std::set<int> types;
  for (const KeyEntry& entry : keys) {
    CertificateInfo info = certificate_info(*entry.chain.front());
    if (!types.insert(EVP_PKEY_get_base_id(entry.key.get())).second) {
      if (role_ == Role::server)
        warnings_.push_back(
            fmt::format("{}: only the first key of each type is used; the key of {} is ignored", source, info.subject));
      continue;
    }
    const auto issuers = owned(sk_X509_new_null(), [](auto* stack) { sk_X509_free(stack); });
    for (std::size_t i = 1; i < entry.chain.size(); ++i) sk_X509_push(issuers.get(), entry.chain[i].get());
    if (SSL_CTX_use_cert_and_key(native(), entry.chain.front().get(), entry.key.get(), issuers.get(), 1) != 1)
      return failure(fmt::format("{}: cannot use the certificate of {}: {}", source, info.subject, take_error()));
    certificates_.push_back(std::move(info));
  }
  if (role_ == Role::client && keys.size() > 1 && !choose_keys_by_issuer(native(), keys))
    return failure(fmt::format("{}: cannot use its keys: {}", source, take_error()));
  return {};
}

Result<void> Context::set_verification(const Settings& settings, const std::vector<Certificate>& trusted) {
  int mode = SSL_VERIFY_PEER;
  if (role_ == Role::server) {
    const std::string client_auth = settings.lower_case("ssl.client.auth", "none");
    if (client_auth == "none") return {};
    if (client_auth != "requested") mode |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  } else {
    constexpr std::string_view key = "ssl.endpoint.identification.algorithm";
    const std::string algorithm = settings.lower_case(key, "https");
    checks_host_name_ = !algorithm.empty();
    if (checks_host_name_ && algorithm != "https" && algorithm != "ldaps")
      return failure(fmt::format("{} must be https, or empty to skip the host name check", settings.name(key)));
  }
  SSL_CTX_set_verify(native(), mode, nullptr);
  if (trusted.empty()) trust_system_certificates(native());
  if (trusted.empty() && role_ == Role::server)
    warnings_.emplace_back(
        "ssl.client.auth is set without a trust store: any public authority can issue client certificates");
  // As in Java, every certificate of the trust store is an anchor, self-signed or not.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(native()), X509_V_FLAG_PARTIAL_CHAIN);
  for (const Certificate& certificate : trusted) {
    X509_STORE_add_cert(SSL_CTX_get_cert_store(native()), certificate.get());
    if (role_ == Role::server && trusted.size() <= announced_authorities_max)
      SSL_CTX_add_client_CA(native(), certificate.get());
  }
  return {};
}

Result<ContextHandle> Context::create(Role role, const Settings& settings, const Store& store) {
  constexpr std::string_view factory_key = "ssl.engine.factory.class";
  if (const std::string factory = settings.text(factory_key); !factory.empty() && factory != default_engine_factory)
    return failure(
        fmt::format("{}={}: Java classes cannot be loaded; remove the key", settings.name(factory_key), factory));
  Context context(role);
  if (context.native() == nullptr) return failure("cannot initialize OpenSSL: " + take_error());
  Result<void> done = context.set_versions(settings);
  if (done) done = context.set_ciphers(settings);
  if (done) done = context.set_keys(settings, store.keys);
  if (done) done = context.set_verification(settings, store.trusted);
  if (!done) return std::unexpected(done.error());
  return std::make_shared<const Context>(std::move(context));
}

Result<ContextHandle> Context::load(Role role, const Settings& settings) {
  const auto store = load_stores(settings);
  if (!store) return std::unexpected(store.error());
  return create(role, settings, *store);
}

}  // namespace highwater::io::tls
