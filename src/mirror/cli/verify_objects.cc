#include "mirror/cli/verify_objects.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/mirror.h"
#include "mirror/cli/output.h"
#include "mirror/clusters/topics.h"
#include "mirror/inventory/acl_plan.h"
#include "mirror/inventory/connector_plan.h"

namespace highwater::mirror_cli {
namespace {

using mirroring::ItemKind;
using tools::comparison::Part;
using tools::comparison::Verdict;

Ending reported_ending(const Json& reported) {
  if (!has_ended(reported)) return Ending::none;
  return reported["state"].text() == "promoted" ? Ending::promoted : Ending::failed_over;
}

class ObjectVerification {
 public:
  ObjectVerification(VerifiedMirror verified, Site& source, Site& target)
      : verified_(std::move(verified)), source_(source), target_(target), groups_(verified_.settings, "groups") {}

  std::vector<Part> run() {
    add("settings", {ItemKind::setting}, [this](Part& part) { return compare_topics(part); });
    const bool has_groups = verified_.settings.flag("sync.group.offsets.enabled");
    if (has_groups)
      add("groups", {ItemKind::group, ItemKind::group_setting}, [this](Part& part) { return compare_groups(part); });
    if (!verified_.selection.empty()) return std::move(parts_);
    if (has_groups) add("connectors", {ItemKind::connector}, [this](Part& part) { return compare_connectors(part); });
    if (!verified_.settings.text("source.schema.registry.url").empty())
      add("schemas", {ItemKind::subject, ItemKind::schema_setting},
          [this](Part& part) { return verify_schemas(verified_, part); });
    if (verified_.settings.flag("sync.topic.acls.enabled"))
      add("acls", {ItemKind::acl}, [this](Part& part) { return compare_acls(part); });
    return std::move(parts_);
  }

 private:
  void add(std::string name, std::initializer_list<ItemKind> kinds, const std::function<Result<void>(Part&)>& compare) {
    Part part;
    part.name = std::move(name);
    for (const ItemKind kind : kinds) {
      for (const auto& [item_name, item] : items_of(verified_.inventory, kind)) {
        if (!item.concerns(verified_.selection)) continue;
        if (item.state == mirroring::ItemState::conflict)
          part.add(Verdict::different, fmt::format("{} is in conflict: {}", item_name, item.reason));
        if (item.state == mirroring::ItemState::pending && has_ended(verified_.report))
          part.add(Verdict::different, fmt::format("{} was not copied: {}", item_name, item.reason));
      }
    }
    const Result<void> compared = compare(part);
    // Access to the records is enough to run the command. The other kinds depend on the topics' settings.
    // A registry that also fails for the worker is no matter of access.
    const ItemKind first = *kinds.begin();
    const bool is_required =
        first == ItemKind::setting || (first == ItemKind::subject && !verified_.report["schemas"]["error"].is_null());
    if (!compared && compared.error().code == no_access_code && !is_required) {
      print_warnings({fmt::format("The {} were not compared: {}", part.name, compared.error().text)});
      if (part.findings.empty()) return;
    } else if (!compared) {
      part.add(Verdict::unknown, compared.error().text);
    }
    if (part.checked > 0 || !part.findings.empty()) parts_.push_back(std::move(part));
  }

  // Also finds the topics for the other kinds. The comparison of the records reports those that one side lacks.
  Result<void> compare_topics(Part& part) {
    HW_ASSIGN(const mirroring::FoundTopics copies,
              target_.checked(mirroring::find_topics(target_.admin, [](const auto&) { return true; })));
    HW_ASSIGN(const mirroring::FoundTopics originals,
              source_.checked(mirroring::find_topics(source_.admin, [](const auto&) { return true; })));
    for (const auto& entry : originals) source_topics_.insert(entry.first);
    verified_.ending = reported_ending(verified_.report);
    std::set<std::string> names;
    for (const Json& topic : verified_.report["topics"].items()) {
      const std::string& name = topic["topic"].text();
      if (!originals.contains(name) || !copies.contains(name) || topic["partitions"].size() == 0) continue;
      if (!verified_.selection.empty() && !verified_.selection.contains(name)) continue;
      if (verified_.is_listed(ItemKind::topic, name)) continue;
      names.insert(name);
      verified_.endings[name] = reported_ending(topic);
      for (const Json& reported : topic["partitions"].items()) {
        const auto index = static_cast<std::int32_t>(reported["partition"].as_int().value_or(0));
        if (index >= std::min(originals.at(name).partitions, copies.at(name).partitions)) continue;
        partitions_.insert({name, index});
        if (has_ended(topic)) final_ends_[{name, index}] = reported["end"].as_int().value_or(0);
      }
    }
    if (names.empty()) return {};
    const auto of_target = target_.admin.describe_settings_of(kafka::Owner::topic, names);
    for (const auto& [name, of_source] : source_.admin.describe_settings_of(kafka::Owner::topic, names)) {
      HW_ASSIGN(const kafka::Settings original, source_.checked(of_source));
      HW_ASSIGN(const kafka::Settings copy, target_.checked(of_target.at(name)));
      const auto owner = original.find(std::string(api::mirror_topic_key));
      if (Ending& ending = verified_.endings.at(name);
          ending != Ending::none && owner != original.end() &&
          owner->second.value.value_or("").contains(verified_.report["target_cluster_id"].text())) {
        ending = Ending::reversed;
        if (verified_.ending != Ending::none) verified_.ending = Ending::reversed;
      } else if (verified_.settings.flag("sync.topic.configs.enabled")) {
        compare_settings(name, original, copy, part);
      }
    }
    return {};
  }

