#include "faults/store_faults.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <memory>
#include <utility>

#include "common/io/reactor.h"
#include "common/io/sim/fabric.h"
#include "common/io/task.h"

namespace highwater::sim {

using io::sim::ObjectFault;
using io::sim::ObjectOperation;

namespace {

constexpr std::string_view foreign_segment = "00000001000000000000-CCCCCCCCCCCCCCCCCCCCCA";
constexpr std::string_view foreign_claim_name = "CCCCCCCCCCCCCCCCCCCCCA.claim";
constexpr std::array object_suffixes = {".log", ".indexes", ".rsm-manifest"};
// The client id with which brokers write to __remote_log_metadata.
constexpr std::string_view metadata_producer = "remote-log-metadata-producer";

// The own store of a node is the part of the bucket whose keys begin with "NODE:".
std::string_view shared_key(std::string_view key) { return key.substr(key.find(':') + 1); }
std::string_view segment_of(std::string_view key) { return shared_key(key.substr(0, key.rfind('.'))); }
std::string folder_of(std::string_view key) { return std::string(key.substr(0, key.rfind('/') + 1)); }
bool is_of_segment(std::string_view key) { return !shared_key(key).starts_with("highwater/"); }

// Of "TOPIC-TOPIC_ID/PARTITION/START_OFFSET-SEGMENT_ID.SUFFIX".
std::pair<Place, Offset> start_of(std::string_view key) {
  constexpr std::size_t id_size = 22;
  Place place{std::string(key.substr(0, key.find('/') - id_size - 1))};
  Offset offset = 0;
  std::from_chars(&key.at(key.find('/') + 1), &key.back(), place.partition);
  std::from_chars(&key.at(key.rfind('/') + 1), &key.back(), offset);
  return {place, offset};
}

}  // namespace

// What one core sees of the bucket.
class StoreFaults::View final : public io::ObjectStore {
 public:
  View(StoreFaults& faults, std::string node, io::Reactor& reactor)
      : faults_(&faults),
        node_(std::move(node)),
        reactor_(&reactor),
        store_(faults.bucket_->factory()(reactor)),
        tasks_(reactor.ready()) {}

  io::Future<io::ObjectResult<Slice>> get(std::string key, std::uint64_t position, std::size_t size) override {
    return store_->get(prefix() + key, position, size);
  }
  std::unique_ptr<io::ObjectWriter> create(std::string key) override { return store_->create(prefix() + key); }
  // In both stores, so that the check for orphans needs no exception.
  io::Future<io::ObjectResult<>> remove(std::string key) override {
    for (const Period& period : faults_->periods_) faults_->bucket_->objects().erase(period.node + ":" + key);
    return store_->remove(std::move(key));
  }
  io::Future<io::ObjectResult<io::ObjectListing>> list(std::string folder, std::string after) override {
    const std::string own = prefix();
    if (own.empty()) return store_->list(std::move(folder), std::move(after));
    auto [promise, future] = reactor_->make_future<Listed>();
    tasks_.spawn(without_prefix(store_->list(own + folder, own + after), std::move(promise)));
    return std::move(future);
  }
  io::Future<io::ObjectResult<Slice>> compute(Computation work) override { return store_->compute(std::move(work)); }
  std::string name_of(std::string_view key) const override { return store_->name_of(key); }

 private:
  using Listed = io::ObjectResult<io::ObjectListing>;

  std::string prefix() const { return faults_->find(FaultKind::own_store, node_) != nullptr ? node_ + ":" : ""; }
  static io::Task<void> without_prefix(io::Future<Listed> listing, io::Promise<Listed> promise) {
    Listed listed = co_await std::move(listing);
    if (listed.has_value())
      for (std::string& key : listed->keys) key.erase(0, key.find(':') + 1);
    promise.complete(std::move(listed));
  }

