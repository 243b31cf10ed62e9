#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "broker/engine/remote/storage/manifest.h"
#include "broker/engine/remote/storage/object_keys.h"
#include "common/foundation/base/random.h"

namespace highwater::engine {
namespace {

const std::string plain_manifest =
    R"({"version":"1","chunkIndex":{"type":"fixed","originalChunkSize":262144,"originalFileSize":1026529,)"
    R"("transformedChunkSize":262144,"finalTransformedChunkSize":240097},"segmentIndexes":{"offset":{"position":0,)"
    R"("size":136},"timestamp":{"position":136,"size":132},"producerSnapshot":{"position":268,"size":56},)"
    R"("leaderEpoch":{"position":324,"size":8},"transaction":null},"compression":false})";

TEST_CASE("a manifest of Aiven's plug-in is written again byte for byte") {
  const Manifest manifest = parse_manifest(plain_manifest).value();
  CHECK(manifest.chunk_count() == 4);
  CHECK(manifest.stored_position(4) == 1026529);
  CHECK(manifest.index(RemoteIndex::leader_epochs) == StoredRange{324, 8});
  CHECK(encode_manifest(manifest) == plain_manifest);
}

TEST_CASE("no flipped bit in a manifest changes what is read, unless the objects' sizes give it away") {
  const Manifest original = parse_manifest(plain_manifest).value();
  for (std::size_t bit = 0; bit < plain_manifest.size() * 8; ++bit) {
    std::string text = plain_manifest;
    text[bit / 8] = static_cast<char>(text[bit / 8] ^ (1 << (bit % 8)));
    const auto changed = parse_manifest(text);
    if (changed) CHECK_MESSAGE((*changed == original || changed->indexes_bytes() != original.indexes_bytes()), text);
  }
}

TEST_CASE("the sizes of compressed chunks survive in every width") {
  Random random(1);
  for (const std::uint64_t spread : {1U, 256U, 257U, 70'000U, 20'000'000U})
    for (const std::uint64_t count : {0U, 1U, 2U, 300U}) {
      Manifest manifest = parse_manifest(plain_manifest).value();
      manifest.is_compressed = true;
      manifest.file_bytes = count * manifest.chunk_bytes;
      for (std::uint64_t end = 0; manifest.chunk_ends.size() < count;)
        manifest.chunk_ends.push_back(end += 9 + random.below(spread));
      CHECK(parse_manifest(encode_manifest(manifest)).value() == manifest);
    }
}

TEST_CASE("only the exact key of a segment's object is taken for one") {
  const RemoteSegmentKey segment{"a-b.c", {Uuid::from_halves(1, ~0ULL), 12}, 345, Uuid::from_halves(~0ULL, 2), {}};
  const std::string path = "a-b.c-AAAAAAAAAAH__________w/12/00000000000000000345-__________8AAAAAAAAAAg";
  CHECK(main_path(segment) == path);
  for (const char* suffix : {".log", ".indexes", ".rsm-manifest"}) CHECK(parse_object_key(path + suffix) == segment);
  for (const std::string& key : {path, path + ".log.tmp", "other/" + path + ".log", std::string("/"), std::string()})
    CHECK(!parse_object_key(key));
}

TEST_CASE("custom metadata is a tag section") {
  const CustomMetadata fields{300, "p/", "k"};
  const std::string bytes("\x03\x00\x02\xd8\x04\x01\x03\x03p/\x02\x02\x02k", 14);
  CHECK(encode_custom_metadata(fields) == bytes);
  CHECK(decode_custom_metadata(bytes) == fields);
  CHECK(encode_custom_metadata({}).empty());
  for (std::size_t size = 1; size < bytes.size(); ++size) CHECK(!decode_custom_metadata(bytes.substr(0, size)));
}

}  // namespace
}  // namespace highwater::engine
