#include "toolkit/framework/settings.h"

#include <fmt/format.h>

#include "client/cluster/setting_keys.h"
#include "toolkit/framework/cluster_choice.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/properties_file.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {
namespace {

std::string reason_of(const WrongSetting& wrong) {
  using Why = WrongSetting::Why;
  switch (wrong.why) {
    case Why::no_int32:
      return "Not a number of type INT";
    case Why::no_int64:
      return "Not a number of type LONG";
    case Why::too_low:
      return fmt::format("Value must be at least {}", wrong.lowest);
    case Why::too_high:
      return fmt::format("Value must be no more than {}", wrong.highest);
    case Why::no_flag:
      return "Expected value to be either true or false";
    case Why::invalid:
      return wrong.reason;
    case Why::no_choice:
      break;
    case Why::security:
    case Why::needs_all_acks:
    case Why::too_many_in_flight:
    case Why::needs_idempotence:
      return {};  // they have sentences of their own
  }
  if (wrong.key == "auto.offset.reset")
    return fmt::format(
        "Invalid value `{}` for configuration auto.offset.reset. The value must be either 'earliest', 'latest', 'none' "
        "or of the format 'by_duration:<PnDTnHnMn.nS.>'.",
        wrong.value);
  return fmt::format("String must be one of{}: {}", wrong.key == "group.protocol" ? " (case insensitive)" : "",
                     wrong.choices);
}

std::string sentence_about(const WrongSetting& wrong) {
  using Why = WrongSetting::Why;
  if (wrong.why == Why::security) return fmt::format("{}={}: {}", wrong.key, wrong.value, wrong.reason);
  if (wrong.why == Why::needs_all_acks)
    return "Must set acks to all in order to use the idempotent producer. Otherwise we cannot guarantee idempotence.";
  if (wrong.why == Why::too_many_in_flight)
    return fmt::format("To use the idempotent producer, {} must be set to at most 5. Current value is {}.", wrong.key,
                       wrong.value);
  if (wrong.why == Why::needs_idempotence) return "Cannot set a transactional.id without also enabling idempotence.";
  return fmt::format("Invalid value {} for configuration {}: {}", wrong.value, wrong.key, reason_of(wrong));
}

// A TLS or SASL error is reported for security.protocol; the key at fault is the first that its reason names.
std::string_view key_at_fault(const WrongSetting& wrong, const Properties& properties) {
  std::string_view found = wrong.key;
  if (wrong.why != WrongSetting::Why::security) return found;
  // Own text: the message is extended by the origin of the key that it names.
  std::size_t first = wrong.reason.size();
  for (const auto& [key, value] : properties) {
    if (!key.starts_with("ssl.") && !key.starts_with("sasl.")) continue;
    if (const std::size_t at = wrong.reason.find(key); at <= first) {
      first = at;
      found = key;
    }
  }
  return found;
}

}  // namespace

std::unexpected<Refusal> wrong_setting(const WrongSetting& wrong, const Properties& properties) {
  std::string text = sentence_about(wrong);
  if (const auto source = source_of(properties, key_at_fault(wrong, properties))) text += fmt::format(" ({})", *source);
  return thrown("org.apache.kafka.common.config.ConfigException", std::move(text));
}

void warn_about_settings(const Connection& connection) {
  Properties settings = without_service_keys(without_source(connection.properties));
  // add-controller takes a node's configuration file, in which server keys are expected.
  if (settings.contains("process.roles"))
    std::erase_if(settings, [](const auto& entry) { return client::unknown_setting(entry.first).has_value(); });
  for (const std::string& warning : client::setting_warnings(settings)) {
    if (connection.audience == Connection::Audience::people) {
      complain("{}\n", warning);
    } else {
      write_log(Weight::warning, warning, "highwater");
    }
  }
}

}  // namespace highwater::tools
