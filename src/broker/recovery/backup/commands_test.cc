// The commands on the simulator's disk, with seeded damage and power cuts.
#include "broker/recovery/backup/commands.h"

#include <doctest/doctest.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <map>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/checkpoint_text.h"
#include "broker/engine/log/storage/file_names.h"
#include "broker/engine/log/storage/test_store.h"
#include "broker/recovery/integrity/segment_scan.h"
#include "broker/recovery/offline/stopped_node.h"
#include "common/io/sim/test_host.h"

namespace highwater::node::backup {
namespace {

using Tree = std::map<std::string, std::string>;  // contents by path
using Batches = std::map<Offset, std::string>;

const std::string node_log = "/data/orders-0";
const std::string monday_log = "/monday/dir-0/orders-0";

struct Printed {
  bool is_ok = false;
  bool was_cut = false;
  std::string out;
  std::string errors;

  // Without the lines that name files, or say whether it was a dry run.
  std::string plan() const {
    std::istringstream lines(out);
    std::string kept;
    for (std::string line; std::getline(lines, line);)
      if ((line.contains("offsets") || line.contains("continues")) && !line.contains(".log")) kept += line + "\n";
    return kept;
  }
};

class CapturedStream {
 public:
  CapturedStream(int fd, std::string& text) : fd_(fd), text_(text) {
    (void)std::fflush(nullptr);
    ::dup2(memory_, fd_);
  }
  ~CapturedStream() {
    (void)std::fflush(nullptr);
    text_.resize(static_cast<std::size_t>(::lseek(memory_, 0, SEEK_END)));
    HW_CHECK(::pread(memory_, text_.data(), text_.size(), 0) == std::ssize(text_));
    ::dup2(saved_, fd_);
    ::close(saved_);
    ::close(memory_);
  }

 private:
  int fd_;
  std::string& text_;
  int saved_ = ::dup(fd_);
  int memory_ = ::memfd_create("output", 0);
};

struct LostOffsets {
  Offset first = 0;
  Offset past = 0;

  std::string line(std::string_view fate) const {
    return fmt::format("offsets {} to {} are {}", first, past - 1, fate);
  }
};

io::Task<void> write_random_log(engine::StoreProgram& p) {
  const auto opened = co_await open_log(p.store, engine::unclean(0));
  REQUIRE(opened.has_value());
  for (Epoch epoch = 0; epoch < 4; ++epoch) p.append(5, epoch, 200 + p.reactor.random().below(200));
  const auto closed = co_await p.store.close();
  REQUIRE(closed.has_value());
}

io::Task<Result<Offset>> open_and_close(io::Reactor& reactor) {
  engine::StoreShared shared(reactor, 16, 1 << 20, 1 << 20);
  engine::StoreCounters counters;
  engine::KeptErrors errors;
  engine::Listener listener;
  const configs::TopicSettings settings = engine::small_segments();
  engine::LogStore store({reactor, shared, counters, Logger(errors, "test")}, node_log, settings, listener);
  HW_CO_TRY(co_await open_log(store, engine::unclean(0)));
  (void)co_await store.close();
  co_return store.end();
}

io::Task<Result<engine::ScanReport>> scrub(io::Reactor& reactor, std::string path, engine::ScanExtent extent,
                                           engine::BatchRules rules) {
  engine::OpenFiles files(reactor, 1);
  engine::PooledFile file(files, path);
  engine::ScanObserver observer;
  co_return io::with_path(path, co_await scan_segment(reactor, file, extent, rules, observer));
}

// A stopped node with one log.
struct SimulatedNode : engine::Box {
  static constexpr Offset log_end = 20;

  explicit SimulatedNode(std::uint64_t seed) : Box(seed) {
    settings.node_id = 1;
    settings.is_broker = settings.is_controller = true;
    settings.log_dirs = {"/data"};
    settings.metadata_log_dir = "/data";
    engine::run(machine, write_random_log);
    REQUIRE((disk.make_directories("/data") && disk.rename("/log", node_log) && disk.sync_directory("/")));
    disk.put(node_log + "/partition.metadata", engine::partition_metadata_text(Uuid::from_halves(7, 7)));
    disk.put("/data/meta.properties", "version=1\nnode.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n");
    disk.put("/data/recovery-point-offset-checkpoint", fmt::format("0\n1\norders 0 {}\n", log_end));
    written = batches();
    REQUIRE(std::ssize(written) == log_end);
  }

