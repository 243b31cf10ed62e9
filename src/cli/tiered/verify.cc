// `highwater tiered verify`. The metadata is read before and after the store, because uploads and deletions go on: a
// segment must have its objects only if it was finished both times, and an object is unrecorded only if the second
// reading still does not know it.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/remote/storage/segment_checker.h"
#include "broker/machines/recovery/readability.h"
#include "broker/machines/tiering/metadata_records.h"
#include "broker/recovery/integrity/damaged_ranges.h"
#include "cli/tiered/abort_checker.h"
#include "cli/tiered/commands.h"
#include "cli/tiered/first_epochs.h"
#include "cli/tiered/foreign_claims.h"
#include "cli/tiered/found_segments.h"
#include "cli/tiered/recorded_segments.h"
#include "cli/tiered/restore_steps.h"
#include "cli/tiered/saved_topics.h"
#include "cli/tiered/segment_content.h"
#include "client/admin/nodes.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/crc32c.h"
#include "toolkit/command/remedy.h"
#include "toolkit/command/target.h"
#include "toolkit/comparison/report.h"
#include "toolkit/framework/console.h"

namespace highwater::tools::tiered {
namespace {

using comparison::Verdict;
using engine::SegmentObject;
using recovery::Access;

constexpr Duration metadata_topic_wait = Duration::from_seconds(5);  // for a cluster's first tiered topic
constexpr std::size_t content_read_bytes = 1 << 20;
// For each partition. A size that the settings do not explain may belong to a segment from before they were changed.
constexpr std::size_t explained_sizes_max = 100;
// For each partition, if the settings have no key pair. It may have had one.
constexpr std::size_t sampled_manifests_max = 8;
constexpr std::size_t named_ranges_max = 10;  // for each segment

struct SegmentFinding {
  Uuid id;
  Access access = Access::damaged;
  std::string text;

  // With other keys, the copy may be equal.
  Verdict verdict() const {
    return access == Access::unknown || access == Access::no_key ? Verdict::unknown : Verdict::different;
  }
};

SegmentFinding finding_of(const Uuid& id, const io::ObjectError& error) {
  using Cause = io::ObjectError::Cause;
  Access access = engine::is_lost(error) ? Access::damaged : Access::unknown;
  if (error.cause == Cause::archived) access = Access::archived;
  if (error.cause == Cause::no_key) access = Access::no_key;
  return {id, access, error.text};
}

struct Examined {
  tiering::NamedPartition name;
  comparison::Part part;
  bool is_restoring = false;
  std::vector<SegmentFinding> findings = {};
  std::vector<engine::RemoteSegmentKey> unrecorded = {};  // at the first reading
};

// The topics of this cluster that the store has and that are not among `live`.
Result<std::vector<tiering::NamedPartition>> find_absent_topics(const Command& command, const LiveTopics& live) {
  Bucket& bucket = command.bucket;
  const std::string folder = bucket.prefix() + std::string(engine::saved_topics_folder);
  HW_ASSIGN(const std::vector<std::string> keys, bucket.list_keys(folder));
  std::set<Uuid> ids;
  for (const std::string& key : keys)
    if (const auto id = Uuid::from_text(key.substr(folder.size(), key.find('/', folder.size()) - folder.size())))
      ids.insert(*id);
  for (const auto& entry : live) ids.erase(entry.second.id);
  std::erase_if(
      ids, [&](const Uuid& id) { return std::ranges::binary_search(keys, bucket.prefix() + engine::owner_key(id)); });
  std::vector<tiering::NamedPartition> absent;
  if (ids.empty()) return absent;
  HW_ASSIGN(const auto cluster,
            as_result(command.session.call("describeCluster", admin::describe_cluster(command.session.admin()))));
  for (const Uuid& id : ids) {
    const auto saved = command.session.wait(read_saved_partition(bucket, bucket.prefix(), {id, 0}));
    if (!saved && saved.error().cause == io::ObjectError::Cause::denied) {
      complain("Warning: topics that exist only in the remote store were not checked: {}\n",
               printable(saved.error().text));
      break;
    }
    if (!saved && !engine::is_lost(saved.error())) return failure(saved.error().text);
    if (saved && saved->has_value() && (*saved)->cluster_id == cluster.id) absent.push_back({(*saved)->topic, {id, 0}});
  }
  return absent;
}

// Keeps the reads of a BucketContent within --rate.
struct PacedReads {
  using Read = io::ObjectResult<std::vector<Slice>>;
  Read wait(io::Task<Read> task) { return session.wait(pace(std::move(task))); }
  io::Task<Read> pace(io::Task<Read> task) {
    const Instant asked = session.reactor().now();
    Read slices = co_await std::move(task);
    for (std::size_t i = 0; slices.has_value() && i < slices->size(); ++i)
      co_await session.reactor().sleep_until(rate.after((*slices)[i].size(), asked));
    co_return slices;
  }

