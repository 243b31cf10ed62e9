#include "console/schema_validation.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/http/url.h"
#include "serde/registry/framing.h"

namespace highwater::console {
namespace {

std::string_view without_context(std::string_view subject) {
  return subject.starts_with(":.") ? subject.substr(subject.find(':', 1) + 1) : subject;
}

}  // namespace

kafka::Result<void> SchemaValidation::check(const kafka::Received& record) {
  for (const serde::RecordPart part : {serde::RecordPart::key, serde::RecordPart::value})
    if (const auto& strategy = rules_->validation.at(std::to_underlying(part)))
      HW_TRY(check_part(record, part, *strategy));
  return {};
}

kafka::Result<void> SchemaValidation::check_part(const kafka::Received& record, serde::RecordPart part,
                                                 const std::string& strategy) {
  const auto bytes = decoding::bytes_of(record, part);
  if (!bytes) return {};
  const std::string_view name = part == serde::RecordPart::key ? "key" : "value";
  const auto invalid = [&](std::string_view cause) {
    return std::unexpected(broken_rule(api::ErrorCode::invalid_record,
                                       fmt::format("Topic '{}' validates schemas, but {}.", rules_->topic, cause)));
  };
  const std::string_view header = decoding::schema_header_of(record, part);
  std::string_view framed = header.empty() ? *bytes : header;
  const auto identifier = serde::take_schema_identifier(framed);
  if (!identifier) return invalid(fmt::format("the {} has no schema id", name));
  if (!registries_->of(call_->caller) || !accepted_.emplace(part, *identifier).second) return {};
  // The subjects of the other strategies depend on the schema's own names. For them, any subject passes here.
  const std::string subject = strategy.ends_with("RecordNameStrategy") ? "" : fmt::format("{}-{}", rules_->topic, name);
  const auto is_known = is_registered(*identifier, subject);
  // The broker has its own rights in the registry, and decides what the caller may not look up.
  if (!is_known && is_known.error().code == 403) return {};
  if (!is_known)
    return std::unexpected(broken_rule(api::ErrorCode::unknown_server_error,
                                       "The record's schema id cannot be checked: " + is_known.error().text));
  if (*is_known) return {};
  return invalid(fmt::format("the schema of the {} is not registered{}", name,
                             subject.empty() ? "" : fmt::format(" under the subject '{}'", subject)));
}

// Null if there is no such thing.
Result<Json> SchemaValidation::find(const std::string& target) const {
  auto found = registries_->get(call_->caller, target);
  if (!found && found.error().code == 404) return Json();
  return found;
}

Result<bool> SchemaValidation::is_registered(std::string_view identifier, const std::string& subject) const {
  const auto qualified = [](const std::string& context, std::string_view name) {
    return http::escape(context.size() > 1 ? fmt::format(":{}:{}", context, name) : std::string(name));
  };
  Json ids = Json::array();
  if (const auto id = serde::schema_id_of(identifier)) {
    ids.push(Json::object({{"context", rules_->validation_context}, {"id", *id}}));
  } else {
    HW_ASSIGN(ids, find(fmt::format("/schemas/guids/{}/ids", serde::guid_text(identifier))));
  }
  Result<Json> found_config =
      subject.empty() ? Json() : find("/config/" + qualified(rules_->validation_context, subject));
  // The broker, too, sees no alias in settings that it may not read.
  if (!found_config && found_config.error().code == 403) found_config = Json();
  HW_ASSIGN(const Json config, std::move(found_config));
  const std::string& alias = config["alias"].text();
  for (const Json& entry : ids.items()) {
    for (const std::string& wanted : {subject, alias.empty() ? subject : alias}) {
      const std::string scope =
          wanted.starts_with(":.") ? http::escape(wanted) : qualified(entry["context"].text(), wanted);
      HW_ASSIGN(const Json subjects,
                find(fmt::format("/schemas/ids/{}/subjects?subject={}", entry["id"].text(), scope)));
      const auto is_wanted = [&](const Json& found) {
        return wanted.empty() || without_context(found.text()) == without_context(wanted);
      };
      if (std::ranges::any_of(subjects.items(), is_wanted)) return true;
    }
  }
  return false;
}

}  // namespace highwater::console
