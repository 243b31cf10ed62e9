#include "connect/connectors/mysql/source/transaction_reader.h"

#include <fmt/core.h>

#include <ranges>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"

namespace highwater::connect::mysql_source {

TaskResult<TransactionReader> TransactionReader::open(const Position& position, TransactionBuilder::Keep keep,
                                                      const Options& options, const TaskContext& context) {
  LogReader log(options, context);
  const auto started = log.start(position, LogReader::Role::lookup);
  // The address may lead to another server by now. The next task decides what follows from that.
  if (!started) return log.has_gap() ? retriable(started.error().text) : std::unexpected(started.error());
  return TransactionReader(std::move(log), options, keep);
}

TaskResult<TransactionReader::Step> TransactionReader::read(Milliseconds wait) {
  const TaskResult<const mysql_binlog::Event*> next = log_.next(wait);
  if (!next && log_.has_gap()) {
    Coordinates unfinished = builder_.is_open() ? transaction().content.start : log_.end();
    HW_TRY(log_.skip_torn_end(unfinished, next.error()));
    torn_end_ = std::move(unfinished);
    return Step::within;
  }
  HW_ASSIGN(const mysql_binlog::Event* event, next);
  if (event == nullptr) return Step::idle;
  if (const auto* format = std::get_if<mysql_binlog::FormatDescription>(&event->body);
      format != nullptr && format->follows_start && !is_skipping_)
    restarted_server_ = event->header.server_id;
  const auto has_ended = builder_.add(*event, log_.end().file, log_.event_start());
  if (!has_ended)
    return fatal(fmt::format("The binlog cannot be processed at {}:{}: {}", log_.end().file, log_.event_start(),
                             has_ended.error().text));
  if (!*has_ended) return Step::within;
  Transaction& ended = builder_.transaction();
  is_skipping_ = is_skipping_ && ended.kind == Transaction::Kind::none &&
                 !std::holds_alternative<mysql_binlog::Heartbeat>(event->body);
  if (is_skipping_) return Step::within;
  ended.end = log_.end();
  ended.fingerprint = log_.fingerprint();
  ended.content.file_time = ended.fingerprint.file_time;
  return Step::ended;
}

TaskResult<> scan_log(const Position& from, const Coordinates& to, const LogVisitor& visitor, const Options& options,
                      const TaskContext& context) {
  HW_ASSIGN(auto reader, TransactionReader::open(from, TransactionBuilder::Keep::statements, options, context));
  while (reader.log().end() < to) {
    if (context.is_cancelled()) return retriable("The task was stopped while it searched the binlog");
    HW_ASSIGN(const auto step, reader.read(Milliseconds(100)));
    Content& content = reader.transaction().content;
    if (visitor.on_statement)
      for (const Entry& entry : content.entries)
        visitor.on_statement(std::get<Statement>(entry.body), {content.start.file, entry.position});
    content.entries.clear();
    if (step == TransactionReader::Step::ended && visitor.on_transaction) visitor.on_transaction(reader.transaction());
  }
  return {};
}

void PreparedTransactions::add(Transaction& prepare) {
  forget(prepare.xid);
  if (contents_.size() >= max_count) return;
  Content& content = contents_[prepare.xid] = std::move(prepare.content);
  content.bytes += content.entries.capacity() * sizeof(Entry);
  if (content.is_dropped || bytes_ + content.bytes > max_bytes) {
    content.entries = std::vector<Entry>();
    content.is_dropped = true;
    content.bytes = 0;
  }
  bytes_ += content.bytes;
}

void PreparedTransactions::forget(const std::string& xid) {
  if (const auto node = contents_.extract(xid)) bytes_ -= node.mapped().bytes;
}

TaskResult<std::optional<Content>> PreparedTransactions::take(const Transaction& commit, const Server& server,
                                                              const Options& options, TaskContext& context) {
  if (!contents_.contains(commit.xid)) {
    context.report_waiting("Searching the binlog for the rows of the XA transaction " + printable(commit.xid));
    const TaskResult<> searched = search(commit, server, options, context);
    context.report_waiting("");
    HW_TRY(searched);
  }
  auto node = contents_.extract(commit.xid);
  if (!node) return std::nullopt;
  bytes_ -= node.mapped().bytes;
  return std::move(node.mapped());
}

// From the newest file back. The others that are open in the commit's file are kept, to spare their searches.
TaskResult<> PreparedTransactions::search(const Transaction& commit, const Server& server, const Options& options,
                                          TaskContext& context) {
  HW_ASSIGN(mysql::Connection connection, open_database(options, context));
  HW_ASSIGN(const std::vector<Coordinates> files, list_log_files(connection));
  const Coordinates& limit = commit.content.start;
  for (const Coordinates& file : std::views::reverse(files)) {
    if (file.file_number() > limit.file_number()) continue;
    const bool is_newest = file.file == limit.file;
    std::map<std::string, Content> open;
    bool is_named = false;
    const auto on_transaction = [&](const Transaction& seen) {
      if (seen.xid.empty()) return;
      open.erase(seen.xid);
      const bool is_wanted = seen.xid == commit.xid;
      is_named = is_named || is_wanted;
      if (seen.kind != Transaction::Kind::xa_prepare ||
          !(is_wanted || (is_newest && open.size() + contents_.size() < max_count)))
        return;
      Content& content = open[seen.xid] = seen.content;
      content.is_dropped = true;
      content.bytes = 0;
    };
    HW_TRY(scan_log({.at = {file.file}, .server = server.identity}, is_newest ? limit : file,
                    {.on_transaction = on_transaction}, options, context));
    contents_.merge(open);
    if (contents_.contains(commit.xid)) return {};
    if (is_named) break;  // by an earlier transaction with this XID
  }
  return {};
}

}  // namespace highwater::connect::mysql_source