  Session& session;
  comparison::RateLimit& rate;
};

class Verification {
 public:
  Verification(const Command& command, std::optional<comparison::RateLimit> rate)
      : session_(command.session),
        bucket_(command.bucket),
        recorded_(command.session),
        rate_(rate),
        is_for_apache_(command.arguments.has("--for-apache")) {}

  Result<std::vector<comparison::Part>> run(const LiveTopics& topics,
                                            const Result<std::vector<tiering::NamedPartition>>& absent) {
    std::vector<Examined> all;
    PartitionNames names;
    for (const auto& [topic, live] : topics)
      for (std::int32_t index = 0; index < live.partitions; ++index) {
        const PartitionName name{topic, index};
        all.push_back({{topic, {live.id, index}}, {.name = name.text()}, live.restoring.has_value()});
        if (all.back().is_restoring)
          all.back().part.add(Verdict::unknown, "its restore has not finished; run `highwater tiered restore` again");
        recorded_.track({live.id, index});
        names.insert(name);
      }
    HW_TRY(recorded_.catch_up());
    for (Attempts attempts(session_.reactor(), metadata_topic_wait);
         recorded_.topic_id().is_zero() && attempts.again();)
      HW_TRY(recorded_.catch_up());
    // After the first failure, the store is not asked again: each request might take its whole time-out.
    Result<void> store;
    if (!absent.has_value()) store = std::unexpected(absent.error());
    for (const auto& [topic, live] : topics)
      if (store.has_value()) store = find_lacking({topic, {live.id, live.partitions}});
    for (std::size_t i = 0; store.has_value() && i < absent->size(); ++i) store = find_lacking((*absent)[i]);
    for (Examined& partition : all) {
      if (partition.is_restoring) continue;
      if (store.has_value()) store = examine(partition);
      if (!store.has_value()) partition.part.add(Verdict::unknown, store.error().text);
    }
    // A local segment is removed only after its upload is recorded, and a remote one after the log start has passed it.
    const LiveLogs before = find_live_logs(session_, names, admin::Leaderless::fail);
    HW_TRY(recorded_.catch_up());
    const LiveLogs after = find_live_logs(session_, names, admin::Leaderless::fail);
    const std::map<PartitionName, Epoch> first_epochs = find_first_epochs(session_, names);
    // Offsets are asked for by name, and a run may take hours.
    HW_ASSIGN(const Catalog catalog, as_result(ask_catalog(session_)));
    std::vector<comparison::Part> parts;
    for (Examined& partition : all) {
      const PartitionName name{partition.name.topic, partition.name.id.index};
      Result<LiveLog> log = before.at(name) ? after.at(name) : before.at(name);
      if (log.has_value()) log->local_start = before.at(name)->local_start;
      const auto topic = catalog.topics.find(name.topic);
      if (topic == catalog.topics.end() || topic->second.id != partition.name.id.topic_id) {
        partition.part.add(Verdict::unknown, "its topic was deleted meanwhile");
      } else if (!partition.is_restoring) {
        const auto first_epoch = first_epochs.find(name);
        if (log.has_value() && first_epoch == first_epochs.end()) log = failure("its leader has stopped answering");
        if (log.has_value()) find_unreadable_offsets(partition, *log, first_epoch->second);
        conclude(partition, log);
      }
      if (recorded_.topic_id().is_zero())
        partition.part.add(Verdict::unknown,
                           fmt::format("nothing can be uploaded, because {} does not exist; the brokers' logs say why",
                                       tiering::metadata_topic));
      parts.push_back(std::move(partition.part));
    }
    // The records of a partition show that it was deleted, or created meanwhile.
    RecordedSegments others(session_);
    for (const auto& entry : lacking_) others.track(entry.first);
    if (!lacking_.empty()) HW_TRY(others.catch_up());
    Originals originals;
    for (const Examined& partition : all)
      for (const tiering::RemoteSegment* segment : recorded_.at(partition.name.id).index.finished())
        if (!lacking_.empty()) note_original(bucket_, partition.name, *segment, originals);
    for (const auto& [id, topic] : lacking_) {
      if (!others.at(id).ever_recorded.empty() || originals.contains({bucket_.prefix(), id.topic_id})) continue;
      if (topics.contains(topic) && topics.at(topic).restoring.has_value()) continue;
      const auto live = catalog.topics.find(topic);
      const bool has_namesake = live != catalog.topics.end() && live->second.id != id.topic_id;
      parts.emplace_back(comparison::Part{.name = PartitionName{topic, id.index}.text()})
          .add(
              Verdict::different,
              has_namesake
                  ? fmt::format("the store has segments of another topic of this name, which is not in the cluster's "
                                "metadata, for example after a restore from an older backup. To restore that topic, "
                                "run `highwater topic restore --topic-id {} --to NAME`",
                                id.topic_id.to_text())
                  : "the store has its segments, but the cluster has no such partition, for example after a restore "
                    "from an older backup. To restore the partition, run `highwater tiered restore --take-over --all`");
    }
    if (store.has_value())
      if (comparison::Part claims = examine_claims(); claims.verdict != Verdict::equal)
        parts.push_back(std::move(claims));
    return parts;
  }

