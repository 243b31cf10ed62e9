// A server for tests of Connection. A SELECT has three rows, unless its text has "wait"; then no reply ever comes.
// With "endless", the rows repeat for ever. A statement with "lost" fails with an unknown outcome.
// The changes of rows wait for the commit, which fails in the same way if one of them has "doomed".
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sql/pgwire/connection.h"
#include "sql/pgwire/session_state.h"

namespace highwater::sql::pg {

struct TestHost final : ConnectionHost {
  struct FixedReply final : Reply {
    std::string bytes;
    std::string repeated;

    PgResult<void> read(std::string& out) override {
      out += std::exchange(bytes, repeated);
      return {};
    }
    bool is_complete() const override { return false; }
  };

  void set_credentials(std::string_view, std::string_view) override {}
  PgResult<Admission> admit() override { return Admission{"12345678"}; }
  void cancel(std::string_view) override {}
  void keep_changes(std::size_t count) override { deferred.resize(count); }
  void end_transaction() override {
    deferred.clear();
    holds_cut = false;
  }

  void commit(std::string& out) {
    const std::vector<std::string> changes = std::exchange(deferred, {});
    if (std::ranges::any_of(changes, [](const std::string& it) { return it.contains("doomed"); }))
      return append_report(out, Severity::error, {sqlstate::system_error, "Lost"});
    for (const std::string& change : changes) written += change + ';';
    append_message(out, committed_message);
  }

  std::unique_ptr<Reply> start(Call call) override {
    last = call;
    holds_cut = holds_cut || call.repeats_reads;
    auto reply = std::make_unique<FixedReply>();
    if (call.statement.contains("wait")) return reply;
    if (call.statement.contains("lost")) append_report(reply->bytes, Severity::error, {sqlstate::system_error, "Lost"});
    if (call.kind == Call::Kind::execute && changes_rows(call.statement) && reply->bytes.empty()) {
      deferred.push_back(call.statement);
      append_message(reply->bytes, deferred_message);
      if (call.place == Call::Place::end_of_batch) commit(reply->bytes);
    }
    if (call.kind == Call::Kind::commit) {
      commit(reply->bytes);
      MessageWriter(reply->bytes, 'C').text("COMMIT");
      return reply;
    }
    append_parameter_description(reply->bytes, call.parameter_types);
    const PgColumn columns[] = {{"n", oids::int4}};
    const bool selects = call.statement.starts_with("select");
    selects ? append_row_description(reply->bytes, columns) : append_message(reply->bytes, 'n');
    for (int n = 0; selects && n < 3; ++n) append_data_row(reply->bytes, columns, std::vector{Value::int32(n)}).value();
    if (call.statement.contains("endless")) {
      for (int n = 0; n < 1000; ++n) append_data_row(reply->repeated, columns, std::vector{Value::int32(n)}).value();
      return reply;
    }
    MessageWriter(reply->bytes, 'C').text(selects ? "SELECT" : "DONE");
    return reply;
  }

  Call last;
  std::vector<std::string> deferred;
  std::string written;
  bool holds_cut = false;
};

// What a client sends.
struct Sent {
  std::string bytes;

  Sent& startup(int protocol = 3 << 16) {
    MessageWriter(bytes, ' ').int32(protocol).text("user").text("ann").text("");
    bytes.erase(0, 1);
    return *this;
  }
  Sent& query(std::string_view text) {
    MessageWriter(bytes, 'Q').text(text);
    return *this;
  }
  Sent& parse(std::string_view text, std::string_view name = "") {
    MessageWriter(bytes, 'P').text(name).text(text).int16(0);
    return *this;
  }
  Sent& bind(std::string_view portal = "") {
    MessageWriter(bytes, 'B').text(portal).text("").int16(0).int16(0).int16(0);
    return *this;
  }
  Sent& describe(std::string_view kind_and_name) {
    MessageWriter(bytes, 'D').text(kind_and_name);
    return *this;
  }
  Sent& execute(std::string_view portal = "", int rows = 0) {
    MessageWriter(bytes, 'E').text(portal).int32(rows);
    return *this;
  }
  Sent& sync() {
    append_message(bytes, 'S');
    return *this;
  }
};

}  // namespace highwater::sql::pg
