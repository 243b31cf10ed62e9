#include "common/auth/client/assertion.h"

#include <fmt/core.h>
#include <openssl/ec.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <vector>

#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "common/foundation/json/json.h"
#include "common/io/linux/identity/local_sources.h"
#include "common/io/tls/openssl.h"
#include "common/io/tls/store_formats.h"
#include "common/machines/sasl/oauthbearer.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {
namespace {

constexpr std::string_view finished_key = "sasl.oauthbearer.assertion.file";
constexpr std::string_view signing_key = "sasl.oauthbearer.assertion.private.key.file";
constexpr std::string_view passphrase_key = "sasl.oauthbearer.assertion.private.key.passphrase";
constexpr std::string_view template_key = "sasl.oauthbearer.assertion.template.file";
constexpr std::string_view algorithm_key = "sasl.oauthbearer.assertion.algorithm";
constexpr int es256_number_bytes = 32;

std::string claim_key(std::string_view name) { return fmt::format("sasl.oauthbearer.assertion.claim.{}", name); }

std::unexpected<Failure> key_failure(std::string_view key, std::string_view what) {
  return failure(fmt::format("{}: {}", key, what));
}

Result<void> check_allowed_files(const SaslSettings& settings) {
  constexpr std::string_view allow_list = "org.apache.kafka.sasl.oauthbearer.allowed.files";
  const auto allowed = split_list(settings.system_property(allow_list));
  for (const std::string_view key : {finished_key, signing_key, template_key}) {
    const std::string path = settings.text(key);
    if (!allowed.empty() && !path.empty() && std::ranges::count(allowed, path) == 0)
      return failure(fmt::format("{} is not listed in -D{}", key, allow_list));
  }
  return {};
}

// A version 4 UUID.
std::string random_assertion_id() {
  std::string id;
  for (const char byte : crypto::secure_random(16)) id += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  id[12] = '4';
  id[16] = '8';
  for (const std::size_t position : {8U, 13U, 18U, 23U}) id.insert(position, "-");
  return id;
}

Result<void> add_template(const std::string& path, Json& header, Json& payload) {
  const auto content = io::read_credential_file(path);
  if (!content) return key_failure(template_key, content.error().text);
  const auto parsed = Json::parse(*content);
  if (!parsed) return key_failure(template_key, parsed.error().text);
  const auto is_usable = [](const Json& part) { return part.is_null() || part.is_object(); };
  if (!parsed->is_object() || !is_usable((*parsed)["header"]) || !is_usable((*parsed)["payload"]))
    return key_failure(template_key, path + " must hold a JSON object whose header and payload are objects");
  header = (*parsed)["header"];
  const Json configured = std::exchange(payload, (*parsed)["payload"]);
  for (const Json::Member& claim : configured.members())
    if (!payload.contains(claim.key)) payload.set(claim.key, claim.value);
  return {};
}

Result<io::tls::PrivateKey> load_signing_key(const std::string& path, const std::string& passphrase) {
  const auto pem = io::read_credential_file(path);
  if (!pem) return key_failure(signing_key, pem.error().text);
  auto key = io::tls::parse_pem_key(*pem, passphrase);
  if (key) return std::move(*key);
  io::tls::take_error();
  if (key.error().cause == io::tls::StoreError::Cause::content) return key_failure(signing_key, key.error().text);
  return key_failure(passphrase_key, "the passphrase does not decrypt " + path);
}

// OpenSSL writes the two numbers of an ECDSA signature in DER; a JWT has them with a fixed width (RFC 7518, 3.4).
Result<std::string> es256_signature(const std::vector<unsigned char>& der) {
  const unsigned char* input = der.data();
  const auto numbers = io::tls::owned(d2i_ECDSA_SIG(nullptr, &input, static_cast<long>(der.size())), ECDSA_SIG_free);
  std::array<unsigned char, std::size_t{2} * es256_number_bytes> raw{};
  if (numbers == nullptr || BN_bn2binpad(ECDSA_SIG_get0_r(numbers.get()), raw.data(), es256_number_bytes) < 0 ||
      BN_bn2binpad(ECDSA_SIG_get0_s(numbers.get()), raw.data() + es256_number_bytes, es256_number_bytes) < 0)
    return key_failure(signing_key, io::tls::take_error());
  return std::string(raw.begin(), raw.end());
}

}  // namespace

bool AssertionSource::is_configured(const SaslSettings& settings) {
  return !settings.text(finished_key).empty() || !settings.text(claim_key("iss")).empty();
}