 private:
  // Notes the topic's partitions from `first` on that have segments.
  Result<void> find_lacking(const tiering::NamedPartition& first) {
    std::string folder = engine::partition_folder(first.topic, first.id);
    folder.resize(folder.find('/') + 1);
    HW_ASSIGN(const std::vector<ListedSegment> listed, bucket_.segments(bucket_.prefix(), folder));
    for (const ListedSegment& one : listed) {
      if (one.key.partition.index < first.id.index || !one.sizes.is_complete()) continue;
      lacking_.try_emplace(one.key.partition, first.topic);
    }
    return {};
  }

  comparison::Part examine_claims() {
    comparison::Part part{.name = "(store)"};
    const Result<FoundClaims> claims = find_claims(session_, bucket_);
    if (!claims) {
      part.add(Verdict::unknown, claims.error().text);
      return part;
    }
    if (const auto& marker = claims->missing_marker)
      part.add(Verdict::different, fmt::format("{} is missing, so this is not the cluster's store, or it was emptied "
                                               "(the brokers write that object to identify their remote store)",
                                               bucket_.store().name_of(*marker)));
    if (claims->runs_on_copies)
      part.add(Verdict::different,
               "the brokers run on copied or restored log directories, so their original may use the store too. If it "
               "does not, run `highwater tiered restore --take-over`");
    for (const std::string& key : claims->foreign)
      part.add(Verdict::different,
               fmt::format(
                   "the remote store has the object {}, which a cluster wrote to mark the store as in use, but the "
                   "topic {} has no record of it: either a clone of this cluster uses the store, or the metadata "
                   "record of the object is lost. To repair a lost record, run `highwater tiered restore --take-over`",
                   bucket_.store().name_of(key), tiering::metadata_topic));
    return part;
  }

