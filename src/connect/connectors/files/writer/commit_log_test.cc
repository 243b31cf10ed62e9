#include "connect/connectors/files/writer/commit_log.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "connect/connectors/files/writer/partitioner.h"

namespace highwater::connect::storage {
namespace {

// Fails every call after `calls_left`.
class MemoryStore final : public Store {
 public:
  TaskResult<> append(Upload& upload, std::string_view bytes, const std::string& /*staging*/) override {
    upload.id = std::to_string(++last_id);
    staged[upload.id] = bytes;
    return {};
  }
  TaskResult<bool> publish(const Upload& upload) override {
    if (calls_left-- <= 0) return retriable("down");
    if (auto node = staged.extract(upload.id)) published[upload.path] = node.mapped();
    return published.contains(upload.path);
  }
  void discard(const Upload& /*upload*/) override {}
  TaskResult<> remove_staging(const std::string& /*staging*/) override { return {}; }
  TaskResult<bool> create(const std::string& path, std::string_view bytes, const std::string& /*staging*/) override {
    if (calls_left-- <= 0) return retriable("down");
    return commits.emplace(path, bytes).second;
  }
  TaskResult<std::optional<std::string>> read(const std::string& path) override { return commits.at(path); }
  TaskResult<> remove(const std::string& path) override {
    if (calls_left-- <= 0) return retriable("down");
    commits.erase(path);
    return {};
  }
  bool can_remove() const override { return may_remove; }
  TaskResult<std::vector<std::string>> list(const std::string& directory, const std::string& after) override {
    if (calls_left-- <= 0) return retriable("down");
    std::vector<std::string> names;
    for (auto each = commits.upper_bound(directory + "/" + after); each != commits.end() && names.size() < page_names;
         ++each)
      names.push_back(each->first.substr(directory.size() + 1));
    return names;
  }

  std::string content() const {
    std::string all;
    for (const auto& [path, bytes] : published) all += bytes;
    return all;
  }

  int calls_left = 1000;
  int last_id = 0;
  bool may_remove = true;
  std::map<std::string, std::string> staged, published, commits;
};

constexpr std::string_view letters = "abcdefghijkl";

// Commits two files of `size` letters each.
TaskResult<> commit_letters(MemoryStore& store, CommitLog& log, std::size_t offset, std::size_t size) {
  std::vector<Upload> uploads;
  for (std::size_t at = offset; at < std::min(offset + (2 * size), letters.size()); at += size) {
    uploads.push_back({.path = std::string(1, letters[at])});
    REQUIRE(store.append(uploads.back(), letters.substr(at, size), log.staging()));
  }
  return log.commit(uploads, static_cast<std::int64_t>(offset), {"id", static_cast<std::int64_t>(offset + (2 * size))});
}

void copy_letters(MemoryStore& store, std::size_t size) {
  CommitLog log(store, "log");
  const auto start = log.recover();
  if (!start) return;
  for (auto offset = static_cast<std::size_t>(start->value_or(kafka::Position()).offset); offset < letters.size();
       offset += 2 * size)
    if (!commit_letters(store, log, offset, size)) return;
}

TEST_CASE("after failures at any two calls, files of other sizes continue without a gap or a repeat") {
  bool may_remove = true;
  SUBCASE("old commits are removed") {}
  SUBCASE("old commits stay") { may_remove = false; }
  for (int first = 0; first < 20; ++first) {
    for (int second = 0; second < 12; ++second) {
      MemoryStore store;
      store.may_remove = may_remove;
      for (const auto& [calls, size] : {std::pair(first, 2U), {second, 1U}, {1000, 3U}}) {
        store.calls_left = calls;
        copy_letters(store, size);
      }
      CHECK(store.content() == letters);
      CHECK((store.commits.size() == 1) == may_remove);
    }
  }
}

TEST_CASE("a task that lost its partition publishes nothing, however far behind it is") {
  for (const std::size_t size : {6U, 1U}) {
    MemoryStore store;
    CommitLog stale(store, "log");
    REQUIRE(stale.recover());
    copy_letters(store, size);
    CHECK(!commit_letters(store, stale, 0, 4));
    copy_letters(store, size);
    CHECK(store.content() == letters);
  }
}

TEST_CASE("published files may be removed, but a lost upload is reported") {
  MemoryStore store;
  CommitLog log(store, "log");
  REQUIRE(commit_letters(store, log, 0, 1));
  store.published.clear();
  CHECK(log.recover().value() == kafka::Position{"id", 2});
  store.calls_left = 2;
  CHECK(!commit_letters(store, log, 2, 1));
  store.staged.clear();
  store.calls_left = 1000;
  CHECK(!log.recover().error().is_retriable());
}

TEST_CASE("the last of many commits that could not be removed is found with few requests") {
  for (const int count : {999, 1000, 1001, 1998, 1999, 2000, 100'000}) {
    MemoryStore store;
    store.may_remove = false;
    for (int number = 0; number < count; ++number)
      store.commits[fmt::format("log/{:019}", number)] = fmt::format(R"({{"format":1,"next_offset":{}}})", number);
    store.calls_left = 40;
    CommitLog log(store, "log");
    CHECK(log.recover().value().value_or(kafka::Position()).offset == count - 1);
    store.calls_left = 20;
    CHECK(commit_letters(store, log, 0, 1));
    store.published.clear();
    store.calls_left = 40;
    CHECK(CommitLog(store, "log").recover().value() == kafka::Position{"id", 2});
  }
}

TEST_CASE("any value is one name in a path") {
  CHECK(escape_name("../a:b=c%\n") == "..%2Fa%3Ab%3Dc%25%0A");
  CHECK(escape_name("..") == "%2E%2E");
  CHECK(escape_name("\xc3\xa4 +") == "\xc3\xa4 +");
  CHECK(escape_name("\xc3") == "%C3");
  for (const char* path : {"", "/a", "a//b", "a/../b", ".", "a:b"}) CHECK(!is_plain_path(path));
}

}  // namespace
}  // namespace highwater::connect::storage
