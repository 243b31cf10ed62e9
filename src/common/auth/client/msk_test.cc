// No test here has the process's environment or a network: the context is a fake.
#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

#include "common/auth/client/logins.h"
#include "common/auth/client/msk_messages.h"
#include "common/auth/client/msk_options.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/json/json.h"

namespace highwater::auth {
namespace {

constexpr std::int64_t signing_ms = 1'634'216'700'000;  // 2021-10-14 13:05:00 UTC

TEST_CASE("the message has the signature that AWS's signer for Go gives") {
  const Json message =
      Json::parse(msk_iam_message("localhost", {"ACCESS_KEY", "SECRET_KEY"}, {"us-east-1", signing_ms, 300})).value();
  std::map<std::string, std::string> fields;
  for (const Json::Member& member : message.members()) fields[member.key] = member.value.text();
  CHECK(fields == std::map<std::string, std::string>{
                      {"version", "2020_10_22"},
                      {"host", "localhost"},
                      {"user-agent", "highwater"},
                      {"action", "kafka-cluster:Connect"},
                      {"x-amz-algorithm", "AWS4-HMAC-SHA256"},
                      {"x-amz-credential", "ACCESS_KEY/20211014/us-east-1/kafka-cluster/aws4_request"},
                      {"x-amz-date", "20211014T130500Z"},
                      {"x-amz-expires", "300"},
                      {"x-amz-signedheaders", "host"},
                      {"x-amz-signature", "6b8d25f9b45b9c7db9da855a49112d80379224153a27fd279c305a5b7940d1a7"}});
}

TEST_CASE("a bearer token has the signature that botocore gives, with a session token") {
  const std::string token = msk_bearer_token({"ACCESS_KEY", "SECRET_KEY", "a/b+c="}, {"eu-west-1", signing_ms});
  CHECK(crypto::decode_base64url(token).value() ==
        "https://kafka.eu-west-1.amazonaws.com/?Action=kafka-cluster%3AConnect&User-Agent=highwater"
        "&X-Amz-Algorithm=AWS4-HMAC-SHA256"
        "&X-Amz-Credential=ACCESS_KEY%2F20211014%2Feu-west-1%2Fkafka-cluster%2Faws4_request"
        "&X-Amz-Date=20211014T130500Z&X-Amz-Expires=900&X-Amz-Security-Token=a%2Fb%2Bc%3D"
        "&X-Amz-Signature=c7ca8ed929bdfc52e14883a3058216d13e9e4ccef2d293d626e913e5bb4813e5"
        "&X-Amz-SignedHeaders=host");
}

TEST_CASE("the region comes from the broker's name") {
  CHECK(region_of_host("b-3.unit.abcdef.c2.kafka.us-west-2.amazonaws.com") == "us-west-2");
  CHECK(region_of_host("boot-abc.c1.kafka-serverless.us-gov-east-1.amazonaws.com") == "us-gov-east-1");
  CHECK(region_of_host("b-1.us-east-1.abc.c2.kafka.cn-northwest-1.amazonaws.com.cn") == "cn-northwest-1");
  CHECK(region_of_host("kafka.ap-southeast-2.example.com") == "ap-southeast-2");
  for (const char* host : {"my-kafka-1.example.com", "127.0.0.1", "localhost", ""}) CHECK(region_of_host(host).empty());
}

TEST_CASE("only a response of the known version confirms a login") {
  CHECK(is_msk_iam_acceptance(R"({"version":"2020_10_22","request-id":"7"})"));
  for (const char* response : {"", "{}", "[]", R"({"version":"2030_01_01"})"})
    CHECK_FALSE(is_msk_iam_acceptance(response));
}

Result<MskOptions> msk_options_of(const std::string& text) {
  return MskOptions::read(sasl::parse_jaas_config("IAMLoginModule required " + text + ";").value());
}

TEST_CASE("options that would select another identity than the intended one are refused") {
  const std::map<std::string, std::string> cases = {
      {R"(awsRoleARN="r")", "did you mean awsRoleArn"},
      {R"(username="u" password="hunter2")", "does not support"},
      {R"(awsRoleExternalId="hunter2")", "needs awsRoleArn"},
      {R"(awsRoleArn="r" awsRoleSecretAccessKey="hunter2")", "must be set together"},
      {R"(awsRoleArn="r" awsStsRegion="example.com/")", "is not a region"},
      {R"(awsAddDefaultProviders="false")", "needs awsProfileName"},
      {R"(awsMskRegionProvider="a.B")", "set awsRegion"}};
  for (const auto& [text, words] : cases) {
    const auto options = msk_options_of(text);
    REQUIRE_FALSE(options.has_value());
    CHECK_MESSAGE(options.error().text.contains(words), options.error().text);
    CHECK_FALSE(options.error().text.contains("hunter2"));
  }
}

// Has keys in its variables, no profiles, and an STS that grants every role.
struct FakeAws {
  std::map<std::string, std::string> variables = {
      {"AWS_ACCESS_KEY_ID", "OWN"}, {"AWS_SECRET_ACCESS_KEY", "s"}, {"AWS_EC2_METADATA_DISABLED", "true"}};
  std::string url, body;