  Result<void> examine(Examined& partition) {
    const tiering::NamedPartition& name = partition.name;
    const RecordedSegments::Partition& recorded = recorded_.at(name.id);
    // One listing serves all partitions of the topic.
    const std::string folder = engine::partition_folder(name.topic, name.id);
    HW_TRY(bucket_.sizes_at({bucket_.prefix(), folder}));
    HW_ASSIGN(const std::vector<ListedSegment> listed, bucket_.segments(bucket_.prefix(), folder));
    for (const ListedSegment& one : listed)
      if (one.sizes.of(SegmentObject::manifest).has_value() && !recorded.ever_recorded.contains(one.key.id))
        partition.unrecorded.push_back(one.key);
    explained_ = 0;
    aborts_ = {};
    std::vector<const tiering::RemoteSegment*> complete;
    for (const tiering::RemoteSegment* segment : recorded.index.finished()) {
      HW_ASSIGN(std::optional<SegmentFinding> finding, examine_segment(name, *segment));
      if (!finding.has_value()) complete.push_back(segment);
      if (finding.has_value()) partition.findings.push_back(std::move(*finding));
      progress_.tell("Checking segments of " + partition.part.name, ++partition.part.checked,
                     recorded.index.finished().size());
    }
    if (rate_.has_value()) return {};
    const bool opens_all = !bucket_.format().active_key_pair.empty();
    const std::size_t count = opens_all ? complete.size() : std::min(complete.size(), sampled_manifests_max);
    return bucket_.for_each(count, "Checking the encryption keys of " + partition.part.name, [&](std::size_t i) {
      return check_key(partition, *complete[count > 1 ? i * (complete.size() - 1) / (count - 1) : 0]);
    });
  }

  io::Task<Result<void>> check_key(Examined& partition, const tiering::RemoteSegment& segment) {
    const auto checked = co_await bucket_.storage().check_key(key_of(partition.name, segment));
    if (!checked && checked.error().kind == io::ObjectError::Kind::unavailable) co_return failure(checked.error().text);
    if (!checked) note_unopened(partition, segment.id, checked.error());
    co_return Result<void>();
  }

  // The command may run without the brokers' key pairs and permissions, which says nothing about the copy.
  void note_unopened(Examined& partition, const Uuid& segment, const io::ObjectError& error) {
    using Cause = io::ObjectError::Cause;
    if (error.cause != Cause::denied && (error.cause != Cause::no_key || !bucket_.format().key_pairs.empty())) {
      partition.findings.push_back(finding_of(segment, error));
    } else if (!std::exchange(has_skipped_keys_, true)) {
      complain("Warning: the segments' encryption keys were not checked: {}\n", printable(error.text));
    }
  }

  Result<std::optional<SegmentFinding>> examine_segment(const tiering::NamedPartition& name,
                                                        const tiering::RemoteSegment& segment) {
    const engine::RemoteSegmentKey key = key_of(name, segment);
    const Bucket::Location own{bucket_.prefix(), engine::main_path(key)};
    const Bucket::Location location = bucket_.location_of(key);
    HW_ASSIGN(ObjectSizes sizes, bucket_.sizes_at(location));
    HW_ASSIGN(const ObjectSizes own_sizes, bucket_.sizes_at(own));
    // A reader prefers the manifest in the own folder.
    const auto& own_manifest = own_sizes.of(SegmentObject::manifest);
    const Bucket::Location& manifest_at = own_manifest.has_value() ? own : location;
    if (own_manifest.has_value()) sizes.bytes[std::to_underlying(SegmentObject::manifest)] = own_manifest;
    for (const SegmentObject object : {SegmentObject::log, SegmentObject::indexes, SegmentObject::manifest})
      if (!sizes.of(object).has_value())
        return SegmentFinding{segment.id, Access::damaged, bucket_.storage().object_name(key, object) + " is missing"};
    if (own_manifest.has_value() && sizes.archived == SegmentObject::manifest) sizes.archived.reset();
    if (const auto archived = own_sizes.archived.has_value() ? own_sizes.archived : sizes.archived)
      return SegmentFinding{segment.id, Access::archived,
                            bucket_.storage().object_name(key, *archived) + " is in an archive storage class"};
    const engine::SegmentObjectSizes listed{*sizes.bytes[0], *sizes.bytes[1], *sizes.bytes[2]};
    const bool is_expected = bucket_.storage().judge_sizes(key, static_cast<std::uint64_t>(segment.size_bytes),
                                                           listed) != engine::RemoteStorage::Sizes::unexpected;
    if (is_expected && !rate_.has_value()) return std::nullopt;
    if (!rate_.has_value() && explained_ >= explained_sizes_max)
      return SegmentFinding{segment.id, Access::unknown,
                            fmt::format("the size of {} does not match the current settings; use --content to check it",
                                        bucket_.storage().object_name(key, SegmentObject::log))};
    ++explained_;
    auto checked = session_.wait(check_segment(key, segment, manifest_at, sizes));
    const bool has_damaged_log = std::exchange(is_reading_log_, false) && !checked && engine::is_lost(checked.error());
    if (has_damaged_log) checked.error().text += name_damaged_offsets(key, segment);
    bucket_.storage().forget(key);
    if (checked.has_value()) return std::nullopt;
    if (checked.error().kind == io::ObjectError::Kind::unavailable) return failure(checked.error().text);
    return finding_of(segment.id, checked.error());
  }

