// No file beside a segment has a checksum. Whatever happens to one of them, the log gives no wrong answer.
#include <array>
#include <string>
#include <vector>

#include "broker/engine/log/storage/compaction/compaction_pass.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/test_store.h"
#include "common/protocol/records/control_records.h"

namespace highwater::engine {
namespace {

// Missing, cut short at every length, and with each flipped bit that `stride` selects.
std::vector<std::optional<std::string>> damaged_versions(const std::string& whole, std::size_t stride) {
  std::vector<std::optional<std::string>> versions{std::nullopt};
  for (std::size_t size = 0; size < whole.size(); size += 2) versions.emplace_back(whole.substr(0, size));
  for (std::size_t bit = 0; bit < whole.size() * 8; bit += stride) {
    std::string flipped = whole;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << bit % 8));
    versions.emplace_back(std::move(flipped));
  }
  return versions;
}

void for_each_damage(Box& box, const std::string& path, std::size_t stride, Script check,
                     const configs::TopicSettings& settings) {
  CAPTURE(path);
  Disk& disk = box.machine.disk();
  const std::string whole = disk.content(path).value();
  REQUIRE_FALSE(whole.empty());
  int number = 0;
  for (const auto& version : damaged_versions(whole, stride)) {
    CAPTURE(++number);
    if (version.has_value()) {
      disk.put(path, *version);
    } else {
      disk.erase(path);
    }
    run(box.machine, check, settings);
  }
  disk.put(path, whole);
}

constexpr OpenPlan of_partition{.was_closed_cleanly = true, .finds_losses = true};

io::Task<void> open_checked(StoreProgram& p, OpenPlan plan = clean()) {
  const auto opened = co_await p.store.open(plan);
  REQUIRE(opened.has_value());
  co_await p.store.distrust_files(plan);
}

io::Task<void> close_log(StoreProgram& p) {
  const auto closed = co_await p.store.close();
  REQUIRE(closed.has_value());
}

configs::TopicSettings dense_indexes() {
  configs::TopicSettings settings;
  settings.segment_bytes = 6 * 370;
  settings.index_interval_bytes = 300;
  return settings;
}

// Out of order, so that the end of a segment does not show its largest timestamp.
constexpr std::array<std::int64_t, 12> timestamps{10, 20, 40, 60, 30, 50, 70, 80, 100, 120, 90, 110};

io::Task<void> write_timestamps(StoreProgram& p) {
  co_await open_checked(p);
  const std::string value(300, '\0');
  for (const std::int64_t timestamp : timestamps)
    p.add(records::single_record_batch({.base_offset = p.store.end(), .leader_epoch = 2},
                                       {.timestamp = timestamp, .value = records::Nullable::of(as_bytes(value))}));
  co_await close_log(p);
}

io::Task<void> look_everything_up(StoreProgram& p) {
  co_await open_checked(p, of_partition);
  for (const std::int64_t wanted : timestamps) {
    const auto found = co_await p.store.find_by_time(wanted, p.store.end());
    const auto first = std::ranges::find_if(timestamps, [wanted](std::int64_t one) { return one >= wanted; });
    REQUIRE(found.value().value().offset == first - timestamps.begin());
  }
  const auto largest = co_await p.store.find_largest_time();
  REQUIRE(largest.value().value().offset == 9);
  co_await check_all(p, 0, timestamps.size());
}

TEST_CASE("a damaged offset or time index gives no wrong answer") {
  Box box;
  run(box.machine, write_timestamps, dense_indexes());
  for (const Offset base : {0, 6})
    for (const std::string_view kind : {suffix::index, suffix::time_index})
      for_each_damage(box, join_path("/log", offset_file_name(base, kind)), 5, look_everything_up, dense_indexes());
}

io::Task<void> write_other_partition(StoreProgram& p) {
  co_await open_checked(p);
  const std::string value(300, '\1');
  for (const std::int64_t timestamp : timestamps)
    p.add(records::single_record_batch({.base_offset = p.store.end(), .leader_epoch = 2},
                                       {.timestamp = timestamp + 1, .value = records::Nullable::of(as_bytes(value))}));
  co_await close_log(p);
}

