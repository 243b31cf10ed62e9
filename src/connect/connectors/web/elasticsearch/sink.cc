#include "connect/connectors/web/elasticsearch/sink.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <deque>
#include <iterator>
#include <map>
#include <set>
#include <unordered_map>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/http/message.h"
#include "common/http/url.h"
#include "connect/api/change_headers.h"
#include "connect/connectors/table_copy/copy_machine.h"
#include "connect/connectors/table_copy/settings.h"
#include "connect/connectors/web/elasticsearch/document_ids.h"
#include "connect/connectors/web/elasticsearch/document_remover.h"
#include "connect/connectors/web/elasticsearch/earlier_schemas.h"
#include "connect/connectors/web/elasticsearch/field_remover.h"
#include "connect/connectors/web/elasticsearch/index_fields.h"
#include "connect/connectors/web/elasticsearch/mappings.h"
#include "connect/connectors/web/elasticsearch/unchanged_values.h"
#include "serde/cdc/event.h"

namespace highwater::connect::elasticsearch {
namespace {

using table_copy::CopyOptions;
using table_copy::Refusal;
using table_copy::RowChange;
using Envelopes = table_copy::RecordFormat::Envelopes;

constexpr std::int64_t missing_row_timeout_ms = 5000;
constexpr std::size_t max_known_schemas = 10'000;  // of all indexes
constexpr std::string_view rebuild_advice =
    "To rebuild the index, stop the sink, give it a new index and reset its offsets; take an incremental snapshot if "
    "the topic lacks rows";

CopyOptions copy_options(const Config& config, const DocumentOptions& documents, table_copy::Deletes deletes) {
  using enum CopyOptions::Truncates;
  using enum origins::TableGaps::KeyOrder;
  const auto unapplied =
      config.has("truncate.enabled") || (documents.is_copy && deletes == table_copy::Deletes::dropped) ? ignore
                                                                                                       : report;
  return {.truncates = documents.truncates ? apply : unapplied,
          .deletes = documents.on_tombstone == OnTombstone::remove && !documents.ignores_keys,
          .drops_columns = documents.is_copy && documents.truncates && documents.on_tombstone == OnTombstone::remove &&
                           deletes == table_copy::Deletes::delivered,
          .keeps_incomplete_rows = true,
          .key_order = documents.version_header.empty() ? std::optional(documents.upserts ? by_arrival : by_offset)
                                                        : std::nullopt,
          .timeout_ms = missing_row_timeout_ms,
          .truncate_remedy = "Copy the table into a new index, through a topic with one partition"};
}

// Foreign text: only the server's message names the field that it cannot parse.
bool names_field(std::string_view refusal, std::string_view name) {
  return refusal.contains(fmt::format("field [{}] of type", name));
}

OnTombstone on_tombstone(const Config& config) {
  const std::string& given = config.text("behavior.on.null.values");
  if (given == "ignore") return OnTombstone::ignore;
  const bool deletes = given.empty() ? is_copy_mode(config) && !config.flag("key.ignore") : given == "delete";
  return deletes ? OnTombstone::remove : OnTombstone::fail;
}

class BulkSink final : public SinkTask, private table_copy::Target {
 public:
  BulkSink(const Config& config, DocumentOptions options, table_copy::Deletes deletes, TableSinkContext& context,
           Servers servers)
      : machine_(copy_options(config, options, deletes), context, *this, table_copy::system_time),
        config_(config),
        context_(context),
        servers_(std::move(servers)),
        options_(std::move(options)),
        reader_({.envelopes = options_.is_copy ? Envelopes::by_name_or_members : Envelopes::are_rows,
                 .placeholder = config.text("unavailable.value.placeholder")}),
        max_actions_(static_cast<std::size_t>(config.integer("batch.size"))),
        max_bytes_(config.integer("bulk.size.bytes") < 0
                       ? SIZE_MAX
                       : static_cast<std::size_t>(config.integer("bulk.size.bytes"))) {
    if (!options_.ignores_keys) context.keep_change_events();
    if (options_.ignores_keys) context.declare_history();
    machine_.gaps().use_rebuild(rebuild_advice);
  }

  TaskResult<> put(std::span<Record> records) override { return machine_.put(records); }
  Milliseconds idle_limit() const override { return machine_.idle_limit(); }
  TaskResult<> flush(kafka::Offsets& offsets) override {
    machine_.hold_back(offsets);
    return {};
  }
  TaskResult<> drain(const kafka::Partition& partition) override { return machine_.drain(partition); }
  void close(const kafka::Partitions& removed) override { machine_.close(removed); }

