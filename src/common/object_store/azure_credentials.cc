#include "common/object_store/azure_credentials.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"

namespace highwater::object_store {
namespace {

constexpr const char* storage_resource = "https://storage.azure.com/";

StoreResult<Token> of_application(const CredentialContext& context, Parameters form, const std::string& secret) {
  const std::string tenant = context.variable("AZURE_TENANT_ID"), client = context.variable("AZURE_CLIENT_ID");
  if (tenant.empty() || client.empty())
    return bad_credentials("Azure credentials from environment variables need AZURE_TENANT_ID and AZURE_CLIENT_ID");
  std::string authority = without_final_slashes(context.variable("AZURE_AUTHORITY_HOST"));
  if (authority.empty()) authority = "login.microsoftonline.com";
  if (!authority.contains("://")) authority.insert(0, "https://");
  form.insert({{"grant_type", "client_credentials"},
               {"client_id", client},
               {"scope", std::string(storage_resource) + ".default"}});
  return request_token(context, fmt::format("{}/{}/oauth2/v2.0/token", authority, http::escape(tenant)), form, secret);
}

// Azure Machine Learning's, or without a secret Cloud Shell's.
StoreResult<Token> of_msi_endpoint(const CredentialContext& context, const std::string& url) {
  const std::string secret = context.variable("MSI_SECRET");
  Parameters query = {{"resource", storage_resource}};
  const std::string form = encode_parameters(query);
  http::ClientRequest request{
      "POST", url, {{"Metadata", "true"}, {"Content-Type", "application/x-www-form-urlencoded"}}, form};
  if (!secret.empty()) {
    query["api-version"] = "2017-09-01";
    if (const std::string client = context.variable("AZURE_CLIENT_ID"); !client.empty()) query["clientid"] = client;
    request = {"GET", url + "?" + encode_parameters(query), {{"secret", secret}}};
  }
  const std::int64_t now_ms = context.now_ms();
  return token_in(context.send_locally(std::move(request)), "the managed identity's service", secret, now_ms);
}

StoreResult<Token> of_managed_identity(const CredentialContext& context) {
  Parameters query = {{"resource", storage_resource}, {"api-version", "2018-02-01"}};
  if (const std::string client = context.variable("AZURE_CLIENT_ID"); !client.empty()) query["client_id"] = client;
  const std::string secret = context.variable("IDENTITY_HEADER");
  http::ClientRequest request{.url = context.variable("IDENTITY_ENDPOINT")};
  if (request.url.empty()) {
    if (const std::string url = context.variable("MSI_ENDPOINT"); !url.empty()) return of_msi_endpoint(context, url);
    const std::string host = without_final_slashes(context.variable("AZURE_POD_IDENTITY_AUTHORITY_HOST"));
    request.url = (host.empty() ? "http://169.254.169.254" : host) + "/metadata/identity/oauth2/token";
    request.headers.push_back({"Metadata", "true"});
  } else if (secret.empty()) {
    return no_credentials(
        "no credentials: IDENTITY_ENDPOINT without IDENTITY_HEADER, as with Azure Arc, is not supported");
  } else {
    query["api-version"] = "2019-08-01";
    request.headers.push_back({"X-IDENTITY-HEADER", secret});
  }
  request.url += "?" + encode_parameters(query);
  const std::int64_t now_ms = context.now_ms();
  const auto response = context.send_locally(std::move(request));
  StoreResult<Token> token = token_in(response, "the managed identity's service", secret, now_ms);
  // The service returns these while it is being updated.
  if (response && (response->status == 404 || response->status == 410)) token.error().kind = Error::Kind::transient;
  return token;
}

}  // namespace

StoreResult<AzureAccount> parse_connection_string(std::string_view text) {
  Parameters fields = {{"defaultendpointsprotocol", "https"}, {"endpointsuffix", "core.windows.net"}};
  for (const std::string_view field : http::split_list(text, ';')) {
    const std::size_t equals = field.find('=');
    if (equals == std::string_view::npos) return failed("a connection string must have the form NAME=VALUE;NAME=VALUE");
    fields[http::to_lower(field.substr(0, equals))] = field.substr(equals + 1);
  }
  // The emulator's published account.
  if (http::equals_ignoring_case(fields["usedevelopmentstorage"], "true")) {
    return AzureAccount{
        .name = "devstoreaccount1",
        .key = "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw==",
        .url = "http://127.0.0.1:10000/devstoreaccount1"};
  }
  AzureAccount account{fields["accountname"], fields["accountkey"], fields["sharedaccesssignature"],
                       fields["blobendpoint"]};
  if ((account.name.empty() && account.url.empty()) || (account.key.empty() && account.sas.empty()))
    return failed("a connection string needs AccountName or BlobEndpoint, and AccountKey or SharedAccessSignature");
  if (account.url.empty()) {
    account.url =
        fmt::format("{}://{}.blob.{}", fields["defaultendpointsprotocol"], account.name, fields["endpointsuffix"]);
  }
  return account;
}

StoreResult<AzureAccount> checked_account(AzureAccount account) {
  if (account.name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789") != std::string::npos)
    return failed("the name of an Azure account may contain only lower-case letters and digits", bad_account);
  if (account.name.empty() && (account.url.empty() || !account.key.empty()))
    return failed("the name of the Azure account is missing", bad_account);
  if (!account.key.empty() && !crypto::decode_base64(account.key))
    return failed("the key of the Azure account is not Base64");
  const auto url = http::Url::parse(account.url.empty() ? fmt::format("https://{}.blob.core.windows.net", account.name)
                                                        : account.url);
  if (!url) return failed("the Azure endpoint URL: " + url.error().text, bad_address);
  const std::size_t query = std::min(url->target.find('?'), url->target.size());
  account.url = url->origin() + without_final_slashes(url->target.substr(0, query));
  if (account.sas.empty()) account.sas = url->target.substr(query);
  if (account.sas.starts_with('?')) account.sas.erase(0, 1);
  const auto is_forbidden = [](unsigned char c) { return c <= ' ' || c >= 0x7f || c == '#' || c == '\\'; };
  if (!account.sas.empty() && (!account.sas.contains("sig=") || std::ranges::any_of(account.sas, is_forbidden)))
    return failed("a SAS token must be a URL query string with the parameter sig");
  if (account.key.empty() && account.sas.empty()) HW_TRY(check_private(account.url, "the Azure endpoint URL"));
  return account;
}

std::string shared_key_authorization(const AzureAccount& account, const Request& request, std::string_view path) {
  Parameters headers = request.headers;
  if (!request.body.empty()) headers["content-length"] = std::to_string(request.body.size());
  std::string text = request.method + "\n";
  for (const char* name : {"content-encoding", "content-language", "content-length", "content-md5", "content-type",
                           "date", "if-modified-since", "if-match", "if-none-match", "if-unmodified-since", "range"})
    text += headers[name] + "\n";
  for (const auto& [name, value] : headers)
    if (name.starts_with("x-ms-")) text += fmt::format("{}:{}\n", name, value);
  text += fmt::format("/{}{}", account.name, path);
  for (const auto& [name, value] : request.query) text += fmt::format("\n{}:{}", name, value);
  const std::string key = crypto::decode_base64(account.key).value_or("");
  return fmt::format("SharedKey {}:{}", account.name,
                     crypto::encode_base64(crypto::hmac_of(crypto::Hash::sha_256, key, text)));
}

// A configured source that fails ends the search: the next one would be another identity.
StoreResult<Token> find_azure_token(const CredentialContext& context) {
  if (const std::string secret = context.variable("AZURE_CLIENT_SECRET"); !secret.empty())
    return of_application(context, {{"client_secret", secret}}, secret);
  for (const char* name : {"AZURE_CLIENT_CERTIFICATE_PATH", "AZURE_USERNAME"})
    if (!context.variable(name).empty())
      return no_credentials(fmt::format("no credentials: {} is not supported", name));
  const std::string file = context.variable("AZURE_FEDERATED_TOKEN_FILE");
  if (file.empty()) return of_managed_identity(context);
  HW_ASSIGN(const std::string assertion, read_token_file(file));
  return of_application(context,
                        {{"client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"},
                         {"client_assertion", assertion}},
                        assertion);
}

}  // namespace highwater::object_store
