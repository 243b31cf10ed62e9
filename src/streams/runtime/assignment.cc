#include "streams/runtime/assignment.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "streams/state/encoding.h"

namespace highwater::streams {
namespace {

constexpr std::int64_t assignment_format = 2;

Affinity affinity_of(const ThreadInfo& thread, TaskId task) {
  const auto found = thread.tasks.find(task);
  return found == thread.tasks.end() ? Affinity::none : found->second;
}

void place_active(const std::vector<ThreadInfo>& before, std::vector<ThreadInfo>& after, std::vector<TaskId> tasks) {
  std::size_t total = tasks.size();
  for (const ThreadInfo& thread : after) total += thread.tasks.size();
  const std::size_t share = total / after.size();
  std::size_t extras = total % after.size();  // threads that may still get one more than their share
  for (const ThreadInfo& thread : after)
    if (thread.tasks.size() > share) --extras;
  for (const Affinity wanted : {Affinity::active, Affinity::standby, Affinity::on_disk, Affinity::none}) {
    std::erase_if(tasks, [&](TaskId task) {
      ThreadInfo* best = nullptr;
      for (std::size_t i = 0; i < after.size(); ++i) {
        ThreadInfo& thread = after[i];
        if (thread.tasks.size() >= share + (extras > 0 ? 1 : 0) || affinity_of(before[i], task) < wanted) continue;
        // Lower thread numbers first, so that few tasks still spread over the processes.
        if (best == nullptr ||
            std::pair(thread.tasks.size(), thread.thread) < std::pair(best->tasks.size(), best->thread))
          best = &thread;
      }
      if (best == nullptr) return false;
      if (best->tasks.size() == share) --extras;
      best->tasks[task] = Affinity::active;
      return true;
    });
  }
}

void place_standby(const std::vector<ThreadInfo>& before, std::vector<ThreadInfo>& after, TaskId task) {
  std::set<std::string_view> holders;
  for (const ThreadInfo& thread : after)
    if (thread.tasks.contains(task)) holders.insert(thread.process);
  const auto cost = [&](std::size_t i) {
    return std::pair(-std::to_underlying(affinity_of(before[i], task)), after[i].tasks.size());
  };
  std::optional<std::size_t> best;
  for (std::size_t i = 0; i < after.size(); ++i)
    if (!holders.contains(after[i].process) && (!best || cost(i) < cost(*best))) best = i;
  if (best) after[*best].tasks[task] = Affinity::standby;
}

}  // namespace

std::vector<ThreadInfo> assign_tasks(const std::vector<ThreadInfo>& threads, const std::vector<TaskId>& stateful,
                                     const std::vector<TaskId>& stateless, std::int64_t standbys) {
  std::vector<ThreadInfo> result = threads;
  if (result.empty()) return result;
  for (ThreadInfo& thread : result) thread.tasks.clear();
  place_active(threads, result, stateful);
  place_active(threads, result, stateless);
  for (std::int64_t copy = 0; copy < standbys; ++copy)
    for (const TaskId task : stateful) place_standby(threads, result, task);
  return result;
}

std::string encode_threads(const std::vector<ThreadInfo>& threads) {
  std::string out;
  append_int64(out, assignment_format);
  for (const ThreadInfo& thread : threads) {
    append_field(out, thread.process);
    append_int64(out, thread.thread);
    append_field(out, thread.server);
    append_int64(out, std::ssize(thread.tasks));
    for (const auto& [task, affinity] : thread.tasks)
      append_int64(out, std::int64_t{std::to_underlying(affinity)} << 48 | std::int64_t{task.subtopology} << 32 |
                            task.partition);
  }
  return out;
}

std::optional<std::vector<ThreadInfo>> decode_threads(std::string_view bytes) {
  FieldReader reader(bytes);
  if (reader.number() != assignment_format) return std::nullopt;
  std::vector<ThreadInfo> threads;
  while (!reader.is_complete()) {
    ThreadInfo thread{std::string(reader.field().value_or("")), reader.number(),
                      std::string(reader.field().value_or(""))};
    const std::int64_t count = reader.number();
    if (count < 0) return std::nullopt;
    for (std::int64_t i = 0; i < count; ++i) {
      const std::int64_t packed = reader.number();
      if (packed < 0) return std::nullopt;
      const TaskId task{static_cast<std::int32_t>(packed >> 32 & 0xffff),
                        static_cast<std::int32_t>(packed & 0x7fffffff)};
      thread.tasks[task] = static_cast<Affinity>(packed >> 48 & 3);
    }
    threads.push_back(std::move(thread));
  }
  return threads;
}

}  // namespace highwater::streams
