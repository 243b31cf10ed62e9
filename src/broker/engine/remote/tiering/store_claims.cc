#include "broker/engine/remote/tiering/store_claims.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "broker/engine/remote/storage/saved_state.h"
#include "broker/machines/controller/random_id.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

// The leader of the claims' metadata partition looks this often, and the first deletion waits for three such looks.
constexpr Duration longest_tick = Duration::from_seconds(3);
constexpr std::int64_t ticks_for_reply = 3;
// In task intervals.
constexpr std::int64_t renewal_period = 120;
constexpr std::int64_t longest_period_with_finding = 10;
constexpr std::uint64_t refusals_per_fault = 3;
constexpr Duration unreported_failure = Duration::from_seconds(60);

std::unexpected<Failure> being_loaded() {
  return failure(fmt::format("{} is being loaded again", tiering::metadata_topic));
}

// Only the name counts, and a locked object is that of an earlier attempt.
bool exists_after(const io::ObjectResult<>& written) {
  return written.has_value() || written.error().cause == io::ObjectError::Cause::locked;
}

}  // namespace

StoreClaims::StoreClaims(Deps deps, const configs::TieringSettings& settings)
    : deps_(std::move(deps)),
      prefix_(settings.format.key_prefix),
      keeps_old_prefix_(settings.format.stores_object_prefix),
      task_interval_(settings.task_interval),
      tick_(std::min(settings.task_interval, longest_tick)),
      lock_(deps_.reactor),
      tasks_(deps_.reactor.ready()) {}

void StoreClaims::start() {
  if (tasks_.size() > 0) return;
  deps_.metadata.track(tiering::claims_partition);
  tasks_.spawn(run());
}

std::string StoreClaims::problem() const {
  if (lacks_marker()) return fmt::format("{} does not exist", deps_.store.name_of(location_.marker_key()));
  if (foreign_.empty())
    return "this broker runs on a copy of its cluster's log directories, so it may be a second writer beside the "
           "original";
  return fmt::format(
      "{} is the ownership claim of a second writer, possibly another cluster (brokers write such objects to show that "
      "their cluster uses the store)",
      deps_.store.name_of(location_.claim_key(foreign_.front())));
}

bool StoreClaims::has_recorded_marker() {
  const std::optional<tiering::Marker>& marker = recorded().marker();
  return marker.has_value() && marker->store == location_.marker.store;
}

// The other cores together send about as many requests as core 0.
Duration StoreClaims::period() const {
  if (deps_.core == 0) return leads() ? tick_ : task_interval_;
  if (!own_.has_value()) return task_interval_;
  const auto cores = static_cast<std::int64_t>(deps_.cores);
  return task_interval_ * (has_finding() ? std::min(cores, longest_period_with_finding) : cores);
}

// The others stand in for a leader that is an Apache broker.
bool StoreClaims::is_renewal_due() {
  const Instant now = deps_.reactor.now();
  const std::uint64_t count = recorded().count();
  if (std::exchange(seen_count_, count) != count) renewed_at_ = now;
  if (marker_state_ != MarkerState::present) return false;
  if (deps_.core != 0) return !has_claim();
  return !has_claim() || owes_reply_ || listed_.size() == foreign_.size() ||
         now - renewed_at_ >= task_interval_ * (leads() ? renewal_period : 2 * renewal_period);
}

std::vector<Uuid> StoreClaims::due_notes() {
  if (!deps_.directory.has_value() || !has_recorded_marker()) return {};
  return recorded().due_notes(*deps_.directory);
}

io::Task<void> StoreClaims::run() {
  std::optional<Instant> warn_at;
  for (std::optional<Instant> looked;;) {
    co_await deps_.reactor.sleep_until(deps_.reactor.now());
    const Instant now = deps_.reactor.now();
    const bool is_due =
        !looked.has_value() || now - *looked >= period() || (listed_at_ < settles_at() && now >= settles_at());
    const bool has_news = deps_.metadata.usable_topic() != nullptr && marker_state_ == MarkerState::present &&
                          (!due_notes().empty() || (is_copy_ && !may_be_copy()));
    if ((is_due || has_news) && deps_.metadata.usable_topic() != nullptr) {
      const Result<void> done = co_await look_and_renew();
      if (done.has_value() || looked.has_value() || warn_at == Instant::never()) looked = now;
      warn_at = done.has_value() ? std::nullopt : std::optional(warn_at.value_or(now + unreported_failure));
      if (warn_at.has_value() && now >= *warn_at) {
        warn_at = Instant::never();
        deps_.logger.warn(
            "This broker's ownership claim (an object in the remote store that shows which cluster uses it) cannot be "
            "checked or renewed: {}",
            done.error().text);
      }
    }
    co_await deps_.reactor.sleep_until(deps_.reactor.now() + tick_);
  }
}

