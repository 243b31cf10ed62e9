// Seeded histories of both kinds of mirror, with restarts, outages, truncations, recreations, retention, compaction, a
// Streams application that purges, and resets of its group. Nothing is skipped in silence, a failover would lose no
// output at any moment, and no partition stops without a real loss.
#include <doctest/doctest.h>

#include <array>
#include <map>
#include <set>
#include <span>

#include "mirror/inventory/cuts.h"
#include "mirror/machine/partition_machine.h"
#include "mirror/machine/test_log.h"
#include "mirror/machine/tombstone_audit.h"

namespace highwater::mirror::test {
namespace {

constexpr std::int64_t tombstone_ms = 200;
enum class MirrorKind : std::uint8_t { same_offsets, mirror_maker };
// The application reads `input` and `shuffled`, and writes `shuffled` and `output`.
enum TopicIndex : std::uint8_t { events, table, input, shuffled, output, topic_count };

std::map<std::uint64_t, std::uint64_t> live_keys(const Log& log) {
  std::map<std::uint64_t, std::uint64_t> keys;
  for (const RecordDigest& record : log.records()) {
    keys[record.key] = record.content;
    if (record.is_tombstone) keys.erase(record.key);
  }
  return keys;
}

// One partition on both sides, with a driver that gives its machine the events of the real one.
struct Replica {
  MirrorKind kind = MirrorKind::same_offsets;
  SourceFacts facts;
  Log source, copy;
  Offset consumed = 0, consumed_on_target = no_offset;
  Offset cleaned = 0;
  int source_id = 0, copied_id = 0;

  PartitionMachine machine;
  std::optional<RecordDigest> last_record, stored_last_record;  // MirrorMaker's
  Checkpoint stored;
  int stored_id = 0;
  bool is_checked = false;
  Epoch fetched_epoch = 0;  // of the source's leader

  // What really happened.
  bool has_lost_unread = false, has_lost_copied = false;
  bool had_stale_key = false;           // when an audit began
  Offset copied_end = 0;                // follows the last record that any task has copied
  Offset passed_end = 0;                // the highest position of any task
  bool keeps_evidence = false;          // nothing removes a truncation's traces before the mirror has looked
  std::vector<RecordDigest> removed;    // by retention or a purge
  std::vector<OffsetRange> purge_gaps;  // that the machine has reported

  CopyPoint point() const { return machine.state().point.value_or(CopyPoint()); }
  bool has_stopped() const { return machine.state().fault.has_value(); }
  bool keeps_offsets() const { return kind == MirrorKind::same_offsets; }
  // Up to where a task that starts now can tell that it has copied everything.
  Offset known_position() const {
    const CopyPoint saved = stored.point.value_or(CopyPoint());
    return std::min(point().position, keeps_offsets() && saved.end != copy.end ? copy.end : saved.position);
  }

  void store() {
    stored = machine.state();
    stored_last_record = last_record;
    stored_id = copied_id;
  }

  void restart() {
    machine = PartitionMachine(Checkpoint::from_json(stored.to_json()));
    machine.set_source(facts);
    if (!keeps_offsets()) machine.forget_fault();
    last_record = stored_last_record;
    copied_id = stored_id;
    is_checked = false;
  }

  void remove_below(Offset offset) {
    for (const RecordDigest& record : source.records(0, offset)) removed.push_back(record);
    source.delete_below(offset);
  }

  void check_same_offsets(std::int64_t now_ms) {
    CheckEvidence evidence{source.start, source.end, source.epoch, 0, copy.start, copy.end, true};
    for (CheckStep step; (step = machine.check(evidence, now_ms)).kind != CheckStep::Kind::copy;) {
      REQUIRE(step.kind != CheckStep::Kind::wait);
      if (step.kind == CheckStep::Kind::stop) return;
      if (step.kind == CheckStep::Kind::find_epoch_end) evidence.epoch_end = source.end_of_epoch(step.epoch);
      if (step.kind == CheckStep::Kind::compare) evidence.compared = {step.range, compare(source, copy, step.range)};
      if (step.kind == CheckStep::Kind::find_consumed) evidence.consumed = consumed;
    }
    const bool is_empty = copy.records().empty();
    if (is_empty) copy.start = copy.end = point().position;
    machine.on_started(copy.end, is_empty ? Content::empty : Content::records);
  }

