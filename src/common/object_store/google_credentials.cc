// Google's AIP-4110 (the search), 4112 (service accounts), 4113 (users), 4115 (metadata) and 4117 (federation).
#include "common/object_store/google_credentials.h"

#include <absl/strings/ascii.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/json/json.h"
#include "common/object_store/renewing_cache.h"

namespace highwater::object_store {
namespace {

constexpr const char* storage_scope = "https://www.googleapis.com/auth/devstorage.read_write";

std::string text_or(const Json& json, std::string_view key, const char* otherwise) {
  return json[key].text().empty() ? otherwise : json[key].text();
}

std::string token_url(const Json& json) { return text_or(json, "token_uri", "https://oauth2.googleapis.com/token"); }

StoreResult<std::string> sign_rs256(const std::string& pem, std::string_view text) {
  const std::unique_ptr<BIO, int (*)(BIO*)> input(BIO_new_mem_buf(pem.c_str(), -1), BIO_free);
  std::string no_password;  // without one, OpenSSL would ask at the terminal
  const std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)> key(
      PEM_read_bio_PrivateKey(input.get(), nullptr, nullptr, no_password.data()), EVP_PKEY_free);
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> digest(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  const bool is_rsa = key != nullptr && EVP_PKEY_is_a(key.get(), "RSA") == 1;
  std::size_t size = is_rsa ? static_cast<std::size_t>(EVP_PKEY_get_size(key.get())) : 0;
  std::string signature(size, '\0');
  if (is_rsa && digest != nullptr && EVP_DigestSignInit(digest.get(), nullptr, EVP_sha256(), nullptr, key.get()) == 1 &&
      EVP_DigestSign(digest.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                     reinterpret_cast<const unsigned char*>(text.data()), text.size()) == 1)
    return signature.substr(0, size);
  ERR_clear_error();
  return bad_credentials("private_key in the Google credentials is not an RSA key in PEM");
}

StoreResult<Json> load(const GoogleCredentialOptions& options) {
  HW_ASSIGN(const std::string text, options.file.empty() ? options.json : read_token_file(options.file));
  auto json = Json::parse(text);
  if (!json) return bad_credentials("the Google credentials are not JSON: " + json.error().text);
  const std::string& type = (*json)["type"].text();
  if (type == "service_account") {
    HW_TRY(sign_rs256((*json)["private_key"].text(), ""));
  } else if (type == "external_account") {
    if (!options.allows_external_account)
      return bad_credentials(
          "credentials of the type external_account are accepted only from GOOGLE_APPLICATION_CREDENTIALS");
    const Json& source = (*json)["credential_source"];
    if (source.contains("environment_id") || (!source.contains("file") && !source.contains("url")))
      return bad_credentials(
          "credential_source in the Google credentials must name a 'file' or a 'url' that provides a token");
  } else if (type != "authorized_user" && (!type.empty() || (*json)["access_token"].text().empty())) {
    return bad_credentials(
        "the Google credentials must have the type service_account, authorized_user or external_account, or only an "
        "access_token");
  }
  return std::move(*json);
}

StoreResult<Token> of_service_account(const Json& json, const CredentialContext& context) {
  const std::int64_t seconds = context.now_ms() / 1000;
  Json header = Json::object({{"alg", "RS256"}, {"typ", "JWT"}});
  if (json.contains("private_key_id")) header.add("kid", json["private_key_id"]);
  // Other universes take the signed claims themselves as the token (AIP-4111).
  const bool is_self_signed = text_or(json, "universe_domain", "googleapis.com") != "googleapis.com";
  Json claims = Json::object(
      {{"iss", json["client_email"]}, {"scope", storage_scope}, {"iat", seconds}, {"exp", seconds + 3600}});
  if (is_self_signed) {
    claims.add("sub", json["client_email"]);
  } else {
    claims.add("aud", "https://oauth2.googleapis.com/token");
  }
  const std::string text = crypto::encode_base64url(header.dump()) + "." + crypto::encode_base64url(claims.dump());
  HW_ASSIGN(const std::string signature, sign_rs256(json["private_key"].text(), text));
  const std::string assertion = text + "." + crypto::encode_base64url(signature);
  if (is_self_signed) return Token{assertion, (seconds + 3600) * 1000};
  return request_token(context, token_url(json),
                       {{"grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer"}, {"assertion", assertion}},
                       assertion);
}

StoreResult<std::string> read_source(const Json& source, const CredentialContext& context) {
  if (source.contains("file")) return read_token_file(source["file"].text());
  http::ClientRequest request{.url = source["url"].text()};
  for (const Json::Member& header : source["headers"].members())
    request.headers.push_back({header.key, header.value.text()});
  const auto response = (request.url.starts_with("https:") ? context.send : context.send_locally)(request);
  if (!response) return std::unexpected(error_of(response.error()));
  if (!response->ok()) {
    Error error = error_of("credential_source of the credentials", *response, "", "");
    error.cause = Error::Cause::bad_credentials;
    return std::unexpected(std::move(error));
  }
  return std::string(absl::StripAsciiWhitespace(response->body));
}

StoreResult<Token> of_external_account(const Json& json, const CredentialContext& context) {
  const Json& source = json["credential_source"];
  HW_ASSIGN(std::string subject, read_source(source, context));
  if (const Json& format = source["format"]; format["type"].text() == "json")
    subject = Json::parse(subject).value_or(Json())[format["subject_token_field_name"].text()].text();
  if (subject.empty()) return bad_credentials("credential_source in the Google credentials gave no token");
  HW_ASSIGN(Token federated, request_token(context, text_or(json, "token_url", "https://sts.googleapis.com/v1/token"),
                                           {{"grant_type", "urn:ietf:params:oauth:grant-type:token-exchange"},
                                            {"audience", json["audience"].text()},
                                            {"scope", "https://www.googleapis.com/auth/cloud-platform"},
                                            {"requested_token_type", "urn:ietf:params:oauth:token-type:access_token"},
                                            {"subject_token_type", json["subject_token_type"].text()},
                                            {"subject_token", subject}},
                                           subject));
  const std::string& url = json["service_account_impersonation_url"].text();
  if (url.empty()) return federated;
  HW_TRY(check_private(url, "service_account_impersonation_url in the credentials", Error::Cause::bad_credentials));
  const std::string body = Json::object({{"scope", Json::array({storage_scope})}}).dump();
  const auto response =
      context.send({.method = "POST",
                    .url = url,
                    .headers = {{"Content-Type", "application/json"}, {"Authorization", "Bearer " + federated.text}},
                    .body = body});
  return token_in(response, "the impersonation of the service account", federated.text, context.now_ms());
}

StoreResult<Token> of_metadata_server(const CredentialContext& context) {
  if (http::equals_ignoring_case(context.variable("NO_GCE_CHECK"), "true"))
    return no_credentials(
        "no credentials for Google in the configuration, GOOGLE_APPLICATION_CREDENTIALS or gcloud's file");
  std::string host = context.variable("GCE_METADATA_HOST");
  if (host.empty()) host = context.variable("GCE_METADATA_ROOT");
  const std::int64_t now_ms = context.now_ms();
  const auto response = context.send_locally({.url = "http://" + (host.empty() ? "metadata.google.internal" : host) +
                                                     "/computeMetadata/v1/instance/service-accounts/default/token",
                                              .headers = {{"Metadata-Flavor", "Google"}}});
  return token_in(response, "the metadata server", "", now_ms);
}

// Empty if there is none.
std::string default_file(const CredentialContext& context) {
  if (std::string named = context.variable("GOOGLE_APPLICATION_CREDENTIALS"); !named.empty()) return named;
  std::string folder = context.variable("CLOUDSDK_CONFIG");
  if (folder.empty()) folder = context.variable("HOME") + "/.config/gcloud";
  const std::string path = folder + "/application_default_credentials.json";
  std::error_code ignored;
  return std::filesystem::is_regular_file(path, ignored) ? path : "";
}

}  // namespace

StoreResult<> check_google_credentials(const GoogleCredentialOptions& options) {
  if (!options.json.empty() || !options.file.empty()) HW_TRY(load(options));
  return {};
}

StoreResult<Token> find_google_token(const GoogleCredentialOptions& options, const CredentialContext& context) {
  if (options.json.empty() && options.file.empty()) {
    const std::string file = default_file(context);
    return file.empty() ? of_metadata_server(context) : find_google_token({.file = file}, context);
  }
  HW_ASSIGN(const Json json, load(options));
  const std::string& type = json["type"].text();
  if (type == "service_account") return of_service_account(json, context);
  if (type == "external_account") return of_external_account(json, context);
  // So near its expiry, the cache reads the file as often as it can.
  if (type.empty()) return Token{json["access_token"].text(), context.now_ms() + renewal_period_ms, true};
  return request_token(context, token_url(json),
                       {{"grant_type", "refresh_token"},
                        {"client_id", json["client_id"].text()},
                        {"client_secret", json["client_secret"].text()},
                        {"refresh_token", json["refresh_token"].text()}},
                       json["refresh_token"].text());
}

}  // namespace highwater::object_store
