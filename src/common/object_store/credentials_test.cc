// No case opens a socket: the context's functions answer.
#include "common/object_store/credentials.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <atomic>
#include <filesystem>
#include <thread>

#include "common/object_store/test_host.h"

namespace highwater::object_store {
namespace {

constexpr std::int64_t minute = 60'000;
constexpr const char* roles_url = "http://127.0.0.1:2/latest/meta-data/iam/security-credentials/";

struct Host : TestHost {
  Host() {
    std::filesystem::create_directory(home + "/.aws");
    variables["AWS_ENDPOINT_URL_STS"] = "http://127.0.0.1:1";
    variables["AWS_EC2_METADATA_SERVICE_ENDPOINT"] = "http://127.0.0.1:2/";
    responses["http://127.0.0.1:1/"] = {
        .body =
            "<AccessKeyId>role</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>"
            "<Expiration>1970-01-01T01:00:00.000Z</Expiration>"};
  }

  static http::Response json_with(std::string_view key_id) {
    return {
        .body = fmt::format(
            R"({{"AccessKeyId":"{}","SecretAccessKey":"s","Token":"t","Expiration":"1970-01-01T01:00:00Z"}})", key_id)};
  }
  void give_instance_role() {
    responses["http://127.0.0.1:2/latest/api/token"] = {.body = "session"};
    responses[roles_url] = {.body = "worker\n"};
    responses[roles_url + std::string("worker")] = json_with("instance");
  }
  std::string found() {
    const auto credentials = find_credentials(options, context());
    return credentials ? credentials->key_id : credentials.error().text;
  }

