#include "mirror/connector/group_settings.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"

namespace highwater::connect::offset_mirror {
namespace {

using mirroring::Item;
using mirroring::Items;
using mirroring::ItemState;
using mirroring::SettingStep;
using mirroring::Side;

std::optional<std::string> group_setting(const kafka::Config& settings, const std::string& key) {
  return settings.contains(key) ? std::optional(settings.at(key)) : std::nullopt;
}

TaskResult<> copy_group_settings(kafka::Admin& target, const std::string& group, const kafka::Config& originals,
                                 const kafka::Config& copies, const Items& earlier, Items& items) {
  kafka::Config all = originals;
  all.insert(copies.begin(), copies.end());
  for (const auto& entry : all) {
    const std::string &key = entry.first, name = group + ' ' + key;
    const auto original = group_setting(originals, key), copy = group_setting(copies, key);
    const SettingStep step = mirroring::plan_setting(original, copy, mirroring::find_item(earlier, name));
    if (step == SettingStep::conflict) {
      items[name] = {ItemState::conflict,
                     "This setting is set only on the target. Remove it there, or add the group to groups.exclude"};
      continue;
    }
    const auto changed = step == SettingStep::keep
                             ? kafka::Result<void>()
                             : target.change_settings(kafka::Owner::group, group, {{key, original}});
    if (changed) {
      if (original) items[name].version = *original;
    } else if (mirroring::is_denied(changed.error())) {
      items[name] = {ItemState::left_out,
                     "The worker's user needs the ALTER_CONFIGS permission on the group",
                     {},
                     copy.value_or("")};
    } else if (changed.error().kind == kafka::Error::Kind::refused && !mirroring::may_pass(changed.error())) {
      items[name] = {ItemState::left_out,
                     "The target does not accept this setting. " + changed.error().text,
                     {},
                     copy.value_or("")};
    } else {
      return mirroring::cluster_error(Side::target, changed.error());
    }
  }
  return {};
}

}  // namespace

TaskResult<Items> sync_group_settings(mirroring::Clusters& clusters, const mirroring::NameFilter& filter,
                                      const GroupCopier& groups, const mirroring::TopicScope& scope,
                                      const mirroring::Inventory& earlier) {
  const Items& known = items_of(earlier, mirroring::ItemKind::group_setting);
  const Items& known_groups = items_of(earlier, mirroring::ItemKind::group);
  const auto group_of = [](const std::string& name) { return name.substr(0, name.rfind(' ')); };
  auto names = mirroring::find_groups_with_settings(clusters.source, groups.related());
  if (!names) return mirroring::cluster_error(Side::source, names.error());
  for (const auto& entry : known)
    if (entry.first != mirroring::all_items) names->insert(group_of(entry.first));
  const std::set<std::string> unrelated = groups.unrelated();
  std::erase_if(*names, [&](const std::string& name) { return !filter.matches(name) || unrelated.contains(name); });

  Items items;
  // A group whose topics were all moved now belongs to the target.
  std::erase_if(*names, [&](const std::string& name) {
    const Item* group = mirroring::find_item(known_groups, name);
    if (group == nullptr || (!scope.mirrored.empty() && group->concerns(scope.mirrored))) return false;
    for (auto item = known.lower_bound(name + ' '); item != known.end() && item->first.starts_with(name + ' '); ++item)
      items.insert(*item);
    return true;
  });
  const auto originals = mirroring::read_group_settings(clusters.source, *names);
  const auto copies = mirroring::read_group_settings(clusters.target, *names);
  for (const auto& [name, original] : originals) {
    const auto& copy = copies.at(name);
    if (!original && mirroring::may_pass(original.error()))
      return mirroring::cluster_error(Side::source, original.error());
    if (!copy && mirroring::may_pass(copy.error())) return mirroring::cluster_error(Side::target, copy.error());
    if (!original) {
      items[name + " *"] = {ItemState::left_out,
                            mirroring::is_denied(original.error())
                                ? "The mirror's user on the source needs the DESCRIBE_CONFIGS permission on the group"
                                : mirroring::cluster_error(Side::source, original.error()).error().text};
    } else if (copy) {
      HW_TRY(copy_group_settings(clusters.target, name, *original, *copy, known, items));
    } else if (!original->empty() && mirroring::is_denied(copy.error())) {
      items[name + " *"] = {ItemState::left_out,
                            "The worker's user needs the DESCRIBE_CONFIGS permission on the group"};
    } else if (!original->empty()) {
      items[name + " *"] = {ItemState::conflict, mirroring::cluster_error(Side::target, copy.error()).error().text};
    }
  }
  for (auto& [name, item] : items)
    if (const Item* group = mirroring::find_item(known_groups, group_of(name))) item.topics = group->topics;
  return items;
}

}  // namespace highwater::connect::offset_mirror
