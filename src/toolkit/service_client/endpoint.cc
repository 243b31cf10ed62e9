#include "toolkit/service_client/endpoint.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "common/auth/bearer/bearer_login.h"
#include "common/foundation/base/setting_reader.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/http/url.h"
#include "common/machines/sasl/jaas.h"
#include "toolkit/service_client/served_cluster.h"

namespace highwater::services {
namespace {

using tools::Need;
using tools::Takes;

constexpr tools::ArgumentRule endpoint_rules[] = {
    {"--user", "", Takes::text, Need::none, "NAME or NAME:PASSWORD of a user of the cluster."},
    {"--password", "", Takes::text, Need::none, "The password (default: HIGHWATER_PASSWORD, or a prompt)."},
    {"--token", "", Takes::text, Need::none, "An OAuth access token (default: HIGHWATER_TOKEN)."},
    {"--cacert", "", Takes::text, Need::none, "A file with the certificate authorities to trust."},
    {"--command-config", "", Takes::text, Need::none,
     "A Kafka client's properties file, for its addresses, ssl.* keys and login."},
};

std::optional<std::string> option_or_variable(const tools::Arguments& arguments, std::string_view option,
                                              const char* variable) {
  if (auto given = arguments.text(option)) return given;
  const char* value = std::getenv(variable);
  return value != nullptr && *value != '\0' ? std::optional<std::string>(value) : std::nullopt;
}

// Empty if the options have no login.
Result<std::string> read_authorization(const tools::Arguments& arguments) {
  if (const auto user = arguments.text("--user")) {
    if (user->contains(':')) return "Basic " + crypto::encode_base64(*user);
    if (const auto password = option_or_variable(arguments, "--password", "HIGHWATER_PASSWORD"))
      return http::basic_authorization(*user, *password);
    // Once for all the URLs of a command.
    static const char* const typed = isatty(STDIN_FILENO) != 0 ? getpass("Password: ") : nullptr;
    if (typed == nullptr) return failure("--user needs a password: set --password or HIGHWATER_PASSWORD.");
    return http::basic_authorization(*user, typed);
  }
  if (arguments.has("--password")) return failure("--password needs --user.");
  if (const auto token = option_or_variable(arguments, "--token", "HIGHWATER_TOKEN")) return "Bearer " + *token;
  return "";
}

// The keys of a registry client, or else the Kafka client's own login.
Result<void> add_login_of_file(Properties file, http::ClientOptions& options) {
  if (file.contains("basic.auth.user.info")) {
    options.authorization = "Basic " + crypto::encode_base64(file["basic.auth.user.info"]);
    return {};
  }
  Properties bearer = auth::registry_bearer_settings(file);
  if (!bearer.contains(auth::bearer_token_key) && file.contains("sasl.oauthbearer.token.endpoint.url") &&
      http::equals_ignoring_case(file["sasl.mechanism"], "OAUTHBEARER"))
    bearer.emplace(auth::bearer_source_key, auth::inherited_bearer_source);
  HW_TRY(auth::add_bearer_login(bearer, file, options));
  if (options.has_credentials() || !file.contains("sasl.jaas.config")) return {};
  const auto login = sasl::parse_jaas_config(file["sasl.jaas.config"]);
  if (!login) return failure("sasl.jaas.config: " + login.error().text);
  if (!login->option("password").empty())
    options.authorization = http::basic_authorization(login->option("username"), login->option("password"));
  return {};
}

Result<Properties> settings_for(const tools::Arguments& arguments, const std::string& url) {
  HW_ASSIGN(const tools::ClusterChoice choice, chosen_cluster(arguments));
  Properties properties = choice.settings_for(url);
  if (std::ranges::count(choice.client.urls(tools::registry_service), url) > 0) {
    Properties own = SettingReader(properties).with_prefix("schema.registry.");
    // A store of the registry does not inherit the type or password of the brokers' store.
    for (const std::string store : {"ssl.truststore.", "ssl.keystore."})
      if (own.contains(store + "location"))
        std::erase_if(properties, [&](const auto& entry) { return entry.first.starts_with(store); });
    own.merge(properties);
    properties = std::move(own);
  }
  if (const auto path = arguments.text("--cacert")) {
    std::erase_if(properties, [](const auto& entry) { return entry.first.starts_with("ssl.truststore."); });
    properties["ssl.truststore.location"] = *path;
  }
  return properties;
}

std::string_view advice_for(const http::ClientError& error, std::string_view url) {
  if (error.cause == http::ClientError::Cause::token_provider) return "Check the login in --command-config.";
  if (error.kind == http::ClientError::Kind::tls) return "Check --url and --cacert.";
  if (error.kind == http::ClientError::Kind::disconnected && url.starts_with("http://"))
    return "Check --url; if the service uses TLS, it begins with https://.";
  return "Check --url, and that the service is running.";
}

std::string how_to_name(const tools::ServiceKind& service, const tools::ClusterChoice& choice,
                        std::string_view option) {
  return fmt::format("Specify the URL of the cluster's {} with {}, or with {} in {}.", service.title, option,
                     service.key,
                     choice.profile.empty() ? "the file of --command-config" : "profile '" + choice.profile + "'");
}

Result<void> check_local_service(const Endpoint& local, const tools::ServiceKind& service,
                                 const tools::ClusterChoice& choice, std::string_view option) {
  const std::string remedy = how_to_name(service, choice, option);
  const auto unknown = [&](std::string_view why) {
    return failure(fmt::format("Cannot tell whether the {} at {} serves {}: {}\n{}", service.title, local.url,
                               choice.servers, why, remedy));
  };
  // Without TLS, the login is sent only if the service requires one. It is never a profile's.
  const Endpoint anonymous = anonymous_local_endpoint(service);
  const bool is_plain = local.url == anonymous.url;
  Result<std::string> served = served_cluster_id(is_plain ? anonymous : local, service);
  if (is_plain && !served && served.error().code != 0) served = served_cluster_id(local, service);
  if (!served) return unknown(served.error().text);
  if (served->empty()) return unknown("it does not report its Kafka cluster ID.");
  const Result<std::string> chosen = chosen_cluster_id(choice);
  if (!chosen) return unknown(chosen.error().text);
  if (*chosen == *served) return {};
  return failure(
      fmt::format("The {} at {} serves another cluster than {}. {}", service.title, local.url, choice.servers, remedy));
}

// A variable may be left over from work on another cluster. Clusters that share a service name it in another way.
Result<void> check_variable(const Endpoint& named, const tools::ServiceKind& service,
                            const tools::ClusterChoice& choice, std::string_view option) {
  const std::string served = served_cluster_id(named, service).value_or("");
  if (served.empty() || chosen_cluster_id(choice).value_or(served) == served) return {};
  return failure(fmt::format("The {} named by {} serves another cluster than {}. {}", service.title, service.variable,
                             choice.servers, how_to_name(service, choice, option)));
}

}  // namespace

std::vector<tools::ArgumentRule> with_endpoint_rules(std::initializer_list<tools::ArgumentRule> own,
                                                     std::string_view url_help) {
  std::vector<tools::ArgumentRule> rules(own);
  rules.push_back({"--url", "", Takes::text, Need::none, url_help});
  for (const tools::ArgumentRule& rule : endpoint_rules) rules.push_back(rule);
  return rules;
}

Result<tools::ClusterChoice> chosen_cluster(const tools::Arguments& arguments) {
  auto choice = tools::choose_cluster(arguments);
  if (!choice) return failure(choice.error().text);
  return std::move(*choice);
}

Result<std::vector<std::string>> named_urls(const tools::Arguments& arguments, const tools::ServiceKind& service,
                                            std::string_view option) {
  HW_ASSIGN(const tools::ClusterChoice choice, chosen_cluster(arguments));
  auto urls = choice.urls(service, arguments.text(option));
  if (!urls) return failure(urls.error().text);
  return std::move(*urls);
}

Result<Endpoint> Endpoint::open(const tools::Arguments& arguments, const tools::ServiceKind& service,
                                std::string_view option) {
  HW_ASSIGN(const std::vector<std::string> urls, named_urls(arguments, service, option));
  if (urls.empty() && arguments.has(option))
    return failure(fmt::format("{} is empty: it takes the URL of the {}.", option, service.title));
  HW_ASSIGN(const tools::ClusterChoice choice, chosen_cluster(arguments));
  HW_ASSIGN(Endpoint endpoint,
            open_at(arguments, urls.empty() ? std::string(service.local_address) : urls.front(), option));
  if (choice.servers.empty() || arguments.has(option)) return endpoint;
  if (urls.empty()) {
    HW_TRY(check_local_service(endpoint, service, choice, option));
  } else if (!choice.client.has_url(urls.front())) {
    HW_TRY(check_variable(endpoint, service, choice, option));
  }
  return endpoint;
}

Result<Endpoint> Endpoint::open_at(const tools::Arguments& arguments, std::string url, std::string_view option) {
  const auto file = settings_for(arguments, url);
  if (!file) return std::unexpected(file.error());
  const auto tls = http::load_client_tls(*file, "");
  if (!tls) return std::unexpected(tls.error());
  auto authorization = read_authorization(arguments);
  if (!authorization) return std::unexpected(authorization.error());
  const bool uses_tls = !tls->trusted_pem.empty() || (file->contains("security.protocol") &&
                                                      http::to_lower(file->at("security.protocol")).contains("ssl"));
  if (!url.contains("://")) url.insert(0, uses_tls ? "https://" : "http://");
  const auto parsed = http::Url::parse(url);
  if (!parsed) return failure(fmt::format("{}: {}", option, parsed.error().text));
  if (!parsed->user_info.empty()) authorization = "Basic " + crypto::encode_base64(parsed->user_info);
  http::ClientOptions options{*tls, *authorization};
  if (authorization->empty()) HW_TRY(add_login_of_file(*file, options));
  return Endpoint{parsed->origin() + parsed->target.substr(0, parsed->target.find_last_not_of('/') + 1),
                  http::Client(std::move(options))};
}

Result<Json> Endpoint::call(std::string_view method, std::string_view target, const Json& body) const {
  const std::string text = body.is_null() ? "" : body.dump();
  const auto response =
      client.send({std::string(method), url + std::string(target), {{"Content-Type", "application/json"}}, text});
  if (!response) return failure(fmt::format("{}. {}", response.error().text, advice_for(response.error(), url)));
  if (response->status == 404 && is_unknown_route(*response))
    return failure(url + " responded with 404 Not Found. Check that --url names the right service.");
  if (!response->ok())
    return std::unexpected(
        Failure{error_message(*response), response->status == 404 ? Failure::Cause::not_found : Failure::Cause::other,
                whole_number<int>(Json::parse(response->body).value_or(Json())["error_code"].text()).value_or(0)});
  if (response->body.empty()) return Json();
  auto json = Json::parse(response->body);
  if (!json) return failure(url + " did not respond with JSON. Check --url.");
  return json;
}

std::string error_message(const http::Response& response) {
  const Json body = Json::parse(response.body).value_or(Json());
  std::string message = body["message"].text();
  if (message.empty()) message = fmt::format("HTTP {} {}.", response.status, http::reason_phrase(response.status));
  return response.status == 401 ? message + " Use --user, --token or --command-config." : message;
}

// Foreign text: Kafka Connect's API has the error_code 404 for an unknown route and for an unknown connector.
bool is_unknown_route(const http::Response& response) {
  if (response.status != 404 && response.status != 405) return false;
  const std::string message = error_message(response);
  return message.starts_with(fmt::format("HTTP {}", response.status));
}

// Foreign text: Kafka Connect's API defines this message.
std::string without_validation_route(const Failure& error) {
  return error.text.substr(0, error.text.find("\nYou can also find"));
}

int report(const Failure& error) {
  std::fflush(stdout);
  for (std::string_view rest = error.text; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    std::fprintf(stderr, "%s\n", printable(line).c_str());
    rest.remove_prefix(line.size() + (line.size() < rest.size() ? 1 : 0));
  }
  return 1;
}

int report(const tools::ProgramRule& program, const tools::Misread& misread) {
  if (misread.help) return tools::tell_misread(program, misread, 0);
  return report({tools::misread_sentence(program, misread)});
}

}  // namespace highwater::services
