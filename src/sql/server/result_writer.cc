#include "sql/server/result_writer.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/foundation/crypto/base64.h"
#include "common/io/linux/wait.h"
#include "sql/formats/model.h"
#include "sql/pgwire/message.h"
#include "sql/runtime/pull_query.h"
#include "sql/server/errors.h"
#include "sql/types/database_type.h"
#include "sql/types/json_value.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

using Items = ResultFormat::Items;

constexpr std::string_view wrapped_type = "application/vnd.ksql.v1+json";
constexpr std::string_view protobuf_type = "application/vnd.ksql.v1+protobuf";
constexpr std::size_t flush_bytes = 64 << 10;
constexpr kafka::Milliseconds answer_check_interval{1000};
// A terminal prints each warning, and a count or a progress changes all the time.
constexpr kafka::Milliseconds warning_repetition_interval{5000};

Json plain_header(const std::string& id, const Columns& columns) {
  Json names = Json::array();
  Json types = Json::array();
  for (const Column& column : columns) {
    names.push(column.name);
    types.push(column.type.text());
  }
  return Json::object({{"queryId", id}, {"columnNames", names}, {"columnTypes", types}});
}

// Empty unless the query has skipped records.
std::string skip_notice_of(const OpenQuery& open) {
  const RecordErrors errors = open.status.record_errors().get();
  const streams::Drops drops = open.status.get().counts.drops;
  std::string text;
  const auto add = [&](std::uint64_t count, std::string_view noun, std::string_view cause) {
    if (count == 0) return;
    text += text.empty() ? "The query skipped " : ", and ";
    text += fmt::format("{} {}{}{}", count, noun, count == 1 ? "" : "s", cause);
  };
  add(errors.unreadable, "unreadable record", "");
  add(drops.null_key, "record", " without a key");
  add(drops.invalid_time, "record", " without a valid time");
  add(drops.null_value, "record", " without a value");
  add(drops.late, "late record", "");
  add(drops.expired, "record", " for which the query's state had already expired");
  if (text.empty()) return text;
  return text + (errors.last_text.empty() ? "." : ". The last error: " + errors.last_text);
}

}  // namespace

std::unexpected<Error> would_wait() { return unavailable("The query cannot be answered at once."); }

std::string join_sentences(std::string_view first, std::string_view second) {
  return fmt::format("{}{}{}", first, first.empty() || second.empty() ? "" : " ", second);
}

std::optional<ResultFormat> ResultFormat::of(const http::Request& request) {
  const bool is_stream_path = request.path().contains("query-stream");
  std::array offers = {json_type, delimited_type, wrapped_type, protobuf_type};
  if (is_stream_path) std::swap(offers[0], offers[1]);
  const auto type = http::negotiate(request.header("Accept").value_or(""), offers);
  if (!type) return std::nullopt;
  const Items items = is_stream_path && type != wrapped_type ? Items::plain : Items::wrapped;
  return ResultFormat{type == protobuf_type ? Items::protobuf : items, type != delimited_type, *type};
}

bool ResultWriter::is_wrapped() const { return format_.items == Items::wrapped || format_.items == Items::protobuf; }

SqlResult<std::string> ResultWriter::open_protobuf() {
  Source source{.columns = columns_, .value_format = {.kind = FormatKind::protobuf_nosr}};
  for (Column& column : source.columns) column.role = ColumnRole::value;
  const auto schema = generate_schema(source, RecordPart::value);
  const auto encoder =
      schema ? (*schema)->encoder(record_schema(source.value_format, source.columns)) : std::unexpected(schema.error());
  if (!encoder) return invalid("The result cannot be written in Protobuf: " + encoder.error().text);
  protobuf_ = *encoder;
  return (*schema)->canonical();
}

SqlResult<void> ResultWriter::start(Columns columns, Delivery delivery, std::string notice, http::Headers headers) {
  notice_ = std::move(notice);
  columns_ = std::move(columns);
  is_streamed_ = delivery == Delivery::streamed;
  headers_ = std::move(headers);
  if (is_streamed_) headers_.push_back({"Highwater-Query-Id", open_.query.id});
  // Some clients parse each DATA frame of HTTP/2 as one row.
  if (is_streamed_ && format_.items == Items::plain && !format_.is_array)
    headers_.push_back({"Highwater-Framing", "line"});
  if (format_.encoder) HW_TRY(format_.encoder->begin(buffer_, columns_, std::exchange(notice_, {})));
  if (format_.is_array) buffer_ = "[";
  if (format_.items == Items::plain) {
    plain_header(open_.query.id, columns_).dump_to(buffer_);
    end_item();
  } else if (is_wrapped()) {
    Json header = Json::object({{"queryId", open_.query.id}, {"schema", schema_text(columns_)}});
    if (format_.items == Items::protobuf) {
      HW_ASSIGN(const std::string schema, open_protobuf());
      header.add("protoSchema", schema);
    }
    Json::object({{"header", header}}).dump_to(buffer_);
    end_item();
  }
  if (is_streamed_) flush();
  return {};
}

