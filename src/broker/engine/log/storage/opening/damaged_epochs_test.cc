// The epochs of a log whose leader-epoch-checkpoint is damaged or gone are read from the log itself.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "broker/engine/log/storage/log_store.h"
#include "broker/engine/log/storage/test_store.h"

namespace highwater::engine {
namespace {

const std::string file = "/log/leader-epoch-checkpoint";
// Epochs that begin within segments of five batches, and one that fills some.
const std::string whole = "0\n4\n0 0\n1 3\n4 7\n5 28\n";

io::Task<void> append_in_epochs(StoreProgram& p) {
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  p.append(3, 0);
  p.append(4, 1);
  p.append(21, 4);
  p.append(4, 5);
  auto flushed = co_await p.store.flush();
  CHECK(flushed.has_value());
}

io::Task<void> append_in_epochs_and_close(StoreProgram& p) {
  co_await append_in_epochs(p);
  auto closed = co_await p.store.close();
  CHECK(closed.has_value());
}

io::Task<void> check_epochs(StoreProgram& p, OpenPlan plan) {
  auto opened = co_await p.store.open(plan);
  REQUIRE(opened.has_value());
  CHECK(p.store.end() == 32);
  CHECK(p.store.admission().epochs().checkpoint_text() == whole);
  co_await check_all(p, 0, 32);
}

io::Task<void> after_a_stop(StoreProgram& p) { co_await check_epochs(p, clean()); }
io::Task<void> after_a_kill(StoreProgram& p) { co_await check_epochs(p, unclean(30)); }

void put(Machine& machine, const std::string& content) {
  if (machine.disk().content(file).has_value()) REQUIRE(machine.disk().remove(file).has_value());
  if (content == "gone") return;
  REQUIRE(machine.disk().open(file, io::OpenMode::create).has_value());
  if (!content.empty()) add_bytes(machine, file.c_str(), content);
}

TEST_CASE("epochs are made anew from the log when their file is damaged, and are whole on the disk then") {
  const std::vector<std::string> damages = {
      "",       "\n",          std::string(8, '\0'), "gone",    "0\n", "0\n9\n0 0\n",
      "1\n0\n", "0\n1\n0 x\n", whole + "5 1\n",      "\xff\xfe"};
  for (const std::string& damage : damages) {
    for (const bool stopped : {false, true}) {
      CAPTURE(damage);
      CAPTURE(stopped);
      Box box;
      run(box.machine, stopped ? append_in_epochs_and_close : append_in_epochs);
      put(box.machine, damage);
      run(box.machine, stopped ? after_a_stop : after_a_kill);
      CHECK(box.machine.disk().content(file) == whole);
    }
  }
}

io::Task<void> open_empty(StoreProgram& p) {
  auto opened = co_await p.store.open(clean());
  REQUIRE(opened.has_value());
  CHECK(p.store.end() == 0);
  CHECK(p.store.admission().epochs().entries().empty());
  auto closed = co_await p.store.close();
  CHECK(closed.has_value());
}

TEST_CASE("a log without records has no epochs, whatever the file of an Apache node looks like") {
  Box box;
  run(box.machine, open_empty);
  for (const char* content : {"", "gone", "\n"}) {
    put(box.machine, content);
    run(box.machine, open_empty);
    CHECK(box.machine.disk().content(file) == "0\n0\n");
  }
}

}  // namespace
}  // namespace highwater::engine
