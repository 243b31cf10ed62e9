// For tests: a stopped node on the simulator's disk, the commands that run on it, and seeded damage.
#pragma once

#include <doctest/doctest.h>
#include <fmt/core.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <map>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/compaction/compaction_pass.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/test_store.h"
#include "broker/recovery/backup/commands.h"
#include "broker/recovery/integrity/segment_scan.h"
#include "broker/recovery/offline/stopped_node.h"
#include "common/io/sim/test_host.h"
#include "common/protocol/records/control_records.h"

namespace highwater::node::backup {

using Tree = std::map<std::string, std::string>;  // contents by path
using Batches = std::map<Offset, std::string>;

inline const std::string node_log = "/data/orders-0";
inline const std::string monday_log = "/monday/dir-0/orders-0";

enum class Run : std::uint8_t { real, dry };

struct Printed {
  bool is_ok = false;
  bool was_cut = false;
  std::string out;
  std::string errors;

  // Without the words by which a dry run and a run differ, and without their last line.
  std::string plan() const {
    std::string kept;
    for (const auto part : std::views::split(out, '\n')) {
      const std::string line(part.begin(), part.end());
      if (line.contains("dry run") || line.contains("the log ends at")) break;
      kept +=
          line.substr(0, std::min(line.find(" are damaged or missing in"), line.find(" are lost; the former"))) + "\n";
    }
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

  bool holds(Offset offset) const { return first <= offset && offset < past; }
  std::string line(std::string_view fate) const {
    return fmt::format("offsets {} to {} are {}", first, past - 1, fate);
  }
};

enum class LogKind : std::uint8_t { plain, transactional, compacted };
inline LogKind kind_of(std::uint64_t seed) { return static_cast<LogKind>(seed % 3); }

struct Unthrottled final : engine::CompactionGuide {
  io::Task<bool> after(std::uint64_t /*bytes*/) override { co_return true; }
};

// Every third record has the same key. Offsets 0 to 9 may be two interleaved transactions, of which one is aborted.
template <LogKind Kind>
io::Task<void> write_random_log(engine::StoreProgram& p) {
  const auto opened = co_await p.store.open(engine::unclean(0));
  REQUIRE(opened.has_value());
  co_await p.store.distrust_files(engine::unclean(0));
  for (int offset = 0; offset < 20; ++offset) {
    records::BatchOptions options{.base_offset = offset, .leader_epoch = offset / 5};
    if (Kind == LogKind::transactional && offset < 10) {
      options.producer_id = offset % 2;
      options.producer_epoch = 0;
      options.transactional = true;
      if (offset >= 8) {
        const auto outcome = offset == 8 ? records::ControlType::abort : records::ControlType::commit;
        p.add(records::end_txn_batch(options, outcome, 0, 1000 + offset));
        continue;
      }
      options.base_sequence = offset / 2;
    }
    const std::string key = std::to_string(offset % 3 == 1 ? 1 : offset);
    const std::string value(200 + p.reactor.random().below(200), 'v');
    p.add(records::single_record_batch(options, {.timestamp = 1000 + offset,
                                                 .key = records::Nullable::of(as_bytes(key)),
                                                 .value = records::Nullable::of(as_bytes(value))}));
  }
  const auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
  if (Kind == LogKind::compacted) {
    Unthrottled guide;
    engine::CompactionPass pass =
        p.store.compaction_pass(guide, {{.begin = 0, .end = p.store.segment_base_of(19)}, {.bytes = 1 << 12}});
    const auto report = co_await pass.run();
    REQUIRE(report.end == engine::CompactionPass::End::done);
  }
  const auto closed = co_await p.store.close();
  REQUIRE(closed.has_value());
}

inline io::Task<Result<Offset>> open_and_close(io::Reactor& reactor, engine::OpenPlan plan) {
  engine::StoreShared shared(reactor, 16, 1 << 20, 1 << 20);
  engine::StoreCounters counters;
  engine::KeptErrors errors;
  engine::Listener listener;
  const configs::TopicSettings settings = engine::small_segments();
  engine::LogStore store({reactor, shared, counters, Logger(errors, "test")}, node_log, settings, listener);
  HW_CO_TRY(co_await store.open(plan));
  (void)co_await store.close();
  co_return store.end();
}

inline io::Task<Result<engine::ScanReport>> scrub(io::Reactor& reactor, std::string path, engine::ScanExtent extent,
                                                  engine::BatchRules rules) {
  engine::OpenFiles files(reactor, 1);
  engine::PooledFile file(files, path);
  engine::ScanObserver observer;
  co_return io::with_path(path, co_await scan_segment(reactor, file, extent, rules, observer));
}

// A stopped node with one log.
struct SimulatedNode : engine::Box {
  static constexpr Offset log_end = 20;

