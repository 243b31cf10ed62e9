#include "connect/connectors/files/writer/commit_log.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/json/json.h"

namespace highwater::connect::storage {
namespace {

constexpr int commit_format = 1;
constexpr std::int64_t number_limit = INT64_MAX / 4;

std::string name_of(std::int64_t number) { return fmt::format("{:019}", number); }

std::string encode_commit(std::span<const Upload> uploads, const kafka::Position& next) {
  Json commit = Json::object({{"format", commit_format}, {"next_offset", next.offset}, {"topic_id", next.topic_id}});
  Json& files = commit.add("files", Json::array());
  for (const Upload& upload : uploads) {
    Json& file = files.push(Json::object({{"path", upload.path}, {"id", upload.id}}));
    if (!upload.mark.empty()) file.add("mark", upload.mark);
    Json& parts = file.add("parts", Json::array());
    for (const std::string& part : upload.parts) parts.push(part);
  }
  return commit.dump();
}

std::vector<Upload> uploads_of(const Json& commit) {
  std::vector<Upload> uploads;
  for (const Json& file : commit["files"].items()) {
    uploads.push_back({.path = file["path"].text(), .id = file["id"].text(), .mark = file["mark"].text()});
    for (const Json& part : file["parts"].items()) uploads.back().parts.push_back(part.text());
  }
  return uploads;
}

std::unexpected<TaskError> overtaken(const std::string& directory) {
  return retriable(
      fmt::format("another task has committed files of the same partition meanwhile, as recorded in {}", directory));
}

}  // namespace

std::string CommitLog::path_of(std::int64_t number) const { return directory_ + "/" + name_of(number); }
std::string CommitLog::staging_of(std::int64_t number) const {
  return fmt::format("{}/staging-{}", directory_, number);
}

TaskResult<CommitLog::Page> CommitLog::list_from(std::int64_t first) {
  HW_ASSIGN(const auto names, store_->list(directory_, first == 0 ? "" : name_of(first - 1)));
  Page page;
  for (const std::string& name : names) {
    const auto number = whole_number<std::int64_t>(name);
    if (number && *number >= first && *number < number_limit) page.numbers.push_back(*number);
  }
  std::ranges::sort(page.numbers);
  page.is_last = names.size() < Store::page_names || page.numbers.size() <= 2;
  return page;
}

TaskResult<std::vector<std::int64_t>> CommitLog::list_numbers() {
  HW_ASSIGN(Page page, list_from(first_listed_));
  // A store cannot list backwards. The distance doubles until it passes the end, and is then halved.
  for (std::int64_t skip = 0; !page.is_last;) {
    const std::int64_t first = page.numbers[page.numbers.size() - 2] + skip;
    HW_ASSIGN(Page later, list_from(first));
    if (later.numbers.size() < 2 && skip > 0) {
      skip /= 2;
      continue;
    }
    page = std::move(later);
    first_listed_ = first;
    skip = std::min(2 * skip + static_cast<std::int64_t>(Store::page_names), number_limit);
  }
  return std::move(page.numbers);
}

TaskResult<std::optional<kafka::Position>> CommitLog::recover() {
  HW_ASSIGN(const auto numbers, list_numbers());
  if (numbers.empty()) return std::nullopt;
  HW_ASSIGN(const auto text, store_->read(path_of(numbers.back())));
  if (!text) return overtaken(directory_);
  const Json commit = Json::parse(*text).value_or(Json());
  const auto next_offset = commit["next_offset"].as_int();
  if (commit["format"].as_int() != commit_format || !next_offset)
    return fatal(fmt::format("{} is damaged or was written by a later release", path_of(numbers.back())));
  const kafka::Position next{commit["topic_id"].text(), *next_offset};
  next_number_ = numbers.back() + 1;
  is_empty_ = false;
  if (numbers.size() > 1) HW_TRY(finish(uploads_of(commit), numbers, next));
  return next;
}

TaskResult<> CommitLog::commit(std::span<const Upload> uploads, std::int64_t first_offset,
                               const kafka::Position& next) {
  // The first commit needs a predecessor too, to show that it is unfinished.
  if (is_empty_) {
    if (auto created = create(next_number_ - 1, {}, {next.topic_id, first_offset}); !created) return created;
    is_empty_ = false;
  }
  if (auto created = create(next_number_, uploads, next); !created) return created;
  // The number may have been free only because later commits removed it.
  HW_ASSIGN(const auto numbers, list_numbers());
  if (numbers.empty() || numbers.back() != next_number_) return overtaken(directory_);
  ++next_number_;
  return finish(uploads, numbers, next);
}

TaskResult<> CommitLog::create(std::int64_t number, std::span<const Upload> uploads, const kafka::Position& next) {
  HW_ASSIGN(const auto created, store_->create(path_of(number), encode_commit(uploads, next), staging()));
  return created ? TaskResult<>() : overtaken(directory_);
}

TaskResult<> CommitLog::finish(std::span<const Upload> uploads, std::span<const std::int64_t> numbers,
                               const kafka::Position& next) {
  for (const Upload& upload : uploads) {
    HW_ASSIGN(const auto published, store_->publish(upload));
    if (!published) {
      return fatal(
          fmt::format("the upload of {} was removed before it was published; to write the files of that commit again, "
                      "delete those files and the commit file {}",
                      upload.path, path_of(numbers.back())));
    }
  }
  if (auto removed = store_->remove_staging(staging_of(numbers.back())); !removed) return removed;
  for (const std::int64_t number : numbers.first(numbers.size() - 1))
    if (store_->can_remove()) HW_TRY(store_->remove(path_of(number)));
  if (store_->can_remove() || uploads.empty()) return {};
  HW_TRY(create(next_number_, {}, next));
  first_listed_ = next_number_++;
  return {};
}

}  // namespace highwater::connect::storage