  // A running consumer knows the epoch of its position; a new one reads the last record again.
  void check_mirror_maker(std::int64_t now_ms) {
    if (!machine.state().point) machine.start_over(source.start);
    if (is_checked && fetched_epoch != source.epoch && !machine.on_divergence(source.end_of_epoch(fetched_epoch)))
      return;
    if (last_record && last_record->offset < source.start) last_record.reset();
    if (!is_checked && last_record) {
      const Offset end = last_record->offset + 1;
      if (source.end < end && !machine.on_divergence(source.start)) return;
      const Log copied{{{*last_record}}};
      if (!machine.on_compared(compare(source, copied, {end - 1, end, facts.compaction.has_value()}), now_ms)) return;
      const std::vector<RecordDigest> later = source.records(end);
      REQUIRE(machine.on_divergence(later.empty() ? std::max(end, source.end) : later.front().offset));
    }
    static_cast<void>(machine.on_source_start(source.start, consumed));
  }

  void check(std::int64_t now_ms) {
    if (copied_id != source_id) {
      if (!machine.on_other_source()) return;
      machine.start_over();
      copied_id = source_id;
      is_checked = false;
      store();
    }
    const CopyPoint before = point();
    const Offset purged_below = machine.state().purged_below;
    keeps_offsets() ? check_same_offsets(now_ms) : check_mirror_maker(now_ms);
    if (machine.state().purged_below != purged_below)
      purge_gaps.emplace_back(std::min(before.position, known_position()), machine.state().purged_below);
    is_checked = !has_stopped();
    // A fault is stored at once, and so is the position that a check has moved back.
    if (keeps_evidence || (has_stopped() && keeps_offsets())) store();
    keeps_evidence = keeps_evidence && has_stopped();
    fetched_epoch = source.epoch;
  }

  void fetch(std::size_t count, std::int64_t now_ms) {
    if (has_stopped()) return;
    if (!is_checked || fetched_epoch != source.epoch || copied_id != source_id || point().position < source.start)
      check(now_ms);
    if (has_stopped()) return;
    const auto offset_of = [](const Entry& entry) { return entry.record.offset; };
    const auto first = std::ranges::lower_bound(source.entries, point().position, {}, offset_of);
    for (const Entry& entry : std::span(first, source.entries.end())) {
      const Offset offset = entry.record.offset;
      if (count-- == 0) break;
      const bool has_gap = offset > point().position || (entry.is_marker && !keeps_offsets());
      REQUIRE(machine.on_fetched({!entry.is_marker, has_gap}, now_ms));
      if (!entry.is_marker) {
        last_record = entry.record;
        Entry& copied = copy.entries.emplace_back(entry);
        copied.record.offset = keeps_offsets() ? offset : copy.end;
        copy.end = copied.record.offset + 1;
      }
      machine.on_copied({entry.is_marker ? point().end : offset + 1, offset + 1, entry.epoch});
      copied_end = std::max(copied_end, point().end);
      passed_end = std::max(passed_end, offset + 1);
    }
    machine.await_end(source.end, now_ms);
  }

  void audit() {
    if (has_stopped() || !is_checked || !machine.is_audit_due()) return;
    std::set<std::uint64_t> known;
    for (const RecordDigest& record : source.records()) known.insert(record.key);
    had_stale_key = std::ranges::any_of(live_keys(copy), [&](const auto& key) { return !known.contains(key.first); });
    machine.begin_audit();
    TombstoneAudit audit({.source_keys = 4, .suspects = 2});
    do {
      audit.begin_pass(source.start);
      if (!keeps_offsets())
        for (const RecordDigest& record : source.records()) audit.on_source_record(record, *facts.compaction);
      audit.end_source(*facts.compaction, 0);
      for (const RecordDigest& record : copy.records(machine.state().audit_from)) audit.on_copied_record(record);
      if (keeps_offsets())
        for (const RecordDigest& record : source.records()) audit.on_later_record(record);
    } while (!audit.end_pass(source.start));
    if (!machine.on_audited(audit.stale_offset()) && keeps_offsets()) store();
  }

