#include "common/object_store/credentials.h"

#include <absl/time/time.h>
#include <fmt/core.h>

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/json/json.h"
#include "common/http/url.h"
#include "common/io/linux/identity/local_sources.h"
#include "common/object_store/profiles.h"
#include "common/object_store/xml.h"

namespace highwater::object_store {
namespace {

// Nothing if the source is not configured.
using Found = StoreResult<std::optional<Credentials>>;

constexpr int source_profiles_max = 8;

StoreResult<std::string> body_of(std::string_view server, Result<http::Response, http::ClientError> response) {
  if (!response) return std::unexpected(error_of(response.error()));
  if (response->ok()) return std::move(response->body);
  Error error = aws_error(server, *response);
  // `denied` is for permissions on objects.
  if (error.kind == Error::Kind::denied) error.kind = Error::Kind::failed;
  return std::unexpected(std::move(error));
}

Found temporary(std::string_view server, Credentials credentials, const std::string& expiration) {
  absl::Time time;
  std::string ignored;
  const bool expires = absl::ParseTime(absl::RFC3339_full, expiration, &time, &ignored);
  if (credentials.key_id.empty() || credentials.secret.empty() || (!expires && !expiration.empty()))
    return bad_credentials(fmt::format("the response of {} has no credentials", server));
  if (expires) credentials.expires_ms = absl::ToUnixMillis(time);
  return credentials;
}

Found from_json(std::string_view server, const std::string& body) {
  const Json json = Json::parse(body).value_or(Json());
  return temporary(server, {json["AccessKeyId"].text(), json["SecretAccessKey"].text(), json["Token"].text()},
                   json["Expiration"].text());
}

class Search {
 public:
  Search(const CredentialOptions& options, const CredentialContext& context) : options_(options), context_(context) {}

  Found from(CredentialSource source) {
    using enum CredentialSource;
    switch (source) {
      case environment:
        return from_environment();
      case web_identity:
        if (variable("AWS_WEB_IDENTITY_TOKEN_FILE").empty() || variable("AWS_ROLE_ARN").empty()) return std::nullopt;
        return assume_with_token({variable("AWS_ROLE_ARN"), variable("AWS_ROLE_SESSION_NAME")},
                                 variable("AWS_WEB_IDENTITY_TOKEN_FILE"));
      case profile:
        return from_profiles();
      case container:
        return from_container();
      case instance:
        return from_instance();
      case chain:
        break;
    }
    // A configured source that fails ends the search: the next one would be another identity.
    for (const CredentialSource each : {environment, web_identity, profile, container, instance})
      if (Found found = from(each); !found || *found) return found;
    return std::nullopt;
  }

  Found assume(const Role& role, const Credentials& caller) {
    Parameters form = {{"Action", "AssumeRole"}};
    if (!role.external_id.empty()) form["ExternalId"] = role.external_id;
    return call_sts(role, std::move(form), &caller);
  }

  // The variable, or else the profile's key.
  std::string setting(const char* name, const char* key) {
    if (std::string named = variable(name); !named.empty()) return named;
    return profile_setting(key);
  }
  std::string profile_setting(const char* key) {
    // The search for credentials reports a damaged file, if they depend on it.
    if (profiles_.empty()) static_cast<void>(read_profile_files());
    return profiles_[named_profile().empty() ? "default" : named_profile()][key];
  }
  std::string profile_endpoint(std::string_view service) {
    const std::string section = "services " + profile_setting("services");
    const std::string& url = profiles_[section][fmt::format("{}.endpoint_url", service)];
    return url.empty() ? profile_setting("endpoint_url") : url;
  }
  bool is_enabled(const char* name, const char* key) { return http::equals_ignoring_case(setting(name, key), "true"); }

 private:
  std::string variable(const char* name) const { return context_.variable(name); }
  std::string variable_or(const char* name, const std::string& otherwise) const {
    const std::string value = variable(name);
    return value.empty() ? otherwise : value;
  }
  std::string named_profile() const { return variable_or("AWS_PROFILE", variable("AWS_DEFAULT_PROFILE")); }
  bool is_true(const char* name) const { return http::equals_ignoring_case(variable(name), "true"); }

