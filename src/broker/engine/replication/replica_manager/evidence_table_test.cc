// Starts a broker on every combination of present, missing, old and damaged files of one log. The expectations come
// from what was written and which copies were put back, and not from machines/recovery.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/engine/log/dirs/journal_replay.h"
#include "broker/engine/log/journal/journal_format.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

enum class Condition : std::uint8_t { present, missing, old, damaged };
// `segment` is every file of the folder but that with the topic id.
enum class Piece : std::uint8_t {
  folder,
  segment,
  topic_id,
  recovery_point,
  watermark,
  list,
  marker,
  journal,
  end_file
};
constexpr std::array piece_names{"folder", "segment", "topic id", "recovery point", "high watermark",
                                 "list",   "marker",  "journal",  "end file"};
using Files = std::map<std::string, std::string>;

struct Combination {
  std::array<Condition, piece_names.size()> conditions{};

  Condition& operator[](Piece piece) { return conditions.at(static_cast<std::size_t>(piece)); }
  bool is(Piece piece, Condition condition) const {
    return conditions.at(static_cast<std::size_t>(piece)) == condition;
  }
  bool has(Piece piece) const { return is(piece, Condition::present); }
  bool lacks(Piece piece) const { return is(piece, Condition::missing) || is(piece, Condition::damaged); }
};

enum class Ending : std::uint8_t { clean_stop, power_cut };
enum class Age : std::uint8_t { same_run, earlier_run };  // of the old files

constexpr BrokerEpoch earlier_run_epoch = 30;
constexpr BrokerEpoch last_run_epoch = 42;  // as TestNode::stop() writes it
constexpr Epoch last_leader_epoch = 2;
constexpr Offset synced_records = 3;  // one of the earlier run, and two before the journal exists
constexpr Offset old_records = 4;
constexpr Offset checkpointed_records = 6;  // before a power cut
constexpr Offset committed_records = 7;
constexpr std::string_view table_segment = "/data/topic-0/00000000000000000000.log";
// One of these may be lost without an alarm: operators delete such files.
constexpr std::array dispensable{Piece::recovery_point, Piece::watermark, Piece::list};

std::string path_of_piece(Piece piece) {
  constexpr std::array names{"topic-0/",
                             "topic-0/",
                             "topic-0/partition.metadata",
                             "recovery-point-offset-checkpoint",
                             "replication-offset-checkpoint",
                             "highwater-replicas",
                             ".kafka_cleanshutdown",
                             "run-highwater-journal-replay/"};
  return join_path("/data", piece == Piece::end_file ? journal_end_name(0) : names.at(static_cast<std::size_t>(piece)));
}

bool belongs_to(const std::string& path, Piece piece) {
  return path.starts_with(path_of_piece(piece)) && (piece != Piece::segment || path != path_of_piece(Piece::topic_id));
}

struct History {
  Ending ending = Ending::clean_stop;
  Files earlier;               // after the clean stop of the run before
  std::vector<Files> moments;  // of the last run
  Files old;                   // one of them
  Files last;
  std::size_t synced_bytes = 0;  // of the segment
};

struct Start {
  bool has_peers = false;
  bool leads = false;
  bool registers_as_clean = false;
  bool reports_damage = false;  // to a reader of the records behind `values`
  std::vector<std::string> values = {};
  Files files = {};  // after replay_only()
};

// Scripts take no arguments.
History table_history;
Start table_start;

std::string record_at(Offset offset) { return fmt::format("record {}", offset); }

void copy_tree(io::sim::Disk& disk, const std::string& path, Files& to) {
  const auto entries = disk.list(path);
  for (const io::DirectoryEntry& entry : *entries) {
    const std::string inner = join_path(path, entry.name);
    if (entry.is_directory) copy_tree(disk, inner, to);
    if (!entry.is_directory) to[inner] = *disk.content(inner);
  }
}

Files files_on(TestNode& node) {
  Files files;
  for (const char* root : {"/data", "/other"}) copy_tree(disk_of(node), root, files);
  return files;
}

io::Task<void> write_records(TestNode& node, Offset end) {
  for (Offset offset = node.host().find(test_partition())->store().end(); offset < end; ++offset) {
    const auto appended = co_await node.append(one_record(record_at(offset)));
    REQUIRE(appended.error == ErrorCode::none);
    co_await pause(node, Duration::from_ms(110));
    table_history.moments.push_back(files_on(node));
  }
}

