// Runs push queries, pull queries on streams and PRINT as tasks, so that one without records holds no thread.
// Thread-safe.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>

#include "sql/runtime/topic_reader.h"
#include "sql/server/result_writer.h"

namespace highwater::sql {

struct StreamedResult {
  OpenQueryPtr open;
  std::unique_ptr<ResultWriter> writer;                // refers to `open`
  StreamedQueryPtr query;                              // refers to `writer`
  std::function<void(const SqlResult<void>&)> on_end;  // before the last bytes are sent
};

class StreamedResults {
 public:
  explicit StreamedResults(kafka::Runtime runtime) : runtime_(std::move(runtime)) {}
  ~StreamedResults() { stop(); }

  void add(StreamedResult result);
  // Aborts all results, also later ones.
  void stop();

 private:
  struct Entry {
    StreamedResult result;
    kafka::Task task;
  };

  kafka::Milliseconds step(StreamedResult& result);

  kafka::Runtime runtime_;
  std::mutex mutex_;
  std::map<const StreamedResult*, std::unique_ptr<Entry>> entries_;
  bool is_stopped_ = false;
};

}  // namespace highwater::sql