  Found from_environment() const {
    // The second names are those of version 1 of AWS's library for Java, and of boto.
    Credentials keys{variable_or("AWS_ACCESS_KEY_ID", variable("AWS_ACCESS_KEY")),
                     variable_or("AWS_SECRET_ACCESS_KEY", variable("AWS_SECRET_KEY")),
                     variable_or("AWS_SESSION_TOKEN", variable("AWS_SECURITY_TOKEN"))};
    if (keys.key_id.empty() && keys.secret.empty()) return std::nullopt;
    if (keys.key_id.empty() || keys.secret.empty())
      return failed("set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither");
    return keys;
  }

  Found assume_with_token(const Role& role, const std::string& token_file) {
    HW_ASSIGN(const std::string token, read_token_file(token_file));
    return call_sts(role, {{"Action", "AssumeRoleWithWebIdentity"}, {"WebIdentityToken", token}}, nullptr);
  }

  Found call_sts(const Role& role, Parameters form, const Credentials* caller) {
    const auto url = http::Url::parse(options_.sts_url.empty() ? default_endpoint("sts", options_.region, context_)
                                                               : options_.sts_url);
    if (!url) return failed("the address of STS: " + url.error().text);
    form.insert({{"Version", "2011-06-15"},
                 {"RoleArn", role.arn},
                 {"RoleSessionName", role.session_name.empty() ? "highwater" : role.session_name}});
    const std::string body = encode_parameters(form);
    const std::string path = url->target.empty() ? "/" : url->target;
    const std::string type = "application/x-www-form-urlencoded";
    http::ClientRequest request{
        .method = "POST", .url = url->origin() + path, .headers = {{"content-type", type}}, .body = body};
    if (caller != nullptr) {
      request.headers = sign({.method = "POST", .headers = {{"content-type", type}}, .body = body}, url->authority(),
                             path, *caller, {options_.region, "sts", context_.now_ms()});
    }
    const std::string server = fmt::format("STS, asked for the role {},", printable(role.arn));
    StoreResult<std::string> answer = body_of(server, context_.send(std::move(request)));
    if (!answer && answer.error().code == "ExpiredToken" && options_.keys.key_id.empty())
      answer.error().kind = Error::Kind::transient;
    HW_ASSIGN(const std::string xml, std::move(answer));
    return temporary("STS",
                     {xml_text(xml, "AccessKeyId"), xml_text(xml, "SecretAccessKey"), xml_text(xml, "SessionToken")},
                     xml_text(xml, "Expiration"));
  }

  StoreResult<> read_profiles(const char* path_variable, const char* name, ProfileFile file) {
    const std::string home = variable("HOME");
    const std::string path = variable_or(path_variable, home.empty() ? "" : fmt::format("{}/.aws/{}", home, name));
    if (std::error_code ignored; !std::filesystem::is_regular_file(path, ignored)) return {};
    const auto text = io::read_credential_file(path);
    if (!text) return bad_credentials(text.error().text);
    const auto parsed = parse_profiles(*text, file, profiles_);
    return parsed ? StoreResult<>() : bad_credentials(fmt::format("{}: {}", path, parsed.error().text));
  }

  StoreResult<> read_profile_files() {
    HW_TRY(read_profiles("AWS_CONFIG_FILE", "config", ProfileFile::config));
    const bool has_java_name = variable("AWS_SHARED_CREDENTIALS_FILE").empty();
    return read_profiles(has_java_name ? "AWS_CREDENTIAL_PROFILES_FILE" : "AWS_SHARED_CREDENTIALS_FILE", "credentials",
                         ProfileFile::credentials);
  }

  Found from_profiles() {
    HW_TRY(read_profile_files());
    const std::string name = named_profile();
    return name.empty() ? from_profile("default", 0) : from_required_profile(name, 0);
  }

  Found from_required_profile(const std::string& name, int depth) {
    Found found = from_profile(name, depth);
    return found && !*found ? bad_credentials(fmt::format("the AWS profile {} has no credentials", printable(name)))
                            : found;
  }

