#include "sql/server/streamed_results.h"

#include <algorithm>
#include <exception>
#include <utility>

namespace highwater::sql {
namespace {

SqlResult<bool> guarded_step(StreamedQuery& query) {
  try {
    return query.step();
  } catch (const std::exception& exception) {
    return invalid(std::string("The query failed: ") + exception.what());
  }
}

}  // namespace

void StreamedResults::add(StreamedResult result) {
  auto entry = std::make_unique<Entry>(std::move(result));
  StreamedResult& added = entry->result;
  entry->task = runtime_.create_task([this, &added] { return step(added); });
  const std::function<void()> wake = entry->task.waker();
  const OpenQueryPtr open = added.open;
  {
    const std::lock_guard lock(mutex_);
    if (is_stopped_) return open->exchange->abort();
    added.query->reader().on_ready(wake);
    entries_[&added] = std::move(entry);
  }
  open->on_close(wake);
  wake();
}

kafka::Milliseconds StreamedResults::step(StreamedResult& result) {
  // It has ended during stop(), or add() has yet to list it.
  if (const std::lock_guard lock(mutex_); !entries_.contains(&result)) return kafka::Task::until_woken;
  const SqlResult<bool> has_more = guarded_step(*result.query);
  if (has_more && result.writer->tick() && !result.query->reader().is_complete())
    return *has_more ? kafka::Task::at_once
                     : std::min({result.writer->until_next_tick(), result.query->until_due(),
                                 result.query->reader().until_due()});
  const SqlResult<void> outcome = has_more ? SqlResult<void>() : std::unexpected(has_more.error());
  result.query.reset();
  result.on_end(outcome);
  result.writer->finish(outcome);
  decltype(entries_)::node_type ended;  // destroyed after the lock is released
  const std::lock_guard lock(mutex_);
  ended = entries_.extract(&result);
  return kafka::Task::until_woken;
}

void StreamedResults::stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  const auto stopped = std::exchange(entries_, {});
  lock.unlock();
  for (const auto& [result, entry] : stopped) result->open->exchange->abort();
  for (const auto& [result, entry] : stopped) entry->task.stop();
}

}  // namespace highwater::sql
