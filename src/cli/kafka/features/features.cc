#include "cli/kafka/features/features.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>

#include "client/admin/nodes.h"
#include "common/foundation/base/whole_number.h"
#include "common/machines/metadata/features.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/session.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr std::array program_arguments = {
    ArgumentRule{"--bootstrap-server", "", Takes::text, Need::at_most_one_of, "The broker to connect to."},
    ArgumentRule{"--bootstrap-controller", "", Takes::text, Need::at_most_one_of, "The controller to connect to."},
    ArgumentRule{"--command-config", "", Takes::text, Need::none, "A properties file for the admin client."},
};
constexpr ArgumentRule old_level{"--metadata", "", Takes::text, Need::none,
                                 "Deprecated: the level of metadata.version."};
constexpr ArgumentRule release{"--release-version", "", Takes::text, Need::none,
                               "Use the feature levels of this release."};
constexpr ArgumentRule feature{"--feature", "", Takes::text, Need::none,
                               "A feature and its level, as name=level. May be repeated."};
constexpr ArgumentRule unsafe{"--unsafe", "", Takes::nothing, Need::none, "Allow a downgrade that may lose metadata."};
constexpr ArgumentRule dry_run{"--dry-run", "", Takes::nothing, Need::none, "Validate the change without making it."};

constexpr std::array describe_arguments = {
    ArgumentRule{"--node-id", "", Takes::integer, Need::none, "The node to query (default: any node)."}};
constexpr std::array upgrade_arguments = {old_level, release, feature, dry_run};
constexpr std::array downgrade_arguments = {old_level, release, feature, unsafe, dry_run};
constexpr std::array disable_arguments = {
    ArgumentRule{"--feature", "", Takes::text, Need::none, "The name of a feature. May be repeated."}, unsafe, dry_run};
constexpr std::array mapping_arguments = {release};
constexpr std::array dependency_arguments = {ArgumentRule{"--feature", "", Takes::text, Need::required,
                                                          "A feature and its level, as name=level. May be repeated."}};

constexpr std::array subcommands = {
    CommandRule{"describe", "Show the features and their levels.", describe_arguments},
    CommandRule{"upgrade", "Raise levels of features.", upgrade_arguments},
    CommandRule{"downgrade", "Lower levels of features.", downgrade_arguments},
    CommandRule{"disable", "Lower levels of features to 0.", disable_arguments},
    CommandRule{"version-mapping", "Show the features of a release.", mapping_arguments},
    CommandRule{"feature-dependencies", "Show the dependencies of a feature level.", dependency_arguments},
};
constexpr ProgramRule program_rule{"kafka-features", "This tool manages feature flags in Kafka.", program_arguments,
                                   subcommands};

std::unexpected<Refusal> unreadable(std::string_view text, std::string_view why) {
  return terse(fmt::format("Can't parse feature=level string {}: {}", text, why));
}

using Levels = std::map<std::string, std::int16_t>;

Outcome<std::pair<std::string, std::int16_t>> parse_level(const std::string& text) {
  const std::size_t equals = text.find('=');
  if (equals == std::string::npos) return unreadable(text, "equals sign not found.");
  const std::string_view level = trimmed(std::string_view(text).substr(equals + 1));
  const auto number = whole_number<std::int16_t>(level);
  if (!number) return unreadable(text, fmt::format("unable to parse {} as a short.", level));
  return std::pair(std::string(trimmed(std::string_view(text).substr(0, equals))), *number);
}

Outcome<metadata::MetadataVersion> parse_version(const std::string& text) {
  if (const auto version = metadata::parse_release(text)) return *version;
  std::vector<std::string> known;
  for (const metadata::MetadataVersion& one : metadata::metadata_versions()) known.push_back(one.text());
  known.emplace_back("4.5-IV0");  // nodes take it only with unstable.feature.versions.enable
  return terse(
      fmt::format("Unknown metadata.version '{}'. Supported metadata.version are: {}", text, fmt::join(known, ", ")));
}

std::string level_text(std::string_view name, std::int16_t level) {
  if (name != metadata::metadata_version_feature) return std::to_string(level);
  const metadata::MetadataVersion* version = metadata::find_metadata_version(level);
  return version == nullptr ? fmt::format("UNKNOWN {}", level) : version->text();
}

Outcome<void> describe(Session& session, const Arguments& arguments) {
  const auto node = arguments.integer("--node-id");
  if (node && *node < 0) return terse(fmt::format("Invalid node id {}: must be non-negative.", *node));
  auto versions = session.call("describeFeatures", admin::describe_versions(session.admin(), node.value_or(no_node)));
  if (!versions) return std::unexpected(in_execution(versions.error()));
  Levels& finalized = versions->finalized_features;
  const std::string epoch = versions->finalized_epoch < 0 ? "-" : std::to_string(versions->finalized_epoch);
  for (const auto& [name, range] : versions->supported_features)
    say("Feature: {:<40}  SupportedMinVersion: {:<15}  SupportedMaxVersion: {:<15}  FinalizedVersionLevel: {:<15}  "
        "Epoch: {}\n",
        name, level_text(name, range.lowest), level_text(name, range.highest), level_text(name, finalized[name]),
        epoch);
  return {};
}

