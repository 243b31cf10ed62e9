// Which topics, groups and topic settings a mirror copies. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/regex/regex.h"
#include "connect/api/config.h"

namespace highwater::connect::mirroring {

// Each adds KEY and KEY.exclude with Apache's defaults, the older spelling KEY.blacklist, and the filter's class.
void add_topic_filter_keys(std::vector<ConfigKey>& keys);  // topics
void add_group_filter_keys(std::vector<ConfigKey>& keys);  // groups

// Lists of regular expressions for whole names. An empty list matches nothing.
class NameFilter {
 public:
  // Matches nothing.
  NameFilter() = default;
  // `key` is topics or groups. The configuration has passed check().
  NameFilter(const Config& config, const std::string& key);
  // Matches all that the list under `exclude_key` does not.
  static NameFilter all_but(const Config& config, std::string_view exclude_key);
  // For ConnectorClass::validate: rejects bad expressions under all keys of this module.
  static void check(Config& config);

  bool matches(std::string_view name) const;
  // Whether a name with this prefix is likely to match. For remarks only, since it can err both ways.
  bool may_match_prefix(const std::string& prefix) const;
  // Whether only the exclusions keep it from matching.
  bool excludes(std::string_view name) const;

 private:
  bool includes_all_ = false;
  std::vector<Regex> include_, exclude_;
};

}  // namespace highwater::connect::mirroring