  void compare_settings(const std::string& topic, const kafka::Settings& original, const kafka::Settings& copy,
                        Part& part) const {
    const auto copied = mirroring::NameFilter::all_but(verified_.settings, "config.properties.exclude");
    for (const auto& [key, setting] : original) {
      const auto own = copy.find(key);
      const bool is_pinned = std::ranges::count(mirroring::pinned_settings, key) > 0;
      const bool is_set = setting.source == kafka::SettingSource::topic ||
                          (own != copy.end() && own->second.source == kafka::SettingSource::topic);
      if (own == copy.end() || !(is_set || is_pinned) || setting.is_sensitive || (setting.is_read_only && !is_pinned))
        continue;
      if (key.starts_with(api::mirror_topic_key) || mirroring::is_local_setting(key) || !copied.matches(key) ||
          verified_.is_listed(ItemKind::setting, topic + ' ' + key))
        continue;
      compare_value(fmt::format("{} of {}", key, topic), setting.value, own->second.value, part);
    }
  }

  // Those of the source that match, and those that it has had.
  Result<std::vector<kafka::GroupName>> select_groups(const std::vector<kafka::GroupName>& of_target) {
    auto listed = source_.admin.list_groups();
    if (!listed && listed.error().kind == kafka::Error::Kind::unsupported) return std::vector<kafka::GroupName>();
    HW_ASSIGN(std::vector<kafka::GroupName> groups, source_.checked(std::move(listed)));
    std::set<std::string> names;
    for (const kafka::GroupName& group : groups) names.insert(group.id);
    for (const kafka::GroupName& group : of_target)
      if (!names.contains(group.id) && verified_.item(ItemKind::group, group.id) != nullptr) groups.push_back(group);
    // Their consumers were moved first.
    mirroring::GroupMembers busy;
    if (verified_.ending == Ending::none) {
      HW_ASSIGN(busy, target_.checked(mirroring::find_members(target_.admin, of_target)));
    }
    std::erase_if(groups, [&](const kafka::GroupName& group) {
      const mirroring::Item* item = verified_.item(ItemKind::group, group.id);
      const bool is_mirrored = item == nullptr || verified_.ending_of(item->topics) == Ending::none;
      return !mirroring::has_offsets(group) || !groups_.matches(group.id) ||
             verified_.is_listed(ItemKind::group, group.id) || (is_mirrored && busy.contains(group.id));
    });
    return groups;
  }

