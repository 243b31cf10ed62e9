// The keys of Confluent's HTTP sink.
#include "connect/connectors/web/client/target.h"
#include "connect/connectors/web/http/requests.h"
#include "connect/connectors/web/http/sink.h"

namespace highwater::connect {
namespace {

std::vector<ConfigKey> http_sink_keys() {
  using enum KeyType;
  return {
      {"http.api.url", string, required, "Where to send records. Its path and query may contain ${topic} and ${key}."},
      {"request.method", string, "POST", "The HTTP method.", "POST,PUT,PATCH"},
      {"headers", password, unset, "Headers as name:value, separated by header.separator."},
      {"header.separator", string, "|", "Separates headers."},
      {"request.body.format", string, "string", "How a value is written.", "string,json"},
      {"batch.max.size", int32, "1", "Maximum records per request.", "", 1},
      {"batch.json.as.array", boolean, "true", "Send JSON values as an array."},
      {"batch.prefix", string, "", "Text before the records of a request."},
      {"batch.suffix", string, "", "Text after the records of a request."},
      {"batch.separator", string, ",", "Separates the records of a request."},
      {"behavior.on.null.values", string, "ignore", "How to handle tombstones.", "ignore,delete,log,fail"},
      {"retry.on.status.codes", string, "408,429,500,502-", "HTTP status codes to retry."},
      {"http.connect.timeout.ms", int32, "30000", "Connection timeout.", "", 1},
      {"http.request.timeout.ms", int32, "30000", "Request timeout.", "", 1},
      {"auth.type", string, "NONE", "Authentication type.", "NONE,BASIC,OAUTH2"},
      {"connection.user", string, unset, "User for BASIC."},
      {"connection.password", password, unset, "Password for BASIC."},
      {"oauth2.token.url", string, unset, "Token endpoint for OAUTH2."},
      {"oauth2.client.id", string, unset, "Client id for OAUTH2."},
      {"oauth2.client.secret", password, unset, "Client secret for OAUTH2."},
      {"oauth2.client.scope", string, unset, "Scope of the token."},
      {"oauth2.client.auth.mode", string, "header",
       "Whether the client id and secret are sent in a header or in the request body.", "header,url"},
      {"oauth2.token.property", string, "access_token", "Response field that contains the token."},
      HW_CONNECTOR_TLS_KEYS("https."),
      HW_CONNECTOR_JAVA_TLS_KEYS("https."),
      {"behavior.on.error", string, "fail", "Whether a rejected record fails the task (fail) or is skipped.",
       "fail,log,ignore"},
      {"batch.key.pattern", string, unset,
       "A pattern with ${topic} and ${key}; only records for which it expands to the same text are batched together."},
      {"regex.patterns", string, unset, "Regular expressions whose matches in each value are replaced."},
      {"regex.replacements", string, unset, "One replacement per pattern; may use $1, ${topic} and ${key}."},
      {"regex.separator", string, "~", "Separator for regex.patterns and regex.replacements."},
      {"http.proxy.host", string, unset, "HTTP proxy host."},
      {"http.proxy.port", int32, "0", "HTTP proxy port.", "", 0, 65535},
      {"http.proxy.user", string, unset, "User for the proxy."},
      {"http.proxy.password", password, unset, "Password for the proxy."},
      {"oauth2.client.headers", password, unset, "Headers for the token endpoint, as name:value."},
      {"oauth2.client.header.separator", string, "|", "Separator for oauth2.client.headers."},
      refused_key("sensitive.headers", "Use the setting 'headers', whose value is also hidden."),
      refused_key("oauth2.jwt.enabled", "Use oauth2.client.secret.", "false"),
      refused_key("https.host.verifier.enabled", "Set https.ssl.endpoint.identification.algorithm to the empty value.",
                  "true"),
      {"oauth2.jwt.", unused, unset, "OAuth login with a JWT (oauth2.jwt.enabled=true) is not supported."},
      {"report.errors.as", unused, unset, "Refused records go to the dead letter queue."},
      {"retry.backoff.policy", unused, unset, "The back-off doubles up to errors.retry.delay.max.ms."},
      {"max.retries", unused, unset, "Use errors.retry.timeout."},
      {"retry.backoff.ms", unused, unset, "Use errors.retry.delay.max.ms."},
      {"reporter.", unused, unset, "Responses are not stored; refused records go to the dead letter queue."},
      {"confluent.license", unused, unset, "No licence is needed."},
      {"confluent.topic.", unused, unset, "No licence is needed."},
  };
}

void validate_login(Config& config, std::string_view type, std::initializer_list<std::string_view> keys) {
  const bool is_chosen = config.text("auth.type") == type;
  for (const std::string_view key : keys) {
    if (is_chosen != config.text(key).empty()) continue;
    config.reject(key, (is_chosen ? "required with auth.type=" : "needs auth.type=") + std::string(type));
  }
}

void validate_http_sink(Config& config) {
  const std::string& url = config.text("http.api.url");
  if (url.find("${") < url.find_first_of("/?", url.find("://") + 3))
    config.reject("http.api.url", "${topic} and ${key} may only follow the host");
  const std::string plain = replace_all(replace_all(url, "${topic}", "x"), "${key}", "x");
  if (plain.contains("${")) config.reject("http.api.url", "only ${topic} and ${key} are replaced");
  web::validate_url(config, "http.api.url", plain);
  for (const auto& [key, separator] :
       {std::pair{"headers", "header.separator"}, std::pair{"oauth2.client.headers", "oauth2.client.header.separator"}})
    if (const auto headers = http_sink::parse_headers(config.text(key), config.text(separator)); !headers)
      config.reject(key, headers.error().text);
  if (const auto replacements = http_sink::parse_replacements(config); !replacements)
    config.reject("regex.patterns", replacements.error().text);
  web::validate_tls_versions(config, "https.");
  web::validate_proxy(config, "http.proxy.", "http.proxy.user");
  if (const auto statuses = http_sink::parse_statuses(config.text("retry.on.status.codes")); !statuses)
    config.reject("retry.on.status.codes", statuses.error().text);
  if (config.text("behavior.on.null.values") == "delete" && !url.contains("${key}"))
    config.reject("behavior.on.null.values", "the value 'delete' needs ${key} in http.api.url");
  validate_login(config, "BASIC", {"connection.user", "connection.password"});
  validate_login(config, "OAUTH2", {"oauth2.token.url", "oauth2.client.id", "oauth2.client.secret"});
  if (config.text("auth.type") == "OAUTH2")
    web::validate_url(config, "oauth2.token.url", config.text("oauth2.token.url"));
}

}  // namespace

void add_http_connectors(std::vector<ConnectorClass>& classes) {
  classes.push_back({.name = "io.confluent.connect.http.HttpSinkConnector",
                     .task_class = "io.confluent.connect.http.HttpSinkTask",
                     .keys = http_sink_keys(),
                     .validate = validate_http_sink,
                     .start_sink = http_sink::start_sink});
}

}  // namespace highwater::connect