 private:
  using FieldsBySchema = std::unordered_map<Schema, IndexFields, serde::SchemaHash>;

  Refusal invalid(std::string reason) const {
    return {.reason = std::move(reason), .is_discarded = config_.flag("drop.invalid.message")};
  }

  // Records that are read again stay events, of which plan() needs only the operation and the row's schema.
  TaskResult<> begin_put(std::span<Record> records, bool is_repeated) override {
    for (const Record& record : records)
      if (const auto index = index_without_key(record)) HW_TRY(machine_.gaps().report_missing_key(*index, record));
    if (is_repeated) return {};
    for (Record& record : records) unwrap_event(record, options_);
    return {};
  }

  // Such a row leaves a gap. As a bad record, it would still stop the sink after its table has got a key.
  std::optional<std::string> index_without_key(const Record& record) {
    return options_.is_copy && !skips_bad_records_ && table_copy::is_row_without_key(record) ? table_of(record)
                                                                                             : std::nullopt;
  }

  Result<void, Refusal> plan(const Record& record, std::vector<RowChange>& changes) override {
    if (index_without_key(record)) return {};
    const bool uses_keys = options_.uses_keys_of(record.topic);
    // Where keys are ignored, a whole event is a document like any other.
    const bool truncates =
        record.key.value.is_null() &&
        (uses_keys ? table_copy::operation_of(record) == 't' : origins::header_text(record, operation_header) == "t");
    if (record.value.value.is_null() && !truncates) {
      if (options_.on_tombstone == OnTombstone::fail)
        return std::unexpected(
            invalid("the value is null; to delete the document, set behavior.on.null.values=delete"));
      if (options_.on_tombstone == OnTombstone::ignore || record.key.value.is_null()) return {};
    }
    auto index = index_of(record, options_);
    if (truncates && (!index || !uses_keys)) return {};
    if (!index) return std::unexpected(invalid(index.error().text));
    HW_ASSIGN(RowChange change, uses_keys ? reader_.read(record) : RowChange{.record = &record});
    if (truncates) change.event = {cdc::Operation::truncate};
    change.table = std::move(*index);
    change.is_captured = uses_keys && table_copy::is_change_event(record);
    changes.push_back(std::move(change));
    return {};
  }

  std::optional<std::string> table_of(const Record& record) override {
    if (!options_.uses_keys_of(record.topic)) return std::nullopt;
    return index_of(record, options_).value_or(record.topic);
  }

  std::vector<Value> key_of(const RowChange& change) const override {
    const Record& record = *change.record;
    return {options_.uses_keys_of(record.topic) ? Value::string(id_of_key(record.key).value_or("")) : Value()};
  }

  TaskResult<bool> writes_truncate(const RowChange& change) override {
    const auto written = index_of_topic_.find(std::string(change.record->origin->topic));
    if (written != index_of_topic_.end() && written->second != change.table)
      HW_TRY(machine_.gaps().report_rows(
          written->first, "routed",
          "Old documents may remain after a truncate event: the event was routed to a different "
          "index than the topic's other records"));
    return false;
  }

  std::unique_ptr<origins::RemovalTarget> open_remover(const std::string& index, const Record& truncate) override {
    return open_document_remover(index, truncate, servers_);
  }

  bool may_have_other_columns(const RowChange& change) override {
    const Schema& schema = change.event.row.schema;
    const IndexFields* fields = known_fields(change.table, schema);
    return fields == nullptr || fields->mapping.contains("dynamic") ||
           fields->mapping["properties"].members().size() > schema.fields().size();
  }

  TaskResult<> drop_columns(const RowChange& /*earlier*/, const RowChange& later,
                            std::span<const std::string> fields) override {
    using enum origins::TableGaps::Topics;
    const std::string topic(later.record->origin->topic);
    const bool has_full_name = index_name(later.origin.name).value_or("") == later.table;
    HW_ASSIGN(const bool is_merged,
              machine_.gaps().may_be_merged(later.table, topic, later.origin, has_full_name ? own : unknown));
    return is_merged ? TaskResult<>() : remove_fields(later.table, fields, options_, servers_);
  }

  // -- Documents --

  TaskResult<table_copy::WriteResult> write(std::span<RowChange> changes) override {
    batch_ = changes;
    if (is_sending_) HW_TRY(send_pending());
    for (; added_ < changes.size(); ++added_) HW_TRY(add_action(changes[added_]));
    HW_TRY(send_pending());
    added_ = 0;
    return std::exchange(result_, {});
  }

