#include "common/object_store/threaded_store.h"

#include <doctest/doctest.h>

#include <atomic>
#include <filesystem>
#include <latch>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "common/io/linux/store/store_activity.h"
#include "common/io/linux/test_support.h"
#include "common/io/linux/test_threads.h"
#include "common/object_store/directory.h"

namespace highwater::object_store {
namespace {

using Kind = io::ObjectError::Kind;

struct Threaded {
  void open(ThreadedOptions options = {}) {
    if (!options.open) options.open = [root = folder.path()](const auto&) { return open_directory(root); };
    options.location = "dir/";
    store = make_threaded_store(*reactor, std::move(options));
  }
  template <class T>
  T wait(io::Future<T> future) {
    REQUIRE(reactor->run_until([&] { return future.is_ready(); }, io::patience));
    return std::move(future).operator co_await().await_resume();
  }

  io::TemporaryFolder folder;
  std::unique_ptr<io::LinuxReactor> reactor = io::make_reactor();
  std::unique_ptr<io::ObjectStore> store;
};

TEST_CASE_FIXTURE(Threaded, "objects are written, read, listed and removed from a reactor") {
  open({.masked_prefix = "secret/"});
  const auto writer = store->create("secret/a");
  CHECK(wait(writer->append({Slice::copy_of(as_bytes("one ")), Slice::copy_of(as_bytes("two"))})));
  const io::ObjectError missing = wait(store->get("secret/a", 0, 1)).error();
  CHECK((missing.kind == Kind::missing && missing.text == "dir/<prefix>/a: the object does not exist"));
  CHECK(wait(writer->finish()));
  CHECK(as_text(wait(store->get("secret/a", 2, 100)).value().view()) == "e two");
  CHECK(wait(store->list("", "")).value().keys == std::vector<std::string>{"secret/a"});
  CHECK(wait(store->list("", "")).value().sizes == std::vector<std::uint64_t>{7});
  CHECK(wait(store->remove_finished("secret/a")));
  CHECK(!std::filesystem::exists(folder / "secret"));
}

TEST_CASE_FIXTURE(Threaded, "an abandoned writer leaves nothing") {
  open({.write_threads = 1});
  CHECK(wait(store->create("a")->append({Slice::copy_of(as_bytes("bytes"))})));
  CHECK(wait(store->list("", "")).value().keys.empty());
  CHECK(std::filesystem::is_empty(folder / ".uploads"));
}

TEST_CASE_FIXTURE(Threaded, "a directory that is gone is refused with advice, not reported as empty") {
  open({.advise = [](const Error&) { return "; check root"; }});
  CHECK(wait(store->list("", "")));
  std::filesystem::remove_all(folder.path());
  const io::ObjectError error = wait(store->get("a", 0, 1)).error();
  CHECK((error.kind == Kind::refused && error.text.starts_with("dir/a: ") && error.text.ends_with("; check root")));
}

TEST_CASE_FIXTURE(Threaded, "an error names the object once, and keeps any other subject") {
  const auto text_about = [this](const char* subject) {
    const auto failing = [subject](const auto&) -> StoreResult<std::unique_ptr<Store>> {
      return about(subject, {.text = "broken"});
    };
    open({.open = failing, .masked_prefix = "secret/"});
    return wait(store->get("secret/a", 0, 1)).error().text;
  };
  CHECK(text_about("secret/a") == "dir/<prefix>/a: broken");
  CHECK(text_about("/etc/secret/a") == "dir/<prefix>/a: broken");
  CHECK(text_about("/etc/.uploads") == "dir/<prefix>/a: /etc/.uploads: broken");
}

TEST_CASE_FIXTURE(Threaded, "the threads of a burst end under a light load, and the next burst gets new ones") {
  open({.compute_threads = 8});
  io::SeenThreads seen;
  const auto burst = [&](int size) {
    std::latch together(size);
    std::vector<io::Future<io::ObjectResult<Slice>>> results;
    results.reserve(static_cast<std::size_t>(size));
    for (int i = 0; i < size; ++i) {
      results.push_back(store->compute([&] {
        seen.add_this_thread();
        together.arrive_and_wait();
        return Slice::allocate(1);
      }));
    }
    for (auto& result : results) CHECK(wait(std::move(result)));
  };
  burst(8);
  CHECK(seen.shrinks_to(2, [&] { burst(1); }));
  burst(8);
  store.reset();
  CHECK(seen.shrinks_to(0, [] {}));
}

// Aiven #820, KAFKA-19530
TEST_CASE_FIXTURE(Threaded, "requests to a hanging store time out, and it holds up neither computations nor the stop") {
  struct Hang {
    std::latch entered{1};
    std::latch released{1};
  };
  const auto hang = std::make_shared<Hang>();
  const auto hanging = [hang](const auto&) -> StoreResult<std::unique_ptr<Store>> {
    if (!hang->entered.try_wait()) hang->entered.count_down();
    hang->released.wait();
    return failed("released");
  };
  open({.open = hanging, .timeout = Duration::from_ms(20), .read_threads = 1});
  auto running = store->get("a", 0, 1);
  auto queued = store->get("b", 0, 1);
  hang->entered.wait();
  CHECK(wait(std::move(running)).error().text == "dir/a: timed out after 20 ms without progress");
  CHECK(wait(std::move(queued)).error().kind == Kind::unavailable);

  open({.open = hanging, .read_threads = 1});
  const auto pending = store->get("a", 0, 1);
  CHECK(wait(store->compute([] { return Slice::allocate(3); })).value().size() == 3);
  store.reset();
  reactor.reset();
  hang->released.count_down();
}

TEST_CASE_FIXTURE(Threaded, "the running request of a destroyed writer is asked to end") {
  const auto has_entered = std::make_shared<std::atomic<bool>>();
  const auto endless = [has_entered, root = folder.path()](const ConnectionOptions& connection) {
    *has_entered = true;
    while (!connection.is_abandoned()) std::this_thread::yield();
    return open_directory(root);
  };
  open({.open = endless, .write_threads = 1});
  auto writer = store->create("a");
  auto appended = writer->append({});
  while (!*has_entered) std::this_thread::yield();
  writer.reset();
  CHECK(!wait(std::move(appended)));
  CHECK(wait(store->list("", "")));
}

TEST_CASE("a queued request advances with its lane, and a running one only by itself") {
  using enum io::StoreLane;
  io::StoreActivity activity;
  activity.begin(write, 1);
  std::thread([&] {
    activity.begin(write, 2);
    activity.note_progress();
  }).join();
  CHECK((activity.last_progress(write, 2) > Instant() && activity.last_progress(write, 3) > Instant()));
  CHECK((activity.last_progress(write, 1) == Instant() && activity.last_progress(read, 4) == Instant()));
}

}  // namespace
}  // namespace highwater::object_store