void ResultWriter::begin_item() {
  if (std::exchange(needs_separator_, false)) buffer_ += ",\n";
}

// Clients read a streamed array line by line, so its separator cannot wait for the next item.
void ResultWriter::end_item() {
  if (!format_.is_array) {
    buffer_ += '\n';
    return;
  }
  needs_separator_ = true;
  if (is_streamed_ && is_wrapped()) begin_item();
}

void ResultWriter::append_columns(std::span<const Value> row) {
  buffer_ += '[';
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    if (i > 0) buffer_ += ',';
    append_api_json(buffer_, row[i], columns_[i].type);
  }
  buffer_ += ']';
}

void ResultWriter::append_row(const PushedRow& row) {
  if (format_.items == Items::internal) return append_forwarded_row(buffer_, row.columns);
  if (format_.encoder) {
    if (const auto added = format_.encoder->add(buffer_, row.columns); !added) error_ = added.error();
    return;
  }
  std::string bytes;
  if (protobuf_) {
    Row fields;
    for (std::size_t i = 0; i < columns_.size(); ++i)
      fields.push_back(with_times_as_text(with_full_scales(row.columns[i], columns_[i].type), columns_[i].type));
    const auto encoded = protobuf_->encode(Value::structure(std::move(fields)), bytes);
    if (!encoded) {
      error_ = invalid("A row cannot be written in Protobuf: " + encoded.error().text).error();
      return;
    }
  }
  begin_item();
  if (protobuf_) {
    buffer_ += R"({"row":{"protobufBytes":")" + crypto::encode_base64(bytes) + '"';
  } else {
    if (is_wrapped()) buffer_ += R"({"row":{"columns":)";
    append_columns(row.columns);
  }
  if (is_wrapped()) buffer_ += row.is_tombstone ? R"(,"tombstone":true}})" : "}}";
  end_item();
}

bool ResultWriter::add(const PushedRow& row) {
  if (!continues()) return false;
  if (row.is_tombstone && format_.items == Items::plain) return true;  // that format cannot express it
  if (rows_ >= 0) append_row(row);
  ++rows_;
  return (buffer_.size() < flush_bytes || flush()) && continues();
}

bool ResultWriter::add_line(std::string_view line) {
  if (!continues()) return false;
  add_note(line);
  ++rows_;
  return (buffer_.size() < flush_bytes || flush()) && continues();
}

void ResultWriter::add_late_notice(const std::string& text) {
  if (format_.encoder) return pg::append_report(buffer_, pg::Severity::warning, {pg::sqlstate::warning, text});
  notice_ = join_sentences(text, notice_);
}

// The shell shows only one notice.
http::Headers ResultWriter::take_headers() {
  std::ranges::replace_if(notice_, [](char letter) { return letter < ' ' || letter > '~'; }, '?');
  if (!notice_.empty()) headers_.push_back({"Highwater-Notice", std::move(notice_)});
  return std::move(headers_);
}

bool ResultWriter::takes_notices() const {
  return format_.encoder || ((format_.items == Items::wrapped || format_.items == Items::plain) && !format_.is_array &&
                             open_.exchange->request().header("Highwater-Accept-Notices") == "true");
}

void ResultWriter::follow(AnswerNotice notice) {
  answer_ = std::move(notice);
  next_check_ = io::deadline_after(answer_check_interval);
  if (answer_->condition.empty()) return;
  next_repetition_ = io::deadline_after(warning_repetition_interval);
  // The header does not tell a condition from a remark.
  if (!format_.encoder && takes_notices()) append_condition();
}

void ResultWriter::append_condition() {
  const std::string& condition = answer_->condition;
  if (!format_.encoder) {
    const std::string text = join_sentences(condition, answer_->remarks);
    buffer_ += Json::object({{"notice", text}, {"mayBeWrong", !condition.empty()}}).dump() + '\n';
  } else if (condition.empty()) {
    pg::append_report(buffer_, pg::Severity::notice,
                      {pg::sqlstate::success, "The warning about the answer no longer applies."});
  } else {
    pg::append_report(buffer_, pg::Severity::warning, {pg::sqlstate::warning, condition});
  }
}

