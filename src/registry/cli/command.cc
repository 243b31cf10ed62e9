// `highwater schema`: a client of the Schema Registry's API.
#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "registry/cli/line_diff.h"
#include "registry/cli/schema_file.h"
#include "toolkit/framework/question.h"
#include "toolkit/service_client/confirmation.h"
#include "toolkit/service_client/endpoint.h"
#include "toolkit/service_client/output_format.h"

namespace highwater::services {
namespace {

using tools::ArgumentRule;
using tools::Arguments;
using tools::Need;
using tools::Takes;

constexpr ArgumentRule subject_rule{"subject", "", Takes::text, Need::required, "The subject, such as orders-value."};
constexpr ArgumentRule file_rule{"file", "", Takes::text, Need::required, "The schema file; - is standard input."};
constexpr ArgumentRule type_rule{
    "--type", "", Takes::text, Need::none,
    "The schema type: avro, json or protobuf (default: detected from the file's name and content)."};
constexpr ArgumentRule reference_rule{
    "--reference", "", Takes::text, Need::none,
    "A referenced type or import, as NAME=SUBJECT or NAME=SUBJECT@VERSION. May be repeated."};
constexpr ArgumentRule normalize_rule{"--normalize", "", Takes::nothing, Need::none, "Normalize the schema."};
constexpr ArgumentRule deleted_rule{"--deleted", "", Takes::nothing, Need::none, "Include soft-deleted versions."};
constexpr ArgumentRule json_rule{"--json", "", Takes::nothing, Need::none, "The same as --output json."};

// Without control characters that a terminal would act on.
void print_text(std::string text) {
  std::ranges::replace_if(text, [](unsigned char c) { return (c < 0x20 && c != '\n' && c != '\t') || c == 0x7f; }, '?');
  fmt::print("{}{}", text, text.empty() || text.ends_with('\n') ? "" : "\n");
}

// One element per line, so that it can be read and compared.
std::string readable_text(const Json& schema) {
  const std::string& text = schema["schema"].text();
  const auto json = Json::parse(text);
  return json ? json->dump_indented() : text;
}

std::string comparable_text(const Json& schema) {
  std::string text = readable_text(schema);
  if (!text.ends_with('\n')) text += '\n';
  for (const Json& reference : schema["references"].items()) text += fmt::format("reference: {}\n", reference.dump());
  for (const char* key : {"metadata", "ruleSet"})
    if (!schema[key].is_null()) text += fmt::format("{}: {}\n", key, schema[key].dump_indented());
  return text;
}

class SchemaCommand {
 public:
  SchemaCommand(const Endpoint& registry, const Arguments& arguments)
      : registry_(registry),
        arguments_(arguments),
        subject_(arguments.text("subject").value_or("")),
        path_("/subjects/" + http::escape(subject_)),
        deleted_(arguments.has("--deleted") || arguments.has("--permanent")) {}

  Result<void> run() const {
    HW_TRY(check_output_format(arguments_));
    const std::string_view command = arguments_.command();
    if (command == "list") return list();
    if (subject_.empty()) return failure("The subject is empty.");
    if (command == "show" || command == "describe") return show();
    if (command == "register") return add();
    if (command == "delete") return remove();
    return command == "check" ? check() : diff();
  }

 private:
  Result<Json> get_version(const std::string& number) const {
    auto found = registry_.call("GET", fmt::format("{}/versions/{}?deleted={}", path_, http::escape(number), deleted_));
    constexpr int subject_not_found = 40401;
    if (found || found.error().code != subject_not_found) return found;
    return failure(found.error().text + suggestion(subjects()));
  }

  // Null on failure, since the list only improves a message.
  Json subjects() const { return registry_.call("GET", "/subjects?subjectPrefix=:*:").value_or(Json()); }

  std::string suggestion(const Json& known) const {
    NearestWord nearest(subject_);
    for (const Json& each : known.items()) {
      if (each.text() == subject_ + "-value") return fmt::format(" Did you mean '{}'?", each.text());
      nearest.offer(each.text());
    }
    return nearest.found().empty() ? "" : fmt::format(" Did you mean '{}'?", nearest.found());
  }

  Result<Json> post_file(const std::string& path) const {
    const auto body = registry::read_schema_file(arguments_.text("file").value_or(""), arguments_);
    if (!body) return std::unexpected(body.error());
    auto response =
        registry_.call("POST", fmt::format("{}?verbose=true&normalize={}", path, arguments_.has("--normalize")), *body);
    // Foreign text: the registry's API has one code, 42201, for every invalid schema.
    if (response || !response.error().text.contains("among the references")) return response;
    return failure(response.error().text +
                   "\nRegister the referenced schema under a subject of its own, then add --reference NAME=SUBJECT.");
  }

