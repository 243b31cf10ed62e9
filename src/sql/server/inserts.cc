#include "sql/server/inserts.h"

#include <array>
#include <tuple>

#include "common/http/server/accepted_input.h"
#include "common/http/server/json_body.h"
#include "sql/runtime/former_rows.h"
#include "sql/runtime/query_properties.h"
#include "sql/server/audit.h"
#include "sql/server/errors.h"
#include "sql/server/object_splitter.h"
#include "sql/server/result_writer.h"
#include "sql/types/json_value.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_row_bytes = 8 << 20;

class BodyReader {
 public:
  explicit BodyReader(http::Exchange& exchange) : exchange_(exchange), memory_(exchange.request().reservation()) {}

  // Returns null at the end of the body.
  SqlResult<Json> next() {
    for (;;) {
      HW_ASSIGN(const std::optional<std::string> object, splitter_.next(rest_));
      if (object) {
        auto json = http::parse_json(*object, memory_);
        if (!json) return rejected(json.error());
        return std::move(*json);
      }
      if (splitter_.size() > memory_.bytes() / 2)
        if (const auto reserved = memory_.resize(2 * splitter_.size()); !reserved) return rejected(reserved.error());
      buffer_.clear();
      const http::ReadStatus status = exchange_.read(buffer_, Duration::from_seconds(60));
      rest_ = buffer_;
      if (status == http::ReadStatus::data || status == http::ReadStatus::timeout) continue;
      if (splitter_.is_inside_object()) return invalid("The request ends inside a JSON object.");
      return Json();
    }
  }

 private:
  http::Exchange& exchange_;
  http::Reservation memory_;  // for the current object
  ObjectSplitter splitter_{max_row_bytes};
  std::string buffer_;
  std::string_view rest_;
};

// Shared by the handler and the deliveries. The last one to release it ends the response.
class Acknowledgements {
 public:
  explicit Acknowledgements(http::ExchangePtr exchange) : exchange_(std::move(exchange)) {
    constexpr std::array offers = {delimited_type, json_type};
    is_array_ = http::negotiate(exchange_->request().header("Accept").value_or(""), offers) == json_type;
    exchange_->begin({200, std::string(is_array_ ? json_type : delimited_type), is_array_ ? "[" : ""});
  }
  Acknowledgements(const Acknowledgements&) = delete;
  Acknowledgements& operator=(const Acknowledgements&) = delete;
  ~Acknowledgements() {
    if (!last_.empty()) write(last_);
    if (is_array_) exchange_->write("]");
    exchange_->finish();
  }

  void succeed(std::int64_t sequence) { write(R"({"status":"ok","seq":)" + std::to_string(sequence) + "}"); }
  // Clients stop at an error, so the first one follows all other acknowledgements.
  void fail(std::int64_t sequence, const Error& error) {
    Json json = error_json(status_of(error), error.message());
    json.add("status", "error");
    json.add("seq", sequence);
    const std::lock_guard lock(mutex_);
    if (last_.empty()) last_ = json.dump();
  }
  bool has_failed() {
    const std::lock_guard lock(mutex_);
    return !last_.empty();
  }

 private:
  void write(const std::string& item) {
    const std::lock_guard lock(mutex_);
    exchange_->write(is_array_ ? (std::exchange(is_first_, false) ? "" : ",") + item : item + "\n");
  }

  http::ExchangePtr exchange_;
  bool is_array_ = false;
  std::mutex mutex_;
  bool is_first_ = true;
  std::string last_;
};