io::Task<Result<void>> StoreClaims::look_and_renew() {
  Result<void> done = co_await look();
  const WorkSlots::Slot slot = co_await lock_.take();
  if (done.has_value() && is_renewal_due()) done = co_await write_claim();
  if (done.has_value() && deps_.core == 0) co_await remove_superseded();
  co_return done;
}

io::Task<Result<void>> StoreClaims::look() {
  const std::uint64_t call = ++calls_;
  const WorkSlots::Slot slot = co_await lock_.take();
  if (answered_ < call) {
    const std::uint64_t calls = calls_;
    last_look_ = co_await compare();
    answered_ = calls;
  }
  co_return last_look_;
}

io::Task<Result<void>> StoreClaims::require_marker() {
  Result<void> done;
  if (marker_state_ != MarkerState::present) done = co_await look();
  if (done.has_value() && lacks_marker()) done = failure(problem());
  co_return done;
}

io::Task<Result<Instant>> StoreClaims::claim() {
  Result<void> done = co_await require_marker();
  if (done.has_value() && !has_claim()) {
    const WorkSlots::Slot slot = co_await lock_.take();
    if (!has_claim()) done = co_await compare();
    if (done.has_value() && lacks_marker()) done = failure(problem());
    if (done.has_value() && !has_claim()) done = co_await write_claim();
  }
  if (!done.has_value()) co_return std::unexpected(done.error());
  co_return settles_at();
}

// A claim is recorded before it is written, so the metadata that is read after the listing has all of this cluster's.
io::Task<Result<void>> StoreClaims::compare() {
  const auto is_loaded = [this] {
    return deps_.metadata.state_of(tiering::claims_partition).is_loaded(tiering::claims_partition);
  };
  Result<void> done;
  if (!is_loaded() || !recorded().marker().has_value()) done = co_await deps_.metadata.load(tiering::claims_partition);
  if (done.has_value() && !recorded().marker().has_value()) done = co_await create_marker();
  if (!done.has_value()) co_return done;
  const Instant began = deps_.reactor.now();
  Result<Folder> folder = co_await find_folder();
  if (!folder.has_value()) co_return std::unexpected(folder.error());
  const auto is_known = [this](const Uuid& id) { return recorded().is_known(id); };
  if (!std::ranges::all_of(folder->claims, is_known) || may_be_copy())
    done = co_await deps_.metadata.load(tiering::claims_partition);
  // A claim of this cluster shows the store as well as the marker does.
  const bool is_ours =
      folder->has_marker || std::ranges::any_of(folder->claims, is_known) || HW_PLANTED("marker_ignored");
  if (done.has_value() && is_ours && !folder->has_marker) done = co_await write_marker();
  if (!done.has_value()) co_return done;
  // After a failure the next look tries again. A full disk must not keep this one from freeing space.
  if (std::vector<Uuid> notes = due_notes(); is_ours && !notes.empty())
    (void)co_await record(std::move(notes), *recorded().marker());
  listed_at_ = began;
  note_copy(began);
  listed_ = folder->claims;
  std::erase_if(folder->claims, is_known);
  if (HW_PLANTED("foreign_claim_ignored")) folder->claims.clear();
  note_findings(is_ours ? MarkerState::present : MarkerState::missing, std::move(folder->claims));
  co_return done;
}

