#include "sql/execution/faults.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <ostream>
#include <random>

namespace highwater::sql {
namespace {

Fault failed_row(int row, std::int64_t count) {
  const std::string text = "row " + std::to_string(row);
  return {.kind = Fault::Kind::rows, .id = fault_id(text), .rows = count, .text = text};
}

Fault unreadable_at(std::int64_t offset, std::uint64_t key = 0) {
  return {.kind = Fault::Kind::record, .topic = "t", .id = key, .topic_id = "id", .partition = 1, .offset = offset};
}

TEST_CASE("a fault is present exactly while a failed row is, through restarts with notes of any size") {
  for (unsigned seed = 0; seed < 40; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    std::vector<int> rows;
    Faults faults;
    for (int step = 0; step < 150; ++step) {
      const std::int64_t repairs = faults.repairs;
      if (rows.empty() || random() % 5 < (step < 50 ? 4U : 1U)) {
        faults.add(failed_row(rows.emplace_back(static_cast<int>(random() % (2 + seed))), 1));
      } else {
        const auto row = rows.begin() + static_cast<std::ptrdiff_t>(random() % rows.size());
        faults.add(failed_row(*row, -1));
        rows.erase(row);
        if (rows.empty()) REQUIRE(faults.repairs > repairs);
      }
      if (random() % 10 == 0) {
        const std::size_t room = 256 + random() % 1000;
        const std::string note = faults.encode(room, Faults::Texts::stored);
        REQUIRE(note.size() <= room);
        faults = Faults::decode(note);
      }
      const std::vector<Fault> present = faults.present();
      REQUIRE(present.size() == (rows.empty() ? 0U : 1U));
      if (!present.empty()) REQUIRE(present[0].rows == std::ssize(rows));
      REQUIRE(faults.list.size() <= Faults::max_identified + 1);
    }
  }
}

TEST_CASE("an unreadable record leaves with its row, or with a later snapshot that another task has applied") {
  Faults faults;
  faults.add(unreadable_at(3, 7));
  faults.replace_row("t", 9);
  CHECK(faults.present().size() == 1);
  faults.replace_row("t", 7);
  CHECK(faults.present().empty());
  faults.add(unreadable_at(5));
  for (const std::int64_t end : {5, 6}) {
    Faults all = Faults::decode(faults.encode(256, Faults::Texts::stored));
    const Faults copy{.replacements = {{"t", {{"id", {100, end}}, 1}}}};
    all.merge(Faults::decode(copy.encode(256, Faults::Texts::stored)));
    CHECK(all.present().empty() == (end == 6));
  }
}

TEST_CASE("a note has no text unless that may be stored, and loses no fault to its size") {
  Faults faults;
  CHECK(faults.encode(256, Faults::Texts::stored).empty());
  faults.add({.text = "secret \xc3\xa9"});
  CHECK(Faults::decode(faults.encode(256, Faults::Texts::stored)).list.at(0).text == "secret ??");
  CHECK_FALSE(faults.encode(256, Faults::Texts::omitted).contains("secret"));
  faults.add(failed_row(1, 1));
  for (char letter = 'a'; letter <= 'z'; ++letter)
    faults.add({.kind = Fault::Kind::record, .topic = std::string(249, letter)});
  const std::string note = faults.encode(256, Faults::Texts::stored);
  CHECK(note.size() <= 256);
  CHECK(Faults::decode(note).present().size() == 3);
}

TEST_CASE("a revision forgets only the failed rows of the steps that compute theirs again") {
  Faults faults;
  faults.add(failed_row(1, 1));
  faults.add({.kind = Fault::Kind::rows, .rows = 2, .revision = 4});
  faults.start_revision(4);
  CHECK(faults.present().at(0).rows == 3);
  faults.start_revision(8);
  CHECK(faults.present().at(0).rows == 1);
}

}  // namespace
}  // namespace highwater::sql