  // It may be repeated after an error.
  TaskResult<> add_action(const RowChange& change) {
    const Record& record = *change.record;
    const auto& [schema, row] = record.value;
    const IndexFields* fields = known_fields(change.table, schema);
    auto action = fields != nullptr ? make_action(record, options_, fields->forms) : make_action(record, options_);
    if (!action) return machine_.refuse(change, invalid(action.error().text));
    if (!row.is_null() && fields == nullptr) {
      HW_TRY(learn_fields(change.table, record));
      return add_action(change);
    }
    const auto mark = change.is_captured ? table_copy::delete_mark_of(record.value) : std::nullopt;
    action->marks_delete = mark.has_value();
    for (std::size_t field = 0; field < mark.value_or(row.size()) && (mark || !change.missing.empty()); ++field)
      if (mark || std::ranges::binary_search(change.missing, field))
        action->unavailable.emplace_back(cdc::member_of(row, schema, field).name);
    if (!row.is_null() && change.is_captured) HW_TRY(check_row(change, *fields));
    action->change = added_;
    pending_.push_back(std::move(*action));
    return {};
  }

  // Of an index that only a rebuild corrects. A copy has a gap then.
  TaskResult<> report_flaw(const std::string& index, std::string_view cause, std::string_view text) {
    if (options_.is_copy && !options_.ignores_keys) return machine_.gaps().report_rows(index, std::string(cause), text);
    context_.report_warning(fmt::format("{}. {}", text, rebuild_advice));
    return {};
  }

  TaskResult<> check_row(const RowChange& change, const IndexFields& fields) {
    const Record& record = *change.record;
    if (options_.truncates) {
      std::string& index = index_of_topic_.try_emplace(std::string(record.origin->topic), change.table).first->second;
      if (index != change.table) index.clear();
    }
    if (std::ranges::count(record.headers, partial_key_header, &Header::key) > 0 &&
        !partly_keyed_.contains(change.table)) {
      HW_TRY(report_flaw(
          change.table, key_gap,
          fmt::format(
              "The ids in the index {} are one value of a key with several columns, so rows that share this value "
              "overwrite each other. Unless it is unique, remove the key's transform, and rebuild the index",
              change.table)));
      partly_keyed_.insert(change.table);
    }
    const std::vector<std::size_t> changed = fields.changed_fields(record);
    if (changed.empty()) return {};
    // The text is the same for each such row, and costs a mapping.
    std::string& text = type_gaps_[change.table];
    if (text.empty())
      text = fmt::format("Indexed values of {} differ from the documents: the field's mapped type {}. {}",
                         printable(record.value.schema.fields()[changed.front()].name),
                         std::ranges::count(fields.retyped, changed.front()) > 0 ? "does not fit the column's new type"
                                                                                 : "drops leading zeros or fractions",
                         mapping_advice(change, ""));
    return machine_.gaps().report_rows(change.table, std::string(type_gap), text);
  }

  // The oldest record would give a new index the same mapping again. `refusal` may name a field.
  std::string mapping_advice(const RowChange& change, std::string_view refusal) const {
    const auto& [schema, row] = change.record->value;
    const IndexFields* fields = row.is_null() ? nullptr : known_fields(change.table, schema);
    std::vector<std::string> names;
    if (fields != nullptr && !fields->mapping.is_null()) {
      const std::vector<std::size_t> changed = fields->changed_fields(*change.record);
      for (std::size_t index = 0; const serde::Field& field : schema.fields()) {
        if (std::ranges::count(changed, index++) > 0 || names_field(refusal, field.name)) names.push_back(field.name);
      }
    }
    const std::string advice = "The new index needs a mapping that takes the column's old and new values";
    if (names.empty()) return advice;
    const Json body = rebuilt_index(fields->mapping, mapping_of(schema, options_, NumberWidth::widest), names,
                                    change.record->timestamp.value_or(0));
    return fmt::format(
        "{0}, so while the sink is stopped, delete the index and create it again: DELETE /{1} and then PUT /{1} {2}",
        advice, http::escape(change.table), body.dump());
  }

