#include "console/config_routes.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/foundation/base/secret_text.h"
#include "common/foundation/base/whole_number.h"
#include "common/protocol/api/service_topics.h"
#include "console/confirmation.h"
#include "console/connector_secrets.h"
#include "console/topic_use.h"
#include "toolkit/queries/setting_risks.h"

namespace highwater::console {
namespace {

Outcome<std::string> owner_name(const Call& call, kafka::Owner owner) {
  const std::string& name = call.request.parameter("name");
  if (owner == kafka::Owner::broker) HW_TRY(broker_id(name));
  return name;
}

std::string_view source_name(kafka::SettingSource source) {
  using enum kafka::SettingSource;
  if (source == topic) return "topic";
  if (source == this_broker) return "broker";
  if (source == all_brokers) return "cluster";
  return source == file ? "file" : "default";
}

Reply get_config(kafka::Owner owner, Call& call) {
  HW_ASSIGN(const std::string name, owner_name(call, owner));
  HW_ASSIGN(const auto settings, checked(call.admin("Describing the configuration").describe_settings(owner, name)));
  Json list = Json::array();
  for (const auto& [key, setting] : settings)
    list.push(Json::object({{"name", key},
                            {"value", setting.value ? Json(hide_secrets(key, *setting.value)) : Json()},
                            {"source", source_name(setting.source)},
                            {"sensitive", setting.is_sensitive},
                            {"read_only", setting.is_read_only}}));
  return list;
}

kafka::SettingSource own_source(kafka::Owner owner) {
  return owner == kafka::Owner::topic ? kafka::SettingSource::topic : kafka::SettingSource::this_broker;
}

// `expected` has the overrides as the caller has seen them, and no value for a key without one. Kafka has no
// conditional change, so one that is made within the next milliseconds is still overwritten.
Outcome<void> require_unchanged(const Call& call, kafka::Owner owner, const std::string& name,
                                const kafka::SettingChanges& expected) {
  if (expected.empty()) return {};
  HW_ASSIGN(auto settings, checked(call.admin("Describing the configuration").describe_settings(owner, name)));
  for (const auto& [key, seen] : expected) {
    const kafka::Setting& setting = settings[key];
    std::optional<std::string> now;
    if (setting.source == own_source(owner)) now = setting.value ? hide_secrets(key, *setting.value) : "";
    if (now == seen) continue;
    const std::string change = !now                   ? "removed the override of " + key
                               : setting.is_sensitive ? "set " + key
                                                      : fmt::format("set {} to '{}'", key, *now);
    return refuse(409, fmt::format("Somebody else has {}, so nothing was saved. Open the setting again.", change));
  }
  return {};
}

// What the changes would do to stored records, as a sentence; empty if nothing.
Outcome<std::string> loss_by_settings(const Call& call, kafka::Owner owner, const std::string& name,
                                      const kafka::SettingChanges& changes) {
  if (std::ranges::none_of(changes, [](const auto& change) { return tools::can_be_risky(change.first); })) return "";
  HW_ASSIGN(auto settings, checked(call.admin("Describing the configuration").describe_settings(owner, name)));
  Properties effective;
  for (const auto& [key, setting] : settings) effective[key] = setting.value.value_or("");
  std::vector<std::string> losses;
  for (const auto& [key, value] : changes) {
    if (!tools::can_be_risky(key)) continue;
    if (!value && settings.contains(key) && settings[key].source == own_source(owner))
      losses.push_back(fmt::format("Without {}, the default applies, which may keep fewer records.", key));
    if (const std::string risk = value ? tools::risk_of(key, *value, effective) : ""; !risk.empty())
      losses.push_back(fmt::format("With {}={}, {}.", key, *value, risk));
  }
  return fmt::format("{}", fmt::join(losses, " "));
}

Reply change_config(const std::vector<Upstream>& upstreams, kafka::Owner owner, Call& call) {
  HW_ASSIGN(const std::string name, owner_name(call, owner));
  kafka::SettingChanges changes, expected;
  const Json& body = call.input.body();
  for (const auto& member : call.input.members(body, "config")) changes[member.key] = call.input.optional_text(member);
  for (const auto& member : call.input.members(body, "expected"))
    expected[member.key] = call.input.optional_text(member);
  if (changes.empty()) call.input.reject("\"config\" needs at least one key.");
  connect::Secrets secrets;  // a broker's refusal quotes the value
  for (const auto& [key, value] : changes) {
    if (!value) continue;
    if (value->contains(hidden_text)) call.input.reject(whole_value_request(key));
    secrets.add_from(key, *value);
  }
  if (call.input.failed()) return call.input.error();
  if (owner == kafka::Owner::topic && api::holds_platform_state(name))
    for (const char* key : {"cleanup.policy", "retention.ms", "retention.bytes"})
      if (changes.contains(key))
        return refuse(409, fmt::format("Topic '{}' is internal, and changing {} may delete its records. {}", name, key,
                                       api::loss_if_deleted(name).value_or("")));
  HW_TRY(require_unchanged(call, owner, name, expected));
  if (!is_confirmed(call.request)) {
    HW_ASSIGN(const std::string loss, loss_by_settings(call, owner, name, changes));
    if (!loss.empty())
      HW_TRY(owner == kafka::Owner::topic
                 ? require_unused_or_confirmed(upstreams, call, name, api::AclOperation::alter_configs, loss)
                 : require_confirmation(call.request, loss));
  }
  auto result = call.admin("Changing the configuration").change_settings(owner, name, changes);
  if (!result) result.error().text = secrets.redact(result.error().text);
  return changed(result);
}

}  // namespace

Outcome<NodeId> broker_id(const std::string& text) {
  const auto id = whole_number<NodeId>(text);
  if (!id || *id < 0) return refuse(400, "A broker id must be a whole number.");
  return *id;
}

void add_config_routes(Api& api, const std::vector<Upstream>& upstreams) {
  api.add("GET", "/brokers/{name}/config", std::bind_front(get_config, kafka::Owner::broker));
  api.add("PATCH", "/brokers/{name}/config", std::bind_front(change_config, std::cref(upstreams), kafka::Owner::broker),
          {.parameters = "confirm:bool", .members = "config expected"});
  api.add("GET", "/topics/{name}/config", std::bind_front(get_config, kafka::Owner::topic));
  api.add("PATCH", "/topics/{name}/config", std::bind_front(change_config, std::cref(upstreams), kafka::Owner::topic),
          {.parameters = "confirm:bool", .members = "config expected"});
}

}  // namespace highwater::console
