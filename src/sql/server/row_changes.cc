#include "sql/server/row_changes.h"

#include <fmt/core.h>

#include <utility>

#include "sql/server/inserts.h"
#include "sql/syntax/lexer.h"

namespace highwater::sql {
namespace {

SqlResult<SourcePtr> change_target(const Session& session, const Statement& statement) {
  HW_ASSIGN(SourcePtr target, insert_target(session, statement));
  // PostgreSQL would fail if another transaction had changed the row since the snapshot, which we cannot tell.
  if (target->kind == SourceKind::table && session.read_point->held())
    return unsupported(fmt::format(
        "A REPEATABLE READ transaction cannot change table {} after a read, because a concurrent change of the row "
        "would go unnoticed. Use READ COMMITTED.",
        quote_identifier(target->name)));
  return target;
}

void remember_written(const Session& session, const kafka::Offsets& ends) {
  session.changes->note_written(ends);
  session.changes->forget_dropped(session.engine().catalog());
}

SqlResult<Json> write_or_defer(Session& session, const Statement& statement, TopicWrite change) {
  if (session.transaction) {
    const auto facts = session.clients->admin().describe_topic(change.topic);
    if (!facts) return cluster_error(fmt::format("Cannot write to topic '{}'", change.topic), facts.error());
    change.topic_id = facts->id;
    HW_TRY(session.changes->add(*session.transaction, std::move(change), session.exchange->request().reservation()));
    return Json();
  }
  HW_ASSIGN(const kafka::Offsets ends, write_change(*session.clients, change));
  remember_written(session, ends);
  if (!session.reports_offsets) return Json();
  Json offsets = Json::object();
  for (const auto& [partition, end] : ends) offsets.add(fmt::format("{}/{}", partition.topic, partition.index), end);
  return list_entity("written", statement, "writtenOffsets", std::move(offsets));
}

SqlResult<void> write_pending(Session& session, const OwnChanges::Pending& pending) {
  std::set<std::string_view> topics;
  for (const TopicWrite& change : pending.changes) {
    if (!topics.insert(change.topic).second) continue;
    // Much time may have passed since the statement.
    HW_TRY(require(*session.user, api::AclOperation::write, change.topic));
  }
  HW_ASSIGN(const kafka::Offsets ends, session.backend.atomic_writer.write(session.clients, pending.changes));
  remember_written(session, ends);
  return {};
}

}  // namespace

SqlResult<Json> insert_values(Session& session, const Statement& statement) {
  HW_ASSIGN(const SourcePtr target, change_target(session, statement));
  HW_ASSIGN(auto records, encode_insert(statement, session.engine().catalog(), session.registry));
  auto&& placer = session.backend.own_clients->placer_for(*target);
  TopicWrite change{target->topic, {}};
  for (InsertedRecord& record : records) {
    const std::optional<std::int32_t> partition = placer.partition_of(record.key);
    change.records.push_back({std::move(record.key), std::move(record.value), partition, record.timestamp});
  }
  return write_or_defer(session, statement, std::move(change));
}

SqlResult<Json> delete_rows(Session& session, const Statement& statement) {
  HW_ASSIGN(const SourcePtr table, change_target(session, statement));
  HW_ASSIGN(const DeletedKeys deleted, evaluate_delete(statement, session.engine().catalog()));
  HW_ASSIGN(const bool may_read, is_granted(require(*session.user, api::AclOperation::read, table->topic)));
  HW_ASSIGN(TopicWrite change,
            find_tombstones(deleted, session.backend.own_clients->placer_for(*table), *session.clients,
                            session.registry, may_read ? &session.backend.searched_offsets : nullptr));
  return write_or_defer(session, statement, std::move(change));
}

SqlResult<void> commit_changes(Session& session) {
  if (!session.transaction) return {};
  HW_ASSIGN(const OwnChanges::Pending pending, session.changes->take_pending(*session.transaction));
  if (pending.changes.empty()) return {};
  SqlResult<void> written = write_pending(session, pending);
  using enum services::AuditEvent::Outcome;
  const auto failure = !written && written.error().kind == ErrorKind::denied ? denied : failed;
  session.backend.context.audit(session.exchange->request(), {"COMMIT", "", written ? done : failure});
  return written;
}

}  // namespace highwater::sql