  TaskResult<> fill_pending() {
    HW_ASSIGN(const bool is_refused, fill_unchanged_values(pending_, servers_));
    for (const Action& action : pending_) {
      if (action.unavailable.empty() || action.marks_delete) {
        batch_[action.change].missing.clear();
        continue;
      }
      std::string text = fmt::format(
          "Documents may have a placeholder in {}: the source did not send an unchanged long value, and {}. REPLICA "
          "IDENTITY FULL on the source table prevents that",
          printable(action.unavailable.front()),
          is_refused ? "the server does not let the sink read the document"
                     : "the index had no earlier version of the document with that value");
      result_.unmatched.emplace_back(action.change,
                                     Refusal{.reason = std::move(text), .cause = Refusal::Cause::missing_row});
    }
    return {};
  }

  std::string refusal_advice(const RowChange& change, std::string_view refusal) const {
    const auto& [schema, row] = change.record->value;
    for (std::size_t index = 0; row.type() == Type::structure && index < row.size(); ++index) {
      const std::string& name = schema.fields()[index].name;
      if (!serde::is_float(row[index].type()) || std::isfinite(row[index].as_double()) || !names_field(refusal, name))
        continue;
      const IndexFields* fields = known_fields(change.table, schema);
      Json field = fields != nullptr ? property_in(fields->mapping, name) : Json();
      if (field.is_null()) field = Json::object({{"type", "float"}});  // as dynamic mapping chooses
      field.set("ignore_malformed", true);
      return fmt::format(
          "An index cannot search NaN or an infinity. To keep such values in the documents only, send this request "
          "and restart the task: PUT /{}/_mapping {}",
          http::escape(change.table), Json::object({{"properties", Json::object({{name, field}})}}).dump());
    }
    return fmt::format("{}. {}", rebuild_advice, mapping_advice(change, refusal));
  }

  TaskResult<> refuse_malformed(const RowChange& change, std::string reason) {
    const bool has_remedy = change.is_captured && config_.text("behavior.on.malformed.documents") == "fail";
    if (has_remedy) reason += ". " + refusal_advice(change, reason);
    return machine_.refuse(change, {.reason = std::move(reason),
                                    .has_remedy = has_remedy,
                                    .is_discarded = config_.text("behavior.on.malformed.documents") != "fail"});
  }

  // -- Indexes --

  const IndexFields* known_fields(const std::string& name, const Schema& schema) const {
    const auto index = indexes_.find(name);
    return index == indexes_.end() ? nullptr : find_value(index->second, schema);
  }

  TaskResult<> learn_fields(const std::string& index, const Record& record) {
    const bool is_known = indexes_.contains(index);
    if (!is_known) HW_TRY(prepare_index(index, record));
    const bool reads_mapping = IndexFields::matter_for(record.value.schema);
    if (is_known && reads_mapping) HW_TRY(send_pending());  // their new fields extend the mapping
    if (maps_fields_of(record)) HW_TRY(extend_mapping(index, record.value.schema));
    IndexFields fields;
    if (reads_mapping) {
      HW_ASSIGN(fields, IndexFields::read(servers_, index, record.value.schema));
      HW_ASSIGN(fields.retyped, retyped_fields(index, record, fields));
    }
    if (!fields.refusal.empty()) {
      context_.report_warning(
          fmt::format("Cannot read the mapping of the index {}: {}. As a result, dates are written in days since 1970, "
                      "which a date field reads as milliseconds, and type changes are not detected. Grant "
                      "view_index_metadata, and restart the task",
                      index, fields.refusal));
    }
    for (const std::string& path : fields.dates_in_days) {
      HW_TRY(report_flaw(
          index, type_gap,
          fmt::format("The date {} is written in days since 1970, because the index {} already has dates in that form "
                      "or the sink is not allowed to search the index. Unless an ingest pipeline converts these "
                      "values, searches read them as milliseconds",
                      printable(path), index)));
    }
    for (const std::string& path : fields.encoded_decimals) {
      context_.report_warning(
          fmt::format("The number {} is written as an object of a scale and a Base64 value, because the index {} maps "
                      "it as an object. {}",
                      printable(path), index, rebuild_advice));
    }
    if (++learned_schemas_ % max_known_schemas == 0) indexes_.clear();
    indexes_[index][record.value.schema] = std::move(fields);
    return {};
  }