  Found from_profile(const std::string& name, int depth) {
    if (depth > source_profiles_max)
      return failed("the source_profile entries of the AWS profiles form a cycle or are nested too deeply");
    Profile& profile = profiles_[name];
    const Credentials keys{profile["aws_access_key_id"], profile["aws_secret_access_key"],
                           profile[profile["aws_session_token"].empty() ? "aws_security_token" : "aws_session_token"]};
    const bool has_keys = !keys.key_id.empty() && !keys.secret.empty();
    const Role role{profile["role_arn"], profile["role_session_name"], profile["external_id"]};
    if (has_keys && (role.arn.empty() || depth > 0)) return keys;
    if (const std::string& command = profile["credential_process"]; !command.empty() && (role.arn.empty() || depth > 0))
      return from_process(name, command);
    for (const char* key : {"sso_session", "sso_start_url", "mfa_serial"})
      if (!profile[key].empty()) return failed(fmt::format("{} in the AWS profile {} is not supported", key, name));
    if (role.arn.empty()) return std::nullopt;
    if (const std::string& file = profile["web_identity_token_file"]; !file.empty())
      return assume_with_token(role, file);
    HW_ASSIGN(const std::optional<Credentials> caller, caller_of(profile, depth));
    if (!caller)
      return bad_credentials(fmt::format("the AWS profile {} has no source of credentials for its role", name));
    return assume(role, *caller);
  }

  // Messages quote neither the command nor its output: both may hold secrets.
  Found from_process(const std::string& name, const std::string& command) const {
    const std::string source = fmt::format("credential_process in the AWS profile {}", printable(name));
    const Result<std::string> output = context_.run(command, nullptr);
    if (!output) return bad_credentials(fmt::format("{} gave no credentials: {}", source, output.error().text));
    const Json json = Json::parse(*output).value_or(Json());
    if (json["Version"].text() != "1")
      return bad_credentials(source + " must print credentials as JSON with Version 1");
    return temporary(source, {json["AccessKeyId"].text(), json["SecretAccessKey"].text(), json["SessionToken"].text()},
                     json["Expiration"].text());
  }

  Found caller_of(Profile& profile, int depth) {
    if (const std::string& name = profile["source_profile"]; !name.empty())
      return from_required_profile(name, depth + 1);
    const std::string& source = profile["credential_source"];
    if (source == "Environment") return from_environment();
    if (source == "EcsContainer") return from_container();
    return source == "Ec2InstanceMetadata" ? from_instance() : Found();
  }

