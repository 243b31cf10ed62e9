// What every Store promises. With STORE_KIND (s3, gcs or azure) and STORE_URL, the cases run against the bucket
// "bucket" there. S3 takes the AWS_* variables, and Azure the connection string in STORE_URL.
#include <doctest/doctest.h>
#include <fmt/core.h>

#include <cstdlib>
#include <filesystem>

#include "common/object_store/azure.h"
#include "common/object_store/directory.h"
#include "common/object_store/gcs.h"
#include "common/object_store/s3.h"

namespace highwater::object_store {
namespace {

using Keys = std::vector<std::string>;
using Sizes = std::vector<std::uint64_t>;

struct Opened {
  Opened() {
    REQUIRE(mkdtemp(folder.data()) != nullptr);
    store = open().value();
  }
  StoreResult<std::unique_ptr<Store>> open() const {
    constexpr std::size_t part_bytes = 5 << 20;
    if (kind.empty()) return open_directory(folder);
    const std::string url = system_variable("STORE_URL");
    REQUIRE(url.contains("//127.0.0.1:"));
    if (kind == "gcs") return open_gcs({"bucket", url, {.is_anonymous = true}, part_bytes});
    if (kind == "azure") return open_azure({"bucket", parse_connection_string(url).value(), part_bytes});
    return open_s3({.bucket = "bucket",
                    .region = "us-east-1",
                    .url = url,
                    .credentials = {.source = CredentialSource::environment},
                    .part_bytes = part_bytes});
  }
  // Google and Azure cannot end an upload on behalf of its writer.
  bool ends_uploads() const { return kind != "gcs" && kind != "azure"; }
  ~Opened() { std::filesystem::remove_all(folder); }

