#include "connect/connectors/mysql/source/chunk_reader.h"

#include <atomic>
#include <future>

namespace highwater::connect::mysql_source {

// The thread's view of the task, which is also cancelled when its chunk is no longer wanted.
struct ChunkReader::State final : TaskContext {
  State(const Options& options, const TaskContext& context) : task(context), query(options, *this) {}

  const std::string& connector_name() const override { return task.connector_name(); }
  int task_index() const override { return task.task_index(); }
  int task_count() const override { return task.task_count(); }
  const Logger& log() const override { return task.log(); }
  const AllowedPaths& files() const override { return task.files(); }
  bool is_cancelled() const override { return is_abandoned || task.is_cancelled(); }

  const TaskContext& task;
  std::atomic<bool> is_abandoned = false;
  ChunkQuery query;
  std::future<TaskResult<Chunk>> result;
};

ChunkReader::ChunkReader(const Options& options, const TaskContext& context)
    : state_(std::make_unique<State>(options, context)) {}

ChunkReader::~ChunkReader() {
  state_->is_abandoned = true;
  if (state_->result.valid()) state_->result.wait();
}

void ChunkReader::start(ChunkRequest request) {
  state_->result = std::async(std::launch::async,
                              [state = state_.get(), given = std::move(request)] { return state->query.read(given); });
}

bool ChunkReader::is_ready() const { return state_->result.wait_for(Milliseconds(0)) == std::future_status::ready; }

TaskResult<Chunk> ChunkReader::take() { return state_->result.get(); }

}  // namespace highwater::connect::mysql_source
