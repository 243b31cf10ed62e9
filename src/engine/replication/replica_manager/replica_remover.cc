#include "engine/replication/replica_manager/replica_remover.h"

#include <memory>
#include <utility>
#include <vector>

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
  if (hosted->is_opening()) {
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
  co_await hosted.partition->store().abandon();
  const std::string path = hosted.partition->identity().path;
  const std::unique_ptr<JournaledLog> journal = hosted.partition->store().take_journal();
  reads_.release(*hosted.partition);
  hosted.partition.reset();
  if (hosted.has_folder) co_await retire(path, id);
  for (const std::vector<FoundLog>* beside : {&hosted.found.duplicates, &hosted.found.copies})
    for (const FoundLog& log : *beside)
      if (!health_.has_failed(log.directory)) co_await retire(log.path, id);
  // After the renames, because this may take long, and a new topic may be waiting for the name. If it fails, so does
  // the next write in that directory.
  if (journal != nullptr) (void)co_await journal->release();
  end(id);
}

io::Task<void> ReplicaRemover::retire(std::string path, TopicPartition id) {
  const HostedPartition& hosted = partitions_.at(id);
  auto renamed = co_await folders_.retire(std::move(path), hosted.assignment.topic, id.index, Retired::deleted);
  if (renamed.has_value())
    folders_.remove_later(std::move(*renamed), Duration::from_ms(hosted.settings.file_delete_delay_ms));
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
