#include "connect/connectors/mysql/source/old_offsets.h"

#include <functional>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/source/log_reader.h"

namespace highwater::connect::mysql_source {
namespace {

struct LogPlace {
  std::optional<Coordinates> transaction;  // its start; nothing before the first GTID event
  std::string gtid = {};
  std::uint64_t index = 0;            // of the event, as in TransactionBuilder
  std::uint64_t annotated_index = 0;  // with the annotations, whether the stream asks for them or not
  std::uint64_t end = 0;
  bool has_rows = false;
  bool is_in_transaction = true;  // as far as the event's type tells
};

class PlaceSearch {
 public:
  PlaceSearch(const Server& server, const Options& options, const TaskContext& context)
      : server_(server), options_(options), context_(context) {}

  // The first wanted event from `start` on. Nothing at the end of the file or of the log. An error that is not
  // retriable means that the binlog cannot be read from there.
  TaskResult<std::optional<LogPlace>> find(const Coordinates& start,
                                           const std::function<bool(const LogPlace&)>& is_wanted) const {
    LogReader log(options_, context_);
    HW_TRY(log.start({.at = start, .server = server_.identity}, LogReader::Role::annotated_lookup));
    for (LogPlace place; !context_.is_cancelled();) {
      HW_ASSIGN(const mysql_binlog::Event* event, log.next(Milliseconds(100)));
      if (event == nullptr) continue;
      if (log.end().file != start.file || has<mysql_binlog::Heartbeat>(*event)) return std::nullopt;
      if (log.event_start() == log.end().position) continue;  // it is not in the file
      count(*event, log, place);
      place.end = log.end().position;
      if (is_wanted(place)) return place;
    }
    return retriable("The task was stopped while it searched the binlog");
  }

 private:
  template <class Body>
  static bool has(const mysql_binlog::Event& event) {
    return std::holds_alternative<Body>(event.body);
  }

  void count(const mysql_binlog::Event& event, const LogReader& log, LogPlace& place) const {
    if (const auto* group = std::get_if<mysql_binlog::GroupStart>(&event.body)) {
      place = {Coordinates{log.end().file, log.event_start()}, group->gtid ? to_text(*group->gtid) : ""};
      return;
    }
    ++place.annotated_index;
    if (options_.includes_query || !has<mysql_binlog::RowsQuery>(event)) ++place.index;
    place.has_rows = has<mysql_binlog::Rows>(event);
    place.is_in_transaction = !has<mysql_binlog::Ignored>(event) && !has<mysql_binlog::PreviousGtids>(event) &&
                              !has<mysql_binlog::Incident>(event);
  }

  const Server& server_;
  const Options& options_;
  const TaskContext& context_;
};

// Up to Debezium 2.3.
TaskResult<> recount_events(Offset& offset, const SentRows& sent, const PlaceSearch& search) {
  const Coordinates& at = offset.position.at;
  HW_ASSIGN(const std::optional<LogPlace> last, search.find(at, [&](const LogPlace& place) {
    return place.transaction != at || place.annotated_index == sent.event;
  }));
  if (!last || last->transaction != at || (sent.rows > 0 && !last->has_rows)) return {};
  offset.stored_sent = sent;
  offset.sent = {sent.start, last->index, sent.rows, sent.transaction.empty() ? "" : last->gtid};
  return {};
}

// From Debezium 2.4 on.
TaskResult<> return_to_transaction(Offset& offset, const PlaceSearch& search) {
  const SentRows sent = offset.sent.value_or(SentRows{.start = offset.position});
  const Coordinates& at = sent.start.at;
  HW_ASSIGN(const std::optional<LogPlace> last,
            search.find({at.file}, [&](const LogPlace& place) { return place.end >= at.position; }));
  if (!last || last->end != at.position || !last->transaction) return {};
  offset.position.at = *last->transaction;
  offset.stored_sent = sent;
  offset.sent = {offset.position, last->index, sent.rows > 0 ? sent.rows : INT32_MAX, ""};
  return {};
}

TaskResult<> restate(Offset& offset, const PlaceSearch& search) {
  // Rows without their table map cannot be read.
  const auto next = search.find(offset.position.at, &LogPlace::is_in_transaction);
  if (!next && next.error().is_retriable()) return std::unexpected(next.error());
  if (!next || (*next && !(*next)->transaction)) return return_to_transaction(offset, search);
  return *next && offset.sent ? recount_events(offset, SentRows(*offset.sent), search) : TaskResult<>();
}

}  // namespace

TaskResult<> restate_old_offset(Offset& offset, mysql::Connection& connection, const Server& server,
                                const Options& options, const TaskContext& context) {
  const bool names_gtid =
      offset.sent && !offset.sent->transaction.empty() && !offset.sent->transaction.starts_with("file=");
  if (!server.dialect.mariadb || !offset.position.server.empty() || offset.position.gtids || names_gtid ||
      offset.is_in_snapshot)
    return {};
  HW_ASSIGN(const Position end, read_log_end(connection));
  if (offset.position.at >= end.at) return {};
  const TaskResult<> restated = restate(offset, PlaceSearch(server, options, context));
  // The stream reports a position that cannot be read.
  return restated || restated.error().is_retriable() ? restated : TaskResult<>();
}

}  // namespace highwater::connect::mysql_source