  // A mapping of another kind may be a user's choice, or one for an encoding, so the column must also have changed.
  TaskResult<std::vector<std::size_t>> retyped_fields(const std::string& index, const Record& record,
                                                      const IndexFields& fields) {
    const Schema& schema = record.value.schema;
    std::vector<std::size_t> found = fields.of_other_kind(schema);
    if (found.empty() || !options_.uses_keys_of(record.topic)) return std::vector<std::size_t>();
    HW_ASSIGN(EarlierSchemas earlier, read_earlier_schemas(context_, record));
    if (const FieldsBySchema* known = find_value(indexes_, index); known != nullptr && earlier.is_expired)
      for (const auto& entry : *known) earlier.schemas.push_back(entry.first);
    std::erase_if(earlier.schemas, [&](const Schema& old) { return !old || old.name() != schema.name(); });
    std::erase_if(found, [&](std::size_t position) {
      const serde::Field& field = schema.fields()[position];
      const Json& stored = property_in(fields.mapping, field.name);
      const auto has_changed = [&](const serde::Field& old) {
        return old.name == field.name && old.schema && has_changed_kind(stored, old.schema, field.schema);
      };
      return !changed_at(stored) && std::ranges::none_of(earlier.schemas, [&](const Schema& old) {
        return std::ranges::any_of(old.fields(), has_changed);
      });
    });
    return found;
  }

  bool maps_fields_of(const Record& record) const {
    return !config_.flag("schema.ignore") && record.value.schema.type() == Type::structure &&
           std::ranges::count(config_.list("topic.schema.ignore"), record.topic) == 0;
  }

  TaskResult<> extend_mapping(const std::string& index, const Schema& schema) {
    HW_ASSIGN(const std::string refusal,
              add_missing_fields(servers_, index, mapping_of(schema, options_, NumberWidth::widest)));
    if (!refusal.empty()) {
      context_.report_warning(
          fmt::format("Cannot add new fields to the mapping of the index {}: {}. The server chooses their types by "
                      "their first values, so it may round decimals and take a text for a date. Map them yourself, or "
                      "grant the privilege manage before the next new field",
                      index, refusal));
    }
    return {};
  }

  // The mapping comes second, so that one from an index template is kept.
  TaskResult<> prepare_index(const std::string& index, const Record& record) {
    const std::string path = "/" + http::escape(index);
    auto response = servers_.call("HEAD", path);
    if (response && response->status == 404) response = servers_.call("PUT", path, "{}");
    if (!response) return std::unexpected(response.error());
    if (!response->ok() && body_of(*response)["error"]["type"].text() != "resource_already_exists_exception")
      return fatal(fmt::format("cannot use the index {}: {}", index, web::describe(server, *response)));
    if (!maps_fields_of(record)) return {};
    // Other indexes have the types of Confluent's sink, so that a search can sort across old and new ones.
    const auto width = cdc::is_captured_schema(record.value.schema.name()) ? NumberWidth::widest : NumberWidth::exact;
    response = servers_.call("GET", path + "/_mapping");
    if (response && response->ok() && !response->body.contains(R"("properties")"))
      response = servers_.call("PUT", path + "/_mapping", mapping_of(record.value.schema, options_, width).dump());
    if (!response) return std::unexpected(response.error());
    if (response->ok()) return {};
    return fatal(fmt::format("cannot set the mapping of the index {}: {}", index, web::describe(server, *response)));
  }

  // -- Requests --

  TaskResult<> send_pending() {
    if (!is_sending_) HW_TRY(fill_pending());
    is_sending_ = true;
    while (!pending_.empty()) HW_TRY(send_bulk());
    is_sending_ = false;
    return {};
  }

  TaskResult<> send_bulk() {
    std::string body;
    std::size_t count = 0;
    while (count < std::min(pending_.size(), max_actions_) &&
           (count == 0 || body.size() + pending_[count].lines.size() <= max_bytes_))
      body += pending_[count++].lines;
    HW_ASSIGN(const auto response, servers_.bulk(body));
    if (response.status == 413) return handle_too_large(count, body.size());
    if (!response.ok()) return fatal(web::describe(server, response));
    const auto parsed = Json::parse(response.body);
    if (!parsed || (*parsed)["items"].size() != count)
      return fatal("the response to a bulk request does not list its items: " + web::excerpt(response.body));
    return handle_items((*parsed)["items"].items());
  }

  TaskResult<> handle_too_large(std::size_t count, std::size_t bytes) {
    if (count > 1) {
      max_bytes_ = bytes / 2;
      return {};
    }
    const RowChange& change = batch_[pending_.front().change];
    pending_.pop_front();
    return machine_.refuse(
        change,
        {.reason = fmt::format("{} refuses a request of {} bytes as too large; raise its http.max_content_length",
                               server, bytes)});
  }

