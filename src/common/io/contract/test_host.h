// Runs a test of the interfaces in common/io on each implementation: the simulator's, and Linux with and without
// io_uring. TMPDIR chooses the real file system. What only one implementation does is tested in its own module.
#pragma once

#include <doctest/doctest.h>

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/io/linux/test_support.h"
#include "common/io/linux/volume_table.h"
#include "common/io/sim/machine.h"
#include "common/io/sim/process.h"
#include "common/io/sim/reactor.h"

namespace highwater::io::contract {

// One process with two cores and an empty directory.
class TestHost {
 public:
  virtual ~TestHost() = default;

  virtual Reactor& reactor() = 0;
  virtual std::string path(const std::string& name) const = 0;
  FileSystem& files() { return reactor().files(); }
  Network& network() { return reactor().network(); }
  // Chooses the core of all later calls.
  void use_core(std::uint32_t core) { core_ = core; }

  template <class T>
  T wait(Future<T> future) {
    if (!future.is_ready()) run_until([&future] { return future.is_ready(); });
    REQUIRE(future.is_ready());
    return std::move(future).operator co_await().await_resume();
  }
  template <class T>
  T value(Future<IoResult<T>> future) {
    IoResult<T> result = wait(std::move(future));
    if (!result) FAIL(std::string(io_error_text(result.error())));
    return *std::move(result);
  }
  template <class T>
  std::optional<IoError> error(Future<IoResult<T>> future) {
    const IoResult<T> result = wait(std::move(future));
    return result ? std::nullopt : std::optional(result.error());
  }
  // For effects that have no future.
  void poll(const std::function<bool()>& condition) {
    const Instant deadline = reactor().now() + patience;
    while (!condition()) {
      REQUIRE((reactor().now() < deadline));
      wait(reactor().sleep_until(reactor().now() + Duration::from_ms(1)));
    }
  }

  std::unique_ptr<File> open(const std::string& name, OpenMode mode) { return value(files().open(path(name), mode)); }
  std::unique_ptr<File> create(const std::string& name, std::string_view text) {
    std::unique_ptr<File> file = open(name, OpenMode::create_new);
    value(file->write(0, {Slice::copy_of(as_bytes(text))}));
    return file;
  }
  std::string text(Future<IoResult<Slice>> future) { return std::string(as_text(value(std::move(future)).view())); }
  std::string content(const std::string& name) { return text(files().read_file(path(name), 1u << 30)); }

 protected:
  virtual void run_until(const std::function<bool()>& condition) = 0;

  std::uint32_t core_ = 0;
};

class SimulatedTestHost final : public TestHost {
 public:
  explicit SimulatedTestHost(std::uint64_t seed) : world_(seed) { REQUIRE(machine_.disk().make_directories("/data")); }

  Reactor& reactor() override { return process_.reactor(core_); }
  std::string path(const std::string& name) const override { return "/data/" + name; }

 private:
  void run_until(const std::function<bool()>& condition) override {
    const Instant deadline = world_.now() + patience;
    while (!condition() && world_.now() < deadline && world_.step()) continue;
  }

  sim::World world_;
  sim::Machine& machine_ = world_.add_machine({.name = "127.0.0.1"});
  sim::Process& process_ = machine_.start({.cores = 2}, [](sim::Process&) { return nullptr; });
};

class LinuxTestHost final : public TestHost {
 public:
  explicit LinuxTestHost(FileEngineKind engine) { options_.file_engine = engine; }
  // As on a node, with further log directories. Call it before the first use.
  void use_volumes(std::vector<std::string> directories) {
    directories.insert(directories.begin(), folder_.path());
    options_.volume_table = std::make_shared<VolumeTable>(directories);
  }

  LinuxReactor& reactor() override {
    if (reactors_[core_] == nullptr) reactors_[core_] = make_reactor(options_);
    return *reactors_[core_];
  }
  std::string path(const std::string& name) const override { return folder_ / name; }

 private:
  void run_until(const std::function<bool()>& condition) override { reactor().run_until(condition, patience); }

  LinuxOptions options_;
  TemporaryFolder folder_;
  std::array<std::unique_ptr<LinuxReactor>, 2> reactors_;
};

inline void on_each_host(void (*test)(TestHost&)) {
  SUBCASE("simulator") {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
      CAPTURE(seed);
      SimulatedTestHost host(seed);
      test(host);
    }
  }
  SUBCASE("io_uring") {
    LinuxTestHost host(FileEngineKind::automatic);
    if (host.reactor().file_engine() == FileEngineKind::io_uring) {
      test(host);
    } else {
      MESSAGE("NOT RUN: io_uring is not available");
    }
  }
  SUBCASE("several volumes") {
    LinuxTestHost host(FileEngineKind::automatic);
    host.use_volumes({"/proc"});
    test(host);
  }
  SUBCASE("one volume") {
    LinuxTestHost host(FileEngineKind::automatic);
    host.use_volumes({});
    test(host);
  }
  SUBCASE("threads") {
    LinuxTestHost host(FileEngineKind::thread);
    test(host);
  }
}

// Its period is a prime, so that a misplaced page shows.
inline std::string patterned_text(std::size_t size) {
  std::string text = "abcdefghijklmnopqrstuvw";
  while (text.size() < size) text += text;
  text.resize(size);
  return text;
}

inline Slice slice_from(std::string_view text) { return Slice::copy_of(as_bytes(text)); }

}  // namespace highwater::io::contract