void ResultWriter::append_skip_notice() {
  if (!takes_notices()) return;
  std::string text = skip_notice_of(open_);
  if (text == skip_notice_) return;
  skip_notice_ = std::move(text);
  if (format_.encoder) return pg::append_report(buffer_, pg::Severity::warning, {pg::sqlstate::warning, skip_notice_});
  buffer_ += Json::object({{"notice", skip_notice_}}).dump() + '\n';
}

void ResultWriter::check_answer() {
  next_check_ = io::deadline_after(answer_check_interval);
  SqlResult<std::string> condition = answer_->read_condition();
  if (!condition) error_ = condition.error();
  if (!condition || !takes_notices()) return;
  const std::size_t before = buffer_.size();
  const bool may_repeat = io::has_passed(next_repetition_);
  if (*condition != answer_->condition && (may_repeat || condition->empty() || answer_->condition.empty())) {
    answer_->condition = std::move(*condition);
    append_condition();
  }
  if (may_repeat || skip_notice_.empty()) append_skip_notice();
  if (buffer_.size() > before) next_repetition_ = io::deadline_after(warning_repetition_interval);
}

bool ResultWriter::tick() { return goes_on() && continues(); }

bool ResultWriter::goes_on() {
  if (deadline_ && io::has_passed(*deadline_)) error_ = would_wait().error();
  if (answer_ && continues() && io::has_passed(next_check_)) check_answer();
  if (buffer_.empty() && io::has_passed(keep_alive_)) {
    if (format_.items == Items::internal) append_forwarded_row(buffer_, {});
    if (is_streamed_ && is_wrapped()) buffer_ += '\n';
  }
  const bool flushes = is_streamed_ || (format_.items == Items::internal && io::has_passed(keep_alive_));
  return (!flushes || buffer_.empty() || flush()) && !open_.is_closed && !error_ && !open_.exchange->is_closed();
}

kafka::Milliseconds ResultWriter::until_next_tick() const {
  kafka::Milliseconds delay = is_wrapped() ? io::time_until(keep_alive_) : kafka::Task::until_woken;
  if (answer_) delay = std::min(delay, io::time_until(next_check_));
  return std::max(delay, kafka::Milliseconds(1));
}

bool ResultWriter::flush() {
  if (deadline_) {
    error_ = would_wait().error();
    return false;
  }
  http::Exchange& exchange = *open_.exchange;
  if (!std::exchange(has_begun_, true)) exchange.begin({200, std::string(format_.content_type), "", take_headers()});
  const bool is_written = exchange.write(buffer_);
  buffer_.clear();
  keep_alive_ = io::deadline_after(kafka::Milliseconds(1000));
  if (is_written && (open_.is_closed || exchange.is_writable())) return true;
  if (const kafka::BlockingScope blocking; is_written && exchange.wait_writable()) return true;
  open_.is_closed = true;
  return false;
}

void ResultWriter::finish(const SqlResult<void>& result) {
  http::Exchange& exchange = *open_.exchange;
  if (!result && !error_) error_ = result.error();
  // Without a final message, the client could not tell a closed result from a complete one.
  if (!error_ && open_.is_closed && (!is_streamed_ || format_.encoder))
    error_ = invalid("The query was closed.").error();
  if (!deadline_) append_skip_notice();
  if (format_.encoder) format_.encoder->end(buffer_, std::exchange(error_, std::nullopt));
  if (error_ && !has_begun_) return exchange.respond(statement_error(*error_, open_.query.statement));
  if (error_ && format_.items == Items::text) exchange.write(buffer_ + "Error: " + error_->message() + '\n');
  if (error_ && (format_.items == Items::internal || format_.items == Items::text)) return exchange.abort();
  if (error_) {
    begin_item();
    const Json error = error_json(status_of(*error_), error_->message());
    (is_wrapped() ? Json::object({{"errorMessage", error}}) : error).dump_to(buffer_);
    if (!format_.is_array) buffer_ += '\n';
  } else if (is_streamed_ && is_wrapped()) {
    Json::object({{"finalMessage", limit_ == rows_ ? "Limit Reached" : "Query Completed"}}).dump_to(buffer_);
    if (!format_.is_array) buffer_ += '\n';
  }
  if (format_.is_array) buffer_ += "]\n";
  if (!has_begun_)
    return exchange.respond({200, std::string(format_.content_type), std::move(buffer_), take_headers()});
  exchange.write(buffer_);
  exchange.finish();
}

}  // namespace highwater::sql