// Several cores may do this at once, in different stores. The first record counts.
io::Task<Result<void>> StoreClaims::create_marker() {
  const metadata::TopicImage* topic = deps_.metadata.usable_topic();
  if (topic == nullptr) co_return being_loaded();
  if (marker_state_ != MarkerState::unknown || location_.topic != topic->id)
    location_ = {{controller::random_id(deps_.reactor.random()), prefix_}, topic->id};
  note_findings(MarkerState::unknown, {});
  listed_.clear();
  Result<void> done = co_await write_marker();
  if (done.has_value()) done = co_await write_claim();
  if (!recorded().marker().has_value() || has_recorded_marker()) co_return done;
  const auto removed = co_await deps_.store.remove_finished(location_.marker_key());
  if (!removed.has_value())
    deps_.logger.info(
        "An unused marker object (which identifies a store) could not be deleted from the remote store: {}",
        removed.error().text);
  co_return Result<void>();
}

// Sets location_.
io::Task<Result<StoreClaims::Folder>> StoreClaims::find_folder() {
  const metadata::TopicImage* topic = deps_.metadata.usable_topic();
  const std::optional<tiering::Marker> marker = recorded().marker();
  if (topic == nullptr || !marker.has_value()) co_return being_loaded();
  Location location{*marker, topic->id};
  Result<Folder> folder = Folder();
  if (keeps_old_prefix_ && marker->prefix != prefix_) folder = co_await list(location);
  if (folder.has_value() && !folder->has_marker && folder->claims.empty()) {
    location.marker.prefix = prefix_;
    folder = co_await list(location);
  }
  if (folder.has_value()) location_ = std::move(location);
  co_return folder;
}

io::Task<Result<StoreClaims::Folder>> StoreClaims::list(Location location) {
  const std::string path = location.folder();
  const std::string marker = location.marker_key();
  Folder folder;
  for (std::string after; folder.claims.size() < tiering::Claims::known_max;) {
    const auto page = co_await deps_.store.list(path, after);
    if (!page.has_value()) co_return failure(page.error().text);
    for (std::string_view key : page->keys) {
      folder.has_marker = folder.has_marker || key == marker;
      if (!key.starts_with(path) || !key.ends_with(tiering::claim_suffix)) continue;
      key = key.substr(path.size(), key.size() - path.size() - tiering::claim_suffix.size());
      if (const std::optional<Uuid> id = Uuid::from_text(key)) folder.claims.push_back(*id);
    }
    if (page->is_complete || page->keys.empty()) break;
    after = page->keys.back();
  }
  co_return folder;
}

io::Task<Result<void>> StoreClaims::write_marker() {
  std::string text = "Brokers recognize their remote store by this object. Move it with the others.\n";
  const auto written = co_await write_whole_object(deps_.store, location_.marker_key(), std::move(text));
  if (!exists_after(written)) co_return failure(written.error().text);
  co_return Result<void>();
}

// After a failure, the next look tries again.
io::Task<void> StoreClaims::remove_superseded() {
  if (deps_.reactor.now() < next_removal_) co_return;
  const std::vector<Uuid> ids = recorded().superseded(listed_, own_.value_or(Uuid()));
  for (const Uuid& id : ids) {
    const auto removed = co_await deps_.store.remove_finished(location_.claim_key(id));
    if (removed.has_value()) continue;
    if (removed.error().cause == io::ObjectError::Cause::locked)
      next_removal_ = deps_.reactor.now() + task_interval_ * renewal_period;
    break;
  }
}

io::Task<Result<void>> StoreClaims::record(std::vector<Uuid> ids, tiering::Marker marker) {
  const tiering::NamedPartition name{std::string(tiering::claims_topic), tiering::claims_partition};
  std::vector<tiering::SegmentChange> changes;
  for (const Uuid& id : ids)
    std::ranges::move(claim_records(id, marker, deps_.broker, deps_.reactor.wall_now()), std::back_inserter(changes));
  // A new topic has another folder, in which this marker would be missing for good.
  auto done = co_await deps_.metadata.write(name, std::move(changes), location_.topic);
  co_return done;
}

