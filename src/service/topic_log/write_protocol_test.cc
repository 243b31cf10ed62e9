// Several writers append to one topic in virtual time, under lost and late requests, expiring transactions, crashes
// and a recreated topic. Each record holds the number of records that its writer had replayed.
#include "service/topic_log/write_protocol.h"

#include <doctest/doctest.h>

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/base/random.h"
#include "service/topic_log/replay_progress.h"

namespace highwater::services {
namespace {

using Kind = kafka::Error::Kind;
using Step = WriteProtocol::Step;

std::unexpected<kafka::Error> model_error(Kind kind, bool maybe_done = false) {
  return std::unexpected(kafka::Error{.kind = kind, .maybe_done = maybe_done});
}

struct ModelRecord {
  enum class State : std::uint8_t { open, committed, aborted };
  int write = 0;
  int based_on = 0;
  int based_on_topic = 0;
  State state = State::open;
};

// One partition and the coordinator of one transactional id.
struct ModelBroker {
  int topic = 1;
  int epoch = 0;
  std::vector<ModelRecord> log = {};
  std::set<int> committed_writes = {};

  int fence() {
    end_transaction(ModelRecord::State::aborted);
    return ++epoch;
  }

  void end_transaction(ModelRecord::State outcome) {
    int committed = 0;
    for (ModelRecord& record : log) {
      if (record.state == ModelRecord::State::open) record.state = outcome;
      if (record.state != ModelRecord::State::committed) continue;
      REQUIRE(record.based_on_topic == topic);
      REQUIRE(record.based_on == committed++);
      committed_writes.insert(record.write);
    }
  }
};

struct ModelWriter {
  WriteProtocol protocol = {};
  ReplayProgress progress = {};
  int topic = 0;
  int replayed = 0;  // committed records
  int epoch = 0;
  int write = 0;
  std::int64_t written_end = 0;
};

class WriterSimulation {
 public:
  explicit WriterSimulation(std::uint64_t seed) : random_(seed) {}

  void run() {
    for (int i = 0; i < 3; ++i) restart_process();
    for (int i = 0; i < 2; ++i) after(3000, [this] { recreate_topic(); });
    for (int i = 0; i < 10; ++i) after(3000, [this] { broker_.fence(); });  // a transaction times out
    while (!events_.empty()) {
      const auto event = events_.extract(events_.begin());
      now_ = event.key();
      event.mapped()();
    }
    for (const int write : succeeded) CHECK(broker_.committed_writes.contains(write));
    for (const int write : refused) CHECK(!broker_.committed_writes.contains(write));
    for (const int write : uncertain) uncertain_commits += broker_.committed_writes.contains(write) ? 1 : 0;
  }

  std::set<int> succeeded, refused, uncertain;
  int uncertain_commits = 0;

 private:
  using WriterPtr = std::shared_ptr<ModelWriter>;

  void after(std::int64_t longest, std::function<void()> event) {
    events_.emplace(now_ + random_.between(1, longest), std::move(event));
  }

  void recreate_topic() {
    ++broker_.topic;
    broker_.log.clear();
  }

  void restart_process() {
    after(200, [this] {
      const auto writer = std::make_shared<ModelWriter>();
      writer->topic = broker_.topic;
      REQUIRE(writer->progress.on_topic(std::to_string(broker_.topic), 1));
      advance(writer);
    });
  }