io::Task<void> write_end_checkpoints(TestNode& node) {
  for (std::size_t i = 0; i < node.directories().all().size(); ++i) {
    auto written = co_await node.directories().checkpoints(i).write_recovery_points(node.host().positions());
    if (written.has_value())
      written = co_await node.directories().checkpoints(i).write_high_watermarks(node.host().positions());
    REQUIRE(written.has_value());
  }
  table_history.moments.push_back(files_on(node));
}

io::Task<void> earlier_run(TestNode& node) {
  co_await node.start(1, 0);
  co_await node.directories().end_start(earlier_run_epoch);
  co_await write_records(node, 1);
  co_await node.stop();
  table_history.earlier = files_on(node);
  table_history.earlier[path_of_piece(Piece::marker)] = clean_shutdown_text(earlier_run_epoch);
}

io::Task<void> last_run(TestNode& node) {
  History& history = table_history;
  co_await node.start(1, last_leader_epoch);
  co_await node.directories().end_start(last_run_epoch);
  history.moments.assign(1, files_on(node));
  co_await write_records(node, synced_records);
  history.synced_bytes = disk_of(node).content(table_segment)->size();
  co_await write_records(node, old_records);
  if (history.ending == Ending::clean_stop) co_await wait_until_synced(node);
  co_await write_end_checkpoints(node);
  history.old = files_on(node);
  co_await write_records(node, checkpointed_records);
  co_await write_end_checkpoints(node);
  co_await write_records(node, committed_records);
  if (history.ending == Ending::clean_stop) co_await node.stop();
  history.last = files_on(node);
}

void make_history(Ending ending, Age age) {
  History& history = table_history;
  history = {};
  history.ending = ending;
  Rig rig;
  rig.run(earlier_run);
  rig.run(last_run);
  if (age == Age::earlier_run) history.old = history.earlier;
  // These two never change within a run.
  history.old[path_of_piece(Piece::marker)] = clean_shutdown_text(earlier_run_epoch);
  history.old[path_of_piece(Piece::topic_id)] = partition_metadata_text(Uuid::from_halves(0x7777, 0x9999));
  if (ending == Ending::power_cut) history.last.at(std::string(table_segment)).resize(history.synced_bytes);
}

void damage_piece(Piece piece, Files& files) {
  if (piece == Piece::segment) {
    files.at(std::string(table_segment)).back() ^= 1;
  } else if (piece == Piece::journal) {  // zeros instead of the last two blocks
    std::string& content = files.at(path_of_piece(piece) + journal_file_name(0, 0));
    const std::size_t at = content.find(record_at(committed_records - 2));
    REQUIRE(at != std::string::npos);
    std::fill(content.begin() + static_cast<std::ptrdiff_t>(at - (at % journal_page_bytes)), content.end(), '\0');
  } else if (piece == Piece::end_file) {
    for (char& byte : files.at(path_of_piece(piece))) byte ^= 1;
  } else {
    files.at(path_of_piece(piece)) = "\xff junk\n";
  }
}

Files files_of(const Combination& combination) {
  Files files = table_history.last;
  for (std::size_t number = piece_names.size(); number-- > 0;) {  // the folder last
    const auto piece = static_cast<Piece>(number);
    const auto is_part = [piece](const auto& file) { return belongs_to(file.first, piece); };
    if (combination.is(piece, Condition::damaged)) damage_piece(piece, files);
    if (combination.is(piece, Condition::missing) || combination.is(piece, Condition::old))
      std::erase_if(files, is_part);
    if (combination.is(piece, Condition::old))
      std::ranges::copy_if(table_history.old, std::inserter(files, files.end()), is_part);
  }
  return files;
}

io::Task<void> replay_data(TestNode& node) {
  const Logger logger(silent_log_sink(), "test");
  const auto replayed = co_await replay_journal(node.reactor(), logger, "/data", OnLoss::remove_journal);
  REQUIRE(replayed.has_value());
}

io::Task<void> replay_only(TestNode& node) {
  co_await replay_data(node);
  table_start.files = files_on(node);
}