io::Task<void> refuse_first_segment(StoreProgram& p) {
  co_await open_checked(p, of_partition);
  const ReadLimits limits{.from = 2, .upper = p.store.end(), .max_bytes = 1000};
  const auto read = co_await p.store.read(limits);
  CHECK_FALSE(read.has_value());
  const auto found = co_await p.store.find_by_time(20, p.store.end());
  CHECK_FALSE(found.has_value());
  co_await check_all(p, 6, timestamps.size());
  co_await close_log(p);
}

io::Task<void> refuse_log(StoreProgram& p) {
  const auto opened = co_await p.store.open(of_partition);
  REQUIRE_FALSE(opened.has_value());
  CHECK(opened.error().cause == OpenFailure::Cause::damage);
}

TEST_CASE("the equally named segment of another partition is refused at every start, until the right one is back") {
  Box other;
  run(other.machine, write_other_partition, dense_indexes());
  for (const Offset base : {0, 6}) {
    CAPTURE(base);
    Box box;
    run(box.machine, write_timestamps, dense_indexes());
    const std::string path = join_path("/log", offset_file_name(base, suffix::log));
    const std::string own = box.machine.disk().content(path).value();
    REQUIRE(box.machine.disk().put(path, other.machine.disk().content(path).value()));
    for (int starts = 0; starts < 2; ++starts)
      run(box.machine, base == 0 ? refuse_first_segment : refuse_log, dense_indexes());
    REQUIRE(box.machine.disk().put(path, own));
    run(box.machine, look_everything_up, dense_indexes());
  }
}

io::Task<void> write_later_timestamps(StoreProgram& p) {
  co_await open_checked(p);
  const std::string value(300, '\0');
  for (const std::int64_t timestamp : {111, 112, 113, 114})
    p.add(records::single_record_batch({.base_offset = p.store.end(), .leader_epoch = 2},
                                       {.timestamp = timestamp, .value = records::Nullable::of(as_bytes(value))}));
  co_await close_log(p);
}

io::Task<void> find_largest_timestamp(StoreProgram& p) {
  co_await open_checked(p);
  const auto found = co_await p.store.find_by_time(120, p.store.end());
  CHECK(found.value().value_or(LogStore::Found{}).offset == 9);
}

TEST_CASE("a time index that is cut short is noticed before the active segment adds to it") {
  configs::TopicSettings settings = dense_indexes();
  settings.segment_bytes = 1 << 20;
  Box box;
  run(box.machine, write_timestamps, settings);
  const std::string path = join_path("/log", offset_file_name(0, suffix::time_index));
  const std::string whole = box.machine.disk().content(path).value();
  REQUIRE(box.machine.disk().put(path, whole.substr(0, whole.size() - TimeIndex::entry_size)));
  run(box.machine, write_later_timestamps, settings);
  run(box.machine, find_largest_timestamp, settings);
}

// Four megabytes, with the largest timestamp near the beginning.
io::Task<void> write_early_peak(StoreProgram& p) {
  co_await open_checked(p);
  const std::string value(4000, '\0');
  while (p.store.end() < 1000)
    p.add(records::single_record_batch(
        {.base_offset = p.store.end(), .leader_epoch = 2},
        {.timestamp = p.store.end() == 9 ? 120 : 50, .value = records::Nullable::of(as_bytes(value))}));
  co_await close_log(p);
}

TEST_CASE("a start reads the segment behind the largest timestamp only if the time index has changed since the stop") {
  configs::TopicSettings settings = dense_indexes();
  settings.segment_bytes = 1 << 30;
  Box box;
  Disk& disk = box.machine.disk();
  run(box.machine, write_early_peak, settings);
  SUBCASE("unchanged") {
    REQUIRE(disk.break_block(join_path("/log", offset_file_name(0, suffix::log)), 2 << 20));
    for (int starts = 0; starts < 2; ++starts) run(box.machine, write_later_timestamps, settings);
  }
  SUBCASE("cut short") {
    const std::string path = join_path("/log", offset_file_name(0, suffix::time_index));
    REQUIRE(disk.put(path, disk.content(path).value().substr(0, TimeIndex::entry_size)));
    run(box.machine, write_later_timestamps, settings);
    run(box.machine, find_largest_timestamp, settings);
  }
}

