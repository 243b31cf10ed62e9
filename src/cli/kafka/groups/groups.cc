#include "cli/kafka/groups/groups.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/words.h"
#include "toolkit/queries/groups.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"command-config", Takes::text, "file", "A properties file for the admin client."},
    OptionRule{"list", Takes::nothing, "", "List the groups."},
    OptionRule{"group-type", Takes::text, "type", "Only groups of this type: classic, consumer, share or streams."},
    OptionRule{"protocol", Takes::text, "protocol",
               "Only groups with this protocol type, such as consumer or connect."},
    OptionRule{"consumer", Takes::nothing, "", "Only consumer groups, both of the classic and of the consumer type."},
    OptionRule{"share", Takes::nothing, "", "Only share groups."},
    OptionRule{"streams", Takes::nothing, "", "Only groups of Kafka Streams."},
};

constexpr std::string_view purpose_text = "This tool helps to list groups of all types.";
constexpr std::array<std::string_view, 4> types = {"classic", "consumer", "share", "streams"};
constexpr std::size_t column_min = 20;

struct Wanted {
  std::string type;  // in small letters
  std::optional<std::string> protocol;
  bool consumers = false;
};

bool takes(const Wanted& wanted, const ListedGroup& group) {
  if (!wanted.type.empty() && lower_case(group.type) != wanted.type) return false;
  if (wanted.protocol && group.protocol != *wanted.protocol) return false;
  return !wanted.consumers || group.protocol == "consumer" || group.protocol.empty() || group.type == "Consumer";
}

Outcome<Wanted> read_wanted(const Options& options) {
  const auto type = options.text("group-type"), protocol = options.text("protocol");
  if (!type) return std::unexpected(type.error());
  if (!protocol) return std::unexpected(protocol.error());
  Wanted wanted{.type = lower_case(type->value_or("")), .protocol = *protocol, .consumers = options.has("consumer")};
  if (*type && !holds(types, wanted.type))
    return thrown("java.lang.IllegalArgumentException", "--group-type must be a valid group type.");
  if (options.has("share")) wanted.type = "share";
  if (options.has("streams")) wanted.type = "streams";
  return wanted;
}

Outcome<void> print_groups(Session& session, const Wanted& wanted) {
  auto groups = list_groups(session, {});
  if (!groups) return std::unexpected(groups.error());
  for (ListedGroup& group : *groups) group.id = shown(group.id);
  std::size_t width = column_min;
  for (const ListedGroup& group : *groups)
    if (takes(wanted, group)) width = std::max({width, group.id.size(), group.type.size(), group.protocol.size()});
  say("{:<{}} {:<{}} {:<{}}\n", "GROUP", width, "TYPE", width, "PROTOCOL", width);
  for (const ListedGroup& group : *groups)
    if (takes(wanted, group)) say("{:<{}} {:<{}} {:<{}} \n", group.id, width, group.type, width, group.protocol, width);
  return {};
}

Outcome<void> check_options(const Options& options) {
  if (!options.has("list")) return misused("Command must include exactly one action: --list.");
  if (const Outcome<Wanted> wanted = read_wanted(options); !wanted) return std::unexpected(wanted.error());
  if (auto alone = exclude(options, "consumer", {"group-type", "protocol", "share", "streams"}); !alone) return alone;
  if (auto alone = exclude(options, "share", {"consumer", "group-type", "protocol", "streams"}); !alone) return alone;
  return exclude(options, "streams", {"consumer", "group-type", "protocol", "share"});
}

}  // namespace

int run_groups(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(option_rules, arguments);
  if (!options) return tell_usage(option_rules, options.error().text);
  if (!options->has("help") && !options->has("version") && !options->has("bootstrap-server"))
    return tell_usage(option_rules, "Missing required option(s) [bootstrap-server]");
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  if (const Outcome<void> checked = check_options(*options); !checked)
    return tell_refusal(option_rules, checked.error());
  const Outcome<Connection> connection = read_connection(*options);
  if (!connection) return tell_thrown(connection.error());
  const auto session = Session::open(*connection);
  if (!session) return tell_thrown(session.error());
  const Outcome<void> done = print_groups(**session, *read_wanted(*options));
  if (done) return success;
  say("Error while executing groups command : {}\n", done.error().text);
  write_log(Weight::error, done.error().as_thrown() + "\n", "org.apache.kafka.tools.GroupsCommand");
  return failed;
}

}  // namespace highwater::tools