  // The last entry is in the active segment.
  void compact(std::int64_t now_ms, Offset expires_below) {
    if (source.entries.empty() || keeps_evidence) return;
    cleaned = source.entries.back().record.offset;
    std::map<std::uint64_t, Offset> newest;
    for (const RecordDigest& record : source.records(0, cleaned)) newest[record.key] = record.offset;
    std::erase_if(source.entries, [&](const Entry& entry) {
      const RecordDigest& record = entry.record;
      return record.offset < cleaned && !entry.is_marker &&
             (newest.at(record.key) != record.offset || (entry.expires_ms <= now_ms && record.offset < expires_below));
    });
    for (Entry& entry : source.entries)
      if (entry.record.is_tombstone && entry.record.offset < cleaned)
        entry.expires_ms = std::min(entry.expires_ms, now_ms + tombstone_ms);
  }
};

struct Counts {
  std::map<Fault::Kind, int> faults;
  int purge_gaps = 0, harmless_truncations = 0, seeds_without_loss = 0, purged_copies = 0, group_resets = 0;
};

class History {
 public:
  History(std::uint64_t seed, MirrorKind kind, Counts& counts)
      : random_(seed), may_lose_(seed % 2 == 1), counts_(counts) {
    replicas_[table].facts.compaction = Compaction{tombstone_ms};
    replicas_[shuffled].facts.is_repartition = true;
    for (Replica& replica : replicas_) {
      replica.kind = kind;
      replica.restart();
      replica.fetch(0, now_ms_);
      replica.store();
    }
  }

  void run() {
    for (int step = 0; step < 200; ++step) {
      now_ms_ += random_.between(1, 20);
      change_source();
      if (now_ms_ >= outage_end_ms_) run_mirror();
    }
    for (int round = 0; round < 3; ++round) {
      ++now_ms_;
      for (Replica& replica : replicas_) {
        replica.fetch(SIZE_MAX, now_ms_);
        replica.audit();
      }
      copy_group(1);
    }
    check_results();
  }

 private:
  bool one_in(std::uint64_t count) { return random_.below(count) == 0; }

  void change_source() {
    Replica &plain = replicas_[events], &keyed = replicas_[table];
    one_in(3) ? plain.source.append_marker() : void(plain.source.append(0, ++content_));
    if (one_in(2)) keyed.source.append(random_.below(12), ++content_).record.is_tombstone = one_in(4);
    if (one_in(8)) keyed.source.append_marker();
    // Without losses, tombstones stay until they are copied.
    if (one_in(6)) keyed.compact(now_ms_, may_lose_ ? INT64_MAX : keyed.known_position());
    if (one_in(15)) apply_retention(plain);
    if (one_in(25)) truncate(plain);
    if (const Offset kept = std::max(keyed.cleaned + 1, keyed.passed_end); one_in(60) && kept <= keyed.source.end)
      keyed.source.truncate(random_.between(kept, keyed.source.end));
    if (may_lose_ && one_in(600)) recreate(plain);
    run_application();
  }

  void apply_retention(Replica& replica) {
    if (replica.keeps_evidence) return;
    const Offset harmless = std::min(replica.known_position(), replica.source.end);
    const Offset offset = may_lose_ && one_in(8) ? random_.between(0, replica.source.end) : harmless;
    replica.has_lost_unread |= offset > harmless;
    replica.remove_below(offset);
  }

  void truncate(Replica& replica) {
    if (replica.keeps_evidence || replica.has_stopped()) return;
    const CopyPoint stored = replica.stored.point.value_or(CopyPoint());
    const Offset copied_end = std::max({replica.point().end, stored.end, replica.copied_end});
    // Without that record, MirrorMaker cannot tell what followed it.
    const bool has_evidence = replica.stored_last_record && replica.stored_last_record->offset >= replica.source.start;
    const Offset lowest = has_evidence ? replica.source.start + 1 : std::max(replica.point().position, stored.position);
    const Offset from = std::max({lowest, may_lose_ && one_in(6) ? 0 : copied_end, replica.source.start});
    if (from > replica.source.end) return;
    const Offset offset = random_.between(from, std::min(from + 2, replica.source.end));
    replica.has_lost_copied |= offset < copied_end;
    counts_.harmless_truncations += offset >= copied_end && offset < replica.point().position ? 1 : 0;
    replica.keeps_evidence = true;
    replica.source.truncate(offset);
  }

