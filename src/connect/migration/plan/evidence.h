// What a migration knows of the old cluster, which the connectors leave, and of the new one, which is Highwater's.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/api/lists.h"

namespace highwater::connect::migration {

using Release = std::pair<int, int>;  // major and minor
// Of a text such as 2.7.4.Final.
std::optional<Release> parse_release(std::string_view version);

// Apache's API has no id of a Connect cluster, and any number of URLs can lead to one.
struct Identity {
  std::string group;              // empty without the worker's file
  std::set<std::string> workers;  // the ids of those that have a connector
};

struct Cluster {
  Json root;            // GET /
  Properties versions;  // of the plug-ins, by class
  // Of the old cluster, if the user gave its file. Of the new one, those that GET /migrations shows.
  std::optional<Properties> settings;
  Identity identity = {};       // only of the old cluster
  Properties converters = {};   // the same, as far as GET /migrations shows them
  bool keeps_settings = false;  // its statuses have the former defaults that its connectors keep

  bool is_highwater() const { return root["commit"].text().starts_with("highwater-"); }
};

// A connector on one cluster.
struct Instance {
  Properties config;
  Json status;
  Properties kept_settings = {};  // only on the old cluster: the former defaults that it needs on the new one

  const std::string& state() const { return status["connector"]["state"].text(); }
  bool is_sink() const { return status["type"] == "sink"; }
  // Whether the connector or one of its tasks is running, paused or restarting.
  bool is_active() const;
};

// Tells whose offsets are valid while both instances are stopped: the new one's from `starting` to `returning`.
enum class Phase : std::uint8_t { none, preparing, stopping, starting, moved, returning, resuming };

// The new cluster stores it before the steps of each phase; see docs/dev/formats/connect-migration.md.
struct Progress {
  Phase phase = Phase::none;
  std::string state;                     // that the connector gets where it arrives
  std::set<std::string> edited_keys;     // in which the two configurations differ on purpose
  Json mark;                             // what the worker has noted in the step `prepare`
  Identity origin;                       // the old cluster, when the move began
  std::set<std::string> kept_keys = {};  // the former defaults, which stay in force if a later configuration omits them

  static Progress from_json(const Json& json);
  Json to_json() const;
};

// What the new cluster says of a configuration.
struct Assessment {
  Properties errors, warnings;  // by key
  std::vector<std::string> obstacles;
  std::vector<std::string> notes;
};

struct Evidence {
  std::string name;
  std::optional<Instance> on_old, on_new;
  Progress progress;
  Result<Json> offsets;   // where it is to leave, as an array
  Assessment assessment;  // only before the first step, in either direction

  // Whether a move would begin with its first step.
  bool is_unstarted() const;
};

}  // namespace highwater::connect::migration
