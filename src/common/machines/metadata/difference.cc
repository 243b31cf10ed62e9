#include "common/machines/metadata/difference.h"

#include <fmt/core.h>

#include <memory>
#include <utility>
#include <vector>

#include "common/machines/metadata/apply.h"

namespace highwater::metadata {

namespace {

// Walks two maps side by side; tell(key, before, after) for every key whose value is not the same, null where it is
// not.
template <class Key, class Value, class Equal, class Tell>
void compare(const PersistentMap<Key, Value>& before, const PersistentMap<Key, Value>& after, Equal equal, Tell tell) {
  auto old = before.begin();
  auto fresh = after.begin();
  while (old != before.end() || fresh != after.end()) {
    const bool only_old = fresh == after.end() || (old != before.end() && old->first < fresh->first);
    const bool only_fresh = !only_old && (old == before.end() || fresh->first < old->first);
    if (only_old) {
      tell(old->first, &old->second, static_cast<const Value*>(nullptr));
      ++old;
    } else if (only_fresh) {
      tell(fresh->first, static_cast<const Value*>(nullptr), &fresh->second);
      ++fresh;
    } else {
      if (!equal(old->second, fresh->second)) tell(old->first, &old->second, &fresh->second);
      ++old;
      ++fresh;
    }
  }
}

template <class Key, class Value>
bool differ(const PersistentMap<Key, Value>& before, const PersistentMap<Key, Value>& after) {
  bool found = before.size() != after.size();
  if (!found) compare(before, after, std::equal_to<>(), [&found](const auto&, auto*, auto*) { found = true; });
  return found;
}

constexpr auto never_equal = [](const auto&, const auto&) { return false; };

}  // namespace

// Reaches into images and deltas, as the appliers of records do.
struct SnapshotComparison {
  MetadataDelta& delta;
  const MetadataImage& before;
  MetadataImage& after;

  // Those that stay keep their numbers; the others are counted on from there.
  void number_topics() const {
    std::uint32_t made = before.partitions_made_;
    std::vector<std::pair<Uuid, std::uint32_t>> numbers;
    for (const auto& [id, topic] : after.topics_) {
      const TopicImage* known = before.find_topic(id);
      numbers.emplace_back(id, known != nullptr ? known->number : made);
      if (known == nullptr) made += static_cast<std::uint32_t>(topic.partitions.size());
    }
    for (const auto& [id, number] : numbers) after.topics_.edit(id).number = number;
    after.partitions_made_ = made;
  }

  void compare_topics() const {
    compare(before.topics_, after.topics_, never_equal,
            [this](const Uuid& id, const TopicImage* old, const TopicImage* fresh) {
              TopicChange change;
              change.name = fresh != nullptr ? fresh->name : old->name;
              change.created = old == nullptr;
              change.removed = fresh == nullptr;
              const PersistentMap<std::int32_t, PartitionImage> none;
              if (fresh != nullptr)
                compare(old != nullptr ? old->partitions : none, fresh->partitions, std::equal_to<>(),
                        [&change](std::int32_t index, auto*, auto*) { change.partitions.insert(index); });
              const bool same = !change.created && !change.removed && change.partitions.empty();
              if (!same) delta.topics_.emplace(id, std::move(change));
            });
  }

  void compare_brokers() const {
    compare(before.brokers_, after.brokers_, std::equal_to<>(),
            [this](NodeId id, const BrokerImage* old, const BrokerImage* fresh) {
              const bool registered = fresh != nullptr && (old == nullptr || old->epoch != fresh->epoch);
              delta.brokers_[id] = fresh == nullptr ? BrokerChange::removed
                                   : registered     ? BrokerChange::registered
                                                    : BrokerChange::changed;
            });
  }

  void compare_rest() const {
    compare(before.configs_, after.configs_, std::equal_to<>(),
            [this](const ConfigResource& resource, auto*, auto*) { delta.configs_.insert(resource); });
    compare(before.features_, after.features_, std::equal_to<>(),
            [this](const std::string& name, auto*, auto*) { delta.features_.insert(name); });
    after.features_offset_ = before.features_offset_;
    delta.producer_ids_changed_ = before.producer_ids_ != after.producer_ids_;
    delta.quotas_changed_ = differ(before.client_quotas_, after.client_quotas_);
    delta.controllers_changed_ = differ(before.controllers_, after.controllers_);
    delta.security_changed_ = differ(before.acls_, after.acls_) || differ(before.scram_, after.scram_) ||
                              differ(before.tokens_, after.tokens_);
  }
};

Result<MetadataDelta> difference(const ImageHandle& base, const SnapshotReplay& snapshot) {
  MetadataDelta whole(
      std::make_shared<const MetadataImage>(snapshot.earlier != nullptr ? *snapshot.earlier : MetadataImage()));
  for (const MetadataRecord& record : snapshot.records) {
    auto applied = whole.apply(record);
    if (!applied.has_value()) return failure(fmt::format("{}: {}", record_name(record), applied.error().text));
  }
  whole.set_kraft_version(snapshot.kraft_version);
  MetadataDelta delta(base);
  delta.next_ = whole.current();
  const SnapshotComparison comparison{delta, *base, delta.next_};
  comparison.number_topics();
  comparison.compare_topics();
  comparison.compare_brokers();
  comparison.compare_rest();
  return delta;
}

}  // namespace highwater::metadata