  // Empty if the store stops answering: the finding stands without them.
  std::string name_damaged_offsets(const engine::RemoteSegmentKey& key, const tiering::RemoteSegment& segment) {
    PacedReads reads{session_, *rate_};
    const auto ranges = engine::find_damaged_ranges(BucketContent(reads, bucket_.storage(), key),
                                                    static_cast<std::uint64_t>(segment.size_bytes), segment.base_offset,
                                                    segment.last_offset + 1);
    std::string text;
    for (std::size_t i = 0; ranges.has_value() && i < ranges->size(); ++i) {
      if (i == named_ranges_max) return text + fmt::format("; and {} more ranges", ranges->size() - i);
      const engine::DamagedRange& range = (*ranges)[i];
      if (range.first < range.past) text += fmt::format("; offsets {} to {} are damaged", range.first, range.past - 1);
    }
    return text;
  }

  io::Task<io::ObjectResult<>> check_segment(engine::RemoteSegmentKey key, tiering::RemoteSegment segment,
                                             Bucket::Location manifest_at, ObjectSizes sizes) {
    const auto damaged = [](std::string text) {
      return std::unexpected(io::ObjectError{io::ObjectError::Kind::damaged, std::move(text)});
    };
    const std::string manifest_key =
        manifest_at.prefix + manifest_at.path + std::string(object_suffix(SegmentObject::manifest));
    const auto manifest = co_await engine::read_manifest(bucket_.store(), manifest_key);
    if (!manifest) co_return std::unexpected(manifest.error());
    if (std::cmp_not_equal(manifest->file_bytes, segment.size_bytes))
      co_return damaged(fmt::format("{} describes a segment of {} bytes instead of {}",
                                    bucket_.store().name_of(manifest_key), manifest->file_bytes, segment.size_bytes));
    if (auto wrong = find_wrong_size(bucket_, bucket_.location_of(key), sizes, sizes_in(*manifest)))
      co_return damaged(std::move(*wrong));
    io::ObjectResult<> checked;
    if (rate_.has_value()) checked = co_await check_content(key, segment, *manifest);
    co_return checked;
  }

