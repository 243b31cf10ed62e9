#include "sql/testing/case_runner.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <chrono>

#include "serde/datetime/calendar.h"
#include "sql/engine/engine.h"
#include "sql/execution/insert.h"
#include "sql/execution/topology.h"
#include "sql/plan/step_order.h"
#include "sql/syntax/parser.h"
#include "sql/testing/post_conditions.h"
#include "sql/testing/records.h"

namespace highwater::sql {
namespace {

void replace_placeholder(Json& json, std::string_view placeholder, const std::string& value) {
  for (Json& item : json.items()) replace_placeholder(item, placeholder, value);
  for (Json::Member& member : json.members()) replace_placeholder(member.value, placeholder, value);
  if (!json.is_string()) return;
  std::string text = json.text();
  for (auto at = text.find(placeholder); at != std::string::npos; at = text.find(placeholder, at + value.size()))
    text.replace(at, placeholder.size(), value);
  json = std::move(text);
}

Result<void> check_case_shape(const Json& test) {
  for (const char* list : {"statements", "topics", "inputs", "outputs"}) {
    if (test.contains(list) && !test[list].is_array()) return failure(fmt::format("'{}' must be a list", list));
  }
  if (test["statements"].size() == 0) return failure("the case has no 'statements'");
  for (const Json& statement : test["statements"].items()) {
    if (!statement.is_string()) return failure("each statement must be a string");
  }
  if (test.contains("outputs") || test.contains("post") || test.contains("expectedException")) return {};
  // Such a case only shows that no query fails. Any further member may be a misspelled expectation.
  for (const Json::Member& member : test.members()) {
    constexpr std::array known{"name", "comment", "comments", "properties", "statements", "topics", "inputs"};
    if (test["inputs"].size() > 0 && std::ranges::find(known, member.key) == known.end())
      return failure(fmt::format("the case has 'inputs' and '{}' but no 'outputs'", member.key));
  }
  return {};
}

streams::Result<void> pipe_record(streams::TestDriver& driver, std::string_view topic,
                                  const streams::OutputRecord& record) {
  std::vector<streams::Header> headers;
  headers.reserve(record.headers.size());
  for (const auto& [name, value] : record.headers) headers.push_back({name, value});
  return driver.pipe(
      {.topic = topic, .key = record.key, .value = record.value, .headers = headers, .timestamp = record.timestamp});
}

// A Failure is a fault of the case or a difference. What the product refuses on purpose goes to refusal_.
class CaseRunner {
 public:
  explicit CaseRunner(const Json& test) : test_(test) {
    for (const Json::Member& member : test["properties"].members()) properties_[member.key] = member.value.text();
  }

  Result<std::string> run() {
    HW_TRY(cluster_.declare(test_["topics"]));
    HW_TRY(run_statements());
    if (refusal_.empty()) HW_TRY(run_queries());
    if (!test_["expectedException"].is_null()) {
      if (refusal_.empty()) return failure("expected an error, but the statements succeeded");
      return refusal_;
    }
    if (!refusal_.empty()) return failure(refusal_);
    if (const auto checked = check_outputs(); !checked) return failure(checked.error().text + first_logged_);
    HW_TRY(check_post_conditions(test_["post"], engine_.catalog(), cluster_));
    return std::string();
  }

 private:
  Result<void> run_statements() {
    std::vector<StatementText> texts;
    for (const Json& script : test_["statements"].items()) {
      for (const StatementText& text : split_statements(script.text())) texts.push_back(text);
    }
    for (std::size_t i = 0; i < texts.size(); ++i) {
      const auto statement =
          parse_statement(texts[i], is_enabled("ksql.variable.substitution.enable") ? &variables_ : nullptr);
      if (statement) HW_TRY(cluster_.prepare_for(*statement));
      const SqlResult<void> done = statement ? execute(*statement) : std::unexpected(statement.error());
      if (done) continue;
      const ErrorKind kind = done.error().kind;
      refusal_ = fmt::format("statement {}: {}", i + 1, done.error().message());
      if (kind == ErrorKind::not_implemented) return failure("not implemented: " + refusal_);
      if (kind == ErrorKind::unavailable || i + 1 < texts.size()) return failure(refusal_);
    }
    return {};
  }

  bool is_enabled(std::string_view property) const {
    return upper_case(property_or(properties_, property, "")) != "FALSE";
  }