Outcome<Levels> wanted_levels(const Arguments& arguments) {
  Levels levels;
  const auto of_release = arguments.text("--release-version"), old = arguments.text("--metadata");
  const bool upgrades = arguments.command() == "upgrade";
  if (of_release) {
    if (old || arguments.has("--feature")) return terse("Can not specify `release-version` with other feature flags.");
    const auto version = parse_version(*of_release);
    if (!version) return std::unexpected(version.error());
    levels[std::string(metadata::metadata_version_feature)] = version->level;
    for (const metadata::Feature& each : metadata::supported_features()) {
      const std::int16_t level = metadata::default_level(each, version->level);
      if (!upgrades || level > 0) levels[std::string(each.name)] = level;
    }
    return levels;
  }
  if (old) {
    say(" `metadata` flag is deprecated and may be removed in a future release.\n");
    const auto version = parse_version(*old);
    if (!version) return std::unexpected(version.error());
    levels[std::string(metadata::metadata_version_feature)] = version->level;
  }
  for (const std::string& text : arguments.values("--feature")) {
    auto level = arguments.command() == "disable" ? std::pair(text, std::int16_t{0}) : parse_level(text);
    if (!level) return std::unexpected(level.error());
    if (!levels.insert(*level).second)
      return terse(fmt::format("Feature {} was specified more than once.", level->first));
  }
  return levels;
}

admin::FeatureUpdate::Kind kind_of_change(const Arguments& arguments) {
  using enum admin::FeatureUpdate::Kind;
  if (arguments.command() == "upgrade") return upgrade;
  return arguments.has("--unsafe") ? unsafe_downgrade : safe_downgrade;
}

Outcome<void> update(Session& session, const Arguments& arguments) {
  const Outcome<Levels> levels = wanted_levels(arguments);
  if (!levels) return std::unexpected(levels.error());
  if (levels->empty()) return terse(fmt::format("You must specify at least one feature to {}", arguments.command()));
  const bool dry = arguments.has("--dry-run");
  const admin::FeatureUpdate change{.levels = *levels, .kind = kind_of_change(arguments), .validate_only = dry};
  std::map<std::string, Refusal> refused;
  for (const auto& [name, status] : session.wait(admin::update_features(session.admin(), change)))
    if (!status) refused[name] = session.refusal(status.error(), "updateFeatures");

  const std::string_view command = arguments.command();
  for (const auto& [name, level] : *levels) {
    const bool disables = command == "disable";
    if (const auto found = refused.find(name); found != refused.end()) {
      say("{} not {} {}{}. {}\n", dry ? "Can" : "Could", command, name, disables ? "" : fmt::format(" to {}", level),
          found->second.text);
    } else {
      say("{}{}{}\n", name, dry ? " can be " : " was ",
          disables ? "disabled." : fmt::format("{}d to {}.", command, level));
    }
  }
  if (refused.empty()) return {};
  return terse(fmt::format("{} out of {} operation(s) failed.", refused.size(), levels->size()));
}

Outcome<void> map_version(const Arguments& arguments) {
  const std::string asked = arguments.text("--release-version").value_or(metadata::metadata_versions().back().text());
  const auto version = parse_version(asked);
  if (!version) return std::unexpected(version.error());
  say("metadata.version={} ({})\n", version->level, asked);
  for (const metadata::Feature& each : metadata::supported_features())
    say("{}={}\n", each.name, metadata::default_level(each, version->level));
  return {};
}

Outcome<void> tell_dependencies(const Arguments& arguments) {
  for (const std::string& text : arguments.values("--feature")) {
    const auto wanted = parse_level(text);
    if (!wanted) return std::unexpected(wanted.error());
    const auto& [name, level] = *wanted;
    if (name == metadata::metadata_version_feature) {
      const metadata::MetadataVersion* version = metadata::find_metadata_version(level);
      if (version == nullptr) return terse(fmt::format("Unknown metadata.version {}", level));
      say("{}={} ({}) has no dependencies.\n", name, level, version->text());
      continue;
    }
    const metadata::Feature* known = metadata::find_feature(name);
    if (known == nullptr) return terse(fmt::format("Unknown feature: {}", name));
    if (level < 0 || level > known->highest())
      return terse(fmt::format("No feature:{} with feature level {}", name, level));
    const std::int16_t needed = known->needs[static_cast<std::size_t>(level)];
    if (needed == 0) {
      say("{}={} has no dependencies.\n", name, level);
    } else {
      say("{}={} requires:\n    metadata.version={} ({})\n", name, level, needed,
          metadata::find_metadata_version(needed)->text());
    }
  }
  return {};
}

int tell_wrong(std::string_view text) {
  complain("Command line error: {}. Type --help for help.", text);
  return failed;
}

// One line is all that is told.
int tell(const Outcome<void>& done) {
  if (done) return success;
  complain("{}\n", done.error().text);
  return failed;
}

}  // namespace

int run_features(std::span<const std::string> words) {
  const auto arguments = Arguments::read(program_rule, words);
  if (!arguments && arguments.error().help) return tell_misread(program_rule, arguments.error(), success);
  if (!arguments) return tell_wrong(arguments.error().text);
  if (arguments->command() == "version-mapping") return tell(map_version(*arguments));
  if (arguments->command() == "feature-dependencies") return tell(tell_dependencies(*arguments));
  const Outcome<Connection> connection = read_connection(*arguments);
  if (!connection) return tell(std::unexpected(connection.error()));
  if (connection->servers.empty())
    return tell_wrong("You must specify either --bootstrap-controller or --bootstrap-server.");
  const auto session = Session::open(*connection);
  if (!session) return tell(std::unexpected(session.error()));
  return tell(arguments->command() == "describe" ? describe(**session, *arguments) : update(**session, *arguments));
}

}  // namespace highwater::tools
