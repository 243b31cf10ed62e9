#include "mirror/connector/state.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <tuple>

#include "mirror/connector/inventory_store.h"

namespace highwater::connect::offset_mirror {
namespace {

// The worker's offset store.
class StoredOffsets {
 public:
  void apply(const std::vector<SourceOffset>& changes) {
    for (const SourceOffset& change : changes) {
      offsets_.insert_or_assign(change.partition.dump(), change);
      if (change.offset.is_null()) offsets_.erase(change.partition.dump());
    }
  }

  std::vector<SourceOffset> all() const {
    std::vector<SourceOffset> offsets;
    for (const auto& entry : offsets_) offsets.push_back(entry.second);
    return offsets;
  }

 private:
  std::map<std::string, SourceOffset> offsets_;
};

void change_checkpoint(mirror::Checkpoint& checkpoint, Offset number) {
  checkpoint.point = mirror::CopyPoint{number, number + (number % 3), 2};
  checkpoint.fault.reset();
  if (number % 4 == 0) checkpoint.fault = mirror::Fault{mirror::Fault::Kind::overtaken, number};
  if (number % 5 == 0) checkpoint.lost.emplace_back(number, number + 1);
}

void change_state(MirrorState& state, std::mt19937& random) {
  // Each kind of key has names that are keys of the others.
  const std::string name = std::vector<std::string>{"topic", "group", "mirror"}.at(random() % 3);
  const auto number = static_cast<std::int32_t>(random() % 100'000);
  const kafka::Acl acl{kafka::Acl::Resource::group,
                       name,
                       kafka::Acl::Pattern::prefixed,
                       R"(User:CN="a, b")",
                       "::1",
                       kafka::Acl::Operation::read,
                       static_cast<kafka::Acl::Permission>(2 + (number % 2))};
  const auto topic = state.topics.find(name);
  const auto what = random() % 14;
  if (what == 0) state.phase = static_cast<Phase>(number % 5);
  if (what == 1) state.source_cluster_id = state.restarted = state.set_aside = std::to_string(number);
  if (what == 2) std::tie(state.refused_request, state.refusal) = std::tuple(std::to_string(number), name);
  if (what == 3) state.acls.emplace(acl_key(acl), acl);
  if (what == 4) state.acls.erase(acl_key(acl));
  if (what == 5) state.groups[name][std::to_string(number % 2)] = number;
  if (what == 6) state.groups.erase(name);
  if (what == 7 && state.imports.erase(name) == 0) state.imports[name] = name == "topic" ? "" : "READONLY";
  if (what == 8)
    state.topics[name] = {
        .source_id = number % 3 == 0 ? std::nullopt : std::optional<std::string>(number % 3 == 1 ? "" : name),
        .target_id = std::to_string(number),
        .initial_partitions = number % 2,
        .partitions = std::vector<mirror::Checkpoint>(1 + (random() % 3)),
        .is_continued = number % 2 == 0};
  if (topic == state.topics.end()) return;
  std::vector<mirror::Checkpoint>& partitions = topic->second.partitions;
  if (what == 9) topic->second.phase = static_cast<Phase>(number % 5);
  if (what == 10) partitions.emplace_back();
  if (what == 11 || what == 12) change_checkpoint(partitions.at(random() % partitions.size()), number);
  if (what == 13) state.topics.erase(topic);
}

bool is_same_state(const MirrorState& a, const MirrorState& b) {
  const auto of_mirror = [](const MirrorState& one) {
    return std::tie(one.source_cluster_id, one.phase, one.refused_request, one.refusal, one.restarted, one.set_aside,
                    one.acls, one.groups, one.imports);
  };
  const auto of_topic = [](const auto& entry) {
    const TopicState& one = entry.second;
    return std::tie(entry.first, one.phase, one.source_id, one.target_id, one.initial_partitions, one.partitions,
                    one.is_continued);
  };
  return of_mirror(a) == of_mirror(b) && std::ranges::equal(a.topics, b.topics, {}, of_topic, of_topic);
}

StateStore store_with_one_partition() {
  StateStore store({});
  store.state().topics["t"] = {
      .source_id = "source", .target_id = "copy", .partitions = {{.point = mirror::CopyPoint{5, 5}}}};
  return store;
}

}  // namespace

TEST_CASE("a later task reads the state that was taken last, and nothing is left of what was removed") {
  for (unsigned seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    StoredOffsets stored;
    StateStore store({});
    for (int round = 0; round < 40; ++round) {
      for (auto count = random() % 4; count > 0; --count) change_state(store.state(), random);
      stored.apply(store.take_changes());
      REQUIRE(store.take_changes().empty());
      const StateStore later(stored.all());
      REQUIRE(is_same_state(later.state(), store.state()));
      if (random() % 4 == 0) store = later;
    }
    store.state() = {};
    stored.apply(store.take_changes());
    for (const SourceOffset& left : stored.all()) CHECK(left.partition.contains("mirror"));
  }
}

TEST_CASE("a decision is saved only by a commit of changes that were taken after it") {
  StateStore store({});
  store.save_soon();
  store.on_committed();
  CHECK_FALSE(store.is_saved());
  // Without an offset, the worker would not commit.
  CHECK_FALSE(store.take_changes().empty());
  CHECK_FALSE(store.is_saved());
  store.save_soon();
  store.on_committed();
  CHECK_FALSE(store.is_saved());
  store.take_changes();
  store.on_committed();
  CHECK(store.is_saved());
}

TEST_CASE("the position in an earlier copy is not taken for that of a new one") {
  StoredOffsets stored;
  StateStore store = store_with_one_partition();
  stored.apply(store.take_changes());
  store.state().topics["t"].target_id = "new copy";
  // A crash has kept the changes of the partition from being stored.
  std::vector<SourceOffset> changes = store.take_changes();
  std::erase_if(changes, [](const SourceOffset& change) { return change.partition.contains("partition"); });
  stored.apply(changes);
  CHECK(StateStore(stored.all()).state().topics.at("t").partitions == std::vector<mirror::Checkpoint>(1));
}

TEST_CASE("an idle partition is stored every 30 seconds") {
  StateStore store = store_with_one_partition();
  store.take_changes();
  mirror::Checkpoint& checkpoint = store.state().topics["t"].partitions[0];
  std::size_t count = 0;
  for (std::int64_t now_ms = 1000; now_ms <= 90'000; now_ms += 1000) {
    checkpoint.source_end_ms = checkpoint.complete_ms = checkpoint.safe_ms = now_ms;
    count += store.take_changes().size();
  }
  CHECK(count == 3);
}

TEST_CASE("the inventory outlasts its task, and a change of what a failover must name is saved at once") {
  using mirroring::ItemKind;
  using mirroring::ItemState;
  StoredOffsets stored;
  InventoryStore store({});
  const auto is_urgent = [&](const mirroring::Items& groups) {
    const bool urgent = store.update({{ItemKind::group, groups}});
    std::vector<SourceOffset> changes;
    store.take_changes(changes);
    stored.apply(changes);
    const InventoryStore later(stored.all());
    CHECK(items_of(later.inventory(), ItemKind::group) == groups);
    CHECK(is_same_state(StateStore(stored.all()).state(), {}));
    return urgent;
  };
  CHECK(is_urgent({{"a", {ItemState::pending}}, {"b", {ItemState::conflict, "Why"}}}));
  CHECK(is_urgent({{"a", {}}, {"b", {ItemState::conflict, "Why"}}}));
  CHECK_FALSE(is_urgent({{"a", {.version = "2"}}, {"b", {ItemState::conflict, "Why"}}}));
  CHECK(is_urgent({{"a", {.version = "2"}}}));
  CHECK_FALSE(is_urgent({}));
}

}  // namespace highwater::connect::offset_mirror