  SqlResult<void> execute(const Statement& statement) {
    if (is_command(statement.kind)) return execute_command(statement);
    if (statement.kind == StatementKind::insert_values) {
      HW_ASSIGN(const auto records, encode_insert(statement, engine_.catalog(), cluster_.registry()));
      for (const InsertedRecord& record : records)
        write(record.topic, {record.key, record.value, record.timestamp.value_or(0)});
    } else if (statement.kind == StatementKind::delete_rows) {
      HW_ASSIGN(const DeletedKeys deleted, evaluate_delete(statement, engine_.catalog()));
      HW_ASSIGN(const std::vector<InsertedRecord> tombstones, encode_delete(deleted, cluster_.registry()));
      for (const InsertedRecord& record : tombstones) write(record.topic, {record.key, record.value, 0});
    } else if (statement.kind == StatementKind::set) {
      properties_[statement.name] = statement.value;
    } else if (statement.kind == StatementKind::unset) {
      properties_.erase(statement.name);
    } else if (statement.kind == StatementKind::define) {
      variables_[upper_case(statement.name)] = statement.value;
    } else if (statement.kind == StatementKind::undefine) {
      variables_.erase(upper_case(statement.name));
    } else {
      if (statement.query && statement.query->emit != Emit::none)
        HW_TRY(plan_query(*statement.query, engine_.catalog(), properties_, QueryUse::push));
      return not_implemented("This statement needs a server. To test a SELECT, put it in CREATE ... AS.",
                             statement.position);
    }
    return {};
  }

  // Through the stored form, as on a server.
  SqlResult<void> execute_command(const Statement& statement) {
    HW_ASSIGN(const Command prepared, engine_.prepare(statement, properties_, cluster_));
    HW_ASSIGN(const Command command, Command::from_json(prepared.to_json()));
    HW_ASSIGN(const Applied applied, engine_.apply(command));
    // No input has been read yet.
    for (const QueryStage stage : {QueryStage::publishing, QueryStage::live})
      if (command.rebuilds && engine_.queries().at(command.query_id).is_being_replaced())
        HW_TRY(engine_.apply(Command::advancing(command.query_id, stage)));
    if (command.source) {
      SourcePtr& first = cluster_.topics()[command.source->topic].source;
      if (!first || first->name == command.source->name) first = command.source;
    }
    if (const SourcePtr& dropped = applied.topic_to_delete) {
      cluster_.topics().erase(dropped->topic);
      std::erase_if(write_order_, [&](const auto& entry) { return entry.first == dropped->topic; });
      // A subject that does not exist is no error.
      for (const RecordPart part : {RecordPart::key, RecordPart::value})
        std::ignore = cluster_.registry()->remove_subject(dropped->subject(part));
    }
    return {};
  }

  void write(const std::string& topic, streams::OutputRecord record) {
    auto& written = cluster_.topics()[topic].written;
    write_order_.emplace_back(topic, written.size());
    written.push_back(std::move(record));
  }

  Result<const MemoryCluster::Topic*> topic_named(const std::string& name) {
    const auto found = cluster_.topics().find(name);
    if (found != cluster_.topics().end() && found->second.source) return &found->second;
    return failure(
        fmt::format("no stream or table uses the topic '{}'.{}", name, suggest_key(name, cluster_.topics())));
  }

  Result<void> add_clock_input(const std::string& text) {
    const std::int64_t time = datetime::parse_iso_timestamp(text).value_or(-1);
    if (time < last_clock_.value_or(0))
      return failure(fmt::format("input {}: 'clock' must be a time such as 2026-03-29T01:00:00Z, and cannot go back",
                                 inputs_.size() + 1));
    inputs_.emplace_back("", streams::OutputRecord{.timestamp = time - last_clock_.value_or(0)});
    last_clock_ = time;
    return {};
  }

  Result<void> run_queries() {
    for (const Json& input : test_["inputs"].items()) {
      if (input.contains("clock")) {
        HW_TRY(add_clock_input(input["clock"].text()));
        continue;
      }
      HW_ASSIGN(const auto* topic, topic_named(input["topic"].text()));
      auto record = serialize_input(input, *topic, cluster_.registry());
      if (!record) return failure(fmt::format("input {}: {}", inputs_.size() + 1, record.error().text));
      inputs_.emplace_back(input["topic"].text(), std::move(*record));
    }
    std::map<std::uint64_t, const PersistentQuery*> in_order;
    for (const auto& [id, query] : engine_.queries()) in_order[query.sequence] = &query;
    for (const auto& [sequence, query] : in_order) {
      if (!query->paused) HW_TRY(run_query(*query));
    }
    return {};
  }