class RowWriter {
 public:
  static SqlResult<RowWriter> open(Backend& backend, const http::ExchangePtr& exchange, BodyReader& body) {
    HW_ASSIGN(const Json arguments, body.next());
    if (const auto known = http::MemberRules(insert_stream_members()).check(arguments.dump()); !known)
      return invalid(R"(The request must begin with {"target": "NAME"}. )" + known.error().text);
    if (!arguments["target"].is_string()) return invalid(R"(The request must begin with {"target": "NAME"}.)");
    HW_ASSIGN(Session session, Session::open(backend, exchange, arguments));
    HW_TRY(session.refresh());
    const std::string& written = arguments["target"].text();
    const bool is_quoted =
        written.size() > 2 && (written[0] == '`' || written[0] == '"') && written.back() == written[0];
    const std::string name = is_quoted ? written.substr(1, written.size() - 2) : upper_case(written);
    const Statement insert{.kind = StatementKind::insert_values, .name = name};
    const SqlResult<SourcePtr> allowed = insert_target(session, insert);
    audit(session, insert, allowed ? nullptr : &allowed.error());
    if (!allowed) return std::unexpected(allowed.error());
    const SourcePtr& target = *allowed;
    HW_ASSIGN(RowInserter inserter, RowInserter::open(target, session.registry));
    HW_ASSIGN(ProducerPtr producer, session.clients->producer_for(target->topic));
    return RowWriter(std::move(producer), backend.own_clients->placer_for(*target), target, std::move(inserter));
  }

  SqlResult<void> send(const Json& json, kafka::OnDelivery done) {
    const Result<Value> value = from_api_json(json, type_);
    if (!value) return invalid(value.error().text);
    const Row row(value->items().begin(), value->items().end());
    for (std::size_t i = 0; i < row.size(); ++i) {
      const Column& column = target_->columns[i];
      if (column.role == ColumnRole::key && target_->kind == SourceKind::table && row[i].is_null())
        return invalid("The primary key column " + quote_identifier(column.name) + " needs a value.");
      if (column.role != ColumnRole::key && column.role != ColumnRole::value && !row[i].is_null())
        return invalid("Column " + quote_identifier(column.name) + " is read-only.");
    }
    HW_ASSIGN(const InsertedRecord record, inserter_.encode(row));
    const auto sent = producer_->send(as_record(record, placer_), std::move(done));
    if (!sent) return cluster_error("Cannot insert the row", sent.error());
    return {};
  }

  // Releasing the producer could close it before it has delivered everything.
  void flush() { std::ignore = producer_->flush(kafka::Milliseconds(30'000)); }

 private:
  RowWriter(ProducerPtr producer, KeyPlacer placer, SourcePtr target, RowInserter inserter)
      : producer_(std::move(producer)), placer_(placer), target_(std::move(target)), inserter_(std::move(inserter)) {
    std::vector<Type::Field> fields;
    for (const Column& column : target_->columns) fields.push_back({column.name, column.type});
    type_ = Type::structure(std::move(fields));
  }

  ProducerPtr producer_;
  KeyPlacer placer_;
  SourcePtr target_;
  RowInserter inserter_;
  Type type_;
};

}  // namespace

SqlResult<SourcePtr> insert_target(const Session& session, const Statement& statement) {
  HW_ASSIGN(SourcePtr target, session.rights().require_source(statement.name, statement.position));
  const std::string& topic = target->topic;
  if (!is_enabled(session.properties(), "ksql.insert.into.values.enabled"))
    return invalid("This server does not accept inserts or deletions: ksql.insert.into.values.enabled is false.");
  HW_TRY(session.backend.settings.check_writable(topic));
  HW_TRY(require(*session.user, api::AclOperation::write, topic));
  if (statement.kind != StatementKind::delete_rows) HW_TRY(note_inserted_rows(topic, session.backend.commands));
  return target;
}

std::string insert_stream_members() { return with_session_members("target"); }

void run_inserts(Backend& backend, const http::ExchangePtr& exchange) {
  BodyReader body(*exchange);
  SqlResult<RowWriter> writer = RowWriter::open(backend, exchange, body);
  if (!writer) return exchange->respond(generic_error(writer.error()));
  const auto acknowledgements = std::make_shared<Acknowledgements>(exchange);
  for (std::int64_t sequence = 0; !acknowledgements->has_failed(); ++sequence) {
    const SqlResult<Json> row = body.next();
    if (row && row->is_null()) break;
    const auto done = [acknowledgements, sequence](const kafka::Result<kafka::Delivered>& delivered) {
      if (delivered) return acknowledgements->succeed(sequence);
      acknowledgements->fail(sequence, cluster_error("Cannot insert the row", delivered.error()).error());
    };
    const SqlResult<void> sent = row ? writer->send(*row, done) : std::unexpected(row.error());
    if (!sent) acknowledgements->fail(sequence, sent.error());
  }
  writer->flush();
}

}  // namespace highwater::sql