  TaskResult<> handle_items(std::span<const Json> items) {
    std::vector<Action> repeated;
    std::set<std::pair<std::string, std::string>> repeated_documents;
    std::string reason;
    for (const Json& wrapper : items) {
      const Json& item = item_in(wrapper);
      Action action = std::move(pending_.front());
      pending_.pop_front();
      const Outcome outcome = outcome_of(action, item);
      if (outcome == Outcome::fail) return fatal(item_error(item));
      if (outcome == Outcome::reject) {
        HW_TRY(refuse_malformed(batch_[action.change], item_error(item)));
      } else if (outcome == Outcome::retry) {
        if (reason.empty()) reason = item_error(item);
        if (!action.id.empty()) repeated_documents.emplace(action.index, action.id);
        repeated.push_back(std::move(action));
      } else if (!repeated_documents.empty() && repeated_documents.contains({action.index, action.id})) {
        // The earlier action would overwrite this one. The version of a delete prevents that only for index.gc_deletes.
        repeated.push_back(std::move(action));
      }
    }
    if (repeated.empty()) return {};
    pending_.insert(pending_.begin(), std::move_iterator(repeated.begin()), std::move_iterator(repeated.end()));
    return repeatable(reason);
  }

  table_copy::CopyMachine machine_;
  const Config& config_;
  TableSinkContext& context_;
  bool skips_bad_records_ = table_copy::skips_bad_records(context_) || config_.flag("drop.invalid.message");
  Servers servers_;
  DocumentOptions options_;
  table_copy::ChangeReader reader_;
  std::size_t max_actions_;
  std::size_t max_bytes_;
  std::map<std::string, FieldsBySchema> indexes_;  // that are prepared
  std::size_t learned_schemas_ = 0;
  std::map<std::string, std::string> index_of_topic_;  // empty if it has several
  std::set<std::string> partly_keyed_;                 // indexes for which that was reported
  std::map<std::string, std::string> type_gaps_;       // their texts, by index
  // A repeated write() continues with these.
  std::span<RowChange> batch_;
  table_copy::WriteResult result_;
  std::size_t added_ = 0;
  bool is_sending_ = false;  // so pending_ has its unchanged values
  std::deque<Action> pending_;
};

}  // namespace

bool upserts(const Config& config) {
  return http::to_lower(config.text("write.method")) == "upsert" || config.text("index.write.method") == "upsert";
}

DocumentOptions document_options(const Config& config) {
  const auto topics = config.list("topic.key.ignore");
  const bool follows_source =
      is_copy_mode(config) && !config.flag("key.ignore") && on_tombstone(config) == OnTombstone::remove;
  return {.ignores_keys = config.flag("key.ignore"),
          .topics_ignoring_keys = {topics.begin(), topics.end()},
          .generates_ids = config.flag("use.autogenerated.ids"),
          .upserts = upserts(config),
          .truncates = config.has("truncate.enabled") ? config.flag("truncate.enabled") : follows_source,
          .compacts_maps = config.flag("compact.map.entries"),
          .version_header = config.text("external.version.header"),
          .indexes = parse_index_map(config.list(index_map_key)).value_or(IndexMap()),
          .on_tombstone = on_tombstone(config),
          .is_copy = is_copy_mode(config)};
}

OffsetUse offset_use(const Config& config) {
  const DocumentOptions options = document_options(config);
  if (!options.ignores_keys && !options.upserts && options.version_header.empty())
    return {.purpose = "document versions", .orders_keys = true};
  const bool ignores_keys = options.ignores_keys || !options.topics_ignoring_keys.empty();
  if (!ignores_keys && options.upserts && options.on_tombstone == OnTombstone::remove)
    return {.purpose = order_of_upserts, .orders_keys = true};
  return {.purpose = ignores_keys && (!options.generates_ids || options.upserts) ? "document ids" : ""};
}

TaskResult<std::unique_ptr<SinkTask>> start_sink(const Config& config, SinkContext& context) {
  HW_ASSIGN(Servers servers, Servers::create(config, context));
  auto& tables = dynamic_cast<TableSinkContext&>(context);
  DocumentOptions options = document_options(config);
  const table_copy::Deletes deletes = table_copy::deletes_after_transforms(tables);
  if (deletes != table_copy::Deletes::delivered && !config.has("truncate.enabled")) options.truncates = false;
  return std::make_unique<BulkSink>(config, std::move(options), deletes, tables, std::move(servers));
}

}  // namespace highwater::connect::elasticsearch