io::Task<Result<void>> StoreClaims::write_claim() {
  // A store that refuses writes must not make the metadata grow.
  if (!announced_.has_value() || !recorded().is_recorded(*announced_) || owes_reply_ != is_reply_announced_) {
    const Uuid id = controller::random_id(deps_.reactor.random());
    std::vector<Uuid> ids{id};
    // Compaction keeps only the newest claims and notes.
    if (deps_.core == 0 && deps_.directory.has_value()) ids.push_back(recorded().own_note(*deps_.directory));
    const Result<void> done = co_await record(std::move(ids), location_.marker);
    if (!done.has_value()) co_return done;
    announced_ = id;
    is_reply_announced_ = owes_reply_;
  }
  const Uuid id = *announced_;
  if (!has_recorded_marker()) {
    announced_.reset();
    co_return failure(
        "the cluster has already recorded a different marker object (the object that identifies its remote store)");
  }
  std::string text = fmt::format("broker {} at {}\n", deps_.broker, deps_.reactor.wall_now().ms);
  const auto written = co_await write_whole_object(deps_.store, location_.claim_key(id), std::move(text));
  if (!exists_after(written)) {
    note_refused_claim(written.error().text);
    co_return failure(written.error().text);
  }
  refused_claims_ = 0;
  unclaimed_since_.reset();
  own_ = std::exchange(announced_, std::nullopt);
  owes_reply_ = false;
  // Without an earlier claim there is no original that would reply.
  if (!deletes_from_.has_value())
    deletes_from_ = deps_.reactor.now() + tick_ * (recorded().count() > 1 ? ticks_for_reply : 0);
  co_return Result<void>();
}

void StoreClaims::note_refused_claim(const std::string& cause) {
  if (has_claim() || ++refused_claims_ != refusals_per_fault) return;
  unclaimed_since_ = deps_.reactor.now();
  deps_.logger.error(
      "This broker deletes no remote objects until it has written its ownership claim (a small object) to the store; "
      "if the store is full, free a few bytes: {}",
      cause);
}

void StoreClaims::note_copy(Instant listed_at) {
  const bool is_copy = listed_at >= settles_at() && may_be_copy();
  if (std::exchange(is_copy_, is_copy) == is_copy) return;
  if (!is_copy) return deps_.logger.info("The cluster has accepted this broker's copied log directory");
  ++deps_.counters.second_writers;
  deps_.logger.error(
      "No remote or local segment of a tiered topic is deleted for now: this cluster runs on copied or restored log "
      "directories, and would be a second writer if its original still needs the remote store. If the original is gone "
      "for good, or this cluster has its own copy of the store, run `highwater tiered restore --take-over`");
}

void StoreClaims::note_findings(MarkerState state, std::vector<Uuid> foreign) {
  const bool lacked_marker = std::exchange(marker_state_, state) == MarkerState::missing;
  const bool had_second_writer = !std::exchange(foreign_, std::move(foreign)).empty();
  deps_.counters.missing_markers = lacks_marker() ? 1 : 0;
  deps_.counters.foreign_claims = foreign_.size();
  if (lacks_marker() && !lacked_marker)
    deps_.logger.error(
        "This broker uploads nothing and keeps its local segments, because the marker object that identifies the "
        "cluster's remote store is missing, which suggests that its remote store is not the cluster's: {}. Check the "
        "broker's remote storage settings and, for a network share, that it is mounted. If you changed the store on "
        "purpose, move the objects of the previous store into the new one; if those are lost, create the marker object "
        "with any content",
        problem());
  if (lacked_marker && state == MarkerState::present)
    deps_.logger.info(
        "The marker object of the remote store is present again; this object identifies the store as the cluster's");
  if (had_second_writer && foreign_.empty())
    deps_.logger.info(
        "The remote store no longer shows signs of use by another cluster: all its ownership claims (objects that mark "
        "the store as in use) are recorded in this cluster's metadata");
  if (had_second_writer || foreign_.empty()) return;
  ++deps_.counters.second_writers;
  owes_reply_ = true;
  deps_.logger.error(
      "No remote or local segment of a tiered topic is deleted for now: {}, and that object is not recorded in {}. "
      "Either a clone of this cluster uses the same store, or this cluster has lost records or was restored. Once no "
      "other cluster uses the store, remove all ownership claims (the objects named *{}) under that prefix, or run "
      "`highwater tiered restore --take-over`",
      problem(), tiering::metadata_topic, tiering::claim_suffix);
}

}  // namespace highwater::engine
