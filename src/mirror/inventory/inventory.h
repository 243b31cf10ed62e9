// The inventory of a mirror that keeps offsets: each object of the source that matches it, and what has become of that.
// The task publishes it, and all commands report from it; see docs/dev/formats/mirror.md. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"

namespace highwater::connect::mirroring {

using TopicNames = std::set<std::string>;

enum class ItemKind : std::uint8_t { topic, setting, group, group_setting, connector, subject, schema_setting, acl };
enum class ItemState : std::uint8_t {
  copied,    // and follows the source, perhaps with a lag
  pending,   // will be copied without anybody's help
  left_out,  // by a rule or a setting
  conflict,  // needs a person
};

struct Item {
  ItemState state = ItemState::copied;
  std::string reason;   // a sentence; for a copied item, a remark
  TopicNames topics;    // that it belongs to; empty if it may concern any
  std::string version;  // of what was copied last, in a form that depends on the kind
  std::int64_t count = 1;
  std::string saved;  // of a connector: the offsets that were copied last, unless they are large

  bool operator==(const Item&) const = default;
  // An empty selection stands for all topics.
  bool concerns(const TopicNames& selection) const;
  // An object of scalars, as Connect requires of an offset.
  Json to_json() const;
  static Item from_json(const Json& json);
};
using Items = std::map<std::string, Item>;  // by name
using Inventory = std::map<ItemKind, Items>;

// The name of an item that stands for all of its kind.
inline constexpr char all_items[] = "*";

// Item::version of a pending group whose offsets on the target are left from before the mirror, and cannot be replaced
// while it has members there. A promotion waits for that.
inline constexpr char awaits_members[] = "members";

std::string_view kind_name(ItemKind kind);
std::optional<ItemKind> kind_named(std::string_view name);
const Items& items_of(const Inventory& inventory, ItemKind kind);
// Null if there is none.
const Item* find_item(const Items& items, const std::string& name);
// From the member `inventory` of a report.
Inventory read_inventory(const Json& list);

// The topics that a mirror has, for the plans of the other kinds.
struct TopicScope {
  TopicNames mirrored;
  TopicNames ended;      // promoted, failed over, or no longer selected
  TopicNames continued;  // of both: the target had them before this mirror, as on the way back

  bool has(const std::string& topic) const { return mirrored.contains(topic) || ended.contains(topic); }
};

struct TopicEvidence {
  enum class Stage : std::uint8_t { excluded, refused, admitted, mirrored, deselected, ended };

  Stage stage = Stage::mirrored;
  std::string trouble;  // why it is refused, or the first fault of its partitions
  // With the reasons. Nothing until this task has read the topic's settings.
  std::optional<std::map<std::string, std::string>> skipped_settings;
  bool is_copy_gone = false;       // this task has ended the topic, and found that the target lacks it
  std::string different_defaults;  // a remark on its settings; known with skipped_settings
};

struct Evidence {
  std::map<std::string, TopicEvidence> topics;
  bool knows_refusals = false, knows_exclusions = false;  // `topics` has them
  bool follows_settings = true;
  bool is_new = false;  // the mirror has just been created, so a kind without a plan is not copied at all
  // The items from the plans of the other kinds. Nothing until this task has made that plan.
  std::map<ItemKind, std::optional<Items>> plans;
};

// What the evidence does not cover stays as in `earlier`, so a task that cannot reach the source forgets nothing.
Inventory take_inventory(Evidence evidence, const Inventory& earlier);

// The first ten, and the count of the others.
std::string listed_names(const std::vector<std::string>& names);

// One line for the items of a kind that have the same state and reason. Without copied ones that have no remark.
struct InventoryLine {
  ItemKind kind = ItemKind::topic;
  ItemState state = ItemState::copied;
  std::string text;
};
std::vector<InventoryLine> describe_inventory(const Inventory& inventory, const TopicNames& selection = {});

// The conflicts that a promotion would make permanent. A group that is further on the target is none: it keeps its
// own offsets. Nor is a denial that only the target has.
std::vector<std::string> promotion_conflicts(const Inventory& inventory, const TopicNames& selection);
// One sentence for each group that awaits_members.
std::vector<std::string> promotion_waits(const Inventory& inventory, const TopicNames& selection);

}  // namespace highwater::connect::mirroring
