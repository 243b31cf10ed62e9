#include "broker/machines/share/sessions.h"

#include <algorithm>

namespace highwater::share {

using api::ErrorCode;

Result<SessionFetch, ErrorCode> Sessions::fetch(const SessionRequest& request) {
  const auto found = request.epoch == opening_epoch ? open(request) : resume(request);
  if (!found) return std::unexpected(found.error());
  Session& session = **found;
  SessionFetch result{session.member, {}};
  if (request.epoch == closing_epoch) return result;
  partition_count_ -= session.partitions.size();
  for (const TopicPartition& partition : request.added) session.partitions.try_emplace(partition, true);
  if (request.epoch != opening_epoch)
    for (const TopicPartition& partition : request.forgotten) session.partitions.erase(partition);
  partition_count_ += session.partitions.size();
  if (session.partitions.empty()) return result;
  result.partitions.reserve(session.partitions.size());
  for (auto& [id, must_report] : session.partitions)
    result.partitions.push_back({id, std::exchange(must_report, false)});
  // Not by the epoch as in Kafka: acknowledgements advance that too, so a partition might never come first.
  const auto first = static_cast<std::ptrdiff_t>(session.fetches++ % result.partitions.size());
  std::rotate(result.partitions.begin(), result.partitions.begin() + first, result.partitions.end());
  return result;
}

Result<MemberHandle, ErrorCode> Sessions::acknowledge(const SessionRequest& request) {
  if (request.epoch == opening_epoch) return std::unexpected(ErrorCode::invalid_share_session_epoch);
  const auto found = resume(request);
  if (!found) return std::unexpected(found.error());
  return (*found)->member;
}

bool Sessions::has_room(const SessionRequest& request, const Session* session) const {
  if (partition_count_ + request.added.size() <= session_partitions_max) return true;
  const auto is_new = [session](const TopicPartition& partition) {
    return session == nullptr || !session->partitions.contains(partition);
  };
  return partition_count_ + static_cast<std::size_t>(std::ranges::count_if(request.added, is_new)) <=
         session_partitions_max;
}

Result<Sessions::Session*, ErrorCode> Sessions::open(const SessionRequest& request) {
  const auto old = sessions_.find({request.group, request.member});
  const Session* replaced = old == sessions_.end() ? nullptr : &old->second;
  if ((replaced == nullptr && sessions_.size() >= sessions_max_) || !has_room(request, replaced))
    return std::unexpected(ErrorCode::share_session_limit_reached);
  if (replaced != nullptr) close(*replaced->member);
  auto member = std::make_shared<Member>();
  member->group = request.group;
  member->id = request.member;
  member->session = ++last_session_;
  const Key key{member->group, member->id};
  by_connection_.emplace(request.connection, key);
  return &sessions_.emplace(key, Session{std::move(member), request.connection}).first->second;
}

Result<Sessions::Session*, ErrorCode> Sessions::resume(const SessionRequest& request) {
  const auto found = sessions_.find({request.group, request.member});
  if (found == sessions_.end()) return std::unexpected(ErrorCode::share_session_not_found);
  Session& session = found->second;
  if (request.epoch == closing_epoch) return &session;
  if (request.epoch != session.epoch) return std::unexpected(ErrorCode::invalid_share_session_epoch);
  if (!has_room(request, &session)) return std::unexpected(ErrorCode::share_session_limit_reached);
  session.epoch = session.epoch == INT32_MAX ? 1 : session.epoch + 1;
  return &session;
}

Sessions::Session* Sessions::find(const Member& member) {
  const auto found = sessions_.find({member.group, member.id});
  return found != sessions_.end() && found->second.member.get() == &member ? &found->second : nullptr;
}

void Sessions::note_error(const Member& member, const TopicPartition& partition) {
  Session* session = find(member);
  if (session == nullptr) return;
  if (const auto found = session->partitions.find(partition); found != session->partitions.end()) found->second = true;
}

bool Sessions::close(const Member& member) {
  const Session* session = find(member);
  if (session == nullptr) return false;
  const std::shared_ptr<Member> owner = session->member;  // of the key's bytes
  const Key key{owner->group, owner->id};
  owner->closed = true;
  partition_count_ -= session->partitions.size();
  by_connection_.erase({session->connection, key});
  sessions_.erase(key);
  return true;
}

std::vector<MemberHandle> Sessions::disconnect(std::uint64_t connection) {
  std::vector<MemberHandle> members;
  for (auto at = by_connection_.lower_bound({connection, {}}); at != by_connection_.end() && at->first == connection;
       ++at)
    members.push_back(sessions_.at(at->second).member);
  for (const MemberHandle& member : members) close(*member);
  evictions_ += members.size();
  return members;
}

}  // namespace highwater::share
