// A manifest, an object key and custom metadata, all from the same bytes. What is accepted survives being written and
// read again, and a manifest's chunks lie one after the other.
#include "broker/engine/remote/storage/manifest.h"
#include "common/foundation/base/check.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

static void run(ByteView input) {
  const std::string_view text = as_text(input);
  if (const auto key = engine::parse_object_key(text)) HW_CHECK(text.starts_with(engine::main_path(*key)));
  if (const auto fields = engine::decode_custom_metadata(text))
    HW_CHECK(engine::decode_custom_metadata(engine::encode_custom_metadata(*fields)) == fields);
  const auto manifest = engine::parse_manifest(text);
  if (!manifest) return;
  for (std::uint64_t chunk = 0; chunk < manifest->chunk_count() && chunk < 1000; ++chunk)
    HW_CHECK(manifest->stored_position(chunk) < manifest->stored_position(chunk + 1));
  // Larger chunks are read, but never written.
  if (manifest->chunk_bytes > INT32_MAX / 2) return;
  const auto again = engine::parse_manifest(engine::encode_manifest(*manifest));
  HW_CHECK(again.has_value() && *again == *manifest);
}

static std::vector<Input> seeds() {
  std::vector<Input> all;
  const auto add = [&](const std::string& text) { all.emplace_back(text.begin(), text.end()); };
  engine::Manifest manifest{.chunk_bytes = 1000, .file_bytes = 2500};
  manifest.indexes = {{{{0, 40}}, {{40, 0}}, {{40, 56}}, {{96, 30}}, {}}};
  add(engine::encode_manifest(manifest));
  manifest.encryption = {"pair", "wrapped", "associated"};
  manifest.index_checksums = {1, 0, 2, 3, 0};
  add(engine::encode_manifest(manifest));
  manifest.is_compressed = true;
  manifest.chunk_ends = {100, 700, 750};
  add(engine::encode_manifest(manifest));
  add(engine::main_path({"a-b", {Uuid::from_halves(1, 2), 3}, 4, Uuid::from_halves(5, 6), {}}) + ".log");
  add(engine::encode_custom_metadata({1000, "prefix/", "key"}));
  return all;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