  io::Task<io::ObjectResult<>> check_content(const engine::RemoteSegmentKey& key, const tiering::RemoteSegment& segment,
                                             const engine::Manifest& manifest) {
    const auto damaged = [&](SegmentObject object, std::string_view cause) {
      const std::string name = bucket_.storage().object_name(key, object);
      return std::unexpected(
          io::ObjectError{io::ObjectError::Kind::damaged, fmt::format("{}: the object is damaged: {}", name, cause)});
    };
    io::Reactor& reactor = session_.reactor();
    const Instant began = reactor.now();
    // A checksum does not show that an index was right when it was uploaded; the batches do.
    Result<void> agrees;
    for (std::size_t i = 0; i < engine::remote_index_count; ++i) {
      const auto kind = static_cast<engine::RemoteIndex>(i);
      const auto index = co_await bucket_.storage().read_index(key, kind);
      if (!index) co_return std::unexpected(index.error());
      if (kind == engine::RemoteIndex::transaction) agrees = aborts_.begin(segment, index->view());
    }
    co_await reactor.sleep_until(rate_->after(manifest.indexes_bytes(), began));
    engine::SegmentChecker checker(segment.base_offset, segment.last_offset, manifest.file_bytes);
    const auto compare = [&](const records::RawBatch& batch) {
      if (agrees) agrees = aborts_.add(batch);
    };
    std::uint32_t checksum = 0;
    PacedReads reads{session_, *rate_};
    is_reading_log_ = true;
    for (std::uint64_t position = 0; position < manifest.file_bytes; position += content_read_bytes) {
      const auto slices = co_await reads.pace(bucket_.storage().read(key, position, content_read_bytes));
      if (!slices) co_return std::unexpected(slices.error());
      for (const Slice& slice : *slices) {
        if (const auto added = checker.add(slice.view(), compare); !added)
          co_return damaged(SegmentObject::log, added.error().text);
        checksum = crypto::crc32c(slice.view(), checksum);
      }
    }
    if (const auto ended = checker.finish(); !ended) co_return damaged(SegmentObject::log, ended.error().text);
    is_reading_log_ = false;
    if (manifest.log_checksum.value_or(checksum) != checksum)
      co_return damaged(SegmentObject::log, "it does not have the checksum in its manifest");
    if (!agrees) co_return damaged(SegmentObject::indexes, agrees.error().text);
    aborts_.finish();
    co_return io::ObjectResult<>();
  }

  // conclude() names the faults of single segments, also of those whose records are still local.
  void find_unreadable_offsets(Examined& partition, const LiveLog& log, Epoch first_epoch) {
    recovery::CheckedLog checked{.start = log.start, .end = log.end, .pieces = {{log.local_start, log.end}}};
    std::map<Uuid, Access> faults;
    for (const SegmentFinding& finding : partition.findings) faults[finding.id] = finding.access;
    for (const tiering::RemoteSegment* segment : recorded_.at(partition.name.id).index.finished()) {
      const auto fault = faults.find(segment->id);
      recovery::LogPiece piece{segment->epochs.front().start_offset, segment->last_offset + 1,
                               fault != faults.end() ? fault->second : Access::readable};
      if (segment->may_vanish()) {
        piece.end = std::min(piece.end, log.end);
      } else if (log.start == 0 && segment->epochs.back().epoch < first_epoch) {
        piece.access = Access::not_in_log;
      }
      checked.pieces.push_back(piece);
    }
    for (const recovery::LogPiece& range : find_unreadable(checked))
      if (range.access == Access::missing || range.access == Access::not_in_log)
        partition.part.add(Verdict::different,
                           fmt::format("offsets {} to {} {}", range.begin, range.end - 1,
                                       range.access == Access::missing
                                           ? "are neither local nor in a segment listed in the remote log metadata"
                                           : access_text(range.access)));
  }

