#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <vector>

#include "common/io/contract/test_host.h"

namespace highwater::io::contract {
namespace {

// Like `ls -p`.
std::string listing_of(TestHost& host, const std::string& directory) {
  std::string names;
  for (const DirectoryEntry& entry : host.value(host.files().list(host.path(directory))))
    names += (names.empty() ? "" : " ") + entry.name + (entry.is_directory ? "/" : "");
  return names;
}

TEST_CASE("each open mode keeps, empties or refuses a file") {
  on_each_host([](TestHost& host) {
    for (const OpenMode mode : {OpenMode::read, OpenMode::read_write})
      CHECK(host.error(host.files().open(host.path("f"), mode)) == IoError::not_found);
    host.create("f", "data");
    CHECK(host.error(host.files().open(host.path("f"), OpenMode::create_new)) == IoError::already_exists);
    for (const OpenMode mode : {OpenMode::read, OpenMode::read_write, OpenMode::create}) host.open("f", mode);
    CHECK(host.content("f") == "data");
    host.open("f", OpenMode::create_truncate);
    CHECK(host.content("f").empty());
  });
}

TEST_CASE("a missing path and a file in place of a directory have their own errors") {
  on_each_host([](TestHost& host) {
    FileSystem& files = host.files();
    host.create("f", "");
    for (const auto& [name, error] :
         {std::pair("absent", IoError::not_found), std::pair("f", IoError::not_directory)}) {
      const std::string path = host.path(name);
      CAPTURE(path);
      CHECK(host.error(files.list(path)) == error);
      CHECK(host.error(files.sync_directory(path)) == error);
      CHECK(host.error(files.open(path + "/x", OpenMode::create)) == error);
      CHECK(host.error(files.read_file(path + "/x", 1)) == error);
      CHECK(host.error(files.replace_file(path + "/x", Slice())) == error);
      CHECK(host.error(files.rename(path + "/x", host.path("y"))) == error);
      CHECK(host.error(files.remove(path + "/x")) == error);
      CHECK(host.error(files.remove_tree(path + "/x")) == error);
    }
    CHECK(host.error(files.make_directories(host.path("f/below"))) == IoError::not_directory);
  });
}

TEST_CASE("directories are made, listed in order, renamed and removed") {
  on_each_host([](TestHost& host) {
    FileSystem& files = host.files();
    host.value(files.make_directories(host.path("a/b/c")));
    host.value(files.make_directories(host.path("a/b/c/")));
    for (const char* name : {"a/z", "a/Z", "a/10", "a/9", "a/b/c/f"}) host.create(name, "data");
    host.value(files.sync_directory(host.path("a")));
    CHECK(listing_of(host, "a") == "10 9 Z b/ z");
    host.value(files.rename(host.path("a/b"), host.path("moved")));
    CHECK(host.content("moved/c/f") == "data");
    CHECK_FALSE(host.wait(files.rename(host.path("a"), host.path("moved"))));
    CHECK(host.error(files.remove(host.path("a"))) == IoError::not_empty);
    host.value(files.remove(host.path("a/z")));
    host.value(files.remove_tree(host.path("a/Z")));
    CHECK(listing_of(host, "a") == "10 9");
    host.value(files.remove_tree(host.path("moved")));
    CHECK(listing_of(host, "") == "a/");
  });
}

TEST_CASE("an open file keeps its content after its name is replaced or removed") {
  on_each_host([](TestHost& host) {
    const auto replaced = host.create("f", "old");
    const auto removed = host.create("g", "new");
    host.value(host.files().rename(host.path("g"), host.path("f")));
    CHECK(host.content("f") == "new");
    host.value(host.files().remove(host.path("f")));
    host.value(removed->write(3, {slice_from("er")}));
    host.value(removed->sync(SyncKind::data));
    CHECK(host.text(replaced->read(0, 10)) == "old");
    CHECK(host.text(removed->read(0, 10)) == "newer");
    CHECK(listing_of(host, "").empty());
  });
}

TEST_CASE("a replacement overwrites a leftover temporary file, and leaves none") {
  on_each_host([](TestHost& host) {
    host.create("f", "old");
    host.create("f.tmp", "left by a crash");
    host.value(host.files().replace_file(host.path("f"), slice_from("new")));
    CHECK(host.content("f") == "new");
    CHECK(listing_of(host, "") == "f");
  });
}

TEST_CASE("any number of files is replaced in one call") {
  on_each_host([](TestHost& host) {
    host.value(host.files().make_directories(host.path("a/b")));
    const auto name_of = [](int i) { return (i % 2 == 0 ? "a/" : "a/b/") + std::to_string(i); };
    for (const int count : {0, 2, 20}) {
      std::vector<NewFile> files;
      for (int i = 0; i < count; ++i) files.push_back({host.path(name_of(i)), slice_from(std::to_string(count + i))});
      host.value(host.files().replace_files(std::move(files)));
      for (int i = 0; i < count; ++i) CHECK(host.content(name_of(i)) == std::to_string(count + i));
      CHECK_FALSE(listing_of(host, "a").contains(".tmp"));
    }
  });
}

TEST_CASE("sizes and whole reads apply only to files, and respect the limit") {
  on_each_host([](TestHost& host) {
    FileSystem& files = host.files();
    host.create("f", "abc");
    host.value(files.make_directories(host.path("d")));
    const auto sizes = host.wait(files.sizes({host.path("f"), host.path("absent"), host.path("d")}));
    CHECK(sizes == std::vector<std::optional<std::uint64_t>>{3, std::nullopt, std::nullopt});
    CHECK(host.wait(files.sizes({})).empty());
    CHECK(host.text(files.read_file(host.path("f"), 3)) == "abc");
    CHECK(host.error(files.read_file(host.path("f"), 2)) == IoError::other);
    CHECK(host.error(files.read_file(host.path("d"), 1 << 20)) == IoError::other);
  });
}

TEST_CASE("free disk space does not exceed the total") {
  on_each_host([](TestHost& host) {
    const DiskSpace disk = host.value(host.files().space(host.path("")));
    CHECK(disk.usable_bytes > 0);
    CHECK(disk.usable_bytes <= disk.total_bytes);
  });
}

TEST_CASE("calls on one path happen in the order in which they were made") {
  on_each_host([](TestHost& host) {
    FileSystem& files = host.files();
    std::vector<Future<IoStatus>> changes;
    changes.push_back(files.make_directories(host.path("d")));
    changes.push_back(files.replace_file(host.path("d/x"), slice_from("1")));
    changes.push_back(files.rename(host.path("d/x"), host.path("d/y")));
    changes.push_back(files.replace_file(host.path("d/x"), slice_from("3")));
    changes.push_back(files.remove(host.path("d/y")));
    CHECK(host.content("d/x") == "3");
    for (Future<IoStatus>& change : changes) CHECK(host.wait(std::move(change)));
  });
}

TEST_CASE("a read sees the renames before it and none after it") {
  on_each_host([](TestHost& host) {
    constexpr std::size_t versions = 20;
    constexpr std::size_t reads_per_version = 100;
    for (std::size_t i = 0; i < versions; ++i) host.create(std::to_string(i), std::to_string(i));
    std::vector<Future<IoResult<Slice>>> reads;
    for (std::size_t i = 0; i < versions; ++i) {
      (void)host.files().rename(host.path(std::to_string(i)), host.path("current"));
      for (std::size_t j = 0; j < reads_per_version; ++j)
        reads.push_back(host.files().read_file(host.path("current"), 2));
    }
    for (std::size_t i = 0; i < reads.size(); ++i)
      REQUIRE(host.text(std::move(reads[i])) == std::to_string(i / reads_per_version));
  });
}

}  // namespace
}  // namespace highwater::io::contract