  std::string kind = system_variable("STORE_KIND");
  std::string folder = std::filesystem::temp_directory_path() / "store-XXXXXX";
  std::unique_ptr<Store> store;
};

TEST_CASE_FIXTURE(Opened, "an object is created once, read in ranges and removed") {
  const std::string key = "once/a b+c%/\xc3\xa4&<";
  const std::string bytes = "<Error><Code>NoSuchKey</Code></Error>";
  CHECK(store->get(key, {}).value() == std::nullopt);
  CHECK(store->create(key, bytes).value());
  CHECK(!store->create(key, "other").value());
  CHECK(store->get(key, {}).value() == bytes);
  CHECK(store->get(key, Range{1, 5}).value() == "Error");
  CHECK(store->get(key, Range{bytes.size() - 2, 100}).value() == "r>");
  CHECK(store->get(key, Range{bytes.size(), 1}).value() == "");
  CHECK(store->list("once/", "").value().keys == Keys{key});
  CHECK(store->list(key, "").value().sizes == Sizes{bytes.size()});
  CHECK(store->remove(key));
  CHECK(store->remove(key));
  CHECK(store->list("once/", "").value().keys.empty());
}

TEST_CASE_FIXTURE(Opened, "listings are in byte order") {
  const Keys keys = {"order/a-", "order/a/x", "order/a/y/z", "order/a0", "order/b"};
  for (const std::string& key : keys) REQUIRE(store->create(key, "").value());
  CHECK(store->list("ord", "").value().keys == keys);
  CHECK(store->list("order/a", "order/a/x").value().keys == Keys{"order/a/y/z", "order/a0"});
  CHECK(store->list("none/", "").value().keys.empty());
}

TEST_CASE_FIXTURE(Opened, "a long listing comes in pages") {
  for (std::size_t i = 0; i < 1002; ++i) REQUIRE(store->create(fmt::format("{:04}", i), std::string(i, 'x')).value());
  const Listing first = store->list("", "").value();
  CHECK((!first.is_complete && first.keys.size() == Store::page_keys && first.sizes.size() == Store::page_keys));
  CHECK((first.sizes.front() == 0 && first.sizes.back() == 999));
  const Listing second = store->list("1", first.keys.back()).value();
  CHECK((second.is_complete && second.keys == Keys{"1000", "1001"} && second.sizes == Sizes{1000, 1001}));
  CHECK(store->list("", "0999").value().keys.at(0) == "1000");
  CHECK(store->list("", "1000").value().keys.at(0) == "1001");
  // Between two pages that were listed before.
  REQUIRE(store->create("0999a", "").value());
  CHECK(store->list("", "0999").value().keys.at(0) == "0999a");
  CHECK(store->list("", "0500").value().keys.at(0) == "0501");
}

TEST_CASE_FIXTURE(Opened, "an upload appears whole, or not at all") {
  const std::string key = "uploads/file";
  const std::string large(5 << 20, 'x');
  const std::string id = store->begin_upload(key).value();
  const Keys receipts = {store->put_part(key, id, 1, large).value().value_or(""),
                         store->put_part(key, id, 2, "end").value().value_or("")};
  CHECK(store->list("uploads/", "").value().keys.empty());
  CHECK(store->list(".up", "").value().keys.empty());
  CHECK(!store->get(key, {}).value());
  // As after a crash.
  CHECK(open().value()->complete_upload(key, id, receipts).value());
  CHECK(store->complete_upload(key, id, receipts).value());
  CHECK((store->get(key, {}).value() == large + "end"));

  const std::string aborted = store->begin_upload("uploads/aborted").value();
  CHECK(store->abort_upload("uploads/aborted", aborted));
  if (ends_uploads()) CHECK(store->put_part("uploads/aborted", aborted, 1, "x").value() == std::nullopt);
  CHECK(!store->complete_upload("uploads/aborted", aborted, receipts).value());
}

TEST_CASE_FIXTURE(Opened, "of two uploads of a key, only the completed one appears") {
  const std::string key = "rivals/file";
  const std::string winner = store->begin_upload(key).value(), loser = store->begin_upload(key).value();
  const Keys receipts = {store->put_part(key, winner, 1, "winner").value().value_or("")};
  CHECK(store->put_part(key, loser, 1, "loser").value());
  CHECK(store->abort_upload(key, loser));
  CHECK(store->complete_upload(key, winner, receipts).value());
  CHECK(store->get(key, {}).value() == "winner");
}

TEST_CASE_FIXTURE(Opened, "an earlier object of the key does not stand in for an upload that is gone") {
  const std::string key = "earlier/file", id = store->begin_upload(key).value();
  const Keys receipts = {store->put_part(key, id, 1, "more records").value().value_or("")};
  CHECK(store->abort_upload(key, id));
  const std::string other = store->begin_upload(key).value();
  CHECK(store->complete_upload(key, other, Keys{store->put_part(key, other, 1, "few").value().value_or("")}).value());
  CHECK(!store->complete_upload(key, id, receipts).value());
}

TEST_CASE_FIXTURE(Opened, "two writers of a key do not mix their bytes") {
  const std::string key = "writers/file";
  const auto first = store->open_writer(key).value();
  CHECK(first->append("the first"));
  const auto second = store->open_writer(key).value();
  CHECK(second->append("2"));
  CHECK(first->finish());
  CHECK(second->append("nd"));
  CHECK(store->get(key, {}).value() == "the first");
  CHECK(second->finish());
  CHECK(store->get(key, {}).value() == "2nd");
}

TEST_CASE_FIXTURE(Opened, "many parts are joined in their order") {
  const std::string key = "many/file", id = store->begin_upload(key).value();
  // S3 takes no part below 5 MiB but the last.
  const std::size_t count = kind == "s3" ? 11 : 65, size = kind == "s3" ? 5 << 20 : 3;
  std::string whole;
  Keys receipts;
  for (std::size_t number = 1; number <= count; ++number) {
    const std::string part(size, static_cast<char>(number));
    receipts.push_back(store->put_part(key, id, number, part).value().value_or(""));
    whole += part;
  }
  CHECK(store->complete_upload(key, id, receipts).value());
  CHECK((store->get(key, {}).value() == whole));
}

TEST_CASE_FIXTURE(Opened, "a writer's object appears whole, and a purge removes an unfinished one") {
  const std::string key = "written/a/file";
  for (const std::size_t size : {0U, 100U, 5U << 20, (10U << 20) + 1}) {
    std::string bytes(size, 'x');
    for (std::size_t at = 0; at < size; at += 4099) bytes[at] = static_cast<char>(at);
    const auto writer = store->open_writer(key).value();
    for (std::size_t at = 0; at < size; at += 3'000'000) CHECK(writer->append(bytes.substr(at, 3'000'000)));
    CHECK(!store->read(key, {0, 1}).value());
    CHECK(writer->finish());
    CHECK((as_text(store->read(key, {0, size + 1}).value().value().view()) == bytes));
    CHECK((as_text(store->read(key, {size / 2, 7}).value().value().view()) == bytes.substr(size / 2, 7)));
    CHECK(store->read(key, {size, 1}).value().value().empty());
    CHECK(store->list(key, "").value().sizes == Sizes{size});
    CHECK(store->purge_finished(key));
  }
  const auto crashed = store->open_writer(key).value();
  CHECK(crashed->append(std::string(6 << 20, 'x')));
  CHECK(store->purge(key));
  if (ends_uploads()) CHECK(!crashed->finish());
  CHECK(store->list("written/", "").value().keys.empty());
}

TEST_CASE_FIXTURE(Opened, "a directory purges the failed upload of a key with a name that is too long") {
  const auto directory = open_directory(folder).value();
  const std::string key = std::string(270, 't') + "/0/segment.log";
  CHECK(!directory->open_writer(key).value()->finish());
  CHECK(directory->purge(key));
  CHECK(std::filesystem::is_empty(folder + "/.uploads"));
}

TEST_CASE_FIXTURE(Opened, "a directory lists the objects that it can read through a symbolic link") {
  const auto directory = open_directory(folder).value();
  REQUIRE(directory->create("moved/0/file", "bytes").value());
  std::filesystem::create_directory_symlink("moved", folder + "/topic");
  CHECK(directory->list("t", "").value().keys == Keys{"topic/0/file"});
}

TEST_CASE_FIXTURE(Opened, "a directory refuses keys that leave it, and does not look empty when it is gone") {
  const auto directory = open_directory(folder).value();
  for (const char* key : {"", "/a", "../a", "a//b", "a/./b", ".uploads/a"}) CHECK(!directory->create(key, ""));
  CHECK(!directory->list("../", ""));
  std::filesystem::remove_all(folder);
  CHECK(!directory->get("a", {}));
  CHECK(!directory->list("", ""));
  CHECK(!open_directory(folder));
}

}  // namespace
}  // namespace highwater::object_store
