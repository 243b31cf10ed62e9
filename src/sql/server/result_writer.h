// Writes a query's result to its client, at the client's pace. The response begins only with the first flush, so an
// early error still gets its HTTP status. For one thread.
#pragma once

#include <highwater/serde/codec.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/io/linux/wait.h"
#include "sql/runtime/row_sink.h"
#include "sql/server/open_queries.h"

namespace highwater::sql {

inline constexpr std::string_view json_type = "application/json";
inline constexpr std::string_view delimited_type = "application/vnd.ksqlapi.delimited.v1";

// Writes a result in another protocol. Each function appends to `out`.
class ResultEncoder {
 public:
  virtual ~ResultEncoder() = default;
  // If so, the query is planned but not run, and only begin() is called.
  virtual bool only_describes() const = 0;
  virtual SqlResult<void> begin(std::string& out, const Columns& columns, const std::string& warning) = 0;
  virtual SqlResult<void> add(std::string& out, std::span<const Value> row) = 0;
  virtual void end(std::string& out, const std::optional<Error>& error) = 0;
};

struct ResultFormat {
  enum class Items : std::uint8_t {
    wrapped,   // {"header": ...}, {"row": ...}, {"finalMessage": ...}
    protobuf,  // the same, with rows in Protobuf
    plain,     // the column names and types, then an array per row
    internal,  // for another server
    text,      // PRINT
    encoded,   // by `encoder`
  };

  Items items = Items::wrapped;
  bool is_array = false;  // otherwise one item per line
  std::string_view content_type = json_type;
  std::shared_ptr<ResultEncoder> encoder = nullptr;

  // By the path and the Accept header. Returns nothing if the client accepts no format.
  static std::optional<ResultFormat> of(const http::Request& request);
};

// What a push query's client has been told of its answer.
struct AnswerNotice {
  std::string condition;                                   // why it may be wrong at present
  std::string remarks;                                     // these hold as long as the query runs
  std::function<SqlResult<std::string>()> read_condition;  // an error ends the query
};

// See Session::never_waits. No client gets it.
std::unexpected<Error> would_wait();
// Either may be empty.
std::string join_sentences(std::string_view first, std::string_view second);

class ResultWriter final : public RowSink {
 public:
  // Skips `offset` rows, and ends after `limit` more.
  ResultWriter(OpenQuery& open, ResultFormat format, std::optional<std::int64_t> limit, std::int64_t offset = 0)
      : open_(open), format_(std::move(format)), limit_(limit), rows_(-offset) {}

  // A streamed result begins at once and ends with a final message.
  enum class Delivery : std::uint8_t { buffered, streamed };
  SqlResult<void> start(Columns columns, Delivery delivery, std::string notice = {}, http::Headers headers = {});
  bool add(const PushedRow& row) override;
  // For text. A note does not count as a row.
  bool add_line(std::string_view line);
  void add_note(std::string_view line) { buffer_.append(line) += '\n'; }
  // After the rows. Over HTTP it is lost if the response has begun.
  void add_late_notice(const std::string& text);
  // Whether the client can be told something between the rows. ksqlDB's clients know no such item, so one over HTTP
  // must ask for it.
  bool takes_notices() const;
  // After start(). From then on, tick() tells such a client of each change.
  void follow(AnswerNotice notice);
  bool tick() override;
  // As tick(), but for the time before the rows, when LIMIT 0 does not end the query yet.
  bool goes_on();
  // Of a streamed result without rows.
  kafka::Milliseconds until_next_tick() const;
  // From now on, the result fails instead of beginning before finish(), and at the deadline.
  void hurry(Instant deadline) { deadline_ = deadline; }
  bool has_failed() const { return error_.has_value(); }
  bool has_begun() const { return has_begun_; }
  void finish(const SqlResult<void>& result);

 private:
  bool is_wrapped() const;
  bool continues() const { return !open_.is_closed && !error_ && limit_ != std::max<std::int64_t>(rows_, 0); }
  SqlResult<std::string> open_protobuf();
  void append_columns(std::span<const Value> row);
  void append_row(const PushedRow& row);
  void append_condition();
  void append_skip_notice();
  void check_answer();
  void begin_item();
  void end_item();
  bool flush();
  http::Headers take_headers();

  OpenQuery& open_;
  ResultFormat format_;
  std::optional<std::int64_t> limit_;
  std::int64_t rows_;  // negative while they are skipped
  Columns columns_;
  http::Headers headers_;
  std::string notice_;
  std::optional<Instant> deadline_;
  serde::EncoderPtr protobuf_;
  std::string buffer_;
  std::optional<Error> error_;
  Instant keep_alive_ = io::deadline_after(kafka::Milliseconds(1000));
  std::optional<AnswerNotice> answer_;
  std::string skip_notice_;  // the last that was sent
  Instant next_check_;       // of `answer_`
  Instant next_repetition_;  // of a warning whose figures have changed
  bool is_streamed_ = false;
  bool has_begun_ = false;
  bool needs_separator_ = false;
};

}  // namespace highwater::sql