// A lower-case letter is a batch of that producer, `-` aborts and `+` commits the transaction of the letter before it.
constexpr std::string_view history = "a b a- a c b+ b c- a+ c b- a c+ a-";

struct Step {
  ProducerId producer = 0;
  char what = ' ';
};

std::vector<Step> steps() {
  std::vector<Step> all;
  for (const char letter : history) {
    if (letter == '-' || letter == '+') all.back().what = letter;
    if (letter >= 'a') all.push_back({letter - 'a'});
  }
  return all;
}

bool is_aborted(std::size_t offset) {
  const std::vector<Step> all = steps();
  std::size_t marker = offset;
  while (all[marker].producer != all[offset].producer || all[marker].what == ' ') ++marker;
  return all[marker].what == '-';
}

configs::TopicSettings compacted() {
  configs::TopicSettings settings = small_segments();
  settings.cleanup_compact = true;
  settings.file_delete_delay_ms = 0;
  return settings;
}

io::Task<void> write_transactions(StoreProgram& p) {
  co_await open_checked(p);
  std::array<std::int32_t, 3> sequences{};
  const std::string value(400, 'v');
  for (const Step& step : steps()) {
    records::BatchOptions options{.base_offset = p.store.end(), .leader_epoch = 0};
    options.producer_id = step.producer;
    options.producer_epoch = 0;
    options.transactional = true;
    if (step.what != ' ') {
      const auto type = step.what == '-' ? records::ControlType::abort : records::ControlType::commit;
      p.add(records::end_txn_batch(options, type, 0, 1000));
      continue;
    }
    options.base_sequence = sequences[static_cast<std::size_t>(step.producer)]++;
    const std::string key = std::to_string(p.store.end());
    p.add(records::single_record_batch(options, {.timestamp = 1000,
                                                 .key = records::Nullable::of(as_bytes(key)),
                                                 .value = records::Nullable::of(as_bytes(value))}));
  }
  p.append(4, 0, 900);
  co_await close_log(p);
}

io::Task<void> filter_every_batch(StoreProgram& p) {
  co_await open_checked(p);
  const std::vector<Step> all = steps();
  for (std::size_t i = all.size(); i-- > 0;) {
    if (all[i].what != ' ') continue;
    const auto offset = static_cast<Offset>(i);
    const auto checked = co_await p.store.check_txn_index(offset, Instant::never());
    REQUIRE(checked.until > offset);
    const auto is_of_batch = [&](const AbortedTxn& txn) { return txn.producer_id == all[i].producer; };
    REQUIRE(std::ranges::any_of(p.store.aborted_between(offset, offset + 1), is_of_batch) == is_aborted(i));
  }
}

std::vector<std::string> files_ending(Box& box, std::string_view ending) {
  std::vector<std::string> paths;
  const auto entries = box.machine.disk().list("/log");
  for (const io::DirectoryEntry& entry : entries.value())
    if (entry.name.ends_with(ending)) paths.push_back(join_path("/log", entry.name));
  return paths;
}

TEST_CASE("a damaged transaction index neither shows an aborted batch nor hides a committed one") {
  Box box;
  run(box.machine, write_transactions, compacted());
  const std::vector<std::string> paths = files_ending(box, suffix::txn_index);
  REQUIRE(paths.size() >= 2);
  for (const std::string& path : paths) for_each_damage(box, path, 3, filter_every_batch, compacted());

  const auto whole = box.machine.disk().content(paths.front());
  box.machine.disk().erase(paths.front());
  run(box.machine, filter_every_batch, compacted());
  CHECK(box.machine.disk().content(paths.front()) == whole);
}

class Unhurried final : public CompactionGuide {
 public:
  io::Task<bool> after(std::uint64_t /*bytes*/) override { co_return true; }
};