  Printed run(const std::function<ExitStatus(io::Host&)>& command) {
    Printed printed;
    {
      const CapturedStream out(STDOUT_FILENO, printed.out);
      const CapturedStream errors(STDERR_FILENO, printed.errors);
      io::sim::SimHost host(machine, std::exchange(steps, UINT64_MAX));
      printed.is_ok = command(host) == ExitStatus::clean;
      printed.was_cut = host.is_cut();
    }
    return printed;
  }
  Printed take(const std::string& path) {
    return run([&](io::Host& host) { return back_up(host, {path, "", random.below(2) == 0}, settings); });
  }
  Printed check(const std::string& path) {
    return run([&](io::Host& host) { return verify(host, path); });
  }
  Printed restore(bool is_dry_run = false) {
    const UserCheck any_user = [](io::Host&, const std::string&, std::uint32_t) { return Result<void>(); };
    const RestoreArguments arguments{"/monday", "", false, false, is_dry_run};
    return run(
        [&](io::Host& host) { return exit_status_of(restore_backup(host, arguments, settings, nullptr, any_user)); });
  }
  Printed accept(const std::vector<std::string>& backups, bool is_dry_run = false) {
    const AcceptLossArguments arguments{"", {"orders-0"}, false, is_dry_run, backups, {}};
    return run([&](io::Host& host) {
      const auto refill = open_refill(host, backups).value();
      return exit_status_of(host.wait(accept_losses(host, arguments, settings, nullptr, refill.get())));
    });
  }
  Result<Offset> start() {
    io::sim::SimHost host(machine);
    return host.wait(open_and_close(host.reactor()));
  }

  // Returns the plan.
  std::string accept_after_dry_run(const std::vector<std::string>& backups) {
    const Tree before = tree();
    const Printed planned = accept(backups, true);
    CHECK(tree() == before);
    const Printed done = accept(backups);
    REQUIRE_MESSAGE((planned.is_ok && done.is_ok), planned.errors, done.errors);
    CHECK(planned.plan() == done.plan());
    return done.plan();
  }

  Tree tree(const std::string& path = "") {
    if (const auto content = disk.content(path)) return {{path, *content}};
    Tree all;
    const auto entries = disk.list(path).value_or(std::vector<io::DirectoryEntry>());
    for (const io::DirectoryEntry& entry : entries)
      if (entry.name != ".lock") all.merge(tree(path + "/" + entry.name));
    return all;
  }
  Tree segments(const std::string& folder) {
    Tree all = tree(folder);
    std::erase_if(all, [](const auto& file) { return !file.first.ends_with(".log"); });
    return all;
  }
  // Those with records.
  Batches batches() {
    Batches all;
    for (const auto& [path, content] : segments(node_log))
      records::for_each_batch(as_bytes(content), [&](const records::RawBatch& batch) {
        if (batch.view().record_count() > 0) CHECK(all.emplace(batch.first_field(), as_text(batch.bytes)).second);
      });
    return all;
  }
  void check_starts_without(LostOffsets lost) {
    CHECK(start().has_value());
    Batches expected = written;
    expected.erase(expected.lower_bound(lost.first), expected.lower_bound(lost.past));
    CHECK(batches() == expected);
  }

  // Flips a bit in one batch, cuts its segment there, or removes that segment. Other links to the file keep its
  // content.
  LostOffsets damage(const std::string& folder) {
    const auto offset = static_cast<Offset>(random.below(log_end));
    const Tree files = segments(folder);
    const auto next = files.upper_bound(folder + "/" + engine::offset_file_name(offset, ".log"));
    auto [path, content] = *std::prev(next);
    const Offset past = next == files.end() ? log_end : base_of(next->first);
    const std::size_t begin = content.find(written[offset]);
    const std::uint64_t kind = random.below(4);
    disk.erase(path);
    // Only a node's start tells a missing first segment from retention.
    if (kind == 0 && (base_of(path) > 0 || folder != node_log)) return {base_of(path), past};
    // Not the last byte: it is zero, so the padding of a cut file would repair the batch.
    std::size_t at = random.below(kind == 3 ? records::batch_header_size : written[offset].size() - 1);
    if (kind == 1) {
      disk.put(path, content.substr(0, begin + at));
      return {offset, past};
    }
    // No checksum covers the base offset and the leader epoch.
    if (at < records::header::magic) at = records::header::length + at % 4;
    content[begin + at] = static_cast<char>(content[begin + at] ^ (1 << random.below(8)));
    disk.put(path, content);
    return {offset, offset + 1};
  }
  static Offset base_of(const std::string& path) { return std::stoll(path.substr(path.rfind('/') + 1)); }

  // As a start leaves a log whose folder was lost.
  void empty_log() {
    for (const auto& [path, content] : tree(node_log))
      if (!path.ends_with("partition.metadata")) disk.erase(path);
    disk.put(node_log + "/" + engine::offset_file_name(0, ".log"), "");
  }

  std::vector<engine::DamagedRange> scrub_log() {
    io::sim::SimHost host(machine);
    std::vector<engine::DamagedRange> found;
    const Tree files = segments(node_log);
    for (auto at = files.begin(); at != files.end(); ++at) {
      const Offset limit = std::next(at) == files.end() ? log_end : base_of(std::next(at)->first);
      const engine::BatchRules rules{.base = base_of(at->first), .limit = limit, .gaps = engine::Gaps::none};
      const auto report = host.wait(scrub(host.reactor(), at->first, {.end = at->second.size()}, rules)).value();
      found.insert(found.end(), report.damage.begin(), report.damage.end());
    }
    return found;
  }

