// An instance's directory: a locked file with its process id, its TopicHistory, and one database for each task.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "streams/runtime/assignment.h"
#include "streams/state/encoding.h"

namespace highwater::streams {

class StateDirectory {
 public:
  static Result<std::unique_ptr<StateDirectory>> lock(const std::string& path);
  ~StateDirectory();
  StateDirectory(const StateDirectory&) = delete;
  StateDirectory& operator=(const StateDirectory&) = delete;

  // Stays the same over restarts, so that a new producer aborts the transaction of the previous one.
  const std::string& process_id() const { return process_id_; }
  std::string path_of(TaskId task) const;
  std::vector<TaskId> tasks() const;
  Result<void> remove(TaskId task) const;
  // Deletes only what an application creates.
  Result<void> remove_all() const;

 private:
  StateDirectory() = default;

  std::string path_;
  std::string process_id_;
  int file_ = -1;
};

}  // namespace highwater::streams
