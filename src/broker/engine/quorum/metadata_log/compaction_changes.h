// Tells from the node's metadata log whether the settings that decide how long a tombstone stays were changed. Images
// cannot: one delta may hide a change and its reversal. The log is read only on demand, and each part once. Used on
// core 0.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "broker/engine/routing/cores.h"
#include "common/foundation/base/bytes.h"
#include "common/foundation/base/ids.h"
#include "common/io/task.h"
#include "common/io/wait_group.h"

namespace highwater::engine {

class MetadataLog;

class CompactionChanges {
 public:
  CompactionChanges(io::Reactor& reactor, MetadataLog& log) : reactor_(reactor), log_(log), tasks_(reactor.ready()) {}

  // Replies true if no record above `after`, at least up to the committed offset `last`, sets or removes the topic's
  // cleanup.policy or delete.retention.ms, or a broker's default of them. False if the log lacks some of those records.
  void is_unchanged(std::string topic, Offset after, Offset last, Reply<bool> reply);
  // Before the log is closed. Later questions get false.
  io::Task<void> stop();

 private:
  struct Question {
    std::string topic;
    Offset first = 0;
    Offset end = 0;
    Reply<bool> reply;
  };
  io::Task<void> answer_all();
  io::Task<bool> cover(Offset first, Offset end);
  io::Task<bool> read(Offset first, Offset end);
  bool note(ByteView batches, Offset& next);

  io::Reactor& reactor_;
  MetadataLog& log_;
  std::deque<Question> questions_;  // at most one per core and leader
  // The range that was read, and the offset of the last change in it, by topic. "" stands for all brokers.
  Offset first_ = 0;
  Offset end_ = 0;
  std::map<std::string, Offset> changes_;
  bool is_stopping_ = false;
  io::WaitGroup answering_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