  // The registry limits the size of a page.
  Result<Json> latest_versions() const {
    const std::string prefix = http::escape(arguments_.text("--prefix").value_or(":*:"));
    for (Json all = Json::array();;) {
      auto page = registry_.call("GET", fmt::format("/schemas?latestOnly=true&subjectPrefix={}&deleted={}&offset={}",
                                                    prefix, deleted_, all.size()));
      if (!page) return page;
      if (page->items().empty() || (all.size() > 0 && page->at(0) == all.at(0))) return all;
      for (Json& item : page->items()) all.push(std::move(item));
    }
  }

  Result<void> list() const {
    const auto all = latest_versions();
    if (!all) return std::unexpected(all.error());
    if (wants_json(arguments_)) {
      print_text(all->dump_indented());
      return {};
    }
    std::size_t width = 7;
    for (const Json& item : all->items()) width = std::clamp<std::size_t>(item["subject"].text().size(), width, 80);
    print_text(fmt::format("{:<{}}  VERSION  {:>7}  TYPE", "SUBJECT", width, "ID"));
    for (const Json& item : all->items())
      print_text(fmt::format("{:<{}}  {:>7}  {:>7}  {}{}", item["subject"].text(), width, item["version"].text(),
                             item["id"].text(), item["schemaType"].as_string().value_or("AVRO"),
                             item["deleted"] == true ? " (deleted)" : ""));
    return {};
  }

  Result<void> show() const {
    const auto schema = get_version(arguments_.text("--version").value_or("latest"));
    if (!schema) return std::unexpected(schema.error());
    print_text(wants_json(arguments_) ? schema->dump_indented() : readable_text(*schema));
    return {};
  }

  Result<void> add() const {
    if (subject_.starts_with(' ') || subject_.ends_with(' '))
      return failure(fmt::format("The subject '{}' begins or ends with a blank, so it belongs to no topic.", subject_));
    const auto added = post_file(path_ + "/versions");
    if (!added) return std::unexpected(added.error());
    const std::string number = added->contains("version") ? " version " + (*added)["version"].text() : "";
    print_text(wants_json(arguments_) ? added->dump_indented()
                                      : fmt::format("{}{} has id {}.", subject_, number, (*added)["id"].text()));
    return {};
  }

  Result<void> remove() const {
    const auto number = arguments_.text("--version");
    if (number == "") return failure("--version is empty.");
    const bool is_permanent = arguments_.has("--permanent");
    HW_ASSIGN(const Json found, get_version(number.value_or("latest")));
    const std::string what = number ? fmt::format("version {} of {}", found["version"].text(), subject_) : subject_;
    const std::string target = number ? path_ + "/versions/" + found["version"].text() : path_;
    HW_TRY(confirm(arguments_, is_permanent
                                   ? fmt::format("Records that were written with {} may become unreadable.", what)
                                   : fmt::format("Producers will no longer find {} in the registry.", what)));
    // The registry deletes permanently only what is soft-deleted.
    constexpr int subject_soft_deleted = 40404, version_soft_deleted = 40406;
    Result<Json> deleted = registry_.call("DELETE", target);
    if (is_permanent &&
        (deleted || deleted.error().code == subject_soft_deleted || deleted.error().code == version_soft_deleted))
      deleted = registry_.call("DELETE", target + "?permanent=true");
    if (!deleted) return std::unexpected(deleted.error());
    Json versions = number ? Json::array() : *deleted;
    if (number) versions.push(*deleted);
    print_text(
        wants_json(arguments_)
            ? Json::object({{"subject", subject_}, {"versions", versions}, {"permanent", is_permanent}}).dump_indented()
            : fmt::format("Deleted {}{}.", what,
                          is_permanent ? " permanently" : "; records that were written with it stay readable"));
    return {};
  }

  Result<void> check() const {
    const auto against = arguments_.text("--version");
    const auto verdict =
        post_file("/compatibility" + path_ + "/versions" + (against ? "/" + http::escape(*against) : ""));
    if (!verdict) return std::unexpected(verdict.error());
    if (wants_json(arguments_)) print_text(verdict->dump_indented());
    if ((*verdict)["is_compatible"] == true) {
      if (wants_json(arguments_)) return {};
      // Every schema is compatible with a misspelled subject.
      const bool exists = registry_.call("GET", path_ + "/versions?limit=1").has_value();
      print_text(exists ? fmt::format("Compatible with {}.", subject_)
                        : fmt::format("The schema is valid, but {} has no version to compare with.{}", subject_,
                                      suggestion(subjects())));
      return {};
    }
    std::string text = fmt::format("Not compatible with {}:", subject_);
    for (const Json& message : (*verdict)["messages"].items()) text += "\n  " + message.text();
    return failure(text);
  }