  StoreFaults* faults_;
  std::string node_;
  io::Reactor* reactor_;
  std::unique_ptr<io::ObjectStore> store_;
  io::TaskGroup tasks_;
};

StoreFaults::StoreFaults(io::sim::World& world, const Workload& workload, Random draws)
    : world_(&world), bucket_(workload.bucket), workload_(&workload), draws_(draws) {
  bucket_->set_script([this](ObjectOperation operation, std::string_view key) { return fault_of(operation, key); });
  bucket_->set_observer([this](ObjectOperation operation, std::string_view key) {
    if (operation == ObjectOperation::finish) return on_written(std::string(key));
    on_removed(std::string(key));
  });
}

io::ObjectStoreFactory StoreFaults::store_of(const std::string& node) {
  return [this, node](io::Reactor& reactor) -> std::unique_ptr<io::ObjectStore> {
    return std::make_unique<View>(*this, node, reactor);
  };
}

void StoreFaults::begin(FaultKind kind, const std::string& node, Duration lasts, std::uint64_t percent) {
  // Before the first claim, the marker may still be written to any store.
  const auto is_claim = [](const auto& entry) { return entry.first.ends_with(".claim") && !entry.first.contains(':'); };
  const auto claim = std::ranges::find_if(bucket_->objects(), is_claim);
  const bool is_claimed = claim != bucket_->objects().end();
  if (kind == FaultKind::foreign_claim) {
    if (!is_claimed) return;
    foreign_claim_ = folder_of(claim->first).append(foreign_claim_name);
    bucket_->objects()[foreign_claim_] = Slice::copy_of(as_bytes("foreign"));
  }
  begun_.insert(kind);
  periods_.push_back(
      {kind, node, world_->now() + lasts, percent, is_claimed ? watch_removals(kind, node) : RemovalWatch()});
  world_->at(periods_.back().end, [this] { end_periods(); });
  if (kind == FaultKind::late_metadata) {
    world_->fabric().conditions().late_text = metadata_producer;
    world_->fabric().conditions().late_percent = percent;
  }
  if (kind != FaultKind::store_loss && kind != FaultKind::second_writer) return;
  std::vector<std::string> keys;
  for (const auto& [key, bytes] : bucket_->objects()) keys.push_back(key);
  for (const std::string& key : keys) {
    if (kind == FaultKind::store_loss) lose_some(key);
    if (kind == FaultKind::second_writer && is_of_segment(key)) write_foreign(folder_of(shared_key(key)));
  }
}

RemovalWatch StoreFaults::watch_removals(FaultKind kind, const std::string& node) const {
  const bool forbids = kind == FaultKind::foreign_claim || kind == FaultKind::own_store;
  if (!forbids || workload_->scenario->reassigners.high > 0) return {};
  return {disks_, workload_->places, kind == FaultKind::own_store ? node : ""};
}

void StoreFaults::heal() {
  for (Period& period : periods_) period.end = world_->now();
  end_periods();
  restore_flipped();
}

void StoreFaults::restore_flipped() {
  for (const auto& [key, sound] : std::exchange(flipped_, {})) {
    const auto [place, offset] = start_of(key);
    const auto found = bucket_->objects().find(key);
    if (found != bucket_->objects().end() && has_local_copy(disks_, place, offset)) found->second = sound;
  }
}

void StoreFaults::check_alarm(std::string_view node, std::string_view text) const {
  using enum FaultKind;
  const auto lacks = [this](std::initializer_list<FaultKind> kinds) {
    return std::ranges::none_of(kinds, [this](FaultKind kind) { return begun_.contains(kind); });
  };
  // Own text: the checker observes the log, as an operator does.
  const bool misses_objects = text.contains("may be their last copy") || text.contains("store lacks objects") ||
                              text.contains("sees none of the remote segments") || text.contains("are incomplete");
  if ((text.contains("claim of a second writer") && lacks({foreign_claim})) ||
      (text.contains("complete segment(s) that") && lacks({second_writer})) ||
      (text.contains("is not the cluster's") && lacks({own_store})) ||
      (misses_objects && lacks({store_damage, store_loss, own_store, late_metadata})))
    workload_->history->violation(Checker::remote, fmt::format("a false alarm of {}: {}", node, text));
}

const StoreFaults::Period* StoreFaults::find(FaultKind kind, std::string_view node) const {
  const auto found = std::ranges::find_if(
      periods_, [&](const Period& period) { return period.kind == kind && (node.empty() || period.node == node); });
  return found == periods_.end() ? nullptr : &*found;
}

// An operator removes the second writer's objects, and moves those of a node's own store to the shared one.
void StoreFaults::end_periods() {
  const auto is_over = [this](const Period& period) { return period.end <= world_->now(); };
  for (const Period& period : periods_)
    if (const auto removal = is_over(period) ? period.removals.removal() : std::nullopt)
      workload_->history->violation(Checker::remote, fmt::format("{} during {}", *removal, fault_name(period.kind)));
  std::erase_if(periods_, is_over);
  if (find(FaultKind::foreign_claim) == nullptr) {
    bucket_->objects().erase(std::exchange(foreign_claim_, {}));
    after_claim_.clear();
  }
  if (find(FaultKind::late_metadata) == nullptr) world_->fabric().conditions().late_percent = 0;
  if (find(FaultKind::second_writer) == nullptr)
    for (const auto& [folder, later] : std::exchange(foreign_, {}))
      for (const char* suffix : object_suffixes)
        bucket_->objects().erase(folder + std::string(foreign_segment) + suffix);
  merge_own_stores();
}

void StoreFaults::merge_own_stores() {
  io::sim::Bucket::Objects& objects = bucket_->objects();
  for (auto at = objects.begin(); at != objects.end();) {
    const std::size_t colon = at->first.find(':');
    if (colon == std::string::npos || find(FaultKind::own_store, at->first.substr(0, colon)) != nullptr) {
      ++at;
    } else {
      objects[at->first.substr(colon + 1)] = at->second;
      at = objects.erase(at);
    }
  }
}

ObjectFault StoreFaults::fault_of(ObjectOperation operation, std::string_view key) {
  constexpr std::array timeouts = {ObjectFault::hang, ObjectFault::lose_answer, ObjectFault::late};
  if (operation == ObjectOperation::get) read_.emplace(segment_of(key));
  for (const Period& period : periods_) {
    if (period.kind > FaultKind::store_damage || draws_.below(100) >= period.percent) continue;
    if (period.kind == FaultKind::store_error) return draws_.below(4) == 0 ? ObjectFault::refuse : ObjectFault::fail;
    if (period.kind == FaultKind::slow_store) return ObjectFault::slow;
    if (period.kind == FaultKind::hung_store) return timeouts.at(draws_.below(timeouts.size()));
    if (operation == ObjectOperation::get) return draws_.below(2) == 0 ? ObjectFault::corrupt : ObjectFault::hide;
  }
  return ObjectFault::none;
}

void StoreFaults::on_written(const std::string& key) {
  lose_some(key);
  if (key.contains(':')) return merge_own_stores();
  if (!is_of_segment(key)) return;
  if (!foreign_claim_.empty()) after_claim_.insert(key);
  if (find(FaultKind::second_writer) == nullptr) return;
  write_foreign(folder_of(key));
  foreign_[folder_of(key)].insert(key);
}

// A segment that was read had finished, so the listing before its deletion has shown the foreign one. That does not
// hold for a node with its own store, so no scenario has both faults.
void StoreFaults::on_removed(const std::string& key) {
  History& history = *workload_->history;
  if (key.contains(foreign_segment) || key == foreign_claim_)
    history.violation(Checker::remote, key + " of a second writer was deleted");
  if (!read_.contains(segment_of(key))) return;
  if (after_claim_.contains(key)) history.violation(Checker::remote, key + " was deleted beside a foreign claim");
  if (const auto folder = foreign_.find(folder_of(key)); folder != foreign_.end() && folder->second.contains(key))
    history.violation(Checker::remote, key + " was deleted beside a second writer");
}

void StoreFaults::lose_some(const std::string& key) {
  const Period* period = find(FaultKind::store_loss);
  if (period == nullptr || !is_of_segment(key) || key.contains(foreign_segment) || read_.contains(segment_of(key)))
    return;
  if (draws_.below(100) >= period->percent) return;
  Slice& bytes = bucket_->objects().at(key);
  const std::uint64_t harm = bytes.empty() ? 0 : draws_.below(3);
  if (harm == 1) {
    bytes = bytes.part(0, draws_.below(bytes.size()));
  } else if (harm == 2) {
    flipped_.try_emplace(std::string(shared_key(key)), bytes);
    bucket_->damage(key, draws_.next());
  } else {
    bucket_->objects().erase(key);
    lost_.emplace(shared_key(key));
  }
}

void StoreFaults::write_foreign(const std::string& folder) {
  if (!foreign_.try_emplace(folder).second) return;
  disputed_.insert(folder);
  for (const char* suffix : object_suffixes)
    bucket_->objects()[folder + std::string(foreign_segment) + suffix] = Slice::copy_of(as_bytes("foreign"));
}

}  // namespace highwater::sim
