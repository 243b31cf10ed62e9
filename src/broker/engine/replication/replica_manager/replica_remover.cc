#include "broker/engine/replication/replica_manager/replica_remover.h"

#include <memory>
#include <utility>
#include <vector>

#include "broker/engine/log/dirs/folder_checks.h"
#include "broker/engine/replication/partition/remote_copies.h"

namespace highwater::engine {

ReplicaRemover::ReplicaRemover(io::Reactor& reactor, HostedPartitions& partitions, const LogDirHealth& health,
                               LogFolders& folders, ReadProcessor& reads, Listener& listener)
    : reactor_(reactor),
      partitions_(partitions),
      health_(health),
      folders_(folders),
      reads_(reads),
      listener_(listener),
      tasks_(reactor.ready()) {}

void ReplicaRemover::remove(const TopicPartition& id) {
  HostedPartition* hosted = partitions_.find(id);
  if (hosted == nullptr) return;
  hosted->is_reassigned = false;
  if (hosted->is_being_removed()) return;
  if (hosted->partition != nullptr) hosted->partition->resign();
  if (hosted->state == HostedPartition::State::deferred) {
    hosted->closed.reset();
    begin(*hosted);
  } else if (hosted->is_opening()) {
    hosted->state = HostedPartition::State::cancelled;
  } else {
    begin(*hosted);
  }
}

void ReplicaRemover::begin(HostedPartition& hosted) {
  hosted.state = HostedPartition::State::removing;
  partitions_.operations().begin();
  tasks_.spawn(remove_log(hosted.assignment.partition));
}

// The entry stays until the folders are renamed; otherwise a new assignment of the partition would adopt them.
io::Task<void> ReplicaRemover::remove_log(TopicPartition id) {
  HostedPartition& hosted = partitions_.at(id);
  co_await hosted.users.wait(reactor_);
  const std::string path = hosted.partition != nullptr ? hosted.partition->identity().path : hosted.found.log->path;
  std::optional<RemovedLog> tiered;
  std::unique_ptr<JournaledLog> journal;
  if (hosted.partition == nullptr) {
    // Of a deferred log, only the manifest has said whose the folder is. The next start sets a foreign one aside.
    const auto confirmed = co_await confirm_topic_id(reactor_.files(), *hosted.found.log);
    hosted.has_folder = confirmed.has_value() && hosted.found.log->topic_id == id.topic_id;
  } else {
    tiered = describe_if_tiered(*hosted.partition);
    co_await hosted.partition->store().abandon();
    journal = hosted.partition->store().take_journal();
    reads_.release(*hosted.partition);
    hosted.partition.reset();
  }
  const Duration delay = Duration::from_ms(hosted.settings.file_delete_delay_ms);
  if (hosted.has_folder && tiered.has_value()) {
    co_await hold(path, std::move(*tiered), delay);
  } else if (hosted.has_folder) {
    co_await retire(path, hosted.assignment.topic, id.index, delay);
  }
  for (const std::vector<FoundLog>* beside : {&hosted.found.duplicates, &hosted.found.copies})
    for (const FoundLog& log : *beside)
      if (!health_.has_failed(log.directory)) co_await retire(log.path, hosted.assignment.topic, id.index, delay);
  // After the renames, because this may take long, and a new topic may be waiting for the name. If it fails, so does
  // the next write in that directory.
  if (journal != nullptr) (void)co_await journal->release();
  end(id);
}

RemoteGuard* ReplicaRemover::guard() const {
  return partitions_.remote_copies() != nullptr ? partitions_.remote_copies()->guard() : nullptr;
}

std::optional<RemovedLog> ReplicaRemover::describe_if_tiered(const Partition& partition) const {
  const Partition::Identity& identity = partition.identity();
  if (guard() == nullptr || !guard()->is_tiered(identity.id.topic_id)) return std::nullopt;
  const LogStore& store = partition.store();
  if (store.local_start() >= store.end()) return std::nullopt;
  return RemovedLog{identity.id,
                    identity.topic,
                    identity.directory,
                    store.local_start(),
                    partition.high_watermark(),
                    store.end(),
                    store.admission().epochs()};
}

io::Task<void> ReplicaRemover::retire(std::string path, std::string topic, std::int32_t index, Duration delay) {
  auto renamed = co_await folders_.retire(std::move(path), std::move(topic), index, Retired::deleted);
  if (renamed.has_value()) folders_.remove_later(std::move(*renamed), delay);
}

// No start deletes a stray, so a crash loses nothing.
io::Task<void> ReplicaRemover::hold(std::string path, RemovedLog log, Duration delay) {
  const auto renamed = co_await folders_.retire(std::move(path), log.topic, log.id.index, Retired::stray);
  if (!renamed.has_value() || guard() == nullptr) co_return;
  log.path = *renamed;
  auto release = [this, stray = log.path, topic = log.topic, index = log.id.index, delay] {
    tasks_.spawn(retire(stray, topic, index, delay));
  };
  guard()->hold(std::move(log), std::move(release));
}

void ReplicaRemover::end(const TopicPartition& id) {
  HostedPartition& hosted = partitions_.at(id);
  const bool is_reassigned = hosted.is_reassigned;
  Assignment assignment = std::move(hosted.assignment);
  const configs::TopicSettings settings = hosted.settings;
  partitions_.extract(id).reset();
  folders_.log_dirs().note_removed(assignment.topic, id);
  if (is_reassigned) listener_.on_reassigned(std::move(assignment), settings);
  partitions_.operations().end();
}

}  // namespace highwater::engine