  void advance(const WriterPtr& writer) {
    if (now_ > 3000) return;
    if (random_.chance_ppm(5'000)) return restart_process();
    if (writer->protocol.step() == Step::failed) {
      if (writer->write != 0) (writer->protocol.error().maybe_done ? uncertain : refused).insert(writer->write);
      if (writer->protocol.error().kind == Kind::damaged) return restart_process();
      *writer = {.progress = writer->progress, .topic = writer->topic, .replayed = writer->replayed};
      return after(200, [this, writer] { advance(writer); });
    }
    if (writer->protocol.step() == Step::idle) {
      if (writer->write != 0) succeeded.insert(writer->write);
      writer->write = ++writes_;
      writer->protocol.begin_write();
    }
    request(writer);
  }

  // A request that times out may have been executed, or may be executed much later.
  void request(const WriterPtr& writer) {
    const auto respond = [this, writer](const kafka::Result<void>& result) {
      after(5, [this, writer, result] {
        writer->protocol.on_result(result);
        advance(writer);
      });
    };
    if (!random_.chance_ppm(50'000)) return after(5, [this, writer, respond] { respond(execute(*writer)); });
    if (random_.chance_ppm(700'000))
      after(random_.chance_ppm(500'000) ? 5 : 300, [this, late = *writer]() mutable { std::ignore = execute(late); });
    respond(model_error(Kind::timed_out, true));
  }

  kafka::Result<void> execute(ModelWriter& writer) {
    switch (writer.protocol.step()) {
      case Step::fence:
        writer.epoch = broker_.fence();
        return {};
      case Step::read_to_end:
        return replay(writer, std::ssize(broker_.log));
      case Step::read_back:
        return replay(writer, writer.written_end);
      case Step::verify_topic:
      case Step::verify_write:
        if (!writer.progress.on_topic(std::to_string(broker_.topic), 1)) return model_error(Kind::damaged);
        return {};
      case Step::send:
        if (writer.epoch != broker_.epoch) return model_error(Kind::fenced);
        broker_.log.push_back({writer.write, writer.replayed, writer.topic});
        writer.written_end = std::ssize(broker_.log);
        return {};
      case Step::commit:
        if (writer.epoch != broker_.epoch) return model_error(Kind::fenced);
        broker_.end_transaction(ModelRecord::State::committed);
        return {};
      case Step::idle:
      case Step::failed:
        break;
    }
    FAIL("a step without a request");
    return {};
  }

  // As a read_committed consumer with a Position: it stops at an open transaction, and reads no other topic.
  kafka::Result<void> replay(ModelWriter& writer, std::int64_t end) {
    for (auto next = writer.progress.position(0).offset; writer.topic == broker_.topic && next < end; ++next) {
      const ModelRecord::State state = broker_.log.at(static_cast<std::size_t>(next)).state;
      if (state == ModelRecord::State::open) break;
      if (state == ModelRecord::State::committed) ++writer.replayed;
      REQUIRE(writer.progress.advance(0, next + 1));
    }
    if (!writer.progress.has_reached({{{"state", 0}, end}})) return model_error(Kind::timed_out);
    return {};
  }

  Random random_;
  std::int64_t now_ = 0;
  std::multimap<std::int64_t, std::function<void()>> events_;
  ModelBroker broker_;
  int writes_ = 0;
};

TEST_CASE("a fenced write commits only on the complete state, and its result is true") {
  std::size_t succeeded = 0, refused = 0;
  int uncertain_commits = 0;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    WriterSimulation simulation(seed);
    simulation.run();
    succeeded += simulation.succeeded.size();
    refused += simulation.refused.size();
    uncertain_commits += simulation.uncertain_commits;
  }
  CHECK(succeeded > 1000);
  CHECK(refused > 100);
  CHECK(uncertain_commits > 100);
}

TEST_CASE("a log is loaded at the first ends, and refuses to go back") {
  ReplayProgress progress;
  REQUIRE(progress.on_topic("id", 2));
  progress.on_ends({{{"state", 0}, 2}, {{"state", 1}, 0}});
  CHECK(!progress.is_loaded());
  progress.on_ends({{{"state", 0}, 9}});
  REQUIRE(progress.advance(0, 2));
  CHECK(progress.is_loaded());
  CHECK(!progress.advance(0, 1));
  CHECK(!progress.on_topic("other", 2));
  CHECK(progress.position(0) == kafka::Position{"id", 2});
}

}  // namespace
}  // namespace highwater::services