  object_store::StoreResult<object_store::Credentials> find(const std::string& text) {
    const object_store::CredentialContext context{
        .variable = [this](const char* name) { return variables[name]; },
        .send = [this](const http::ClientRequest& request) -> Result<http::Response, http::ClientError> {
          url = request.url;
          body = request.body;
          return http::Response{200, "text/xml", "<AccessKeyId>ROLE</AccessKeyId><SecretAccessKey>t</SecretAccessKey>"};
        },
        .now_ms = [] { return signing_ms; }};
    return msk_options_of(text).value().find_credentials("eu-west-1", context);
  }
};

TEST_CASE("a role is assumed in the broker's region, unless the entry names another") {
  FakeAws aws;
  CHECK(aws.find("awsDebugCreds=true").value().key_id == "OWN");
  CHECK(aws.find(R"(awsRoleArn="r")").value().key_id == "ROLE");
  CHECK(aws.url == "https://sts.eu-west-1.amazonaws.com:443/");
  CHECK(aws.body.contains("RoleSessionName=aws-msk-iam-auth"));
  CHECK(aws.find(R"(awsRoleArn="r" awsStsRegion="us-east-2" awsShouldUseFips=true awsRoleExternalId="e")").has_value());
  CHECK(aws.url == "https://sts-fips.us-east-2.amazonaws.com:443/");
  CHECK(aws.body.contains("ExternalId=e"));
}

TEST_CASE("of the profiles that do not exist, only the default one gives way to other credentials") {
  FakeAws aws;
  CHECK(aws.find(R"(awsProfileName="default")").value().key_id == "OWN");
  CHECK_FALSE(aws.find(R"(awsProfileName="default" awsAddDefaultProviders=false)").has_value());
  CHECK(aws.find(R"(awsProfileName="team")").error().text.contains("profile team"));
  aws.variables = {{"AWS_EC2_METADATA_DISABLED", "true"}};
  CHECK(aws.find("").error().text.contains("no AWS credentials"));
}

TEST_CASE("AWS's classes select the login, and a user's token is never replaced by the process's identity") {
  const std::string package = "software.amazon.msk.auth.iam.";
  const std::string bearer_module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
  Properties iam{{"sasl.mechanism", "AWS_MSK_IAM"},
                 {"sasl.jaas.config", package + "IAMLoginModule required;"},
                 {"sasl.client.callback.handler.class", package + "IAMClientCallbackHandler"}};
  CHECK(client_login(iam).value()->mechanism() == "AWS_MSK_IAM");
  CHECK_FALSE(node_login(iam, "internal", "sasl.mechanism").has_value());
  iam["sasl.jaas.config"] = bearer_module + ";";
  CHECK(client_login(iam).error().text.contains("IAMLoginModule"));

  Properties bearer{{"sasl.mechanism", "OAUTHBEARER"},
                    {"sasl.jaas.config", bearer_module + ";"},
                    {"sasl.login.callback.handler.class", package + "IAMOAuthBearerLoginCallbackHandler"}};
  CHECK(client_login(bearer).value()->mechanism() == "OAUTHBEARER");
  bearer["sasl.jaas.config"] = bearer_module + R"( oauth.access.token="abc";)";
  CHECK_FALSE(client_login(bearer).has_value());
}

}  // namespace
}  // namespace highwater::auth