  Found from_container() {
    constexpr std::string_view server = "the container's credential service";
    http::ClientRequest request{.url = variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")};
    if (const std::string path = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"); !path.empty()) {
      request.url = without_final_slashes(variable_or("AWS_CONTAINER_SERVICE_ENDPOINT", "http://169.254.170.2")) +
                    (path.starts_with('/') ? "" : "/") + path;
    } else if (request.url.empty()) {
      return std::nullopt;
    } else if (!may_receive_token(request.url)) {
      return failed(
          "AWS_CONTAINER_CREDENTIALS_FULL_URI must be an https URL, a loopback address, or the ECS or EKS credentials "
          "endpoint");
    }
    std::string token = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
    if (const std::string file = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"); !file.empty()) {
      HW_ASSIGN(token, read_token_file(file));
    }
    if (!token.empty()) request.headers.push_back({"Authorization", token});
    HW_ASSIGN(const std::string body, body_of(server, context_.send_locally(std::move(request))));
    return from_json(server, body);
  }

  static bool may_receive_token(const std::string& text) {
    const auto url = http::Url::parse(text);
    return url && (url->scheme == "https" || url->is_loopback() || url->host == "169.254.170.2" ||
                   url->host == "169.254.170.23" || url->host == "fd00:ec2::23");
  }

  std::string instance_origin() {
    const std::string url = setting("AWS_EC2_METADATA_SERVICE_ENDPOINT", "ec2_metadata_service_endpoint");
    if (!url.empty()) return without_final_slashes(url);
    const std::string mode = setting("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", "ec2_metadata_service_endpoint_mode");
    const bool is_ipv6 =
        mode.empty() ? is_enabled("AWS_IMDS_USE_IPV6", "imds_use_ipv6") : http::equals_ignoring_case(mode, "IPv6");
    return is_ipv6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254";
  }

  Result<http::Response, http::ClientError> ask_instance(http::ClientRequest request) {
    constexpr int attempts_max = 10;
    const int attempts =
        whole_number<int>(setting("AWS_METADATA_SERVICE_NUM_ATTEMPTS", "metadata_service_num_attempts")).value_or(1);
    if (const auto seconds = whole_number<int>(setting("AWS_METADATA_SERVICE_TIMEOUT", "metadata_service_timeout"));
        seconds > 0)
      request.timeout = Duration::from_seconds(*seconds);
    for (int attempt = 1;; ++attempt) {
      auto response = context_.send_locally(request);
      const bool may_pass = response ? aws_error("", *response).is_retriable() : response.error().is_retriable();
      if (!may_pass || attempt >= std::min(attempts, attempts_max)) return response;
    }
  }

  Found from_instance() {
    constexpr std::string_view server = "the instance's metadata service";
    if (is_true("AWS_EC2_METADATA_DISABLED")) return std::nullopt;
    const std::string origin = instance_origin();
    auto session = ask_instance({.method = "PUT",
                                 .url = origin + "/latest/api/token",
                                 .headers = {{"X-aws-ec2-metadata-token-ttl-seconds", "300"}}});
    if (!session && session.error().kind == http::ClientError::Kind::unreachable) return std::nullopt;
    // In a container, the token may not arrive within its hop limit.
    const bool has_no_tokens = session ? session->status == 403 || session->status == 404 || session->status == 405
                                       : session.error().kind == http::ClientError::Kind::timed_out;
    http::ClientRequest request{.url = origin + "/latest/meta-data/iam/security-credentials/"};
    if (!has_no_tokens || is_enabled("AWS_EC2_METADATA_V1_DISABLED", "ec2_metadata_v1_disabled")) {
      HW_ASSIGN(const std::string token, body_of(server, std::move(session)));
      request.headers.push_back({"X-aws-ec2-metadata-token", token});
    }
    auto roles = ask_instance(request);
    if (roles && roles->status == 404) return std::nullopt;
    HW_ASSIGN(const std::string names, body_of(server, std::move(roles)));
    request.url += names.substr(0, names.find_first_of("\r\n"));
    HW_ASSIGN(const std::string body, body_of(server, ask_instance(std::move(request))));
    return from_json(server, body);
  }

  const CredentialOptions& options_;
  const CredentialContext& context_;
  Profiles profiles_;
};

}  // namespace

std::string configured_region(const CredentialContext& context) {
  const CredentialOptions options;
  const std::string region = context.variable("AWS_REGION");
  return region.empty() ? Search(options, context).setting("AWS_DEFAULT_REGION", "region") : region;
}

std::string default_region(const CredentialContext& context) {
  const std::string region = configured_region(context);
  return region.empty() ? "us-east-1" : region;
}

std::string configured_endpoint(std::string_view service, const CredentialContext& context) {
  const CredentialOptions options;
  Search search(options, context);
  if (search.is_enabled("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "ignore_configured_endpoint_urls")) return "";
  for (const char* name : {service == "s3" ? "AWS_ENDPOINT_URL_S3" : "AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"})
    if (std::string url = context.variable(name); !url.empty()) return url;
  return search.profile_endpoint(service);
}

std::string default_endpoint(std::string_view service, std::string_view region, const CredentialContext& context) {
  if (std::string url = configured_endpoint(service, context); !url.empty()) return url;
  const CredentialOptions options;
  Search search(options, context);
  return aws_endpoint(service, region,
                      {.is_fips = search.is_enabled("AWS_USE_FIPS_ENDPOINT", "use_fips_endpoint"),
                       .is_dual_stack = search.is_enabled("AWS_USE_DUALSTACK_ENDPOINT", "use_dualstack_endpoint")});
}

ConnectionOptions with_aws_ca_bundle(ConnectionOptions options) {
  options.ca_bundle = Search({}, {.variable = system_variable}).setting("AWS_CA_BUNDLE", "ca_bundle");
  return options;
}

StoreResult<Credentials> find_credentials(const CredentialOptions& options, const CredentialContext& context) {
  if (options.read_keys) {
    HW_ASSIGN(Credentials keys, options.read_keys());
    // So near their expiry, the cache renews them as often as it can.
    keys.expires_ms = context.now_ms() + renewal_period_ms;
    keys.is_from_file = true;
    return keys;
  }
  Search search(options, context);
  HW_ASSIGN(std::optional<Credentials> found, options.keys.key_id.empty() ? search.from(options.source) : options.keys);
  if (found && options.role) {
    HW_ASSIGN(found, search.assume(*options.role, *found));
  }
  if (found) return std::move(*found);
  return no_credentials(
      options.source == CredentialSource::chain
          ? "no credentials for S3 in the configuration, the AWS_* variables, the files in ~/.aws, or the "
            "role of the container or instance"
          : "no credentials for S3 from the configured provider");
}

}  // namespace highwater::object_store
