// The commands on the simulator's disk, with seeded damage and power cuts.
#include "broker/engine/log/storage/segments/segment_writer.h"
#include "broker/recovery/backup/test_commands.h"

namespace highwater::node::backup {
namespace {

TEST_CASE("the scrubber, a verify and accept-loss agree on the damage of a node's log") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    SimulatedNode node(seed, kind_of(seed));
    REQUIRE(node.take("/monday").is_ok);
    const LostOffsets lost = node.damage(node_log);
    const auto scrubbed = node.scrub_log();
    REQUIRE(scrubbed.size() == 1);
    CHECK((scrubbed[0].first == lost.first && scrubbed[0].past == lost.past));
    node.run([&](io::Host& host) { return back_up(host, {"/tuesday", "", true}, node.settings); });
    const Printed verified = node.check("/tuesday");
    CHECK_FALSE(verified.is_ok);
    CHECK_MESSAGE(verified.out.starts_with("orders-0: " + lost.line("")), verified.out, verified.errors);
    CHECK(std::ranges::count(verified.out, '\n') == 1);
    const bool has_backup = seed % 2 == 0;
    const std::string plan = node.accept_after_dry_run(std::vector<std::string>(has_backup ? 1 : 0, "/monday"));
    const bool is_put_back = has_backup && (node.kind != LogKind::compacted || lost.past == node.log_end);
    CHECK_MESSAGE(plan.contains(lost.line(is_put_back ? "restored" : "lost")), plan);
    node.check_starts_without(is_put_back ? LostOffsets() : lost);
  }
}

TEST_CASE("each dry run on a damaged backup equals its run, and a sound backup is preferred") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    SimulatedNode node(seed, kind_of(seed));
    REQUIRE((node.take("/monday").is_ok && node.take("/tuesday").is_ok));
    const LostOffsets lost = node.damage(monday_log);
    node.empty_log();
    std::vector<std::string> backups{"/monday"};
    if (seed % 2 == 0) backups.insert(seed % 4 == 0 ? backups.begin() : backups.end(), "/tuesday");
    const std::string plan = node.accept_after_dry_run(backups);
    CHECK_MESSAGE((backups.size() == 1 ? plan.contains(lost.line("lost")) : !plan.contains("are lost")), plan,
                  lost.line("damaged"));
    node.check_starts_without(backups.size() == 1 ? lost : LostOffsets());

    node.disk.erase("/data");
    const Printed planned = node.restore(Run::dry);
    CHECK_FALSE(planned.is_ok);
    CHECK(planned.errors.starts_with("The backup is damaged: " + monday_log));
    CHECK(planned.errors == node.restore().errors);
    CHECK(planned.errors == node.check("/monday").errors);
    CHECK(node.tree("/data").empty());
  }
}

TEST_CASE("a dry run of a restore checks the user and the target") {
  SimulatedNode node(1);
  REQUIRE(node.take("/monday").is_ok);
  const Tree before = node.tree();
  const std::string refusal = node.restore().errors;
  REQUIRE(refusal.starts_with("/data is not empty"));
  const Printed planned = node.restore(Run::dry);
  CHECK(planned.is_ok);
  CHECK(planned.out.contains("Before the restore: " + refusal.substr(0, refusal.size() - 1)));
  node.check_user = [](io::Host&, const std::string&, std::uint32_t) -> Result<void> { return failure("not yours"); };
  for (const Run mode : {Run::dry, Run::real}) CHECK(node.restore(mode).errors == "not yours\n");
  CHECK(node.tree() == before);
}

TEST_CASE("a dry run counts on the zeros with which the run pads a backup's short segment") {
  SimulatedNode node(1);
  REQUIRE(node.take("/monday").is_ok);
  node.empty_log();
  const auto [path, content] = *node.segments(monday_log).begin();
  node.disk.put(path, content.substr(0, content.size() - 1));
  CHECK_FALSE(node.accept_after_dry_run({"/monday"}).contains("are lost"));
  node.check_starts_without({});
}

TEST_CASE("a power cut in accept-loss does not hide that a compacted segment is lost") {
  bool was_cut = true;
  for (std::uint64_t steps = 1; was_cut; ++steps) {
    CAPTURE(steps);
    SimulatedNode node(1, LogKind::compacted);
    const Tree files = node.segments(node_log);
    const auto second = std::next(files.begin());
    const LostOffsets lost{node.base_of(second->first), node.base_of(std::next(second)->first)};
    node.disk.erase(second->first);
    node.steps = steps;
    was_cut = node.accept({}).was_cut;
    REQUIRE(node.accept({}).is_ok);
    const std::string placeholder = node.disk.content(files.begin()->first)->substr(files.begin()->second.size());
    REQUIRE(placeholder.size() == records::batch_header_size);
    CHECK(records::BatchView(as_bytes(placeholder)).last_offset() == lost.past - 1);
    node.check_starts_without(lost);
  }
}

TEST_CASE("a start refuses a cleanly closed log whose last batch is shorter than a header") {
  SimulatedNode node(1);
  auto [path, content] = *node.segments(node_log).rbegin();
  content.replace(content.rfind(node.written.rbegin()->second) + records::header::length, 4, "\0\0\0\x20", 4);
  node.disk.put(path, content);
  CHECK_FALSE(
      node.start({.was_closed_cleanly = true, .recovery_point = node.log_end, .finds_losses = true}).has_value());
}

TEST_CASE("accept-loss leaves an unfinished compaction to the start") {
  SimulatedNode node(1);
  const std::string path = std::next(node.segments(node_log).begin())->first;
  REQUIRE(node.disk.rename(path, path + ".swap").has_value());
  CHECK(node.accept({}).errors.contains("Start the broker once"));
  node.check_starts_without({});
}

io::Task<Result<void>> rename_swaps(io::Reactor& reactor, std::vector<std::string> paths) {
  engine::OpenFiles files(reactor, 1);
  co_return io::with_path(node_log, co_await complete_swap(files, std::move(paths)));
}

TEST_CASE("a power cut leaves no segment between two .swap files, where Apache Kafka would delete it") {
  bool was_cut = true;
  for (std::uint64_t steps = 1; was_cut; ++steps) {
    CAPTURE(steps);
    SimulatedNode node(steps);
    node.empty_log();
    const auto path = [](Offset base) { return node_log + "/" + engine::offset_file_name(base, ".log"); };
    for (const Offset base : {1, 2, 3}) node.disk.put(path(base) + ".swap", "");
    node.steps = steps;
    const auto swap = [&](io::Host& host) {
      return exit_status_of(host.wait(rename_swaps(host.reactor(), {path(2), path(3), path(1)})));
    };
    was_cut = node.run(swap).was_cut;
    if (node.disk.content(path(2))) CHECK(node.disk.content(path(1)).has_value());
    if (!was_cut) CHECK(node.segments(node_log).size() == 4);
  }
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
      SimulatedNode node(seed, seed > 6 ? LogKind::transactional : LogKind::plain);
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
    CHECK(node.restore(Run::dry).is_ok);
    node.steps = steps;
    was_cut = node.restore().was_cut || was_cut;
    if (!was_cut || node.disk.content("/data/meta.properties")) node.check_starts_without({});
  }
}

}  // namespace
}  // namespace highwater::node::backup