io::Task<void> start_and_read(TestNode& node) {
  Start& start = table_start;
  co_await replay_data(node);
  const PreviousRegistration previous{last_run_epoch, {test_directory_id, other_directory_id}, true};
  auto found = co_await node.directories().open(previous);
  REQUIRE(found.has_value());
  start.registers_as_clean = node.directories().previous_broker_epoch() == last_run_epoch;
  for (FoundLog& log : *found) node.host().found(std::move(log));
  Assignment assignment = test_assignment(test_partition());
  assignment.leader_epoch = last_leader_epoch + 1;
  if (start.has_peers) assignment.replicas.push_back(test_node_id + 1);
  node.host().assign(std::move(assignment), {});
  node.host().retire_strays();
  co_await node.host().settled();
  const Partition* partition = node.host().find(test_partition());
  start.leads = partition != nullptr && partition->leads();
  if (!start.leads) {
    const auto reports = node.host().take_misplaced();
    REQUIRE((reports.size() == 1 && reports.front().is_lost));
    co_return;
  }
  auto read = co_await node.read(0);
  start.values = values_in(read);
  if (std::ssize(start.values) == committed_records) co_return;
  read = co_await node.read(std::ssize(start.values));
  start.reports_damage = read.error != ErrorCode::none && partition->store().end() == committed_records;
}

const Start& run_on(const Files& files, Script script, Start start = {}) {
  table_start = std::move(start);
  Rig rig;
  io::sim::Disk& disk = rig.machine.disk();
  bool is_made = true;
  if (table_history.ending == Ending::power_cut)
    is_made = disk.make_directories(path_of_piece(Piece::marker)).has_value();  // the journal's guard
  for (const auto& [path, content] : files)
    is_made = is_made && disk.make_directories(path.substr(0, path.rfind('/'))).has_value() && disk.put(path, content);
  REQUIRE(is_made);
  rig.run(script);
  return table_start;
}

// Only the directory of the log. A journal grows by zeros ahead of its blocks, and its spare files say nothing.
Files comparable(Files files) {
  std::erase_if(files, [](const auto& file) {
    return !file.first.starts_with("/data/") || file.first.contains("journal-spare");
  });
  for (auto& [path, content] : files)
    if (belongs_to(path, Piece::journal)) content.erase(content.find_last_not_of('\0') + 1);
  return files;
}

// What the broker leaves if its last run ends at an earlier moment, in which it has lost nothing: as it is, after a
// power cut, which takes the newest writes to the segment and the end file, and after `highwater journal replay`.
std::vector<Files> honest_states() {
  const std::vector<Files>& moments = table_history.moments;
  const std::string segment(table_segment);
  const std::string end_file = path_of_piece(Piece::end_file);
  std::vector<Files> states;
  for (std::size_t now = 0; now < moments.size(); ++now) {
    states.push_back(comparable(moments[now]));
    states.push_back(comparable(run_on(moments[now], replay_only).files));
    for (std::size_t before = 0; before <= now; ++before) {
      if (moments[before].at(segment).size() < table_history.synced_bytes) continue;
      Files cut = comparable(moments[now]);
      cut[segment] = moments[before].at(segment);
      states.push_back(cut);
      if (!moments[now - 1].contains(end_file)) continue;
      cut[end_file] = moments[now - 1].at(end_file);
      states.push_back(cut);
    }
  }
  return states;
}

// Whether the files are byte for byte an honest state, apart from one dispensable file that is missing or damaged. A
// lost topic id counts as the list of replicas has it.
bool is_honest(Combination combination, const std::vector<Files>& states) {
  if (combination.lacks(Piece::topic_id) && !combination.lacks(Piece::list))
    combination[Piece::topic_id] = Condition::present;
  Files files = comparable(files_of(combination));
  const auto* const lost = std::ranges::find_if(dispensable, [&](Piece piece) { return combination.lacks(piece); });
  const std::string excused = lost != dispensable.end() ? path_of_piece(*lost) : "";
  files.erase(excused);
  return std::ranges::any_of(states, [&](Files state) {
    state.erase(excused);
    return state == files;
  });
}

// The records are there, something says whose they are, and something shows that they are all.
bool has_sound_evidence(const Combination& combination, Age age) {
  const bool is_listed = !combination.lacks(Piece::list);
  const bool has_id = combination.has(Piece::topic_id) || (is_listed && combination.lacks(Piece::topic_id));
  const bool has_end_file =
      combination.has(Piece::end_file) || (combination.is(Piece::end_file, Condition::old) && age == Age::same_run);
  if (!combination.has(Piece::folder) || !combination.has(Piece::segment) || !combination.has(Piece::journal) ||
      !has_id || !has_end_file)
    return false;
  if (table_history.ending == Ending::clean_stop) {
    if (combination.has(Piece::list) || combination.has(Piece::marker)) return true;
    if (!combination.is(Piece::marker, Condition::missing)) return combination.is(Piece::marker, Condition::damaged);
  }
  if (age == Age::earlier_run && combination.is(Piece::list, Condition::old)) return false;
  return std::ranges::count_if(dispensable, [&](Piece piece) { return combination.lacks(piece); }) <= 1;
}

