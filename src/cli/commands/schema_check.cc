#include "cli/commands/schema_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cli/commands/record_codec.h"
#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "toolkit/framework/shown.h"
#include "toolkit/service_client/served_cluster.h"

namespace highwater::tools {
namespace {

constexpr Duration lookup_max = Duration::from_seconds(2);

bool is_plain(const client::Message& message, const std::optional<std::string>& bytes, std::string_view id_header) {
  const auto has_id = [&](const client::MessageHeader& header) { return header.key == id_header; };
  return bytes && !has_schema_id(*bytes) && std::ranges::none_of(message.headers, has_id);
}

}  // namespace

Outcome<SchemaCheck> SchemaCheck::open(const Arguments& arguments, std::string_view servers) {
  SchemaCheck schemas;
  schemas.topic_ = *arguments.text("topic");
  schemas.is_explicit_ = arguments.has("--registry");
  const auto urls = services::named_urls(arguments, registry_service, "--registry");
  if (schemas.is_explicit_ && (!urls || urls->empty()))
    return terse(urls ? "--registry is empty: it takes the URL of the registry." : urls.error().text);
  if (!urls) return schemas;
  if (urls->empty()) {
    // Any program of this machine may listen there, so it gets no credentials.
    if (servers == local_servers) schemas.registry_ = services::anonymous_local_endpoint(registry_service);
    return schemas;
  }
  auto registry = services::Endpoint::open_at(arguments, urls->front(), "--registry");
  if (!registry && schemas.is_explicit_) return terse(registry.error().text);
  if (registry) schemas.registry_ = std::move(*registry);
  return schemas;
}

Outcome<void> SchemaCheck::check(const client::Message& message) {
  if (registry_ && !has_asked_for_values_ && is_plain(message, message.value, "__value_schema_id")) {
    has_asked_for_values_ = true;
    HW_TRY(ask("value"));
  }
  if (registry_ && !has_asked_for_keys_ && is_plain(message, message.key, "__key_schema_id")) {
    has_asked_for_keys_ = true;
    HW_TRY(ask("key"));
  }
  return {};
}

Outcome<void> SchemaCheck::ask(std::string_view part) {
  const std::string subject = fmt::format("{}-{}", topic_, part);
  const auto response = registry_->client.send(
      {.url = fmt::format("{}/subjects/{}/versions", registry_->url, http::escape(subject)), .timeout = lookup_max});
  if (response && response->status == 404) return {};
  if (response && response->ok()) {
    if (highwater::Json::parse(response->body).value_or(highwater::Json()).items().empty()) return {};
    return terse(
        fmt::format("the subject '{0}' has a schema, so the topic's readers could not decode a plain {1}. To "
                    "encode the {1}s, add --schema; to write them as they are, --ignore schema.",
                    shown(subject), part));
  }
  if (is_explicit_)
    return terse(fmt::format("cannot tell whether '{}' has a schema: {}", shown(topic_),
                             shown(response ? services::error_message(*response) : response.error().text)));
  registry_.reset();
  return {};
}

}  // namespace highwater::tools
