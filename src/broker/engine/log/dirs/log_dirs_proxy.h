// Calls the LogDirs on core 0 from any core. One per core.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/dirs/log_dirs.h"
#include "broker/engine/routing/cores.h"
#include "common/io/task.h"

namespace highwater::engine {

class LogDirsProxy {
 public:
  LogDirsProxy(Cores& cores, CoreIndex self, LogDirs& directories)
      : cores_(cores), self_(self), directories_(directories) {}

  std::size_t count() const { return directories_.all().size(); }
  PreferredDirectories& preferred() { return directories_.preferred(); }

  // See LogDirs and OffsetCheckpoints. The futures complete on the calling core.
  io::Future<io::Done> lock_name(LogDirs::LogName name) {
    return cores_.call<io::Done>(self_, 0, [&target = directories_, name = std::move(name)](Reply<io::Done> reply) {
      target.lock_name(name, std::move(reply));
    });
  }
  void unlock_name(LogDirs::LogName name) {
    cores_.post(0, [&target = directories_, name = std::move(name)] { target.unlock_name(name); });
  }
  io::Future<Result<void>> forget(LogDirs::LogName name) {
    return cores_.call<Result<void>>(
        self_, 0, [&target = directories_, name = std::move(name)](Reply<Result<void>> reply) mutable {
          OffsetCheckpoints& checkpoints = target.checkpoints(name.directory);
          checkpoints.forget(std::move(name), std::move(reply));
        });
  }
  io::Future<std::vector<recovery::DirectoryTrace>> traces_of(AbsentReplica replica) {
    using Traces = std::vector<recovery::DirectoryTrace>;
    return cores_.call<Traces>(self_, 0, [&target = directories_, replica = std::move(replica)](Reply<Traces> reply) {
      reply.complete(target.traces_of(replica));
    });
  }
  io::Future<io::Done> note_created(LogDirs::LogName name, Uuid topic_id) {
    return cores_.call<io::Done>(self_, 0,
                                 [&target = directories_, name = std::move(name), topic_id](Reply<io::Done> reply) {
                                   target.note_created(name, topic_id, std::move(reply));
                                 });
  }
  io::Future<io::Done> note_moved(LogDirs::LogName name, Uuid topic_id) {
    return cores_.call<io::Done>(self_, 0,
                                 [&target = directories_, name = std::move(name), topic_id](Reply<io::Done> reply) {
                                   target.note_moved(name, topic_id, std::move(reply));
                                 });
  }
  io::Future<io::Done> note_damage(LogDirs::LogName name, std::vector<Offset> segments) {
    return cores_.call<io::Done>(self_, 0,
                                 [&target = directories_, name = std::move(name), segments = std::move(segments)](
                                     Reply<io::Done> reply) { target.note_damage(name, segments, std::move(reply)); });
  }
  io::Future<io::Done> note_unopened(LogDirs::LogName name) {
    return cores_.call<io::Done>(self_, 0, [&target = directories_, name = std::move(name)](Reply<io::Done> reply) {
      target.note_unopened(name);
      reply.complete({});
    });
  }
  void note_resumed(TopicPartition partition) {
    cores_.post(0, [&target = directories_, partition] { target.note_resumed(partition); });
  }
  void note_removed(std::string topic, TopicPartition partition) {
    cores_.post(
        0, [&target = directories_, topic = std::move(topic), partition] { target.note_removed(topic, partition); });
  }
  // Waits only for the directories of these logs.
  io::Task<Result<void>> raise_log_starts(std::vector<LogPosition> logs);
  io::Future<Result<void>> lower_ends(LogDirs::LogEnd log) {
    return cores_.call<Result<void>>(self_, 0,
                                     [&target = directories_, log = std::move(log)](Reply<Result<void>> reply) mutable {
                                       OffsetCheckpoints& checkpoints = target.checkpoints(log.name.directory);
                                       checkpoints.lower_ends(std::move(log), std::move(reply));
                                     });
  }
  io::Future<Result<void>> note_compacted(LogDirs::LogEnd log) {
    return cores_.call<Result<void>>(self_, 0,
                                     [&target = directories_, log = std::move(log)](Reply<Result<void>> reply) mutable {
                                       OffsetCheckpoints& checkpoints = target.checkpoints(log.name.directory);
                                       checkpoints.note_compacted(std::move(log), std::move(reply));
                                     });
  }

 private:
  Cores& cores_;
  CoreIndex self_;
  LogDirs& directories_;
};

}  // namespace highwater::engine