  static void recreate(Replica& replica) {
    if (replica.has_stopped() || replica.keeps_evidence || !replica.stored.has_begun()) return;
    replica.has_lost_copied = replica.keeps_evidence = true;
    replica.source = {};
    ++replica.source_id;
  }

  void run_application() {
    Replica &in = replicas_[input], &middle = replicas_[shuffled];
    if (one_in(2)) in.source.append(0, ++content_);
    if (one_in(3)) process(in, middle);
    if (one_in(3)) process(middle, replicas_[output]);
    if (one_in(8)) middle.remove_below(middle.consumed);
    if (one_in(100)) {
      in.consumed = std::max<Offset>(0, in.consumed - random_.between(1, 10));
      ++counts_.group_resets;
    }
  }

  void process(Replica& from, Replica& to) {
    const Offset end = std::min(from.source.end, from.consumed + random_.between(1, 5));
    for (const RecordDigest& record : from.source.records(from.consumed, end)) to.source.append(0, record.content);
    from.consumed = end;
  }

  void run_mirror() {
    if (one_in(40)) outage_end_ms_ = now_ms_ + random_.between(10, 700);
    const bool restarts = one_in(30), stores = one_in(5);
    if (restarts) cuts_.clear();
    for (Replica& replica : replicas_) {
      if (restarts) replica.restart();
      if (one_in(2)) replica.fetch(random_.below(12), now_ms_);
      if (stores) replica.store();
      if (one_in(4)) replica.audit();
    }
    accept_loss(replicas_[events]);
    copy_group(4);
  }

  void accept_loss(Replica& replica) {
    const std::optional<Fault> fault = replica.machine.state().fault;
    if (!fault || fault->kind != Fault::Kind::overtaken || !one_in(20)) return;
    check_stop(replica);
    replica.machine.accept_fault(replica.copy.end, now_ms_);
    replica.store();
  }

  static kafka::Partition name_of(std::size_t index) { return {"t", static_cast<std::int32_t>(index)}; }

  // The group follows at a cut of the application's topics, and the copy is purged behind it.
  void copy_group(std::uint64_t calls_per_reading) {
    Replica &in = replicas_[input], &middle = replicas_[shuffled];
    if (!in.keeps_offsets()) return;
    connect::mirroring::Cuts::Ends ends;
    kafka::Offsets copied;
    for (const std::size_t index : {input, shuffled, output}) {
      ends[name_of(index)] = replicas_[index].source.end;
      copied[name_of(index)] = replicas_[index].is_checked ? replicas_[index].point().position : -1;
    }
    if (one_in(calls_per_reading)) {
      cuts_.add({.groups = {{"app", {{name_of(input), {in.consumed}}, {name_of(shuffled), {middle.consumed}}}}}}, {});
      cuts_.measure(ends);
    }
    const connect::mirroring::Positions reached = cuts_.take_reached(copied);
    for (const auto& [group, offsets] : reached.groups) {
      if (offsets.at(name_of(shuffled)).offset < middle.machine.state().purged_below) continue;
      in.consumed_on_target = offsets.at(name_of(input)).offset;
      middle.consumed_on_target = offsets.at(name_of(shuffled)).offset;
    }
    const Offset limit = middle.machine.purge_limit(middle.source.start, middle.consumed, middle.consumed_on_target);
    const bool purges = limit > middle.copy.start;
    counts_.purged_copies += purges ? 1 : 0;
    if (purges) middle.copy.delete_below(limit);
    if (purges || !reached.empty()) check_failover();
  }

