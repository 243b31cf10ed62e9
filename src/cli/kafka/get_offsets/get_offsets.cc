#include "cli/kafka/get_offsets/get_offsets.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "cli/kafka/get_offsets/partition_patterns.h"
#include "common/foundation/base/whole_number.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/words.h"
#include "toolkit/queries/offsets.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"topic-partitions", Takes::text, "a:1,b:0-3,c",
               "Topic and partition patterns: a regular expression for the topic, then a colon and a partition number "
               "or range."},
    OptionRule{"topic", Takes::text, "name", "The topic, or a regular expression (default: all topics)."},
    OptionRule{"partitions", Takes::text, "0,1", "Comma-separated partition numbers (default: all partitions)."},
    OptionRule{"time", Takes::text, "time",
               "latest, earliest, max-timestamp, earliest-local, latest-tiered, earliest-pending-upload, or "
               "milliseconds since 1970 for the first offset at or after that time (default: latest)."},
    OptionRule{"command-config", Takes::text, "file", "A properties file for the admin client."},
    OptionRule{"exclude-internal-topics", Takes::nothing, "", "Exclude internal topics."},
};

constexpr std::string_view purpose_text = "An interactive shell for getting topic-partition offsets.";

constexpr std::array<std::pair<std::string_view, OffsetTime>, 6> times = {{
    {"latest", OffsetTime::latest},
    {"earliest", OffsetTime::earliest},
    {"max-timestamp", OffsetTime::max_timestamp},
    {"earliest-local", OffsetTime::earliest_local},
    {"latest-tiered", OffsetTime::latest_tiered},
    {"earliest-pending-upload", OffsetTime::earliest_pending_upload},
}};

Outcome<std::int64_t> parse_time(std::string_view text) {
  for (const auto& [name, time] : times)
    if (name == text) return static_cast<std::int64_t>(time);
  if (const auto number = whole_number<std::int64_t>(text)) return *number;
  return terse(
      fmt::format("Malformed time argument {}. Please use -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or "
                  "earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload, or a specified long format "
                  "timestamp",
                  text));
}

bool has_ports(std::string_view servers) {
  return std::ranges::all_of(split(servers, ','), [](std::string_view server) {
    const std::size_t colon = server.rfind(':');
    return colon != std::string_view::npos && whole_number<std::uint16_t>(trimmed(server.substr(colon + 1)));
  });
}

Outcome<void> print_offsets(const Options& options, const Connection& connection) {
  if (options.has("topic-partitions") && options.count({"topic", "partitions"}) > 0)
    return terse("--topic-partitions cannot be used with --topic or --partitions");
  const auto time_text = options.text("time");
  if (!time_text) return std::unexpected(time_text.error());
  const Outcome<std::int64_t> time = parse_time(time_text->value_or("latest"));
  if (!time) return std::unexpected(time.error());
  const Outcome<PartitionPatterns> patterns = PartitionPatterns::read(options);
  if (!patterns) return std::unexpected(patterns.error());
  const auto session = Session::open(connection);
  if (!session) return std::unexpected(session.error());
  const Outcome<Catalog> catalog = ask_catalog(**session);
  if (!catalog) return std::unexpected(in_execution(catalog.error()));
  const Outcome<PartitionNames> partitions = patterns->choose(*catalog);
  if (!partitions) return std::unexpected(partitions.error());
  if (partitions->empty()) return terse("Could not match any topic-partitions with the specified filters");
  const Outcome<FoundOffsets> offsets = ask_offsets(**session, *partitions, *time);
  if (!offsets) return std::unexpected(offsets.error());

  std::vector<std::pair<std::string, std::string>>
      lines;  // as Apache's tool sorts them: topic-10 stands before topic-2
  for (const auto& [partition, offset] : *offsets) {
    if (!offset) {
      complain("Skip getting offsets for topic-partition {} due to error: {}\n", partition.text(),
               offset.error().as_thrown());
    } else if (*offset != no_offset) {
      lines.emplace_back(partition.text(), fmt::format("{}:{}:{}\n", partition.topic, partition.index, *offset));
    }
  }
  std::ranges::sort(lines);
  for (const auto& [key, line] : lines) write_out(line);
  return {};
}

int tell(const Refusal& refusal) {
  write_error("Error occurred: ");
  return tell_thrown(refusal);
}

}  // namespace

int run_get_offsets(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(option_rules, arguments);
  if (!options) return tell(terse(options.error().text).error());
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  if (const auto given = need(*options, {"bootstrap-server"}); !given)
    return tell_usage(option_rules, given.error().text);
  const Outcome<Connection> connection = read_connection(*options);
  if (!connection) return tell(connection.error());
  if (!has_ports(connection->servers))
    return tell_usage(option_rules, "Please provide valid host:port like host1:9091,host2:9092\n");
  const Outcome<void> done = print_offsets(*options, *connection);
  return done ? success : tell(done.error());
}

}  // namespace highwater::tools
