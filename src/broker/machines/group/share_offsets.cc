#include <algorithm>
#include <set>
#include <utility>

#include "broker/machines/group/share_groups.h"
#include "common/protocol/messages/alter_share_group_offsets_request.h"
#include "common/protocol/messages/delete_share_group_offsets_request.h"

namespace highwater::group {
namespace {

using messages::AlterShareGroupOffsetsResponse;
using messages::DeleteShareGroupOffsetsResponse;

constexpr Duration first_retry_pause = Duration::from_ms(100);

template <class Result>
void set_result(Result& result, ErrorCode error, std::string_view message = {}) {
  result.error_code = api::wire_code(error);
  if (error != ErrorCode::none) result.error_message = message.empty() ? api::error_text(error) : message;
}

Refusal not_empty() { return {ErrorCode::non_empty_group, "The group is not empty."}; }

// By topic, the first call that failed.
std::map<Uuid, const share_state::Outcome*> failed_topics(const ShareStateJob& job) {
  std::map<Uuid, const share_state::Outcome*> failed;
  for (const ShareStateJob::Call& call : job.calls)
    if (call.outcome.error != ErrorCode::none) failed.try_emplace(call.partition.topic_id, &call.outcome);
  return failed;
}

// Whether the group has had state for all partitions of the topic, so that any other was added since. Until then the
// topic stays listed as initializing, if need be without partitions; afterwards it is not listed there again.
bool is_established(const ShareStateIndex& index, const Uuid& topic) {
  return index.initialized.contains(topic) && !index.initializing.contains(topic);
}

void mark_initializing(ShareStateIndex& index, const ShareStateJob& job, const metadata::MetadataImage& image) {
  for (const ShareStateJob::Call& call : job.calls) {
    const Uuid& topic = call.partition.topic_id;
    if (is_established(index, topic)) continue;
    index.initializing[topic].push_back(call.partition.index);
    index.names.try_emplace(topic, image.find_topic(topic)->name);
    index.deleting.erase(topic);
  }
  for (auto& [topic, indexes] : index.initializing) make_ascending(indexes);
}

void mark_deleting(ShareStateIndex& index, const Uuid& topic) {
  const auto known = index.names.find(topic);
  if (known == index.names.end()) return;
  std::string name = known->second;
  index.forget(topic);
  index.deleting.emplace(topic, std::move(name));
}

bool lists(const Partitions& partitions, const TopicPartition& partition) {
  const auto found = partitions.find(partition.topic_id);
  return found != partitions.end() && contains(found->second, partition.index);
}

}  // namespace

// --- Jobs -----------------------------------------------------------------------------------------------------------

void ShareGroups::start_job(ShareStateJob job, Completion complete) {
  running_[job.group].complete = std::move(complete);
  new_jobs_.push_back(std::move(job));
}

std::optional<ShareStateJob> ShareGroups::take_job() {
  if (new_jobs_.empty()) return std::nullopt;
  ShareStateJob job = std::move(new_jobs_.front());
  new_jobs_.pop_front();
  return job;
}

bool ShareGroups::defer(std::string_view id, std::function<void()> request) {
  const auto found = running_.find(id);
  if (found == running_.end()) return false;
  found->second.waiting.push_back(std::move(request));
  return true;
}

void ShareGroups::on_job_done(const ShareStateJob& job, Now now) {
  RunningJob done = std::move(running_.extract(job.group).mapped());
  done.complete(job, now);
  while (!done.waiting.empty() && !running_.contains(job.group)) {
    done.waiting.front()();
    done.waiting.pop_front();
  }
  if (!done.waiting.empty()) running_[job.group].waiting = std::move(done.waiting);
}

bool ShareGroups::write_state(std::string_view id, const ShareStateIndex& index) {
  StateRecord record = share_records::state(id, index);
  if (!book_.can_store(record)) return false;
  write(std::move(record));
  return true;
}

// --- Initialization -------------------------------------------------------------------------------------------------

bool ShareGroups::initialize_partitions(ShareGroup& group, GroupEpoch group_epoch, Now now) {
  if (running_.contains(group.id()) || now.instant < group.retry_at) return false;
  ShareStateJob job{group.id(), {}};
  bool may_be_retry = false;
  for (const auto& [name, subscribers] : group.topics()) {
    const metadata::TopicImage* topic = book_.image->find_topic(name);
    for (std::int32_t index = 0; topic != nullptr && std::cmp_less(index, topic->partitions.size()); ++index) {
      const TopicPartition partition{topic->id, index};
      if (lists(group.state().initialized, partition)) continue;
      may_be_retry =
          may_be_retry || lists(group.state().initializing, partition) || is_established(group.state(), topic->id);
      job.calls.push_back({partition, share_state::Initialize{}});
    }
  }
  if (job.calls.empty()) return true;

  ShareStateIndex index = group.state();
  mark_initializing(index, job, *book_.image);
  ShareStateIndex afterwards = index;
  for (const ShareStateJob::Call& call : job.calls)
    if (is_established(index, call.partition.topic_id))
      afterwards.initialized[call.partition.topic_id].push_back(call.partition.index);
  if (!book_.can_store(share_records::state(group.id(), afterwards)) || !write_state(group.id(), index)) {
    book_.log.error("[GroupId {}] {}", group.id(), record_too_large("list of share partitions").message);
    group.retry_at = now.instant + book_.settings.share.initialize_retry_interval;
    return false;
  }
  // The earlier attempt may still arrive and would reset what members have consumed by then. A higher epoch fences it.
  if (may_be_retry && group_epoch == GroupEpoch::unchanged) begin_epoch(group);
  // All records of an added partition were written after the group began to read the topic.
  for (ShareStateJob::Call& call : job.calls)
    call.operation =
        share_state::Initialize{group.epochs().group, is_established(index, call.partition.topic_id) ? 0 : no_offset};
  start_job(std::move(job), [this](const ShareStateJob& done, Now then) {
    finish_initialization(done);
    ShareGroup& same = *find(done.group);
    const auto failed = failed_topics(done);
    const Duration longer = std::max(first_retry_pause, same.retry_pause + same.retry_pause);
    same.retry_pause = failed.empty() ? Duration() : std::min(longer, book_.settings.share.initialize_retry_interval);
    same.retry_at = then.instant + same.retry_pause;
    if (failed.empty()) return;
    const share_state::Outcome& first = *failed.begin()->second;
    book_.log.warn("[GroupId {}] Initializing share partitions failed and will be retried: {} {}", done.group,
                   api::error_name(first.error), first.message);
  });
  return false;
}

// Failed partitions stay listed as initializing: their state may exist, and must be deleted with the group.
void ShareGroups::finish_initialization(const ShareStateJob& job) {
  ShareStateIndex index = find(job.group)->state();
  bool has_changed = false;
  for (const ShareStateJob::Call& call : job.calls) {
    if (call.outcome.error != ErrorCode::none || !index.names.contains(call.partition.topic_id)) continue;
    index.initialized[call.partition.topic_id].push_back(call.partition.index);
    has_changed = true;
  }
  if (!has_changed) return;
  for (auto& entry : index.initialized) {
    make_ascending(entry.second);
    const auto pending = index.initializing.find(entry.first);
    if (pending == index.initializing.end()) continue;
    std::erase_if(pending->second, [&](std::int32_t partition) { return contains(entry.second, partition); });
    const metadata::TopicImage* topic = book_.image->find_topic(entry.first);
    const bool is_complete = topic == nullptr || entry.second.size() >= topic->partitions.size();
    if (pending->second.empty() && is_complete) index.initializing.erase(pending);
  }
  write_state(job.group, index);
}

void ShareGroups::on_alter_offsets(RequestId request, const messages::AlterShareGroupOffsetsRequest& what) {
  using Response = AlterShareGroupOffsetsResponse;
  const std::string_view id = what.group_id.view();
  if (defer(id, [this, request, what] { on_alter_offsets(request, what); })) return;
  ShareGroup* group = find(id);
  if (group == nullptr && book_.find(id) != nullptr)
    return book_.answer(request, response_to<Response>(missing_group(book_, id, "share")));
  if (group != nullptr && !group->is_empty()) return book_.answer(request, response_to<Response>(not_empty()));

  Response response;
  std::map<TopicPartition, Offset> offsets;
  for (const auto& asked : what.topics) {
    const metadata::TopicImage* topic = book_.image->find_topic(asked.topic_name.view());
    auto& result = response.responses.emplace_back();
    result.topic_name = asked.topic_name.owned();
    if (topic != nullptr) result.topic_id = topic->id;
    for (const auto& partition : asked.partitions) {
      result.partitions.emplace_back().partition_index = partition.partition_index;
      if (topic == nullptr || topic->find_partition(partition.partition_index) == nullptr) {
        set_result(result.partitions.back(), ErrorCode::unknown_topic_or_partition);
      } else if (partition.start_offset < no_offset) {
        set_result(result.partitions.back(), ErrorCode::invalid_request, "The start offset must be -1 or greater.");
      } else {
        offsets[{topic->id, partition.partition_index}] = partition.start_offset;
      }
    }
  }
  if (offsets.empty()) return book_.answer(request, std::move(response));

  // In the epoch of the stored state, the share coordinator would take offset -1 for a retry and ignore it.
  const auto is_unset = [](const auto& entry) { return entry.second == no_offset; };
  if (group != nullptr && std::ranges::any_of(offsets, is_unset)) begin_epoch(*group);
  ShareStateJob job{std::string(id), {}};
  const std::int32_t epoch = (group != nullptr ? group->epochs() : GroupEpochs()).group;
  for (const auto& [partition, offset] : offsets)
    job.calls.push_back({partition, share_state::Initialize{epoch, offset}});
  ShareStateIndex index = group != nullptr ? group->state() : ShareStateIndex();
  mark_initializing(index, job, *book_.image);
  if (!write_state(id, index))
    return book_.answer(request, response_to<Response>(record_too_large("list of share partitions")));
  start_job(std::move(job), [this, request, response = std::move(response)](const ShareStateJob& done, Now) mutable {
    finish_initialization(done);
    for (auto& topic : response.responses)
      for (auto& result : topic.partitions) {
        if (result.error_code != 0) continue;
        const TopicPartition partition{topic.topic_id, result.partition_index};
        const auto call = std::ranges::lower_bound(done.calls, partition, {}, &ShareStateJob::Call::partition);
        set_result(result, call->outcome.error, call->outcome.message);
      }
    book_.answer(request, std::move(response));
  });
}

// --- Deletion -------------------------------------------------------------------------------------------------------

void ShareGroups::add_deletions(ShareStateJob& job, const Uuid& id) const {
  const metadata::TopicImage* topic = book_.image->find_topic(id);
  for (std::int32_t index = 0; topic != nullptr && std::cmp_less(index, topic->partitions.size()); ++index)
    job.calls.push_back({{id, index}, share_state::Delete{}});
}

void ShareGroups::on_delete_offsets(RequestId request, const messages::DeleteShareGroupOffsetsRequest& what) {
  using Response = DeleteShareGroupOffsetsResponse;
  const std::string_view id = what.group_id.view();
  if (defer(id, [this, request, what] { on_delete_offsets(request, what); })) return;
  const ShareGroup* group = find(id);
  if (group == nullptr) return book_.answer(request, response_to<Response>(missing_group(book_, id, "share")));
  if (!group->is_empty()) return book_.answer(request, response_to<Response>(not_empty()));

  Response response;
  ShareStateJob job{std::string(id), {}};
  ShareStateIndex index = group->state();
  std::set<std::string_view> seen;
  for (const auto& asked : what.topics) {
    if (!seen.insert(asked.topic_name.view()).second) continue;
    const metadata::TopicImage* topic = book_.image->find_topic(asked.topic_name.view());
    auto& result = response.responses.emplace_back();
    result.topic_name = asked.topic_name.owned();
    if (topic == nullptr || !index.has(topic->id)) {
      set_result(result, ErrorCode::unknown_topic_or_partition,
                 topic == nullptr ? "" : "There is no offset information to delete.");
      continue;
    }
    result.topic_id = topic->id;
    mark_deleting(index, topic->id);
    add_deletions(job, topic->id);
  }
  if (job.calls.empty()) return book_.answer(request, std::move(response));
  if (!write_state(id, index))
    return book_.answer(request, response_to<Response>(record_too_large("list of share partitions")));
  start_job(std::move(job), [this, request, response = std::move(response)](const ShareStateJob& done, Now) mutable {
    const auto failed = failed_topics(done);
    ShareStateIndex after = find(done.group)->state();
    for (auto& result : response.responses) {
      if (const auto failure = failed.find(result.topic_id); failure != failed.end())
        set_result(result, failure->second->error, failure->second->message);
      if (result.error_code == 0) after.deleting.erase(result.topic_id);
    }
    write_state(done.group, after);
    book_.answer(request, std::move(response));
  });
}

void ShareGroups::on_delete_group(RequestId request, const std::string& id) {
  if (defer(id, [this, request, id] { on_delete_group(request, id); })) return;
  const auto respond = [this, request, id](ErrorCode error, const std::string& message = {}) {
    messages::DeleteGroupsResponse response;
    response.results.push_back({id, api::wire_code(error)});
    if (!message.empty()) response.results.back().error_message = message;
    book_.answer(request, std::move(response));
  };
  const ShareGroup* group = find(id);
  if (group == nullptr) return respond(ErrorCode::group_id_not_found);
  if (!group->is_empty()) return respond(ErrorCode::non_empty_group);

  ShareStateIndex index = group->state();
  for (const auto& [topic, name] : group->state().names) mark_deleting(index, topic);
  ShareStateJob job{id, {}};
  for (const auto& [topic, name] : index.deleting) add_deletions(job, topic);
  if (!write_state(id, index))
    return respond(ErrorCode::unknown_server_error, record_too_large("list of share partitions").message);
  start_job(std::move(job), [this, respond](const ShareStateJob& done, Now) {
    if (const auto failed = failed_topics(done); !failed.empty())
      return respond(failed.begin()->second->error, failed.begin()->second->message);
    const ShareGroup& same = *find(done.group);
    if (!same.is_empty()) return respond(ErrorCode::non_empty_group);
    book_.log.info("The share group {} was deleted.", done.group);
    book_.end(same);
    respond(ErrorCode::none);
  });
}

// Only a topic that was seen to be deleted is dropped. One that is merely unknown may be newer than this broker's
// metadata, and initializing it again would reset its state.
void ShareGroups::on_image(const metadata::ImageHandle& before) {
  if (before->topic_names().is_same_as(book_.image->topic_names())) return;
  for (const auto& [id, unused] : book_.groups) {
    const ShareGroup* group = find(id);
    if (group == nullptr) continue;
    std::vector<Uuid> deleted;
    for (const auto* topics : {&group->state().names, &group->state().deleting})
      for (const auto& [topic, name] : *topics)
        if (book_.image->find_topic(topic) == nullptr && before->find_topic(topic) != nullptr) deleted.push_back(topic);
    if (deleted.empty()) continue;
    const EventCheck check(book_, id);
    ShareStateIndex index = group->state();
    for (const Uuid& topic : deleted) index.forget(topic);
    write_state(id, index);
  }
}

}  // namespace highwater::group