  Result<Json> version_before(const Json& later) const {
    auto numbers = registry_.call("GET", fmt::format("{}/versions?deleted={}", path_, deleted_));
    if (!numbers) return numbers;
    std::string earlier;
    for (const Json& number : numbers->items())
      if (number.as_int() < later["version"].as_int()) earlier = number.text();
    if (earlier.empty()) return failure(fmt::format("{} has no version before {}.", subject_, later["version"].text()));
    return get_version(earlier);
  }

  Result<void> diff() const {
    const auto after = get_version(arguments_.text("--to").value_or("latest"));
    if (!after) return std::unexpected(after.error());
    const auto from = arguments_.text("--from");
    const auto before = from ? get_version(*from) : version_before(*after);
    if (!before) return std::unexpected(before.error());
    const std::string hunks = registry::line_diff(comparable_text(*before), comparable_text(*after));
    if (wants_json(arguments_))
      print_text(
          Json::object(
              {{"subject", subject_}, {"from", (*before)["version"]}, {"to", (*after)["version"]}, {"diff", hunks}})
              .dump_indented());
    else if (!hunks.empty())
      print_text(fmt::format("--- {0} version {1}\n+++ {0} version {2}\n{3}", subject_, (*before)["version"].text(),
                             (*after)["version"].text(), hunks));
    return {};
  }

  const Endpoint& registry_;
  const Arguments& arguments_;
  std::string subject_;
  std::string path_;
  bool deleted_;
};

}  // namespace

int schema_command(std::span<const std::string> words) {
  const auto optional = [](std::string_view name, std::string_view meaning) {
    return ArgumentRule{name, "", Takes::text, Need::none, meaning};
  };
  const auto with_registry_rules = [](std::initializer_list<ArgumentRule> own) {
    return with_endpoint_rules(own, "URL of the Schema Registry (default: HIGHWATER_REGISTRY_URL, or localhost:8081).");
  };
  const auto list = with_registry_rules({optional("--prefix", "List only subjects that start with this prefix."),
                                         deleted_rule, json_rule, output_format_rule});
  const auto show =
      with_registry_rules({subject_rule, optional("--version", "The version to show (default: the latest)."),
                           deleted_rule, json_rule, output_format_rule});
  const auto add = with_registry_rules(
      {subject_rule, file_rule, type_rule, reference_rule, normalize_rule, json_rule, output_format_rule});
  const auto check =
      with_registry_rules({subject_rule, file_rule, type_rule, reference_rule, normalize_rule,
                           optional("--version", "Compare only with this version."), output_format_rule});
  const auto diff = with_registry_rules(
      {subject_rule, optional("--from", "The version to compare from (default: the version before --to)."),
       optional("--to", "The version to compare to (default: the latest)."), deleted_rule, output_format_rule});
  const auto remove =
      with_registry_rules({subject_rule,
                           optional("--version", "The version to delete (default: all versions)."),
                           {"--permanent", "", Takes::nothing, Need::none,
                            "Delete permanently. Consumers can then no longer read records written with the schema."},
                           tools::no_question_rule,
                           output_format_rule});
  const std::array<tools::CommandRule, 7> commands = {{
      {"list",
       "List the subjects with their latest versions.\n"
       "highwater schema list",
       list},
      {"show",
       "Print a version of a subject.\n"
       "highwater schema show orders-value --version 1",
       show},
      {"describe",
       "The same as show.\n"
       "highwater schema describe orders-value",
       show},
      {"register",
       "Add a schema as the subject's next version.\n"
       "highwater schema register orders-value order.avsc",
       add},
      {"check",
       "Test whether a schema is compatible; exit with status 1 if it is not.\n"
       "highwater schema check orders-value order.avsc",
       check},
      {"diff",
       "Show the differences between two versions.\n"
       "highwater schema diff orders-value",
       diff},
      {"delete",
       "Delete a subject or one of its versions.\n"
       "highwater schema delete orders-value --version 1",
       remove},
  }};
  const tools::ProgramRule program{
      "highwater schema", "List, register, check, compare and delete schemas.", {}, commands};
  const auto arguments = Arguments::read(program, words);
  if (!arguments) return report(program, arguments.error());
  const auto registry = Endpoint::open(*arguments, tools::registry_service);
  if (!registry) return report(registry.error());
  const auto done = SchemaCommand(*registry, *arguments).run();
  return done ? 0 : report(done.error());
}

}  // namespace highwater::services
