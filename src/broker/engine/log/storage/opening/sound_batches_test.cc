// What recovery sets aside of the part of a log that it cuts off.
#include "broker/engine/log/storage/opening/sound_batches.h"

#include <doctest/doctest.h>

#include <cstddef>
#include <string>
#include <vector>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/engine/log/storage/test_store.h"
#include "common/foundation/base/random.h"

namespace highwater::engine {
namespace {

constexpr std::size_t cut_batch_bytes = 370;

std::string cut_segment_path(Offset base) { return join_path("/log", offset_file_name(base, suffix::log)); }

std::string batch_with_value(Offset offset, const std::string& value) {
  records::NewRecord record;
  record.value = records::Nullable::of(as_bytes(value));
  const auto batch = records::single_record_batch({.base_offset = offset}, record);
  return std::string(as_text(batch));
}

struct CutCase {
  explicit CutCase(std::uint64_t seed = 1) : box(seed) { run(box.machine, twenty_batches); }

  std::string segment(Offset base) { return *box.machine.disk().content(cut_segment_path(base)); }
  void replace(Offset base, const std::string& content) { box.machine.disk().put(cut_segment_path(base), content); }
  // All set-aside files together.
  std::string set_aside() {
    std::string all;
    const auto entries = box.machine.disk().list("/");
    for (const io::DirectoryEntry& entry : *entries)
      if (!entry.is_directory) all += *box.machine.disk().content("/" + entry.name);
    return all;
  }

  Box box;
};

template <bool sets_aside>
io::Task<void> recover_torn(StoreProgram& p) {
  const OpenPlan plan{.finds_losses = true, .sets_aside = sets_aside};
  auto opened = co_await p.store.open(plan);
  REQUIRE(opened.has_value());
  CHECK(opened->truncated_bytes > 0);
  CHECK_FALSE(opened->has_suspect_marker);
}

TEST_CASE("exactly the intact batches behind zeroed blocks are set aside, whatever their size") {
  constexpr std::size_t block = 4096;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    std::vector<std::string> batches;
    std::string content;
    for (Offset offset = 15; offset < 35; ++offset) {
      const std::size_t most = random.below(10) == 0 ? 2 * SegmentScanner::window_bytes : 40'000;
      content += batches.emplace_back(batch_with_value(offset, std::string(1 + random.below(most), 'v')));
    }
    for (std::uint64_t holes = 1 + random.below(3); holes > 0; --holes)
      content.replace(random.below(content.size() / block) * block, block, block, '\0');
    std::string kept;
    std::string expected;
    std::size_t position = 0;
    for (const std::string& batch : batches) {
      if (content.compare(position, batch.size(), batch) == 0) (kept.size() == position ? kept : expected) += batch;
      position += batch.size();
    }
    CutCase cut(seed);
    cut.replace(15, content);
    run(cut.box.machine, recover_torn<true>);
    REQUIRE((cut.segment(15) == kept));
    REQUIRE((cut.set_aside() == expected));
  }
}

TEST_CASE("a write that is only incomplete leaves no file, even if its value holds batches") {
  CutCase cut;
  const std::string outer = batch_with_value(15, cut.segment(15));
  cut.replace(15, outer.substr(0, outer.size() - 100));
  run(cut.box.machine, recover_torn<true>);
  CHECK(cut.box.machine.disk().list("/")->size() == 1);
}

TEST_CASE("the segments behind a gap are set aside, unless that is turned off") {
  configs::TopicSettings settings = small_segments();
  settings.durability = configs::Durability::page_cache;
  for (const bool sets_aside : {true, false}) {
    CutCase cut;
    const std::string later = cut.segment(10) + cut.segment(15);
    cut.replace(5, cut.segment(5).substr(0, 2 * cut_batch_bytes));
    run(cut.box.machine, sets_aside ? recover_torn<true> : recover_torn<false>, settings);
    CHECK((cut.set_aside() == (sets_aside ? later : "")));
  }
}

}  // namespace
}  // namespace highwater::engine