  explicit SimulatedNode(std::uint64_t seed, LogKind log_kind = LogKind::plain) : Box(seed), kind(log_kind) {
    settings.node_id = 1;
    settings.is_broker = settings.is_controller = true;
    settings.log_dirs = {"/data"};
    settings.metadata_log_dir = "/data";
    configs::TopicSettings topic = engine::small_segments();
    topic.cleanup_compact = kind == LogKind::compacted;
    topic.file_delete_delay_ms = 0;
    const std::vector<engine::Script> scripts{write_random_log<LogKind::plain>,
                                              write_random_log<LogKind::transactional>,
                                              write_random_log<LogKind::compacted>};
    engine::run(machine, scripts[std::to_underlying(kind)], topic);
    REQUIRE((disk.make_directories("/data") && disk.rename("/log", node_log) && disk.sync_directory("/")));
    disk.put(node_log + "/partition.metadata", engine::partition_metadata_text(Uuid::from_halves(7, 7)));
    disk.put("/data/meta.properties", "version=1\nnode.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n");
    disk.put("/data/recovery-point-offset-checkpoint", fmt::format("0\n1\norders 0 {}\n", log_end));
    if (topic.cleanup_compact)
      disk.put(engine::join_path("/data", engine::compacted_checkpoint_name), "0\n1\norders 0 0\n");
    written = batches();
    REQUIRE((std::ssize(written) < log_end) == topic.cleanup_compact);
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
  Printed restore(Run mode = Run::real) {
    const RestoreArguments arguments{"/monday", "", false, false, mode == Run::dry, true};
    return run(
        [&](io::Host& host) { return exit_status_of(restore_backup(host, arguments, settings, nullptr, check_user)); });
  }
  Printed accept(const std::vector<std::string>& backups, Run mode = Run::real) {
    const AcceptLossArguments arguments{"", {"orders-0"}, false, mode == Run::dry, backups, {}, true};
    return run([&](io::Host& host) {
      const auto refill = open_refill(host, backups).value();
      return exit_status_of(host.wait(accept_losses(host, arguments, settings, nullptr, refill.get())));
    });
  }
  Result<Offset> start(engine::OpenPlan plan = {}) {
    plan.was_compacted = kind == LogKind::compacted;
    io::sim::SimHost host(machine);
    return host.wait(open_and_close(host.reactor(), plan));
  }

  // Returns the plan.
  std::string accept_after_dry_run(const std::vector<std::string>& backups) {
    const Tree before = tree();
    const Printed planned = accept(backups, Run::dry);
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
    Batches found = batches();
    // A lost marker is written again.
    std::erase_if(found, [&](const auto& batch) {
      return lost.holds(batch.first) && records::BatchView(as_bytes(batch.second)).is_control();
    });
    CHECK(found == expected);
  }

  // Flips a bit in one batch, cuts its segment there, or removes that segment. Other links to the file keep its
  // content.
  LostOffsets damage(const std::string& folder) {
    const auto batch = std::next(written.begin(), static_cast<std::ptrdiff_t>(random.below(written.size())));
    const Offset offset = batch->first;
    const Tree files = segments(folder);
    const auto next = files.upper_bound(folder + "/" + engine::offset_file_name(offset, ".log"));
    auto [path, content] = *std::prev(next);
    const Offset past = next == files.end() ? log_end : base_of(next->first);
    const std::size_t begin = content.find(written[offset]);
    // The gaps beside a batch cannot be told from it.
    const Offset first = begin == 0 ? base_of(path) : std::prev(batch)->first + 1;
    const Offset following = std::next(batch) == written.end() ? past : std::min(past, std::next(batch)->first);
    // A compacted log notices whole batches that are missing by its extents, which scrub_log() lacks.
    const std::uint64_t least = kind == LogKind::compacted ? 1 : 0;
    const std::uint64_t how = std::max(least, random.below(4));
    disk.erase(path);
    // Only a node's start tells a missing first segment from retention.
    if (how == 0 && (base_of(path) > 0 || folder != node_log)) return {base_of(path), past};
    // Not the last bytes: they may be zeros, so the padding of a cut file would repair the batch.
    std::size_t at = random.below(how == 3 ? records::batch_header_size : written[offset].find_last_not_of('\0') + 1);
    if (how == 1) {
      disk.put(path, content.substr(0, begin + std::max(at, least)));
      return {first, past};
    }
    // No checksum covers the base offset and the leader epoch.
    if (at < records::header::magic) at = records::header::length + at % 4;
    content[begin + at] = static_cast<char>(content[begin + at] ^ (1 << random.below(8)));
    disk.put(path, content);
    return {first, following};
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
      const engine::BatchRules rules{.base = base_of(at->first),
                                     .limit = limit,
                                     .gaps = kind == LogKind::compacted ? engine::Gaps::anywhere : engine::Gaps::none};
      const auto report = host.wait(scrub(host.reactor(), at->first, {.end = at->second.size()}, rules)).value();
      found.insert(found.end(), report.damage.begin(), report.damage.end());
    }
    return found;
  }

  LogKind kind;
  UserCheck check_user = [](io::Host&, const std::string&, std::uint32_t) { return Result<void>(); };
  io::sim::Disk& disk = machine.disk();
  Random random = world.stream(io::sim::Purpose::faults);
  configs::BrokerSettings settings;
  Batches written;
  std::uint64_t steps = UINT64_MAX;  // of the next command, before the power is cut
};

}  // namespace highwater::node::backup