  Result<void> compare_groups(Part& part) {
    HW_ASSIGN(const std::vector<kafka::GroupName> of_target, target_.checked(target_.admin.list_groups()));
    HW_ASSIGN(const std::vector<kafka::GroupName> names, select_groups(of_target));
    std::set<std::string> existing, unrelated;
    for (const kafka::GroupName& group : of_target) existing.insert(group.id);
    std::vector<ComparedGroup> groups;
    for (const kafka::GroupName& name : names) {
      ComparedGroup& group =
          groups.emplace_back(ComparedGroup{.name = name.id, .item = verified_.item(ItemKind::group, name.id)});
      // The target does not list a group that the user may not describe.
      if (!existing.contains(name.id) && group.item == nullptr) continue;
      auto offsets = mirroring::read_positions(target_.admin, name);
      if (!offsets && group.item != nullptr) return target_.failed(offsets.error());
      group.target = std::move(offsets).value_or(mirroring::GroupOffsets());
    }
    HW_TRY(read_source_groups(names, groups));
    mirroring::CopiedRanges ranges;
    if (!groups.empty()) {
      HW_ASSIGN(const kafka::Offsets starts, target_.offsets(partitions_, kafka::earliest));
      HW_ASSIGN(const kafka::Offsets ends, target_.offsets(partitions_, kafka::latest));
      for (const auto& [partition, end] : ends)
        ranges[partition] = {starts.at(partition), final_ends_.contains(partition) ? final_ends_.at(partition) : end};
    }
    for (const ComparedGroup& group : groups) {
      const std::uint64_t before = part.checked;
      compare_group(group, ranges, verified_.endings, part);
      if (part.checked == before && !(group.source.empty() && verified_.selection.empty()))
        unrelated.insert(group.name);
    }
    return compare_group_settings(names, unrelated, part);
  }

  Result<void> read_source_groups(const std::vector<kafka::GroupName>& names, std::vector<ComparedGroup>& groups) {
    const kafka::Partitions shared =
        std::ranges::any_of(names, mirroring::is_share_group) ? partitions_ : kafka::Partitions();
    HW_ASSIGN(const kafka::Offsets earlier_ends, source_.offsets(shared, kafka::latest));
    std::vector<mirroring::ShareOffsets> shares(names.size());
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (mirroring::is_share_group(names[i])) {
        HW_ASSIGN(shares[i], source_.checked(mirroring::read_share_offsets(source_.admin, names[i].id)));
        groups[i].source = mirroring::share_positions(shares[i], earlier_ends);
      } else {
        HW_ASSIGN(groups[i].source, source_.checked(mirroring::read_group_offsets(source_.admin, names[i].id)));
      }
    }
    HW_ASSIGN(const kafka::Offsets later_ends, source_.offsets(shared, kafka::latest));
    for (std::size_t i = 0; i < names.size(); ++i)
      for (const auto& [partition, offset] : shares[i])
        if (later_ends.contains(partition))
          groups[i].done[partition] = offset.lag ? later_ends.at(partition) - *offset.lag : 0;
    return {};
  }

  Result<void> compare_group_settings(const std::vector<kafka::GroupName>& groups,
                                      const std::set<std::string>& unrelated, Part& part) {
    if (verified_.ending == Ending::reversed) return {};
    HW_ASSIGN(std::set<std::string> names,
              source_.checked(mirroring::find_groups_with_settings(source_.admin, groups)));
    for (const auto& entry : items_of(verified_.inventory, ItemKind::group_setting))
      if (entry.first != mirroring::all_items) names.insert(entry.first.substr(0, entry.first.rfind(' ')));
    // The target may set what the source does not.
    if (const auto own = target_.admin.list_setting_owners(kafka::Owner::group))
      for (const std::string& name : *own)
        if (verified_.item(ItemKind::group, name) != nullptr) names.insert(name);
    std::erase_if(names, [&](const std::string& name) {
      return !groups_.matches(name) || unrelated.contains(name) ||
             verified_.is_listed(ItemKind::group_setting, name + " *");
    });
    const auto copies = mirroring::read_group_settings(target_.admin, names);
    for (const auto& [name, read] : mirroring::read_group_settings(source_.admin, names)) {
      // The mirror then lists it as left out, or the source has no settings of groups.
      if (!read && !mirroring::may_pass(read.error())) continue;
      HW_ASSIGN(const kafka::Config original, source_.checked(read));
      if (original.empty() && !copies.at(name)) continue;
      HW_ASSIGN(const kafka::Config copy, target_.checked(copies.at(name)));
      kafka::Config all = original;
      all.insert(copy.begin(), copy.end());
      for (const auto& entry : all) {
        const std::string& key = entry.first;
        const auto value = [&](const kafka::Config& of) {
          return of.contains(key) ? std::optional(of.at(key)) : std::nullopt;
        };
        if (!verified_.is_listed(ItemKind::group_setting, name + ' ' + key))
          compare_value(fmt::format("{} of {}", key, name), value(original), value(copy), part);
      }
    }
    return {};
  }

  static Result<mirroring::SourceConnectors> read_connectors(Site& site, const mirroring::ConnectTopics& topics) {
    mirroring::ConnectOffsetReader reader(site.admin, site.settings, topics);
    for (bool is_done = false; !is_done;) {
      HW_ASSIGN(is_done, site.checked(reader.read()));
    }
    return reader.connectors();
  }

