// Runs the queries of chunks on a thread, so that the stream goes on meanwhile.
#pragma once

#include <memory>

#include "connect/connectors/mysql/source/chunk_query.h"

namespace highwater::connect::mysql_source {

class ChunkReader {
 public:
  // The references outlive it.
  ChunkReader(const Options& options, const TaskContext& context);
  // Cancels a query.
  ~ChunkReader();

  // Each start() is followed by one take().
  void start(ChunkRequest request);
  bool is_ready() const;
  // Waits until the query has ended, or the task is cancelled.
  TaskResult<Chunk> take();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace highwater::connect::mysql_source
