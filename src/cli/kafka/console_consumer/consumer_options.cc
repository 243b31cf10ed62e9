#include "cli/kafka/console_consumer/consumer_options.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

#include "cli/record_io/producer_settings.h"
#include "common/foundation/base/try.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {
namespace {

constexpr std::string_view default_formatter = "org.apache.kafka.tools.consumer.DefaultMessageFormatter";
constexpr std::string_view no_formatter = "org.apache.kafka.tools.consumer.NoOpMessageFormatter";

}  // namespace

std::optional<std::string> text_of(const Options& options, std::string_view name) {
  const std::vector<std::string> values = options.values(name);
  return values.empty() ? std::nullopt : std::optional(values.front());
}

Outcome<void> check_former_names(const Options& options, std::string_view former_config) {
  for (const auto& [former, name] :
       {std::pair<std::string_view, std::string_view>{"consumer-property", "command-property"},
        {former_config, "command-config"}})
    if (options.count({former, name}) == 2)
      return misused(fmt::format("Options --{} and --{} cannot be specified together.", former, name));
  for (const auto& [former, name] :
       {std::pair<std::string_view, std::string_view>{"consumer-property", "command-property"},
        {former_config, "command-config"}})
    if (options.has(former))
      say("Option --{} is deprecated and will be removed in a future version. Use --{} instead.\n", former, name);
  return {};
}

Outcome<Properties> read_consumer_properties(const Options& options, std::string_view former_config) {
  Outcome<Properties> file =
      read_command_config(text_of(options, options.has(former_config) ? former_config : "command-config"));
  if (!file) return file;
  const Properties extra =
      parse_pairs(options.values(options.has("consumer-property") ? "consumer-property" : "command-property"));
  std::set<std::string> groups;
  if (const auto group = text_of(options, "group")) groups.insert(*group);
  for (const Properties* each : {&std::as_const(*file), &extra})
    if (const auto found = each->find("group.id"); found != each->end()) groups.insert(found->second);
  if (groups.size() > 1)
    return misused(
        fmt::format("The group ids provided in different places (directly using '--group', via '--consumer-property', "
                    "or via '--{}') do not match. Detected group ids: '{}'",
                    former_config, fmt::join(groups, "', '")));
  for (const auto& [key, value] : extra) file->insert_or_assign(key, value);
  if (!groups.empty()) (*file)["group.id"] = *groups.begin();
  return file;
}

Outcome<std::optional<Formatter>> read_formatter(const Options& options, const SchemaConsumer* schemas,
                                                 const Properties& client) {
  const std::string_view usual = schemas != nullptr ? schemas->formatter_class : default_formatter;
  const std::string wanted = text_of(options, "formatter").value_or(std::string(usual));
  if (options.count({"property", "formatter-property"}) == 2)
    return misused("Options --property and --formatter-property cannot be specified together.");
  if (options.has("property") && schemas == nullptr)
    say("Option --property is deprecated and will be removed in a future version. Use --formatter-property instead.\n");
  Outcome<Properties> properties = read_command_config(text_of(options, "formatter-config"));
  if (!properties) return misused(properties.error().text);
  if (const auto type = text_of(options, "key-deserializer")) (*properties)["key.deserializer"] = *type;
  if (const auto type = text_of(options, "value-deserializer")) (*properties)["value.deserializer"] = *type;
  for (const auto& [key, value] :
       parse_pairs(options.values(options.has("property") ? "property" : "formatter-property")))
    properties->insert_or_assign(key, value);
  if (wanted == no_formatter) return std::nullopt;
  if (schemas != nullptr && wanted == usual)
    HW_TRY(schemas->find_registry(text_of(options, "bootstrap-server").value_or(""), client, *properties));
  Outcome<Formatter> formatter = schemas != nullptr && wanted == usual ? Formatter::make(*schemas, *properties)
                                                                       : Formatter::make(wanted, *properties);
  if (!formatter) return std::unexpected(formatter.error());
  return std::move(*formatter);
}

}  // namespace highwater::tools
