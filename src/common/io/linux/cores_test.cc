#include "common/io/linux/cores.h"

#include <doctest/doctest.h>
#include <pthread.h>

#include <thread>

#include "common/io/linux/test_support.h"

namespace highwater::io {

TEST_CASE("each core runs what it is called for on a thread of its own") {
  const auto cores = std::move(*Cores::start(3, {}));
  std::vector<std::thread::id> threads(3);
  for (std::size_t core = 0; core < 3; ++core) {
    cores->call(core, [&threads, core] { threads[core] = std::this_thread::get_id(); });
  }
  CHECK(threads[0] == std::this_thread::get_id());
  CHECK(threads[1] != threads[0]);
  CHECK(threads[2] != threads[0]);
  CHECK(threads[2] != threads[1]);
}

TEST_CASE("cores send each other work and core 0 stops the run") {
  const auto cores = std::move(*Cores::start(2, {}));
  int rounds = 0;
  cores->reactor(1).post([&] {
    cores->reactor(0).post([&] {
      ++rounds;
      cores->reactor(1).post([&] { cores->stop(); });
    });
  });
  cores->run();
  CHECK(rounds == 1);
}

TEST_CASE("the cores of one node share a port and another node does not get it") {
  const auto cores = std::move(*Cores::start(2, {}));
  auto first = cores->reactor(0).network().listen({"127.0.0.1", 0}, {4});
  REQUIRE(first);
  std::unique_ptr<Listener> second;
  cores->call(1, [&] { second = std::move(*cores->reactor(1).network().listen((*first)->local(), {4})); });
  CHECK(second->local() == (*first)->local());
  const auto other = std::move(*Cores::start(2, {}));
  CHECK(other->reactor(0).network().listen((*first)->local(), {4}).error() == IoError::address_in_use);
  cores->call(1, [&] { second.reset(); });
}

Task<void> make_a_file(Reactor& reactor, std::string folder) {
  const auto made = co_await reactor.files().open(folder + "/file", OpenMode::create);
  CHECK(made.has_value());
  const auto entries = co_await reactor.files().list(folder);
  REQUIRE(entries.has_value());
  CHECK(entries->size() == 1);
}

// A stack of a size that no machine has stands for a system that allows no further thread.
class NoMoreThreads {
 public:
  NoMoreThreads() {
    pthread_getattr_default_np(&before_);
    pthread_attr_t huge = before_;
    REQUIRE(pthread_attr_setstacksize(&huge, std::size_t{1} << 46U) == 0);
    REQUIRE(pthread_setattr_default_np(&huge) == 0);
  }
  ~NoMoreThreads() { pthread_setattr_default_np(&before_); }
  NoMoreThreads(const NoMoreThreads&) = delete;
  NoMoreThreads& operator=(const NoMoreThreads&) = delete;

 private:
  pthread_attr_t before_{};
};

TEST_CASE("without a thread for it the loop does the work itself, and cores are refused with a sentence") {
  const TemporaryFolder folder;
  const auto reactor = make_reactor({.file_engine = FileEngineKind::thread});
  const NoMoreThreads limited;
  TaskGroup tasks(reactor->ready());
  tasks.spawn(make_a_file(*reactor, folder.path()));
  finish(*reactor, tasks);
  const auto refused = Cores::start(2, {});
  REQUIRE_FALSE(refused.has_value());
  CHECK(refused.error().text.find("ulimit -u") != std::string::npos);
}

}  // namespace highwater::io
