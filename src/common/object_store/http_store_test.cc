// Responses that no emulator gives, but a cloud, a proxy or a server with a part of the API may.
#include <doctest/doctest.h>
#include <fmt/core.h>

#include <deque>
#include <mutex>

#include "common/foundation/crypto/base64.h"
#include "common/http/server/server.h"
#include "common/object_store/azure.h"
#include "common/object_store/gcs.h"
#include "common/object_store/s3.h"

namespace highwater::object_store {
namespace {

using Keys = std::vector<std::string>;

// Gives the responses in their order.
struct Scripted {
  Scripted() {
    server->router().add(
        "*", "/{path...}",
        [this](const http::Request& request) {
          const std::scoped_lock lock(mutex);
          seen.push_back(fmt::format("{} {}", request.target, request.header("Content-Range").value_or("")));
          if (script.empty()) return http::Response{400};
          http::Response response = std::move(script.front());
          script.pop_front();
          return response;
        },
        {.accepts = {"*", "*"}});
    server->start();
  }

  void respond(int status, std::string body, http::Headers headers = {}) {
    const std::scoped_lock lock(mutex);
    script.push_back({status, "", std::move(body), std::move(headers)});
  }
  Keys requests() {
    const std::scoped_lock lock(mutex);
    return seen;
  }
  std::unique_ptr<Store> s3(int attempts = 1) const {
    return open_s3({.bucket = "bucket",
                    .region = "us-east-1",
                    .url = url,
                    .credentials = {.keys = {"id", "secret"}},
                    .connection = {.attempts = attempts}})
        .value();
  }
  std::unique_ptr<Store> gcs() const { return open_gcs({"bucket", url, {.is_anonymous = true}, 4}).value(); }
  std::unique_ptr<Store> azure() const { return open_azure({"bucket", {.sas = "sig=1", .url = url}}).value(); }