std::string text_of(const Combination& combination) {
  constexpr std::array names{"present", "missing", "old", "damaged"};
  std::string text;
  for (std::size_t i = 0; i < piece_names.size(); ++i) {
    const auto condition = static_cast<std::size_t>(combination.conditions.at(i));
    if (condition != 0) text += fmt::format("{} {}; ", piece_names.at(i), names.at(condition));
  }
  return text;
}

// Without those in which an old piece is the present or the missing one again.
std::vector<Combination> combinations_of(const std::vector<Piece>& pieces) {
  std::vector<Combination> all(1);
  for (const Piece piece : pieces) {
    const std::size_t count = all.size();
    std::vector<Files> variants{table_history.last};
    for (const Condition condition : {Condition::missing, Condition::old, Condition::damaged}) {
      Combination alone;
      alone[piece] = condition;
      if (std::ranges::find(variants, files_of(alone)) != variants.end()) continue;
      variants.push_back(files_of(alone));
      for (std::size_t i = 0; i < count; ++i) {
        Combination next = all[i];
        next[piece] = condition;
        all.push_back(next);
      }
    }
  }
  // An old or damaged folder is one whose files are so.
  for (Combination next : std::vector(all)) {
    if (!next.has(Piece::segment) || !next.has(Piece::topic_id)) continue;
    next[Piece::folder] = Condition::missing;
    all.push_back(next);
  }
  return all;
}

bool is_of_any_age(const Combination& combination) {
  constexpr std::array aging{Piece::segment, Piece::recovery_point, Piece::watermark,
                             Piece::list,    Piece::journal,        Piece::end_file};
  return std::ranges::none_of(aging, [&combination](Piece piece) { return combination.is(piece, Condition::old); });
}

void check_all_combinations(Ending ending, Age age) {
  make_history(ending, age);
  std::vector<Piece> pieces{Piece::segment, Piece::topic_id, Piece::recovery_point, Piece::watermark, Piece::list};
  if (ending == Ending::clean_stop) pieces.push_back(Piece::marker);
  if (ending == Ending::power_cut) pieces.insert(pieces.end(), {Piece::journal, Piece::end_file});
  std::vector<std::string> committed;
  for (Offset offset = 0; offset < committed_records; ++offset) committed.push_back(record_at(offset));
  const auto leads_with_loss = [&committed](const Start& start) {
    return start.leads && start.values != committed && !start.reports_damage;
  };
  const std::vector<Files> states = honest_states();
  std::vector<Combination> all = combinations_of(pieces);
  if (age == Age::earlier_run) std::erase_if(all, is_of_any_age);
  std::size_t snapshots = 0;
  for (const Combination& combination : all) {
    INFO(text_of(combination));
    const Files files = files_of(combination);
    const Start start = run_on(files, start_and_read);
    if (has_sound_evidence(combination, age)) CHECK((start.leads && start.values == committed));
    if (leads_with_loss(start)) {
      ++snapshots;
      CHECK(is_honest(combination, states));
      CHECK(std::ranges::mismatch(committed, start.values).in2 == start.values.end());
    }
    // A controller elects a replica that has peers without comparing their logs only if it registers as clean.
    if (start.registers_as_clean) CHECK_FALSE(leads_with_loss(run_on(files, start_and_read, {.has_peers = true})));
  }
  MESSAGE(all.size(), " combinations, of which ", snapshots, " are an earlier moment of the last run");
}

TEST_CASE("after a clean stop, only a snapshot of the last run leads without all records, and sound evidence leads") {
  check_all_combinations(Ending::clean_stop, Age::same_run);
  check_all_combinations(Ending::clean_stop, Age::earlier_run);
}

TEST_CASE("after a power cut, only a snapshot of the last run leads without all records, and sound evidence leads") {
  check_all_combinations(Ending::power_cut, Age::same_run);
  check_all_combinations(Ending::power_cut, Age::earlier_run);
}

}  // namespace
}  // namespace highwater::engine
