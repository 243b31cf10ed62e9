#include "client/library/denials.h"

#include <fmt/format.h>

#include "common/foundation/base/utf8.h"
#include "common/machines/sasl/jaas.h"
#include "common/protocol/api/error_code.h"

namespace highwater::kafka {
namespace {

std::string configured(const Config& config, const std::string& key) {
  const auto found = config.find(key);
  return found == config.end() ? "" : found->second;
}

// Only a password's user is known here. The brokers derive the others from certificates, tickets and tokens.
std::string user_text(const Config& config) {
  const auto login = sasl::parse_jaas_config(configured(config, "sasl.jaas.config"));
  const std::string name = login ? login->option("username") : configured(config, "sasl.username");
  const bool is_known = !name.empty() && !name.contains("${") && !(login && login->is_enabled("tokenauth"));
  if (is_known) return "User:" + name;
  const std::string id = configured(config, "client.id");
  return login || id.empty() ? "The client's user" : fmt::format("The user of client '{}'", id);
}

}  // namespace

Denials::Denials(const Config& config)
    : user_(user_text(config)),
      group_(configured(config, "group.id")),
      transactional_id_(configured(config, "transactional.id")) {}

Error Denials::explain(Error error, const Needs& needs) const {
  using enum api::ErrorCode;
  std::string right;
  if (error.code == api::wire_code(topic_authorization_failed) && !needs.on_topic.empty()) {
    right = needs.topic.empty() ? fmt::format("{} on the topic", needs.on_topic)
                                : fmt::format("{} on topic {}", needs.on_topic, needs.topic);
  } else if (error.code == api::wire_code(group_authorization_failed) && !needs.on_group.empty()) {
    const std::string_view group = needs.group.empty() ? group_ : needs.group;
    right = group.empty() ? fmt::format("{} on the group", needs.on_group)
                          : fmt::format("{} on group {}", needs.on_group, group);
  } else if (error.code == api::wire_code(transactional_id_authorization_failed) && !transactional_id_.empty()) {
    right = "WRITE on transactional id " + transactional_id_;
  } else if (error.code == api::wire_code(cluster_authorization_failed) && needs.on_topic == "WRITE") {
    // An idempotent producer needs that on some topic.
    right = needs.topic.empty() ? "WRITE on the topic" : fmt::format("WRITE on topic {}", needs.topic);
  } else if (error.code == api::wire_code(cluster_authorization_failed) && !needs.on_cluster.empty()) {
    right = fmt::format("{} on the cluster", needs.on_cluster);
  }
  if (right.empty()) return error;
  error.text += printable(fmt::format("{} {} needs {}", error.text.ends_with('.') ? "" : ".", user_, right));
  return error;
}

}  // namespace highwater::kafka
