#include "broker/engine/log/dirs/lost_logs.h"

#include <algorithm>
#include <utility>

namespace highwater::engine {

bool LostLogs::was_registered(const Uuid& directory) const {
  return previous.has_value() && std::ranges::find(previous->directories, directory) != previous->directories.end();
}

void LostLogs::note_run(std::size_t directory, recovery::RunEvidence files) {
  DirectoryEvidence& evidence = directories[directory];
  if (was_registered(evidence.id)) files.registration = previous->epoch;
  files.has_written_files = previous.has_value() && previous->writes_files && !was_start_incomplete;
  files.list = evidence.replicas.broker_epoch;
  files.lists_stop = evidence.replicas.stop.has_value();
  evidence.run = recovery::decide_run(files);
}

bool LostLogs::lacks_directory() const {
  return previous.has_value() && std::ranges::any_of(previous->directories, [this](const Uuid& id) {
           return std::ranges::find(directories, id, &DirectoryEvidence::id) == directories.end();
         });
}

// Apache Kafka lists none of its logs.
bool LostLogs::may_hold_copies(std::size_t directory) const {
  const DirectoryEvidence& evidence = directories[directory];
  return lacks_directory() && (!was_registered(evidence.id) || evidence.replicas.broker_epoch >= previous->epoch);
}

std::vector<recovery::DirectoryTrace> LostLogs::traces_of(const AbsentReplica& replica) const {
  using Trace = recovery::DirectoryTrace;
  std::vector<Uuid> assigned;
  if (previous.has_value())
    assigned = replica.directory.is_zero() ? previous->directories : std::vector{replica.directory};
  const std::pair name{replica.topic, replica.partition.index};
  std::vector<Trace> traces;
  for (const DirectoryEvidence& directory : directories) {
    Trace trace{.name = directory.path, .may_be_assigned = std::erase(assigned, directory.id) != 0};
    if (!directory.run.lists_all) trace.state = Trace::State::unlisted;
    if (directory.is_older_copy()) trace.state = Trace::State::older_copy;
    if (directory.is_blank) trace.state = Trace::State::blank;
    if (const auto listed = directory.replicas.topic_ids.find(name); listed != directory.replicas.topic_ids.end())
      trace.listed = listed->second == replica.partition.topic_id ? Trace::Listed::yes : Trace::Listed::other;
    if (const auto end = directory.missing.find(name); end != directory.missing.end())
      trace.checkpointed_end = end->second;
    trace.has_journal_entries = directory.replicas.journaled.contains(replica.partition);
    traces.push_back(std::move(trace));
  }
  for (const Uuid& gone : assigned)
    traces.push_back({.name = gone.to_text(), .state = Trace::State::gone, .may_be_assigned = true});
  return traces;
}

}  // namespace highwater::engine