  io::sim::Disk& disk = machine.disk();
  Random random = world.stream(io::sim::Purpose::faults);
  configs::BrokerSettings settings;
  Batches written;
  std::uint64_t steps = UINT64_MAX;  // of the next command, before the power is cut
};

TEST_CASE("the scrubber, a verify and accept-loss agree on the damage of a node's log") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    SimulatedNode node(seed);
    REQUIRE(node.take("/monday").is_ok);
    const LostOffsets lost = node.damage(node_log);
    const auto scrubbed = node.scrub_log();
    REQUIRE(scrubbed.size() == 1);
    CHECK((scrubbed[0].first == lost.first && scrubbed[0].past == lost.past));
    node.run([&](io::Host& host) { return back_up(host, {"/tuesday", "", true}, node.settings); });
    // It counts the rest of the segment too.
    const Printed verified = node.check("/tuesday");
    CHECK_FALSE(verified.is_ok);
    CHECK_MESSAGE(verified.out.starts_with(fmt::format("orders-0: offsets {} to ", lost.first)), verified.out,
                  verified.errors);
    const bool has_backup = seed % 2 == 0;
    const std::string plan = node.accept_after_dry_run(std::vector<std::string>(has_backup ? 1 : 0, "/monday"));
    CHECK_MESSAGE(plan.contains(lost.line(has_backup ? "put back" : "lost")), plan);
    node.check_starts_without(has_backup ? LostOffsets() : lost);
  }
}

TEST_CASE("each dry run on a damaged backup equals its run, and a sound backup is preferred") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    SimulatedNode node(seed);
    REQUIRE((node.take("/monday").is_ok && node.take("/tuesday").is_ok));
    const LostOffsets lost = node.damage(monday_log);
    node.empty_log();
    std::vector<std::string> backups{"/monday"};
    if (seed % 2 == 0) backups.insert(seed % 4 == 0 ? backups.begin() : backups.end(), "/tuesday");
    const std::string plan = node.accept_after_dry_run(backups);
    CHECK_MESSAGE((backups.size() == 1 ? plan.contains(lost.line("lost")) : !plan.contains("lost")), plan,
                  lost.line("damaged"));
    node.check_starts_without(backups.size() == 1 ? lost : LostOffsets());

    node.disk.erase("/data");
    const Printed planned = node.restore(true);
    CHECK_FALSE(planned.is_ok);
    CHECK(planned.errors.starts_with("The backup is damaged: " + monday_log));
    CHECK(planned.errors == node.restore().errors);
    CHECK(planned.errors == node.check("/monday").errors);
    CHECK(node.tree("/data").empty());
  }
}

TEST_CASE("accept-loss leaves an unfinished compaction to the start") {
  SimulatedNode node(1);
  const std::string path = std::next(node.segments(node_log).begin())->first;
  REQUIRE(node.disk.rename(path, path + ".swap").has_value());
  CHECK(node.accept({}).errors.contains("Start the broker once"));
  node.check_starts_without({});
}

TEST_CASE("a full disk is not taken for damage of the backup") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    SimulatedNode node(seed);
    REQUIRE(node.take("/monday").is_ok);
    const LostOffsets lost = node.damage(monday_log);
    node.empty_log();
    const std::uint64_t capacity = std::exchange(node.disk.conditions().capacity, node.disk.used() + seed * 80);
    CHECK(node.accept({"/monday"}).errors.contains(io::io_error_text(io::IoError::no_space)));
    node.disk.conditions().capacity = capacity;
    node.empty_log();
    REQUIRE(node.accept({"/monday"}).is_ok);
    node.check_starts_without(lost);
  }
}

TEST_CASE("a power cut at any step of accept-loss loses no further record") {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    bool was_cut = true;
    for (std::uint64_t steps = 1; was_cut; ++steps) {
      CAPTURE(seed);
      CAPTURE(steps);
      SimulatedNode node(seed);
      const std::vector<std::string> backups(seed % 2, "/monday");
      if (!backups.empty()) REQUIRE(node.take("/monday").is_ok);
      const LostOffsets lost = node.damage(node_log);
      if (seed % 6 == 1) node.empty_log();
      node.disk.put(node_log + "/" + engine::offset_file_name(0, ".index.cleaned"), "");
      node.steps = steps;
      was_cut = node.accept(backups).was_cut;
      REQUIRE(node.accept(backups).is_ok);
      node.check_starts_without(backups.empty() ? lost : LostOffsets());
    }
  }
}

TEST_CASE("a power cut leaves a backup or a restored directory complete, or without its last file") {
  bool was_cut = true;
  for (std::uint64_t steps = 1; was_cut; ++steps) {
    CAPTURE(steps);
    SimulatedNode node(steps);
    REQUIRE(node.take("/monday").is_ok);
    node.steps = steps;
    was_cut = node.take("/tuesday").was_cut;
    if (!was_cut || node.disk.content("/tuesday/highwater-backup")) CHECK(node.check("/tuesday").is_ok);
    node.disk.erase("/data");
    CHECK(node.restore(true).is_ok);
    node.steps = steps;
    was_cut = node.restore().was_cut || was_cut;
    if (!was_cut || node.disk.content("/data/meta.properties")) node.check_starts_without({});
  }
}

}  // namespace
}  // namespace highwater::node::backup
