// Reads a replication slot from a position. The slot advances only to offsets that are committed in Kafka.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>

#include "connect/connectors/capture/metadata_records.h"
#include "connect/connectors/postgres/source/deferred_rows.h"
#include "connect/connectors/postgres/source/incremental_reader.h"
#include "connect/connectors/postgres/source/replication.h"
#include "connect/connectors/postgres/source/stream_tables.h"
#include "connect/connectors/postgres/source/streamed_tables.h"

namespace highwater::connect::postgres_source {

class ChangeStream {
 public:
  // The server has the slot, and find_gap() has found none. The references outlive the stream.
  static TaskResult<ChangeStream> start(Replication replication, Position position, ColumnHistory& history,
                                        IncrementalReader& incremental, const Options& options, capture::Gaps& gaps,
                                        SourceContext& context);

  // Returns whether the position is worth an offset even without records. If the server had nothing to send, the batch
  // has an idle_socket.
  TaskResult<bool> read(SourceBatch& batch);
  bool is_between_transactions() const { return commit_lsn_ == 0 && replay_.is_done(); }
  // Whether it has passed all that an earlier stream can have sent, and all that a snapshot has seen.
  bool is_past_repeats() const { return position_.lsn >= repeats_end_; }
  // When read() has work even if the server sends nothing.
  Clock::time_point due() const { return std::min({status_due_, silence_due_, ping_due_}); }
  // See CaptureProgress.
  std::optional<std::int64_t> current_ms() const { return current_ms_; }
  const Position& position() const { return position_; }
  // The captured tables that were truncated or described since the last call.
  StreamedTables::Entries take_streamed() { return std::exchange(streamed_, {}); }
  // Those whose events may have got another shape since the last call, each with the last such transaction.
  std::map<std::string, std::uint32_t> take_reshaped() { return std::exchange(reshaped_, {}); }
  // After an error of read(): whether the server's log differs from the one that the position is of.
  bool has_diverged() const { return has_diverged_; }
  TaskResult<> confirm(Lsn lsn);
  TaskResult<> send_status(Reply reply = Reply::none);

 private:
  ChangeStream(postgres::Connection connection, const Position& position, const ReplayCheck& replay,
               ColumnHistory& history, IncrementalReader& incremental, const Options& options, capture::Gaps& gaps,
               SourceContext& context);

  TaskResult<> read_messages(SourceBatch& batch);
  TaskResult<> check_silence();
  TaskResult<> handle(std::vector<Record>& records);
  TaskResult<> handle_keepalive();
  TaskResult<> handle_begin(std::vector<Record>& records);
  TaskResult<> handle_commit(std::vector<Record>& records);
  TaskResult<> handle_change(char operation, std::vector<Record>& records);
  void note_table(const StreamTable& table, char operation);
  TaskResult<> handle_captured(StreamTable& table, char operation, std::vector<Record>& records);
  TaskResult<> append_events(StreamTable& table, char operation, std::vector<Record>& records);
  void release_rows(std::uint32_t table, std::vector<Record>& records);
  void number_events(const std::string& table, std::vector<Record>& records, std::size_t first);
  std::unexpected<TaskError> diverged(Lsn lsn);

  postgres::Connection connection_;
  IncrementalReader* incremental_;
  const Options* options_;
  capture::Gaps* gaps_;
  SourceContext* context_;
  StreamTables tables_;
  std::map<std::uint32_t, std::pair<std::string, DeferredRows>> deferred_;  // by table, with its name
  std::optional<capture::TransactionRecords> transactions_;
  std::vector<std::uint32_t> described_;  // since the last change
  StreamedTables::Entries streamed_;
  std::map<std::string, std::uint32_t> reshaped_;
  Lsn repeats_end_ = 0;  // the end of the log at the start; see capture::Repeats
  Message message_;
  Origin origin_;

  Position position_;  // it moves only after replay_ is done
  ReplayCheck replay_;
  bool has_diverged_ = false;
  Lsn commit_lsn_ = 0;  // of the transaction being read; zero between transactions. Below position_.lsn in a replay
  std::int64_t changes_read_ = 0;
  bool is_delivered_ = false;  // the last of them, by an earlier stream
  Lsn reported_ = 0;
  Lsn confirmed_ = 0;
  bool owes_position_ = false;

  Clock::time_point status_due_;
  Clock::time_point silence_due_;  // half the limit on silence after the last message, or after asking for one
  bool awaits_reply_ = false;
  Clock::time_point ping_due_;  // a quiet server must answer, or it cannot be told from one that hangs
  bool awaits_ping_answer_ = false;
  Lsn keepalive_lsn_ = 0;  // of the last one
  std::optional<std::int64_t> current_ms_;
};

}  // namespace highwater::connect::postgres_source
