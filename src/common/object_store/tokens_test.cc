// Google's and Azure's credentials. tests/broker/interop/tiered/stores_test.py has servers that check signatures.
#include <doctest/doctest.h>
#include <fmt/core.h>

#include "common/object_store/azure_credentials.h"
#include "common/object_store/gcs.h"
#include "common/object_store/google_credentials.h"
#include "common/object_store/test_host.h"

namespace highwater::object_store {
namespace {

http::Response token_named(std::string_view name) {
  return {.body = fmt::format(R"({{"access_token":"{}","expires_in":3600}})", name)};
}

std::string text_of(const StoreResult<Token>& token) { return token ? token->text : token.error().text; }

struct Google : TestHost {
  Google() {
    variables["GCE_METADATA_HOST"] = "127.0.0.1:2";
    responses["http://127.0.0.1:2/computeMetadata/v1/instance/service-accounts/default/token"] =
        token_named("instance");
    responses["http://127.0.0.1:1/token"] = token_named("exchanged");
  }
  static std::string external(std::string_view source, std::string_view more = "") {
    return fmt::format(R"({{"type":"external_account","audience":"//pool","subject_token_type":"jwt",
                            "token_url":"http://127.0.0.1:1/token","credential_source":{}{}}})",
                       source, more);
  }
  std::string found() { return text_of(find_google_token(options, context())); }

  GoogleCredentialOptions options;
};

TEST_CASE_FIXTURE(Google, "each source of Google's credentials hides the later ones") {
  now = 5;
  CHECK(find_google_token(options, context()).value().expires_ms == 3'600'005);
  CHECK((found() == "instance" && sent.back().ends_with("Metadata-Flavor: Google")));
  variables["NO_GCE_CHECK"] = "True";
  CHECK(found().starts_with("no credentials"));
  variables["CLOUDSDK_CONFIG"] = home;
  save("application_default_credentials.json", R"({"type":"authorized_user","client_id":"i","client_secret":"s",
                                                   "refresh_token":"r","token_uri":"http://127.0.0.1:1/token"})");
  CHECK(found() == "exchanged");
  CHECK(sent.back().contains("client_id=i&client_secret=s&grant_type=refresh_token&refresh_token=r "));
  variables["GOOGLE_APPLICATION_CREDENTIALS"] = home + "/missing";
  CHECK(found().contains("/missing"));
  variables["GOOGLE_APPLICATION_CREDENTIALS"] = save("named", R"({"access_token":"named"})");
  CHECK(found() == "named");
  options.json = R"({"access_token":"given"})";
  CHECK(found() == "given");
}

