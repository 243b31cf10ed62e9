// Carries out a verdict of machines/recovery on the files of a log that is being loaded.
#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/opening/log_loader.h"
#include "broker/engine/log/storage/opening/sound_batches.h"
#include "common/foundation/base/check.h"

namespace highwater::engine {

io::Task<Loaded<void>> LogLoader::carry_out(const recovery::Verdict& verdict, Segment* segment) {
  using Kind = recovery::Verdict::Kind;
  HW_CHECK(evidence_.segment.has_value() == (segment != nullptr));
  std::string reason = describe(evidence_, verdict, segment != nullptr ? segment->log.path() : state_.directory);
  evidence_.start.reset();
  evidence_.segment.reset();
  if (verdict.cause == recovery::Cause::first_segment_missing) state_.logger.error("{}", reason);
  if (verdict.kind == Kind::torn) state_.logger.warn("{}", reason);
  if (verdict.kind == Kind::suspect) state_.logger.info("Fetching a batch again from the leader: {}", reason);
  for (const recovery::Action action : verdict.actions) {
    auto done = co_await perform(action, verdict, segment, reason);
    if (!done.has_value()) co_return done;
  }
  if (verdict.kind != Kind::refused) co_return Loaded<void>{};
  OpenFailure refusal{{std::move(reason)}, OpenFailure::Cause::damage, {}, verdict.known_end, verdict.cause};
  if (segment != nullptr) refusal.segment = segment->base;
  co_return std::unexpected(std::move(refusal));
}

io::Task<Loaded<void>> LogLoader::perform(recovery::Action action, const recovery::Verdict& verdict, Segment* segment,
                                          std::string reason) {
  using recovery::Action;
  HW_CHECK(segment != nullptr || (action != Action::set_aside && action != Action::set_aside_rest &&
                                  action != Action::cut && action != Action::persist));
  Loaded<void> done;
  switch (action) {
    case Action::raise_recovery_point:
    case Action::write_topic_id:
    case Action::create_folder:
    case Action::raise_start:
    case Action::list_folder:
      HW_CHECK(false);  // the loader gives no evidence about the folder
      break;
    case Action::write_marker:
    case Action::note_refusal: {
      const bool is_marker = action == Action::write_marker;
      const std::string path = join_path(state_.directory, is_marker ? suspect_marker_name : refusal_note_name);
      Slice text = Slice::copy_of(as_bytes(reason + "\n"));
      const auto written = co_await state_.shared.files.replace_file(path, std::move(text));
      // Without its note, a refused log must be named to `highwater accept-loss`.
      if (!is_marker) break;
      if (!written.has_value()) done = std::unexpected(broken(path, written.error()));
      if (!report_.has_suspect_marker) report_.marked_for = verdict.cause;
      break;
    }
    case Action::create_first_segment:
      done = co_await create_first_segment(verdict.offset);
      break;
    case Action::remove_uploaded:
      done = co_await remove_uploaded();
      break;
    case Action::remove_orphans:
      done = co_await remove_orphans();
      break;
    case Action::set_aside:
      done = co_await set_aside(*segment, verdict);
      break;
    case Action::set_aside_rest:
      done = co_await set_aside_rest(*segment);
      break;
    case Action::cut:
      done = co_await cut_at(*segment, verdict.position);
      break;
    case Action::persist:
      done = co_await persist(*segment);
      break;
    case Action::reload:
      cut_end_ = verdict.offset;
      break;
  }
  co_return done;
}

std::string LogLoader::set_aside_path(Offset from) const {
  const std::string& folder = state_.directory;
  const std::size_t slash = folder.rfind('/');
  const std::string last = folder.substr(slash + 1);
  const PartitionDirectoryName name = parse_partition_directory(last).value_or(PartitionDirectoryName{last, 0});
  return join_path(folder.substr(0, slash),
                   set_aside_file_name(name.topic, name.index, from, state_.reactor.wall_now().ms));
}

io::Task<Loaded<void>> LogLoader::set_aside(Segment& segment, const recovery::Verdict& verdict) {
  const auto memory = co_await segment.log.reserve_buffer(segment.size - verdict.position);
  io::IoResult<Slice> batches;
  {
    auto file = co_await segment.log.use();
    if (!file.has_value()) co_return std::unexpected(broken(segment, file.error()));
    batches = co_await (*file)->read(verdict.position, segment.size - verdict.position);
  }
  if (!batches.has_value()) co_return std::unexpected(broken(segment, batches.error()));
  const std::string path = set_aside_path(verdict.offset);
  const auto written = co_await state_.shared.files.replace_file(path, std::move(*batches));
  if (!written.has_value()) co_return std::unexpected(broken(path, written.error()));
  state_.logger.info("The batch is set aside in {}", path);
  co_return Loaded<void>{};
}

// The cut frees more than the copy takes, so it may use the reserve as compaction does. Without room the log stays
// closed, unless it does not sync its writes: then a crash may lose acknowledged records anyway.
io::Task<Loaded<void>> LogLoader::set_aside_rest(Segment& segment) {
  std::vector<CutPart> parts{{&segment.log, segment.size, segment.written, std::max(segment.base, state_.end())}};
  for (const auto& later : state_.segments)
    if (later->base > segment.base) parts.push_back({&later->log, 0, later->written, later->base});
  const auto found = co_await find_sound_batches(state_.reactor, parts);
  if (!found.has_value()) co_return std::unexpected(broken_in_any_segment(found.error()));
  if (found->count == 0) co_return Loaded<void>{};
  const std::string path = set_aside_path(found->first_offset);
  const auto space = co_await state_.reactor.files().space(state_.directory);
  const auto floor =
      static_cast<std::uint64_t>(state_.disk.budget != nullptr ? state_.disk.budget->rewrite_floor() : 0);
  io::IoStatus copied = std::unexpected(io::IoError::no_space);
  if (!space.has_value() || space->usable_bytes >= found->bytes + floor)
    copied = co_await copy_sound_batches(state_.reactor, state_.shared.files, std::move(parts), path);
  if (!copied.has_value() && (evidence_.syncs_each_write || copied.error() != io::IoError::no_space))
    co_return std::unexpected(broken(path, copied.error()));
  state_.logger.warn("{} intact batch(es) of {} follow the invalid data, with offsets {} to {}, and are {}. {}",
                     found->count, state_.directory, found->first_offset, found->last_offset,
                     copied.has_value() ? "set aside in " + path : "dropped for lack of space",
                     evidence_.syncs_each_write
                         ? "This is normal after a power failure, and the batches were not acknowledged. After any "
                           "other crash, check the disk"
                         : "With log.durability=page-cache the batches may have been acknowledged");
  co_return Loaded<void>{};
}

}  // namespace highwater::engine