  void check_failover() const {
    std::set<std::uint64_t> done;
    for (const RecordDigest& record : replicas_[output].copy.records()) done.insert(record.content);
    for (const RecordDigest& record : replicas_[shuffled].copy.records(replicas_[shuffled].consumed_on_target))
      done.insert(record.content);
    const auto read = replicas_[input].copy.records(0, replicas_[input].consumed_on_target);
    REQUIRE(std::ranges::all_of(read, [&](const RecordDigest& record) { return done.contains(record.content); }));
  }

  void check_stop(const Replica& replica) {
    const Fault::Kind kind = replica.machine.state().fault->kind;
    CAPTURE(replica.machine.state().fault->name());
    ++counts_.faults[kind];
    CHECK(may_lose_);
    if (kind == Fault::Kind::overtaken) CHECK(replica.has_lost_unread);
    if (kind == Fault::Kind::truncated || kind == Fault::Kind::recreated) CHECK(replica.has_lost_copied);
    if (kind == Fault::Kind::tombstones) CHECK(replica.had_stale_key);
  }

  static void check_copy(const Replica& replica) {
    if (replica.facts.compaction) {
      CHECK(live_keys(replica.copy) == live_keys(replica.source));
      return;
    }
    for (const RecordDigest& record : replica.source.records()) REQUIRE(replica.copy.has_content(record.content));
    std::vector<OffsetRange> reported = replica.purge_gaps;
    reported.insert(reported.end(), replica.machine.state().lost.begin(), replica.machine.state().lost.end());
    for (const RecordDigest& record : replica.removed) {
      const auto covers = [&](OffsetRange range) {
        return record.offset >= range.first && record.offset < range.second;
      };
      const bool is_purged_copy = replica.facts.is_repartition && record.offset < replica.copy.start;
      REQUIRE((is_purged_copy || replica.copy.has_content(record.content) || std::ranges::any_of(reported, covers)));
    }
    // MirrorMaker may have copied the lost records after its last checkpoint.
    if (replica.keeps_offsets()) CHECK(!replica.has_lost_copied);
  }

  void check_results() {
    for (std::size_t index = 0; index < topic_count; ++index) {
      CAPTURE(index);
      const Replica& replica = replicas_[index];
      replica.has_stopped() ? check_stop(replica) : check_copy(replica);
      counts_.purge_gaps += static_cast<int>(replica.purge_gaps.size());
    }
    counts_.seeds_without_loss += may_lose_ ? 0 : 1;
    const Replica& middle = replicas_[shuffled];
    if (!middle.keeps_offsets()) return;
    CHECK(replicas_[input].consumed_on_target == replicas_[input].consumed);
    CHECK(middle.consumed_on_target == middle.consumed);
    CHECK(middle.copy.records(0, middle.source.start).empty());
  }

  Random random_;
  const bool may_lose_;
  Counts& counts_;
  std::array<Replica, topic_count> replicas_;
  connect::mirroring::Cuts cuts_;
  std::int64_t now_ms_ = 1'000'000, outage_end_ms_ = 0;
  std::uint64_t content_ = 0;
};

TEST_CASE("500 histories of each kind of mirror report every skip, and stop no partition without a real loss") {
  for (const MirrorKind kind : {MirrorKind::same_offsets, MirrorKind::mirror_maker}) {
    CAPTURE(static_cast<int>(kind));
    Counts counts;
    for (std::uint64_t seed = 0; seed < 500; ++seed) {
      CAPTURE(seed);
      History(seed, kind, counts).run();
    }
    using enum Fault::Kind;
    MESSAGE("stops: ", counts.faults[truncated], " truncated, ", counts.faults[overtaken], " overtaken, ",
            counts.faults[tombstones], " tombstones, ", counts.faults[recreated],
            " recreated; passed: ", counts.purge_gaps, " purges, ", counts.harmless_truncations,
            " truncations of markers, ", counts.group_resets, " group resets");
    for (const Fault::Kind fault : {truncated, overtaken, tombstones, recreated}) CHECK(counts.faults[fault] >= 10);
    CHECK(counts.seeds_without_loss == 250);
    CHECK(std::min({counts.purge_gaps, counts.harmless_truncations, counts.group_resets}) >= 10);
    CHECK((counts.purged_copies > 0) == (kind == MirrorKind::same_offsets));
  }
}

}  // namespace
}  // namespace highwater::mirror::test
