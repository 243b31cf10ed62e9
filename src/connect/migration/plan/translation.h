// The configuration with which a connector does on the new cluster what it did on the old one. The releases in which
// Debezium's defaults and events changed are those of its source tags, from 1.0 to 3.6.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "connect/migration/plan/evidence.h"

namespace highwater::connect::migration {

struct AddedSetting {
  std::string key, value, why;
};

struct Translation {
  Properties config;
  std::string version;  // of the connector's plug-in; empty if it is unknown
  std::vector<AddedSetting> added;
  std::set<std::string> edited_keys;     // added or removed
  std::set<std::string> kept_keys;       // the former defaults; they are not among the edited keys
  std::vector<std::string> differences;  // that consumers see all the same
  std::vector<std::string> obstacles;
  std::vector<std::string> return_notes;  // for a move back
  bool commits_signals = false;           // Debezium keeps the position of its signal topic in a consumer group
};

Translation translate(const Instance& connector, const Cluster& old_cluster);
// The edited keys that a later configuration lacks although they would apply, separated by commas. `present` is null
// if the connector was deleted; its name may then get another class, so only the converters count.
std::string omitted_keys(const std::set<std::string>& edited_keys, const Properties* present, const Properties& later);

}  // namespace highwater::connect::migration