TEST_CASE_FIXTURE(Google, "a federated identity exchanges its token, and may impersonate a service account") {
  options.json = external(fmt::format(R"({{"file":"{}"}})", save("token", "a+b\n")));
  CHECK(found() == "exchanged");
  CHECK((sent.back().contains("audience=%2F%2Fpool&") && sent.back().contains("&subject_token=a%2Bb&")));

  responses["http://127.0.0.1:3/subject"] = {.body = R"({"value":"from-url"})"};
  responses["http://127.0.0.1:1/as"] = {.body = R"({"accessToken":"account","expireTime":"1970-01-01T00:10:00Z"})"};
  options.json = external(R"({"url":"http://127.0.0.1:3/subject","headers":{"Metadata":"True"},
                              "format":{"type":"json","subject_token_field_name":"value"}})",
                          R"(,"service_account_impersonation_url":"http://127.0.0.1:1/as")");
  sent.clear();
  const Token token = find_google_token(options, context()).value();
  CHECK((token.text == "account" && token.expires_ms == 600'000));
  CHECK((sent.at(0).ends_with("Metadata: True") && sent.at(1).contains("subject_token=from-url")));
  CHECK(sent.at(2).ends_with("Authorization: Bearer exchanged"));

  options.allows_external_account = false;
  sent.clear();
  CHECK((found().contains("only from GOOGLE_APPLICATION_CREDENTIALS") && sent.empty()));
}

TEST_CASE_FIXTURE(Google, "unusable credentials are refused without being shown") {
  for (const std::string& json : {std::string("hunter2"), std::string(R"({"type":"hunter2"})"), std::string("{}"),
                                  std::string(R"({"type":"service_account","private_key":"hunter2"})"),
                                  external(R"({"executable":{"command":"hunter2"}})"),
                                  external(R"({"environment_id":"aws1","url":"hunter2"})")}) {
    const auto checked = check_google_credentials({.json = json});
    REQUIRE(!checked);
    CHECK_MESSAGE(!checked.error().text.contains("hunter2"), checked.error().text);
    CHECK(checked.error().cause == Error::Cause::bad_credentials);
  }
  options.json = R"({"type":"authorized_user","refresh_token":"hunter2","token_uri":"http://tokens.test/"})";
  CHECK((found().contains("must be an https URL") && sent.empty()));
}

TEST_CASE("a token service that fails means no credentials, unless its certificate is refused") {
  const auto cause_after = [](http::ClientError::Cause cause) {
    return token_in(std::unexpected(http::ClientError{.cause = cause}), "the service", "", 0).error().cause;
  };
  CHECK(cause_after(http::ClientError::Cause::other) == Error::Cause::no_credentials);
  CHECK(cause_after(http::ClientError::Cause::certificate) == Error::Cause::certificate);
}

struct Azure : TestHost {
  Azure() {
    variables["AZURE_POD_IDENTITY_AUTHORITY_HOST"] = "http://127.0.0.1:2/";
    variables["AZURE_AUTHORITY_HOST"] = "http://127.0.0.1:1/";
    responses["http://127.0.0.1:2/metadata/identity/oauth2/token"] = token_named("instance");
    responses[login] = token_named("application");
  }
  std::string found() { return text_of(find_azure_token(context())); }

  std::string login = "http://127.0.0.1:1/tenant/oauth2/v2.0/token";
};

TEST_CASE_FIXTURE(Azure, "each source of Azure's credentials hides the later ones") {
  CHECK((found() == "instance" && sent.back().ends_with("Metadata: true")));
  CHECK(sent.back().contains("?api-version=2018-02-01&resource=https%3A%2F%2Fstorage.azure.com%2F "));
  variables["AZURE_CLIENT_ID"] = "client";
  CHECK((found() == "instance" && sent.back().contains("&client_id=client&")));

  variables["IDENTITY_ENDPOINT"] = "http://127.0.0.1:3/msi";
  CHECK(found().contains("not supported"));
  variables["IDENTITY_HEADER"] = "header";
  responses["http://127.0.0.1:3/msi"] = {.body = R"({"access_token":"service","expires_on":"600"})"};
  CHECK(find_azure_token(context()).value().expires_ms == 600'000);
  CHECK((sent.back().contains("api-version=2019-08-01") && sent.back().ends_with("X-IDENTITY-HEADER: header")));

  variables["AZURE_FEDERATED_TOKEN_FILE"] = save("token", "a.b\n");
  CHECK(found().contains("need AZURE_TENANT_ID"));
  variables["AZURE_TENANT_ID"] = "tenant";
  CHECK((found() == "application" && sent.back().contains("client_assertion=a.b&")));
  CHECK(sent.back().contains("&scope=https%3A%2F%2Fstorage.azure.com%2F.default "));
  variables["AZURE_CLIENT_CERTIFICATE_PATH"] = "/certificate";
  CHECK(found().contains("not supported"));
  variables["AZURE_CLIENT_SECRET"] = "secret";
  CHECK((found() == "application" && sent.back().contains("client_secret=secret&grant_type=client_credentials")));
}

TEST_CASE_FIXTURE(Azure, "a token service's error is shown without the secret") {
  variables.insert({{"AZURE_TENANT_ID", "tenant"}, {"AZURE_CLIENT_ID", "client"}, {"AZURE_CLIENT_SECRET", "hunter2+"}});
  responses[login] = {.status = 401,
                      .body = R"({"error":"invalid_client","error_description":"hunter2+ or hunter2%2B?\r\nTrace"})"};
  CHECK(found().ends_with("returned 401 invalid_client: [hidden] or [hidden]?"));
  CHECK(!find_azure_token(context()).error().is_retriable());
  responses[login] = {.status = 503};
  CHECK(find_azure_token(context()).error().is_retriable());
}

TEST_CASE_FIXTURE(Azure, "the managed identity's service is asked again while it is updated") {
  variables.insert({{"IDENTITY_ENDPOINT", "http://127.0.0.1:3/msi"}, {"IDENTITY_HEADER", "header"}});
  for (const int status : {400, 404, 410}) {
    responses["http://127.0.0.1:3/msi"] = {.status = status};
    CHECK(find_azure_token(context()).error().is_retriable() == (status != 400));
  }
}

TEST_CASE("an Azure account is read from a connection string, and checked without being shown") {
  const auto read = [](const char* text) {
    const auto parsed = parse_connection_string(text);
    return parsed ? checked_account(*parsed) : parsed;
  };
  const AzureAccount keyed = read("AccountName=name;AccountKey=a2V5cw==;EndpointSuffix=cloud.test;").value();
  CHECK((keyed.url == "https://name.blob.cloud.test:443" && keyed.key == "a2V5cw=="));
  const AzureAccount shared = read("BlobEndpoint=http://127.0.0.1:1/name/;SharedAccessSignature=?sv=1&sig=a").value();
  CHECK((shared.url == "http://127.0.0.1:1/name" && shared.sas == "sv=1&sig=a"));
  CHECK(checked_account({.url = "https://store.test/?sig=a"}).value().sas == "sig=a");
  for (const char* text : {"hunter2", "AccountKey=hunter2", "AccountName=name;AccountKey=hunter2!",
                           "AccountName=name;SharedAccessSignature=hunter2", "AccountName=a/b;AccountKey=hunter2x"})
    CHECK_MESSAGE(!read(text).error().text.contains("hunter2"), text);
  CHECK(checked_account({.name = "name", .url = "http://store.test"}).error().text.contains("https"));
}

TEST_CASE("the development storage is the emulator's account") {
  const AzureAccount account = checked_account(parse_connection_string("UseDevelopmentStorage=true").value()).value();
  CHECK((account.url == "http://127.0.0.1:10000/devstoreaccount1" && !account.key.empty()));
}

TEST_CASE_FIXTURE(Azure, "MSI_ENDPOINT is Cloud Shell's, or with a secret that of Machine Learning") {
  variables["MSI_ENDPOINT"] = "http://127.0.0.1:3/msi";
  responses["http://127.0.0.1:3/msi"] = token_named("msi");
  CHECK((found() == "msi" && sent.back().starts_with("POST http://127.0.0.1:3/msi resource=https")));
  variables["MSI_SECRET"] = "s";
  CHECK((found() == "msi" && sent.back().contains("?api-version=2017-09-01&") && sent.back().ends_with("secret: s")));
}

TEST_CASE("a token service's temporary errors are repeated whatever their status") {
  for (const char* body :
       {R"({"error":"temporarily_unavailable"})", R"({"error":"x","error_description":"internal_failure"})"})
    CHECK(token_in(http::Response{400, "", body}, "the service", "", 0).error().is_retriable());
}

TEST_CASE_FIXTURE(Google, "Google's variables name the endpoint unless the options do") {
  const auto resolved = [this](const GcsOptions& given = {}) {
    return with_google_endpoint(given, context().variable);
  };
  CHECK(resolved().url == "https://storage.googleapis.com");
  variables["GOOGLE_CLOUD_UNIVERSE_DOMAIN"] = "cloud.test";
  CHECK((resolved().url == "https://storage.cloud.test" && !resolved().credentials.is_anonymous));
  variables["STORAGE_EMULATOR_HOST"] = "127.0.0.1:3";
  CHECK((resolved().url == "http://127.0.0.1:3" && resolved().credentials.is_anonymous));
  CHECK(!resolved({.url = "https://own.test"}).credentials.is_anonymous);
}

}  // namespace
}  // namespace highwater::object_store
