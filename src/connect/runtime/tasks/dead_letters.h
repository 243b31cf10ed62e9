// The dead letter queue of a sink task (KIP-298). It connects and creates its topic at the first record.
#pragma once

#include <mutex>
#include <optional>
#include <string>

#include "connect/runtime/tasks/task_runner.h"

namespace highwater::connect {

class DeadLetters {
 public:
  DeadLetters(const TaskSpec& spec, const kafka::Runtime& runtime);

  bool is_enabled() const { return !topic_.empty(); }
  // Sends the record as it was read.
  TaskResult<> send(const kafka::Received& record, const RecordError& error);
  // Succeeds when everything that was sent is in the topic.
  TaskResult<> flush();
  // Forgets what was not flushed.
  void close();

 private:
  TaskResult<> connect();

  const TaskSpec& spec_;
  const kafka::Runtime& runtime_;
  std::string topic_;
  std::mutex mutex_;
  std::optional<kafka::Error> failure_;
  std::optional<kafka::Producer> producer_;  // last: its callbacks use the members above
};

}  // namespace highwater::connect
