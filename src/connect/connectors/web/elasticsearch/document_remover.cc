#include "connect/connectors/web/elasticsearch/document_remover.h"

#include <fmt/core.h>

#include <unordered_map>

#include "common/foundation/base/try.h"
#include "common/http/url.h"

namespace highwater::connect::elasticsearch {
namespace {

constexpr std::size_t max_marked_documents = 10'000'000;  // about 400 MB
constexpr std::string_view all_versions = R"({"size":1000,"sort":"_doc","_source":false,"version":true})";

class DocumentRemover final : public origins::RemovalTarget {
 public:
  DocumentRemover(const std::string& index, Writers writers, Servers& servers)
      : index_(index), path_("/" + http::escape(index)), writers_(writers), servers_(servers) {}

  // With began_empty, a complete topic tells which documents are from others.
  TaskResult<Facts> inspect() override {
    marks_.clear();
    HW_ASSIGN(const http::Response response, servers_.call("HEAD", path_));
    return Facts{.has_rows = response.status != 404, .began_empty = true, .writers = writers_};
  }

  TaskResult<> mark(std::span<const origins::MarkedRow> rows) override {
    for (const origins::MarkedRow& row : rows)
      if (const auto id = id_of_key(row.record->key.value); id && marks_.size() <= max_marked_documents)
        marks_[std::hash<std::string>()(*id)] |= row.mark;
    return {};
  }

  // A scroll sees the index as it was at its start.
  TaskResult<Outcome> remove(const Scope& scope, const std::function<TaskResult<>()>& catch_up) override {
    if (scope.origin.empty()) return impossible("the truncate event does not name its table");
    HW_TRY(read("/_refresh", ""));
    HW_ASSIGN(Json page, read("/_search?scroll=5m", all_versions));
    TaskResult<Outcome> outcome = remove_pages(page, scope, catch_up);
    // Otherwise it expires.
    if (page.contains("_scroll_id"))
      static_cast<void>(servers_.call("DELETE", "/_search/scroll/" + http::escape(page["_scroll_id"].text())));
    return outcome;
  }

 private:
  static Outcome impossible(std::string reason) {
    return {.kind = Outcome::Kind::impossible, .reason = std::move(reason)};
  }

  TaskResult<Json> read(const char* endpoint, std::string_view body) {
    return checked(servers_.call("POST", path_ + endpoint, body));
  }

  TaskResult<Json> checked(const TaskResult<http::Response>& response) const {
    if (!response) return std::unexpected(response.error());
    Json body = body_of(*response);
    if (response->ok() && body.is_object() && body["_shards"]["failed"].as_int().value_or(0) == 0) return body;
    std::string text =
        fmt::format("Cannot apply a truncate event to the index {}: {}", index_, web::describe(server, *response));
    return response->ok() || response->status == 404 ? repeatable(std::move(text)) : fatal(std::move(text));
  }

  TaskResult<Outcome> remove_pages(Json& page, const Scope& scope, const std::function<TaskResult<>()>& catch_up) {
    if (page["_shards"]["successful"] != page["_shards"]["total"])
      return repeatable(fmt::format("Some shards of the index {} are not available", index_));
    HW_TRY(catch_up());
    if (marks_.size() > max_marked_documents)
      return impossible(fmt::format("the index's topics have over {} keys, which is more than the sink can track",
                                    max_marked_documents));
    Outcome outcome;
    while (page["hits"]["hits"].size() > 0) {
      HW_TRY(remove_hits(page["hits"]["hits"].items(), scope, outcome));
      const Json next = Json::object({{"scroll", "5m"}, {"scroll_id", page["_scroll_id"]}});
      HW_ASSIGN(page, checked(servers_.call("POST", "/_search/scroll", next.dump())));
    }
    return outcome;
  }

  // With the version that it has found, a delete neither removes a newer document nor refuses a later one.
  TaskResult<> remove_hits(std::span<const Json> hits, const Scope& scope, Outcome& outcome) {
    std::string lines;
    for (const Json& hit : hits) {
      const auto marked = marks_.find(std::hash<std::string>()(hit["_id"].text()));
      const origins::Fate fate =
          origins::fate_of(origins::Whose::unknown, scope.rest, marked == marks_.end() ? 0 : marked->second);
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
    HW_ASSIGN(const Json response, checked(servers_.bulk(lines)));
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
  std::string path_;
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
