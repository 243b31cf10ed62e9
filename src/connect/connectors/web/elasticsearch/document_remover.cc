#include "connect/connectors/web/elasticsearch/document_remover.h"

#include <fmt/core.h>

#include <unordered_map>

#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "connect/connectors/web/elasticsearch/document_ids.h"

namespace highwater::connect::elasticsearch {
namespace {

constexpr std::size_t max_marked_documents = 10'000'000;  // about 400 MB
constexpr std::string_view all_versions = R"({"size":1000,"sort":"_doc","_source":false,"version":true})";

class DocumentRemover final : public origins::RemovalTarget {
 public:
  DocumentRemover(const std::string& index, Writers writers, Servers& servers)
      : index_(index), writers_(writers), servers_(servers) {}

  // With began_empty, a complete topic tells which documents are from others.
  TaskResult<Facts> inspect() override {
    marks_.clear();
    HW_ASSIGN(const http::Response response, servers_.call("HEAD", "/" + http::escape(index_)));
    return Facts{.has_rows = response.status != 404, .began_empty = true, .writers = writers_};
  }

  TaskResult<> mark(std::span<const origins::MarkedRow> rows) override {
    for (const origins::MarkedRow& row : rows)
      if (const auto id = id_of_key(row.record->key); id && marks_.size() <= max_marked_documents)
        marks_[std::hash<std::string>()(*id)] |= row.mark;
    return {};
  }

  TaskResult<Outcome> remove(const Scope& scope, const std::function<TaskResult<>()>& catch_up) override {
    if (scope.origin.empty())
      return Outcome{.kind = Outcome::Kind::impossible, .reason = "the truncate event does not name its table"};
    Outcome outcome;
    bool is_first = true;
    const TaskResult<> done = servers_.scroll(index_, all_versions, on_failure_, [&](auto hits) -> TaskResult<> {
      if (std::exchange(is_first, false)) HW_TRY(catch_up());
      if (marks_.size() <= max_marked_documents) return remove_hits(hits, scope, outcome);
      return fatal(fmt::format("the index's topics have over {} keys, which is more than the sink can track",
                               max_marked_documents));
    });
    if (done) return outcome;
    if (marks_.size() > max_marked_documents && !done.error().is_retriable())
      return Outcome{.kind = Outcome::Kind::impossible, .reason = done.error().text};
    return std::unexpected(done.error());
  }

 private:
  // With the version that it has found, a delete neither removes a newer document nor refuses a later one.
  TaskResult<> remove_hits(std::span<const Json> hits, const Scope& scope, Outcome& outcome) {
    std::string lines;
    for (const Json& hit : hits) {
      const unsigned marks = value_or_default(marks_, std::hash<std::string>()(hit["_id"].text()));
      const origins::Fate fate = origins::fate_of(origins::Whose::unknown, scope.rest, marks);
      if (fate == origins::Fate::doubtful) ++outcome.doubtful;
      if (fate != origins::Fate::removed) continue;
      Json action = Json::object({{"_index", hit["_index"]},
                                  {"_id", hit["_id"]},
                                  {"version_type", "external_gte"},
                                  {"version", hit["_version"]}});
      if (hit.contains("_routing")) action.add("routing", hit["_routing"]);
      lines += Json::object({{"delete", action}}).dump() + "\n";
    }
    if (lines.empty()) return {};
    HW_ASSIGN(const Json response, checked_body(servers_.bulk(lines), on_failure_));
    const Record tombstone;
    for (const Json& element : response["items"].items()) {
      const Json& item = item_in(element);
      const auto result = outcome_of({.record = &tombstone, .is_versioned = true}, item);
      if (result == elasticsearch::Outcome::retry) return repeatable(item_error(item));
      if (result != elasticsearch::Outcome::done) return fatal(item_error(item));
      if (item["status"].as_int() == 200) ++outcome.removed;
    }
    return {};
  }

  std::string index_;
  std::string on_failure_ = "Cannot apply a truncate event to the index " + index_;
  Writers writers_;
  Servers& servers_;
  std::unordered_map<std::size_t, unsigned> marks_;  // by the hash of the id
};

}  // namespace

std::unique_ptr<origins::RemovalTarget> open_document_remover(const std::string& index, const Record& truncate,
                                                              Servers& servers) {
  using Writers = origins::RemovalTarget::Writers;
  const bool has_full_name = index_name(origins::origin_of(truncate).name).value_or("") == index;
  return std::make_unique<DocumentRemover>(index, has_full_name ? Writers::unknown : Writers::other_topics, servers);
}

}  // namespace highwater::connect::elasticsearch