  CredentialOptions options{.region = "eu-west-1"};
};

TEST_CASE_FIXTURE(Host, "the variables of AWS's first library for Java also hide the instance's role") {
  give_instance_role();
  variables["AWS_CREDENTIAL_PROFILES_FILE"] =
      save("java", "[default]\naws_access_key_id=file\naws_secret_access_key=s\n");
  CHECK(found() == "file");
  variables["AWS_ACCESS_KEY"] = "variable";
  variables["AWS_SECRET_KEY"] = "s";
  CHECK(found() == "variable");
}

TEST_CASE_FIXTURE(Host, "missing credentials are another cause than a source that fails") {
  CHECK(find_credentials(options, context()).error().cause == Error::Cause::no_credentials);
  save(".aws/config", "[default]\ncredential_process = exit 3\n");
  CHECK(find_credentials(options, context()).error().cause == Error::Cause::bad_credentials);
}

TEST_CASE_FIXTURE(Host, "each source of the chain hides the later ones") {
  CHECK(found().starts_with("no credentials"));
  give_instance_role();
  CHECK(found() == "instance");
  CHECK(sent.back().contains("X-aws-ec2-metadata-token: session"));

  variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://127.0.0.1:3/full";
  variables["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = save("pod", "pod-token\n");
  responses["http://127.0.0.1:3/full"] = json_with("pod");
  CHECK(found() == "pod");
  CHECK(sent.back().ends_with("Authorization: pod-token"));
  variables["AWS_CONTAINER_SERVICE_ENDPOINT"] = "http://127.0.0.1:3";
  variables["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "/task";
  responses["http://127.0.0.1:3/task"] = json_with("task");
  CHECK(found() == "task");

  save(".aws/credentials", "[default]\naws_access_key_id=file\naws_secret_access_key=s\n");
  CHECK(found() == "file");

  variables["AWS_WEB_IDENTITY_TOKEN_FILE"] = save("token", "a.b+c\n");
  variables["AWS_ROLE_ARN"] = "arn:role";
  CHECK(found() == "role");
  CHECK(sent.back().contains("Action=AssumeRoleWithWebIdentity&RoleArn=arn%3Arole&RoleSessionName=highwater"));
  CHECK((sent.back().contains("WebIdentityToken=a.b%2Bc ") && !sent.back().contains("Authorization")));

  variables["AWS_ACCESS_KEY_ID"] = "variable";
  CHECK(found().starts_with("set both"));
  variables["AWS_SECRET_ACCESS_KEY"] = "s";
  CHECK(found() == "variable");
  options.source = CredentialSource::instance;
  CHECK(found() == "instance");
  options.keys = {"given", "s"};
  CHECK(found() == "given");
}

TEST_CASE_FIXTURE(Host, "a configured source that fails is not replaced by another identity") {
  give_instance_role();
  SUBCASE("profile") { variables["AWS_PROFILE"] = "missing"; }
  SUBCASE("single sign-on") { save(".aws/config", "[default]\nsso_session = company\n"); }
  SUBCASE("damaged file") { save(".aws/credentials", "[default]\nhunter2\n"); }
  SUBCASE("container") { variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://127.0.0.1:3/"; }
  SUBCASE("token file") {
    variables["AWS_WEB_IDENTITY_TOKEN_FILE"] = home + "/missing";
    variables["AWS_ROLE_ARN"] = "arn";
  }
  CHECK(!find_credentials(options, context()));
  CHECK(!found().contains("hunter2"));
}

TEST_CASE_FIXTURE(Host, "the metadata service can be switched off, and so can its first version") {
  give_instance_role();
  responses["http://127.0.0.1:2/latest/api/token"].status = 403;
  CHECK(found() == "instance");
  variables["AWS_EC2_METADATA_V1_DISABLED"] = "true";
  CHECK(found().contains("returned 403"));
  variables["AWS_EC2_METADATA_DISABLED"] = "TRUE";
  sent.clear();
  CHECK((found().starts_with("no credentials") && sent.empty()));
}

TEST_CASE_FIXTURE(Host, "a profile assumes its role with its source's keys, in files as editors save them") {
  save(".aws/config",
       "\xEF\xBB\xBF[profile app] # comment\r\nrole_arn = arn ; comment\r\nsource_profile=base\r\nexternal_id=x\r\n"
       "s3 =\r\n  role_arn = other\r\n[profile loop]\r\nrole_arn=arn\r\nsource_profile=loop\r\n");
  save(".aws/credentials", "; comment\n[ base ]\nAWS_ACCESS_KEY_ID = base\naws_secret_access_key = a#b=\n");
  variables["AWS_PROFILE"] = "app";
  CHECK(found() == "role");
  CHECK(sent.back().contains("Action=AssumeRole&ExternalId=x&RoleArn=arn&"));
  CHECK(sent.back().contains("Credential=base/19700101/eu-west-1/sts/aws4_request"));
  variables["AWS_PROFILE"] = "base";
  CHECK(find_credentials(options, context()).value().secret == "a#b=");
  variables["AWS_PROFILE"] = "loop";
  CHECK(found().contains("form a cycle"));
}

TEST_CASE_FIXTURE(Host, "a profile's command gives credentials, also for a role") {
  const std::string file = save("keys", R"({"Version":1,"AccessKeyId":"process","SecretAccessKey":"s",
                                            "SessionToken":"t","Expiration":"1970-01-01T01:00:00Z"})");
  save(".aws/config", fmt::format("[default]\ncredential_process = cat \"{}\"\n"
                                  "[profile app]\nrole_arn=arn\nsource_profile=default\n",
                                  file));
  const Credentials credentials = find_credentials(options, context()).value();
  CHECK((credentials.key_id == "process" && credentials.session_token == "t" && credentials.expires_ms == 60 * minute));
  variables["AWS_PROFILE"] = "app";
  CHECK((found() == "role" && sent.back().contains("Credential=process/")));
}

TEST_CASE_FIXTURE(Host, "a command that fails is named without its text or output") {
  give_instance_role();
  for (const auto& [command, words] : {std::pair{"echo hunter2;exit 3", "status 3"},
                                       {"echo hunter2", "Version 1"},
                                       {"echo '{\"Version\":1,\"SecretAccessKey\":\"hunter2\"}'", "has no credentials"},
                                       {"yes hunter2", "64 KiB"},
                                       {"kill $$", "signal 15"}}) {
    save(".aws/config", fmt::format("[default]\ncredential_process = {}\n", command));
    const std::string text = found();
    CHECK_MESSAGE((text.contains("credential_process") && text.contains(words) && !text.contains("hunter2")), text);
  }
  const CredentialContext stopping = system_context({.is_cancelled = [] { return true; }});
  CHECK(!stopping.run("tail -f /dev/null", nullptr));
}

TEST_CASE_FIXTURE(Host, "the region is that of the variables, or else of the profile") {
  CHECK(default_region(context()) == "us-east-1");
  save(".aws/config", "[default]\nregion = eu-west-1\n[profile app]\nregion = eu-west-2\n");
  CHECK(default_region(context()) == "eu-west-1");
  variables["AWS_PROFILE"] = "app";
  CHECK(default_region(context()) == "eu-west-2");
  variables["AWS_DEFAULT_REGION"] = "eu-west-3";
  CHECK(default_region(context()) == "eu-west-3");
  variables["AWS_REGION"] = "eu-north-1";
  CHECK(default_region(context()) == "eu-north-1");
}

TEST_CASE_FIXTURE(Host, "the endpoints follow the variables, or else the profile") {
  const auto both = [this](std::string_view region) {
    return default_endpoint("s3", region, context()) + " " + default_endpoint("sts", region, context());
  };
  save(".aws/config", "[default]\nendpoint_url = http://127.0.0.1:3\nuse_fips_endpoint = true\n");
  CHECK(both("r") == "http://127.0.0.1:3 http://127.0.0.1:1");
  variables["AWS_ENDPOINT_URL"] = "http://127.0.0.1:4";
  CHECK(both("r") == "http://127.0.0.1:4 http://127.0.0.1:1");
  variables["AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"] = "true";
  CHECK(both("r") == "https://s3-fips.r.amazonaws.com https://sts-fips.r.amazonaws.com");
  CHECK(both("us-gov-r") == "https://s3-fips.us-gov-r.amazonaws.com https://sts.us-gov-r.amazonaws.com");
  variables["AWS_USE_DUALSTACK_ENDPOINT"] = "true";
  CHECK(both("r") == "https://s3-fips.dualstack.r.amazonaws.com https://sts-fips.r.api.aws");
  variables["AWS_USE_FIPS_ENDPOINT"] = "false";
  CHECK(both("cn-r") == "https://s3.dualstack.cn-r.amazonaws.com.cn https://sts.cn-r.api.amazonwebservices.com.cn");
  variables["AWS_USE_DUALSTACK_ENDPOINT"] = "false";
  CHECK(both("r") == "https://s3.r.amazonaws.com https://sts.r.amazonaws.com");
}

TEST_CASE_FIXTURE(Host, "a profile names the endpoint of one service, and how to ask the metadata service") {
  save(".aws/config",
       "[profile app]\nservices = own\nendpoint_url = http://127.0.0.1:3\nmetadata_service_num_attempts = 3\n"
       "[services own]\ns3 =\n  endpoint_url = http://127.0.0.1:4\nsqs =\n  endpoint_url = http://127.0.0.1:5\n");
  variables["AWS_DEFAULT_PROFILE"] = "app";
  variables.erase("AWS_ENDPOINT_URL_STS");
  CHECK(configured_endpoint("s3", context()) == "http://127.0.0.1:4");
  CHECK(configured_endpoint("sts", context()) == "http://127.0.0.1:3");
  options.source = CredentialSource::instance;
  CHECK((found().starts_with("no credentials") && sent.size() == 3));
}

TEST_CASE_FIXTURE(Host, "credentials outlast an outage of STS until they expire") {
  CredentialCache cache({.keys = {"given", "s"}, .role = Role{"arn"}, .region = "r"}, context());
  CHECK(cache.get().value().key_id == "role");
  responses["http://127.0.0.1:1/"].status = 503;
  now = (60 * minute) - 1000;
  CHECK((cache.get() && cache.get() && sent.size() == 2));
  now = 60 * minute;
  CHECK(cache.get().error().is_retriable());
}

TEST_CASE_FIXTURE(Host, "the first request after a rotation gets the file's new keys") {
  std::string key = "old";
  CredentialCache cache({.read_keys = [&] { return Credentials{key, "s"}; }}, context());
  CHECK(cache.get().value().key_id == "old");
  key = "new";
  now = minute;
  CHECK(cache.get().value().key_id == "new");
}

TEST_CASE("a renewal begins a quarter of an hour ahead, and delays no caller") {
  struct Issuer {
    std::atomic<std::int64_t> now = 0;
    std::atomic<int> requests = 0;
    std::atomic<bool> answers = true, was_cancelled = false;
  };
  const auto issuer = std::make_shared<Issuer>();
  const auto send = [issuer](const http::ClientRequest& request) {
    const int number = ++issuer->requests;
    while (!issuer->answers && !request.is_cancelled()) std::this_thread::yield();
    issuer->was_cancelled = !issuer->answers;
    return http::Response{.body = std::to_string(number)};
  };
  const auto find = [](const CredentialContext& context) {
    return Credentials{.key_id = context.send({}).value().body, .expires_ms = context.now_ms() + (60 * minute)};
  };
  std::optional<RenewingCache<Credentials>> cache;
  cache.emplace(find, CredentialContext{.send = send, .now_ms = [issuer] { return issuer->now.load(); }});
  CHECK(cache->get().value().key_id == "1");
  issuer->answers = false;
  issuer->now = 45 * minute;
  for (int i = 0; i < 3; ++i) CHECK(cache->get().value().key_id == "1");
  SUBCASE("its result replaces the value") {
    issuer->answers = true;
    while (cache->get().value().key_id != "2") std::this_thread::yield();
  }
  SUBCASE("it ends with the cache") {
    cache.reset();
    while (!issuer->was_cancelled) std::this_thread::yield();
  }
  CHECK(issuer->requests.load() == 2);
}

}  // namespace
}  // namespace highwater::object_store