io::Task<CompactionPass::Report> compact(StoreProgram& p) {
  Unhurried guide;
  CompactionPass::Terms terms{.table = {1 << 16, 0.9}};
  terms.dirty.end = p.store.segments().sealed_end();
  CompactionPass pass = p.store.compaction_pass(guide, terms);
  auto report = co_await pass.run();
  co_return report;
}

template <Offset first_kept>
io::Task<void> compact_after_rebuild(StoreProgram& p) {
  co_await open_checked(p);
  auto report = co_await compact(p);
  CHECK(report.end == CompactionPass::End::cut_short);
  co_await p.reactor.sleep_until(p.reactor.now() + Duration::from_seconds(1));
  report = co_await compact(p);
  CHECK(report.end == CompactionPass::End::done);
  const ReadLimits limits{.upper = p.store.end(), .max_bytes = 1000};
  const auto first = co_await p.store.read(limits);
  CHECK(records::BatchView(first.value().slices.at(0).view()).base_offset() == first_kept);
  co_await close_log(p);
}

TEST_CASE("the cleaner does not keep aborted records because their index is lost") {
  Box box;
  run(box.machine, write_transactions, compacted());
  box.machine.disk().erase(files_ending(box, suffix::txn_index).front());
  run(box.machine, compact_after_rebuild<1>, compacted());
}

io::Task<void> commit_behind_gap(StoreProgram& p) {
  co_await open_checked(p);
  const records::BatchOptions producer{.producer_id = 7, .producer_epoch = 0, .transactional = true};
  records::BatchOptions options = producer;
  options.base_offset = 2;
  options.base_sequence = 0;
  const records::Nullable text = records::Nullable::of(as_bytes("k"));
  p.add(records::single_record_batch(options, {.timestamp = 1000, .key = text, .value = text}));
  options = producer;
  options.base_offset = 3;
  p.add(records::end_txn_batch(options, records::ControlType::commit, 0, 1000));
  p.append(4, 0, 900);
  co_await close_log(p);
}

// As after segments were copied from a peer that has compacted offsets 0 and 1 away.
TEST_CASE("the cleaner does not remove committed records for an index entry whose marker is gone") {
  Box box;
  run(box.machine, commit_behind_gap, compacted());
  TxnIndex stale;
  stale.append({7, 0, 1, 2});
  box.machine.disk().put(join_path("/log", offset_file_name(0, suffix::txn_index)), as_text(stale.encode()));
  run(box.machine, compact_after_rebuild<2>, compacted());
}

template <bool is_damaged>
io::Task<void> expect_extents(StoreProgram& p) {
  co_await open_checked(p);
  CHECK(p.store.editor().contradicted() == (is_damaged ? std::vector<Offset>{0} : std::vector<Offset>{}));
  const auto report = co_await compact(p);
  CHECK(report.end == (is_damaged ? CompactionPass::End::unreadable : CompactionPass::End::done));
  co_await close_log(p);
}

TEST_CASE("a compacted log notices a closed segment that is empty, cut at a batch, older or gone") {
  for (const std::string_view damage : {"empty", "cut", "older", "gone"}) {
    CAPTURE(damage);
    Box box;
    Disk& disk = box.machine.disk();
    run(box.machine, write_transactions, compacted());
    const std::string first = files_ending(box, suffix::log).front();
    const std::string older = disk.content(first).value();
    run(box.machine, expect_extents<false>, compacted());
    const std::string whole = disk.content(first).value();
    if (damage == "empty") disk.put(first, "");
    if (damage == "cut") disk.put(first, whole.substr(0, records::BatchScanner(as_bytes(whole)).next()->bytes.size()));
    if (damage == "older") disk.put(first, older);
    if (damage == "gone") {
      const std::string second = files_ending(box, suffix::log).at(1);
      for (const std::string& path : files_ending(box, ""))
        if (path.starts_with(second.substr(0, second.size() - suffix::log.size()))) disk.erase(path);
    }
    // The second start finds it again.
    for (int start = 0; start < 2; ++start) run(box.machine, expect_extents<true>, compacted());
  }
}

}  // namespace
}  // namespace highwater::engine