  std::mutex mutex;
  std::deque<http::Response> script;
  Keys seen;
  std::unique_ptr<http::Server> server = http::Server::listen({.listeners = {{{"127.0.0.1", 0}}}}).value();
  std::string url = http::Url{"http", "", "127.0.0.1", server->addresses()[0].port}.origin();
};

std::string s3_page(const Keys& keys, std::string_view rest) {
  std::string xml = "<ListBucketResult>";
  for (const std::string& key : keys) xml += fmt::format("<Contents><Key>{}</Key><Size>1</Size></Contents>", key);
  return fmt::format("{}{}</ListBucketResult>", xml, rest);
}

std::string azure_page(const Keys& keys, std::string_view marker) {
  std::string xml = "<EnumerationResults><Blobs>";
  for (const std::string& key : keys)
    xml += fmt::format("<Blob><Name>{}</Name><Content-Length>1</Content-Length></Blob>", key);
  return fmt::format("{}</Blobs><NextMarker>{}</NextMarker></EnumerationResults>", xml, marker);
}

Keys full_page(std::string_view prefix) {
  Keys keys;
  for (std::size_t i = 0; i < Store::page_keys; ++i) keys.push_back(fmt::format("{}{:04}", prefix, i));
  return keys;
}

TEST_CASE_FIXTURE(Scripted, "a listing of S3 that is cut off is not complete") {
  respond(200, s3_page({"a"}, "<IsTruncated>true</IsTruncated>"));
  CHECK(!s3()->list("", ""));
  const std::string whole = s3_page({"a", "b"}, "");
  respond(200, whole.substr(0, whole.rfind("<Contents>")));
  respond(200, whole);
  CHECK(s3(2)->list("", "").value().keys == Keys{"a", "b"});
}

TEST_CASE_FIXTURE(Scripted, "a listing goes on after empty pages, and has only keys with the prefix") {
  respond(200, s3_page({}, "<IsTruncated>true</IsTruncated><NextContinuationToken>1</NextContinuationToken>"));
  respond(200, s3_page({"a&#xA;&#228;", "b"}, ""));
  CHECK(s3()->list("a", "").value().keys == Keys{"a\n\xc3\xa4"});
}

TEST_CASE_FIXTURE(Scripted, "a listing that is not well-formed fails, and does not end early") {
  respond(200, s3_page({"a", "b<", "c"}, ""));
  CHECK(!s3()->list("", ""));
  respond(200, azure_page({"a", "b<", "c"}, ""));
  CHECK(!azure()->list("", ""));
}

TEST_CASE_FIXTURE(Scripted, "a listing of Azure has encoded names, and no folders") {
  respond(200,
          "\xEF\xBB\xBF<?xml version='1.0' encoding='utf-8'?><EnumerationResults ContainerName='c'><Blobs>"
          "<Blob><Name>a</Name><Properties><ResourceType>directory</ResourceType></Properties></Blob>"
          "<Blob><Name Encoded='true'>a/%01</Name><Properties><Content-Length>1</Content-Length></Properties></Blob>"
          "</Blobs><NextMarker /></EnumerationResults>");
  CHECK(azure()->list("", "").value().keys == Keys{"a/\x01"});
}

TEST_CASE_FIXTURE(Scripted, "a listing that cannot be continued after a key fails") {
  Keys shuffled = full_page("a");
  std::swap(shuffled.front(), shuffled.back());
  respond(200, s3_page(shuffled, "<NextContinuationToken>1</NextContinuationToken>"));
  CHECK(!s3()->list("", ""));

  // With a hierarchical namespace, the slash comes first. Each of these pages is in byte order.
  const auto container = azure();
  respond(200, azure_page(full_page("a/"), "1"));
  const std::string after = container->list("", "").value().keys.back();
  for (int attempt = 0; attempt < 2; ++attempt) {
    respond(200, azure_page(full_page("a/"), "1"));
    respond(200, azure_page({"a-b/0"}, ""));
    CHECK(!container->list("", after));
  }
}

TEST_CASE_FIXTURE(Scripted, "a listing of Google without a size gives no size of 0") {
  respond(200, R"({"kind": "storage#objects", "items": [{"name": "a"}]})");
  CHECK(!gcs()->list("", ""));
}

TEST_CASE_FIXTURE(Scripted, "a range that is not the requested one is no end of the object") {
  for (const char* range : {"bytes 2-3/100", "bytes 0-1/2", "bytes 2-5/6", "bytes 2-3/*", ""}) {
    CAPTURE(range);
    respond(206, "cd", {{"Content-Range", range}});
    CHECK(!s3()->read("a", {2, 4}));
    respond(206, "cd", {{"Content-Range", range}});
    CHECK(!s3()->get("a", Range{2, 4}));
  }
  for (const int status : {200, 206}) {
    respond(status, "cd", {{"Content-Range", "bytes 2-3/4"}});
    CHECK(s3()->get("a", Range{2, 4}).value() == "cd");
  }
  respond(200, "abcdefg");
  CHECK(s3()->get("a", Range{2, 4}).value() == "cdef");
  respond(204, "");
  CHECK(!s3()->get("a", {}));
}

TEST_CASE_FIXTURE(Scripted, "a page of another server creates nothing") {
  for (const auto& store : {s3(), gcs(), azure()}) {
    respond(200, "<html>Back soon</html>");
    CHECK(!store->create("a", "bytes"));
  }
}

TEST_CASE_FIXTURE(Scripted, "a completion that ends before its result is repeated") {
  respond(200, "<?xml version=\"1.0\"?>\n   ");
  respond(200, "<CompleteMultipartUploadResult/>");
  CHECK(s3(2)->complete_upload("a", "1", Keys{"tag"}).value_or(false));
}

TEST_CASE_FIXTURE(Scripted, "a chunk of which Google has kept nothing is sent again, to the whole session") {
  respond(200, "", {{"Location", "/upload?uploadType=resumable&upload_id=1&more=2"}});
  respond(308, "");
  respond(308, "", {{"Range", "bytes=0-3"}});
  respond(308, "", {{"Range", "bytes=0-3"}});
  respond(200, R"({"name": "a", "size": "5", "crc32c": "GNEjNQ=="})");
  const auto bucket = gcs();
  const auto writer = bucket->open_writer("a").value();
  REQUIRE(writer->append("12345"));
  CHECK(writer->finish());
  CHECK(requests().back().ends_with("?more=2&name=a&uploadType=resumable&upload_id=1 bytes 4-4/5"));
}

TEST_CASE_FIXTURE(Scripted, "a listing shows the objects whose storage class cannot be read") {
  respond(
      200,
      "<ListBucketResult><Contents><Key>a</Key><Size>1</Size><StorageClass>GLACIER_IR</StorageClass></Contents>"
      "<Contents><StorageClass>DEEP_ARCHIVE</StorageClass><Key>b</Key><Size>1</Size></Contents></ListBucketResult>");
  respond(200,
          "<EnumerationResults><Blobs>"
          "<Blob><Name>a</Name><Content-Length>1</Content-Length><AccessTier>Cold</AccessTier></Blob>"
          "<Blob><Name>b</Name><Content-Length>1</Content-Length><AccessTier>Archive</AccessTier></Blob>"
          "</Blobs></EnumerationResults>");
  for (const auto& store : {s3(), azure()}) CHECK(store->list("", "").value().archived == std::set<std::string>{"b"});
}

TEST_CASE_FIXTURE(Scripted, "Google's message tells a lock from a missing permission") {
  const auto is_locked = [this](std::string_view message) {
    respond(403, fmt::format(R"({{"error": {{"message": "{}", "errors": [{{"reason": "forbidden"}}]}}}})", message));
    return gcs()->remove("a").error().is_locked();
  };
  CHECK(is_locked("Object 'bucket/a' is under active Temporary hold and cannot be deleted, overwritten or archived"));
  CHECK(is_locked("Object 'bucket/a' is subject to bucket's retention policy and cannot be deleted or overwritten"));
  CHECK(!is_locked("retention@example.test does not have storage.objects.delete access"));
}

TEST_CASE_FIXTURE(Scripted, "in a locked bucket, only the upload that made the object can be completed again") {
  for (const std::string maker : {"own", "other"}) {
    respond(200, R"({"kind": "storage#objects", "items": [{"name": ".uploads/own/1", "size": "1"}]})");
    respond(403, "");
    respond(200, fmt::format(R"({{"metadata": {{"highwater-upload": "{}"}}}})", maker));
    if (maker == "own") respond(403, "");
    CHECK(gcs()->complete_upload("a", "own", Keys{"1"}).value_or(false) == (maker == "own"));

    respond(409, "", {{"x-ms-error-code", "BlobImmutableDueToPolicy"}});
    respond(200, fmt::format("<Block><Name>{}</Name></Block>", crypto::encode_base64(maker + "-000001")));
    CHECK(azure()->complete_upload("a", "own", Keys{"1"}).value_or(false) == (maker == "own"));
  }
}

}  // namespace
}  // namespace highwater::object_store
