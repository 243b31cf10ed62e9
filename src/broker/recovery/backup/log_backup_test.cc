#include "broker/recovery/backup/log_backup.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "broker/engine/log/storage/files/file_names.h"
#include "common/io/linux/linux_host.h"
#include "common/protocol/records/batch_builder.h"

namespace highwater::node::backup {
namespace {

// All have the same size and content, apart from their offsets and epochs.
std::string batches_between(Offset first, Offset end, Epoch epoch = 0) {
  std::string bytes;
  for (Offset offset = first; offset < end; ++offset) {
    const std::vector<std::uint8_t> batch =
        records::single_record_batch({.base_offset = offset, .leader_epoch = epoch}, {.timestamp = 1});
    bytes += as_text(batch);
  }
  return bytes;
}

std::string temporary_folder() {
  std::string path = (std::filesystem::temp_directory_path() / "highwater_mirror_XXXXXX").string();
  REQUIRE(::mkdtemp(path.data()) != nullptr);
  return path;
}

// A log with offsets 0 to 3 in two segments, which the test changes as a node would, and its mirror.
struct MirroredLog {
  MirroredLog() {
    REQUIRE(host.make_directories(root + "/log").has_value());
    replace(0, batches_between(0, 2));
    replace(2, batches_between(2, 4));
    REQUIRE(mirror.refresh(copier).value_or(false));
  }
  ~MirroredLog() { (void)host.remove_tree(root); }

  std::string path(const char* folder, Offset base) const {
    return root + folder + engine::offset_file_name(base, engine::suffix::log);
  }
  void replace(Offset base, const std::string& bytes) const {
    REQUIRE(host.write_file(path("/log/", base) + ".tmp", bytes).has_value());
    REQUIRE(host.rename(path("/log/", base) + ".tmp", path("/log/", base)).has_value());
  }
  void overwrite(Offset base, const std::string& bytes) const {
    auto file = host.open_to_write(path("/log/", base));
    REQUIRE(file.has_value());
    REQUIRE((*file)->write(0, as_bytes(bytes)).has_value());
  }
  std::string copied(Offset base) const { return host.read_file(path("/copy/", base)).value().value_or("absent"); }
  // False if the attempt must be repeated.
  bool finish() {
    const auto exists = mirror.read_end();
    if (!exists.has_value() || !mirror.extend(copier).has_value()) return false;
    const auto cut = mirror.scan("orders", 0, {1});
    return cut.has_value() && mirror.cut(*cut->decide({})).has_value();
  }

  std::string root = temporary_folder();
  std::unique_ptr<io::Host> owned_host = io::make_linux_host().value();
  io::Host& host = *owned_host;
  Copier copier{host};
  LogBackup mirror{host, root + "/log", root + "/copy"};
};

TEST_CASE("closed segments are linked, and the last one is copied up to its last whole batch") {
  MirroredLog log;
  CHECK(log.mirror.segments().at(0).is_linked());
  log.overwrite(2, batches_between(2, 5));
  log.replace(5, batches_between(5, 7));
  log.replace(7, batches_between(7, 8) + batches_between(8, 9).substr(0, 30));
  REQUIRE(log.finish());
  CHECK(log.copied(0) + log.copied(2) + log.copied(5) + log.copied(7) == batches_between(0, 8));
  CHECK(log.mirror.segments().at(7).facts().size == batches_between(7, 8).size());
}

TEST_CASE("batches that a follower has replaced by those of another epoch do not stay in the copy") {
  MirroredLog log;
  const std::string now = batches_between(2, 3) + batches_between(3, 6, 1);
  log.overwrite(2, now);
  SUBCASE("after the moment") { CHECK_FALSE(log.finish()); }
  SUBCASE("before it") {}
  REQUIRE(log.mirror.refresh(log.copier).value_or(false));
  CHECK(log.copied(2) == now);
}

TEST_CASE("a compaction after the refresh does not get into the copy") {
  MirroredLog log;
  log.overwrite(2, batches_between(2, 5));
  log.replace(7, batches_between(7, 8));
  SUBCASE("of earlier segments") {
    log.replace(5, batches_between(5, 7));
    log.replace(0, batches_between(1, 2));
    REQUIRE(log.finish());
    CHECK(log.copied(0) == batches_between(0, 2));
  }
  SUBCASE("of the segment that was the last") {
    log.replace(5, batches_between(5, 7));
    log.replace(2, batches_between(3, 5));
    CHECK_FALSE(log.finish());
  }
  SUBCASE("of a later one") {
    log.replace(5, batches_between(6, 7));
    CHECK_FALSE(log.finish());
  }
  SUBCASE("that hides a later one") { CHECK_FALSE(log.finish()); }
}

TEST_CASE("a folder is not copied in the middle of an exchange of segments") {
  MirroredLog log;
  REQUIRE(log.host.rename(log.path("/log/", 0), log.path("/log/", 0) + ".swap").has_value());
  const auto refreshed = log.mirror.refresh(log.copier);
  REQUIRE_FALSE(refreshed.has_value());
  CHECK(refreshed.error().may_pass);
}

}  // namespace
}  // namespace highwater::node::backup