  Result<void> run_query(const PersistentQuery& query) {
    const auto log = [this](const ProcessingError& error) {
      if (first_logged_.empty()) first_logged_ = fmt::format("; processing log: {}", error.text);
    };
    HW_ASSIGN(const Topology topology,
              as_failure(persistent_topology(*query.plan, *query.target, {cluster_.registry(), log})));
    HW_ASSIGN(const auto description, as_failure(topology.graph.describe()));
    std::set<std::string> read;
    for (const streams::NodeDescription& node : description.nodes) {
      if (node.is_internal) cluster_.topics().try_emplace(query.id + "-" + node.topic);
      for (const std::string& store : node.stores)
        cluster_.topics().try_emplace(fmt::format("{}-{}-changelog", query.id, store));
      if (node.kind == "source" && !node.is_internal) read.insert(node.topic);
    }
    HW_ASSIGN(auto driver, as_failure(streams::TestDriver::open(topology.graph, topology.on_error)));
    const auto feed = [&](const std::string& topic, const streams::OutputRecord& record) {
      if (!refusal_.empty() || !(topic.empty() || read.contains(topic))) return;
      const auto piped = topic.empty() ? driver.advance_wall_clock(streams::Milliseconds(record.timestamp))
                                       : pipe_record(driver, topic, record);
      if (!piped) refusal_ = fmt::format("query {} failed: {}", query.id, piped.error().text);
    };
    if (!last_clock_ && depends_on_wall_clock(*query.plan))
      feed("", {.timestamp = std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1)});
    for (const auto& [topic, record] : inputs_) feed(topic, record);
    for (const auto& [topic, index] : write_order_) feed(topic, cluster_.topics()[topic].written[index]);
    for (streams::OutputRecord& record : driver.read(query.target->topic))
      write(query.target->topic, std::move(record));
    return {};
  }

  Result<void> check_outputs() {
    const MatchOptions options{.exact_decimals = is_enabled("use.exact.numeric.comparison"),
                               .checks_timestamp_zero = !inputs_.empty()};
    std::map<std::string, std::vector<const Json*>> by_topic;
    for (const Json& output : test_["outputs"].items()) by_topic[output["topic"].text()].push_back(&output);
    for (const auto& [name, expected] : by_topic) {
      HW_ASSIGN(const auto* topic, topic_named(name));
      for (std::size_t i = 0; i < expected.size() && i < topic->written.size(); ++i) {
        const auto checked = check_output(*expected[i], topic->written[i], *topic, cluster_.registry(), options);
        if (!checked) return failure(fmt::format("topic {}, record {}: {}", name, i + 1, checked.error().text));
      }
      if (expected.size() != topic->written.size())
        return failure(
            fmt::format("topic {}: expected {} records, got {}", name, expected.size(), topic->written.size()));
    }
    return {};
  }

  const Json& test_;
  Properties properties_;
  Variables variables_;
  MemoryCluster cluster_;
  Engine engine_;
  // By topic. One without a topic advances the clock by its timestamp.
  std::vector<std::pair<std::string, streams::OutputRecord>> inputs_;
  std::optional<std::int64_t> last_clock_;
  std::vector<std::pair<std::string, std::size_t>> write_order_;  // topic and index in it
  std::string refusal_;
  std::string first_logged_;
};

}  // namespace

std::vector<Json> expand_case(Json test) {
  std::vector<Json> cases;
  const std::string_view list = test["format"].items().empty() ? "config" : "format";
  const Json values = test[list];
  test.erase(list);
  for (const Json& value : values.items()) {
    Json variant = test;
    replace_placeholder(variant, "{" + upper_case(list) + "}", value.text());
    variant.set("name", test["name"].text() + " - " + value.text());
    for (Json& expanded : expand_case(std::move(variant))) cases.push_back(std::move(expanded));
  }
  if (cases.empty()) cases.push_back(std::move(test));
  return cases;
}

Result<std::string> run_case(const Json& test) {
  HW_TRY(check_case_shape(test));
  return CaseRunner(test).run();
}

}  // namespace highwater::sql