Result<AssertionSource> AssertionSource::read(const SaslSettings& settings) {
  if (const auto allowed = check_allowed_files(settings); !allowed) return std::unexpected(allowed.error());
  AssertionSource source;
  source.file_ = settings.text(finished_key);
  source.key_file_ = settings.text(signing_key);
  if (source.file_.empty() && source.key_file_.empty())
    return failure(fmt::format("an OAuth client assertion needs {} or {}", finished_key, signing_key));
  source.passphrase_ = settings.text(passphrase_key);
  source.template_file_ = settings.text(template_key);
  const std::string algorithm = lower_case(settings.text(algorithm_key, "RS256"));
  if (algorithm != "rs256" && algorithm != "es256") return key_failure(algorithm_key, "it must be RS256 or ES256");
  source.algorithm_ = algorithm == "rs256" ? "RS256" : "ES256";
  for (const char* name : {"aud", "iss", "sub"})
    if (std::string value = settings.text(claim_key(name)); !value.empty())
      source.claims_.emplace(name, std::move(value));
  source.expiry_seconds_ = static_cast<std::int64_t>(settings.number(claim_key("exp.seconds")));
  source.backdating_seconds_ = static_cast<std::int64_t>(settings.number(claim_key("nbf.seconds")));
  source.has_id_ = lower_case(settings.text(claim_key("jti.include"))) == "true";
  if (const auto trial = source.create({}); !trial) return std::unexpected(trial.error());
  return source;
}

Result<std::string> AssertionSource::create(WallTime now) const {
  if (!file_.empty()) return read_finished();
  auto text = unsigned_text(now);
  if (!text) return text;
  auto signature = signature_of(*text);
  if (!signature) return signature;
  return *text + '.' + crypto::encode_base64url(*signature);
}

Result<std::string> AssertionSource::read_finished() const {
  const auto content = io::read_credential_file(file_);
  if (!content) return key_failure(finished_key, content.error().text);
  std::string_view value = *content;
  sasl::consume(value, "\xEF\xBB\xBF");  // a byte order mark
  value = trimmed(value);
  if (!sasl::is_bearer_token(value) || std::ranges::count(value, '.') != 2)
    return key_failure(finished_key, file_ + " does not hold a JWT");
  return std::string(value);
}

// The template overrides the configured claims, and the algorithm and the times override the template.
Result<std::string> AssertionSource::unsigned_text(WallTime now) const {
  Json header;
  Json payload;
  for (const auto& [name, value] : claims_) payload.set(name, value);
  if (!template_file_.empty()) {
    if (const auto added = add_template(template_file_, header, payload); !added) return std::unexpected(added.error());
  }
  header.set("alg", algorithm_);
  header.set("typ", "JWT");
  const std::int64_t seconds = now.ms / 1000;
  payload.set("iat", seconds);
  payload.set("exp", seconds + expiry_seconds_);
  payload.set("nbf", seconds - backdating_seconds_);
  if (has_id_) payload.set("jti", random_assertion_id());
  return crypto::encode_base64url(header.dump()) + '.' + crypto::encode_base64url(payload.dump());
}

Result<std::string> AssertionSource::signature_of(const std::string& text) const {
  const auto key = load_signing_key(key_file_, passphrase_);
  if (!key) return std::unexpected(key.error());
  const bool is_rsa = algorithm_ == "RS256";
  const bool fits = is_rsa ? EVP_PKEY_is_a(key->get(), "RSA") == 1
                           : EVP_PKEY_is_a(key->get(), "EC") == 1 && EVP_PKEY_get_bits(key->get()) == 256;
  if (!fits)
    return key_failure(algorithm_key,
                       fmt::format("{} needs {} key in {}", algorithm_, is_rsa ? "an RSA" : "a P-256", key_file_));
  const auto context = io::tls::owned(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  auto size = static_cast<std::size_t>(EVP_PKEY_get_size(key->get()));
  std::vector<unsigned char> signature(size);
  const auto* bytes = reinterpret_cast<const unsigned char*>(text.data());
  if (context == nullptr || EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, key->get()) != 1 ||
      EVP_DigestSign(context.get(), signature.data(), &size, bytes, text.size()) != 1)
    return key_failure(signing_key, io::tls::take_error());
  signature.resize(size);
  if (is_rsa) return std::string(signature.begin(), signature.end());
  return es256_signature(signature);
}

}  // namespace highwater::auth