  Result<void> compare_connectors(Part& part) {
    const mirroring::ConnectTopics topics = mirroring::find_connect_topics(verified_.settings, source_topics_);
    // An earlier release has ended the mirror, or still runs it.
    if (verified_.inventory.empty()) return {};
    if (!source_topics_.contains(topics.offsets) || verified_.is_listed(ItemKind::connector, mirroring::all_items))
      return {};
    const std::string& own_topic = verified_.report["target_offsets_topic"].text();
    const bool has_items = !items_of(verified_.inventory, ItemKind::connector).empty();
    if (own_topic.empty() && has_items)
      return std::unexpected(
          Failure{.text = "the offsets of a standalone worker cannot be read", .code = no_access_code});
    mirroring::SourceConnectors copies;
    if (has_items) {
      HW_ASSIGN(copies, read_connectors(target_, {.offsets = own_topic}));
    }
    HW_ASSIGN(const mirroring::SourceConnectors originals, read_connectors(source_, topics));
    mirroring::TopicNames mirrored;
    for (const auto& entry : verified_.endings) mirrored.insert(entry.first);
    const auto filter = mirroring::NameFilter::all_but(verified_.settings, "connectors.exclude");
    for (const auto& [name, connector] : originals) {
      // The target's sink adds to it, and a repair removes from it.
      if (mirroring::is_sink_state(name)) continue;
      const mirroring::Item* item = verified_.item(ItemKind::connector, name);
      if (!filter.matches(name) || verified_.is_listed(ItemKind::connector, name) ||
          (item == nullptr && (connector.topics.empty() || !mirroring::may_write_to(connector, mirrored))))
        continue;
      compare_connector(name, connector.offsets, copies[name].offsets, item,
                        verified_.ending_of(item != nullptr ? item->topics : connector.topics), part);
    }
    return {};
  }

  Result<void> compare_acls(Part& part) {
    if (verified_.ending == Ending::reversed) return {};
    const auto list = [](Site& site) {
      auto acls = site.admin.list_acls();
      if (!acls && acls.error().code == api::wire_code(api::ErrorCode::security_disabled)) acls.emplace();
      return site.checked(std::move(acls));
    };
    HW_ASSIGN(const std::vector<kafka::Acl> copies, list(target_));
    HW_ASSIGN(const std::vector<kafka::Acl> originals, list(source_));
    mirroring::TopicNames topics;
    for (const auto& entry : verified_.endings) topics.insert(entry.first);
    std::set<std::string> of_source, of_target;
    for (const kafka::Acl& acl : copies) of_target.insert(mirroring::acl_name(acl));
    for (const kafka::Acl& acl : originals) {
      const std::string& name = *of_source.insert(mirroring::acl_name(acl)).first;
      if (!mirroring::acl_applies(acl, topics, groups_) || verified_.is_listed(ItemKind::acl, name)) continue;
      ++part.checked;
      if (!of_target.contains(name)) part.add(Verdict::different, name + " is only on the source");
    }
    // The target may have granted more from the start, for example to its worker. The inventory lists those.
    for (const kafka::Acl& acl : copies) {
      const std::string name = mirroring::acl_name(acl);
      if (of_source.contains(name) || verified_.is_listed(ItemKind::acl, name)) continue;
      const mirroring::Item* item = verified_.item(ItemKind::acl, name);
      const bool is_denial =
          acl.permission == kafka::Acl::Permission::deny && mirroring::acl_applies(acl, topics, groups_);
      if (is_denial || (item != nullptr && item->count > 0))
        part.add(Verdict::different, name + " is only on the target");
    }
    return {};
  }

  VerifiedMirror verified_;
  Site &source_, &target_;
  mirroring::NameFilter groups_;
  mirroring::TopicNames source_topics_;
  kafka::Partitions partitions_;  // that both sides have
  kafka::Offsets final_ends_;
  std::vector<Part> parts_;
};

}  // namespace

Ending VerifiedMirror::ending_of(const mirroring::TopicNames& topics) const {
  std::optional<Ending> lowest;
  for (const std::string& topic : topics)
    if (endings.contains(topic)) lowest = std::min(lowest.value_or(Ending::reversed), endings.at(topic));
  return lowest.value_or(ending);
}

std::vector<Part> verify_objects(VerifiedMirror verified, Site& source, Site& target) {
  return ObjectVerification(std::move(verified), source, target).run();
}

}  // namespace highwater::mirror_cli