  void conclude(Examined& partition, const Result<LiveLog>& log) {
    const RecordedSegments::Partition& recorded = recorded_.at(partition.name.id);
    comparison::Part& part = partition.part;
    if (!log.has_value()) part.add(Verdict::unknown, log.error().text);
    const Offset start = log.has_value() ? log->start : 0;
    std::vector<OffsetRange> sound;
    for (const tiering::RemoteSegment* segment : recorded.index.finished())
      if (segment->standing == tiering::Standing::sound)
        sound.push_back({segment->epochs.front().start_offset, segment->last_offset + 1});
    // A segment that the leader has found incomplete matters only if it cannot be uploaded again.
    const std::vector<OffsetRange> unreplaced = find_gaps(sound, start, log.has_value() ? log->local_start : INT64_MAX);
    const auto is_needed = [&unreplaced](const tiering::RemoteSegment& segment) {
      const auto gap = std::ranges::upper_bound(unreplaced, segment.base_offset, {}, &OffsetRange::end);
      return segment.standing == tiering::Standing::sound ||
             (gap != unreplaced.end() && gap->begin <= segment.last_offset);
    };
    if (log.has_value()) {
      part.lag = 0;
      for (const OffsetRange& gap : find_gaps(sound, std::max(start, log->local_start), log->end))
        *part.lag += gap.end - gap.begin;
    }
    for (SegmentFinding& finding : partition.findings) {
      const tiering::RemoteSegment* segment = recorded.index.find(finding.id);
      if (segment == nullptr || segment->state != tiering::SegmentState::copy_finished || segment->last_offset < start)
        continue;
      if (!is_needed(*segment)) continue;
      part.add(finding.verdict(),
               fmt::format("offsets {} to {}: {}", segment->base_offset, segment->last_offset, finding.text));
    }
    for (const OffsetRange& missed :
         is_for_apache_ ? recorded.apache.misses(recorded.index, start) : std::vector<OffsetRange>())
      part.add(Verdict::different,
               fmt::format("Apache Kafka would not find offsets {} to {} among overlapping segments, so only Highwater "
                           "brokers can read those offsets from the remote store",
                           missed.begin, missed.end - 1));
    // Compaction removes the records of deleted segments, whose objects may have been put back.
    const Offset deleted_end = std::min(start, recorded.index.deleted_end());
    for (const engine::RemoteSegmentKey& key : partition.unrecorded)
      if (!recorded.ever_recorded.contains(key.id) && key.start_offset >= deleted_end)
        part.add(Verdict::different,
                 fmt::format("{} is not in {}: either its metadata record is lost, which `highwater tiered restore` "
                             "repairs, or another cluster writes to the same store and prefix",
                             bucket_.storage().object_name(key, SegmentObject::manifest), tiering::metadata_topic));
  }

  Session& session_;
  Bucket& bucket_;
  RecordedSegments recorded_;
  std::optional<comparison::RateLimit> rate_;  // with --content
  bool is_for_apache_;
  bool has_skipped_keys_ = false;
  bool is_reading_log_ = false;                    // stays set if check_content() fails there
  std::map<TopicPartition, std::string> lacking_;  // with their topics' names
  Progress progress_{session_.reactor()};
  // Of this partition.
  std::size_t explained_ = 0;
  AbortChecker aborts_;
};

}  // namespace

Result<int> verify(const Command& command) {
  HW_ASSIGN(const auto rate, as_result(comparison::RateLimit::of(command.arguments)));
  HW_ASSIGN(LiveTopics topics, find_live_topics(command.session));
  const std::vector<std::string> named = command.arguments.values(comparison::topic_rule.name);
  for (const std::string& name : named) {
    if (topics.contains(name) && topics.at(name).is_tiered) continue;
    if (topics.contains(name)) return failure(fmt::format("Topic '{}' is not tiered.", name));
    std::set<std::string> known;
    for (const auto& entry : topics) known.insert(entry.first);
    return std::unexpected(failure_of(unlisted_topic(command.session, name, known).error()));
  }
  const LiveTopics all = topics;
  std::erase_if(topics, [&named](const auto& entry) {
    return !entry.second.is_tiered || (!named.empty() && std::ranges::count(named, entry.first) == 0);
  });
  if (topics.empty())
    return failure("Nothing was verified: the cluster has no tiered topic that this user may describe.");
  const auto absent = named.empty() ? find_absent_topics(command, all) : std::vector<tiering::NamedPartition>();
  HW_ASSIGN(auto parts, Verification(command, rate).run(topics, absent));
  for (comparison::Part& part : parts)
    for (std::string& finding : part.findings) finding = with_cluster_named(finding, command.arguments);
  return comparison::report(parts, command.output);
}

}  // namespace highwater::tools::tiered
