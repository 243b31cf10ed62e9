// Lets the owner of a graph keep a short text with each task. The text is committed with the task's offsets, so it
// stays true of the task's state and results, and any client of the group can read it (docs/dev/formats/streams.md).
// Thread-safe.
#pragma once

#include <highwater/client.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace highwater::streams {

class Task;

class TaskNotes {
 public:
  using Id = std::pair<std::int32_t, std::int32_t>;  // a subtopology and a partition

  // The task has become active here. `stored` is nothing if it has never committed. The application has `task_count`
  // tasks on all instances together.
  virtual void open(Id task, std::optional<std::string_view> stored, std::size_t task_count,
                    std::function<void()> wake) = 0;
  virtual void close(Id task) = 0;
  // For a commit: printable ASCII of at most `max_bytes`, which is at least 256.
  virtual std::string text_of(Id task, std::size_t max_bytes) = 0;
  // The graph's functions do not know their task. While has_unclaimed is set, a task calls this after it has run them,
  // on the same thread. `record` is null unless a record of an external topic was the cause.
  virtual void claim(Task& task, const kafka::Received* record) = 0;
  // Records of an input were removed before the task had read them.
  virtual void on_removed(Id task, const kafka::TopicEvent& event) = 0;

  std::atomic<bool> has_unclaimed = false;
  // Counts the changes that no record has caused. A worker that is woken after one commits.
  std::atomic<std::uint64_t> edits = 0;

 protected:
  ~TaskNotes() = default;
};

}  // namespace highwater::streams
