#include "broker/engine/remote/storage/remote_storage.h"

#include <doctest/doctest.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/remote/storage/key_pairs.h"
#include "broker/engine/remote/storage/segment_checker.h"
#include "common/foundation/base/try.h"
#include "common/io/sim/machine.h"
#include "common/io/sim/object_store.h"
#include "common/io/sim/process.h"
#include "common/io/sim/reactor.h"
#include "common/io/sim/world.h"
#include "common/protocol/records/batch_builder.h"

namespace highwater::engine {
namespace {

using configs::ObjectFormatSettings;
using io::sim::ObjectFault;
using io::sim::ObjectOperation;
using Kind = io::ObjectError::Kind;

constexpr std::size_t mib = 1 << 20;

// "NAME.public" and "NAME.private" of the pairs "a" and "b".
Result<std::string> read_pem(const std::string& path) {
  static const auto files = [] {
    std::map<std::string, std::string> made{{"text", "no key"}};
    for (const std::string name : {"a", "b"}) {
      EVP_PKEY* key = EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", std::size_t{1536});
      for (const std::string half : {".public", ".private"}) {
        BIO* out = BIO_new(BIO_s_mem());
        if (half == ".public") PEM_write_bio_PUBKEY(out, key);
        if (half == ".private") PEM_write_bio_PrivateKey(out, key, nullptr, nullptr, 0, nullptr, nullptr);
        std::string& text = made[name + half];
        text.resize(BIO_ctrl_pending(out));
        BIO_read(out, text.data(), static_cast<int>(text.size()));
        BIO_free(out);
      }
      EVP_PKEY_free(key);
    }
    return made;
  }();
  if (!files.contains(path)) return failure(path + ": no such file");
  return files.at(path);
}

ObjectFormatSettings encrypted(ObjectFormatSettings settings, const std::string& id = "k",
                               const std::string& pair = "a") {
  settings.active_key_pair = id;
  settings.key_pairs.push_back({id, "encryption.key.pairs." + id + ".", pair + ".public", pair + ".private"});
  return settings;
}

// One record in each batch, from offset 100 on.
std::string batches(int count, std::size_t value_bytes, records::Codec codec = records::Codec::none) {
  std::string file;
  for (int i = 0; i < count; ++i) {
    const std::string value = std::to_string(i) + std::string(value_bytes, static_cast<char>('a' + i % 26));
    records::BatchBuilder builder({.base_offset = 100 + i, .codec = codec});
    builder.append({.value = records::Nullable::of(as_bytes(value))});
    file += as_text(builder.finish());
  }
  return file;
}

Slice slice_of(std::string_view text) { return Slice::copy_of(as_bytes(text)); }

struct Client : io::sim::Program {
  Client(io::Reactor& reactor, const RemoteStorageDeps& deps, const ObjectFormatSettings& settings)
      : storage(reactor, deps, settings, 1), tasks(reactor.ready()) {}
  RemoteStorage storage;
  io::TaskGroup tasks;
};

template <class T>
io::Task<void> keep(io::Task<T> task, std::optional<T>& result) {
  result.emplace(co_await std::move(task));
}

struct Rig {
  // Replaces the client, with empty caches.
  void start(const ObjectFormatSettings& settings) {
    if (process != nullptr) machine.kill(*process);
    RemoteStorageDeps deps{bucket.factory(), nullptr};
    if (!settings.key_pairs.empty()) deps.key_pairs = KeyPairs::load(settings.key_pairs, read_pem).value();
    process = &machine.start(
        {}, [&](io::sim::Process& started) { return std::make_unique<Client>(started.reactor(0), deps, settings); });
  }
  Client& client() const { return *static_cast<Client*>(process->program()); }
  RemoteStorage& storage() const { return client().storage; }

  template <class T>
  void spawn(io::Task<T> task, std::optional<T>& result) {
    process->reactor(0).post(
        [this, task = std::move(task), &result]() mutable { client().tasks.spawn(keep(std::move(task), result)); });
  }
  template <class T>
  T run(io::Task<T> task) {
    std::optional<T> result;
    spawn(std::move(task), result);
    while (!result && world.step()) {
    }
    return std::move(result.value());
  }

  io::Task<io::ObjectResult<UploadedSegment>> write_and_upload(std::string content) {
    auto log = co_await process->reactor(0).files().open("/segment", io::OpenMode::create_truncate);
    std::vector<Slice> slices{slice_of(content)};
    const auto written = co_await log.value()->write(0, std::move(slices));
    REQUIRE(written);
    SegmentUpload request{segment, end_offset,           log->get(),         content.size(),   slice_of("offsets"),
                          Slice(), slice_of("snapshot"), slice_of("epochs"), transaction_index};
    co_return co_await storage().upload(std::move(request));
  }
  io::ObjectResult<UploadedSegment> upload(const std::string& content) { return run(write_and_upload(content)); }
  io::ObjectResult<std::string> read(std::uint64_t position, std::size_t size) {
    HW_ASSIGN(const std::vector<Slice> slices, run(storage().read(segment, position, size)));
    std::string bytes;
    for (const Slice& slice : slices) bytes += as_text(slice.view());
    return bytes;
  }
  io::ObjectResult<std::string> index(RemoteIndex kind) {
    HW_ASSIGN(const Slice bytes, run(storage().read_index(segment, kind)));
    return std::string(as_text(bytes.view()));
  }
  std::string key(const char* suffix) const { return main_path(segment) + suffix; }
  std::string object(const char* suffix) { return std::string(as_text(bucket.objects().at(key(suffix)).view())); }

  template <class T>
  void check_error(const io::ObjectResult<T>& result, Kind kind, const char* suffix) const {
    REQUIRE(!result);
    CHECK_MESSAGE(result.error().kind == kind, result.error().text);
    CHECK_MESSAGE(result.error().text.contains(key(suffix) + ": "), result.error().text);
  }

  io::sim::World world{1};
  io::sim::Machine& machine = world.add_machine({.name = "m"});
  io::sim::Bucket bucket{world};
  io::sim::Process* process = nullptr;
  RemoteSegmentKey segment{"orders", {Uuid::from_halves(1, 2), 3}, 100, Uuid::from_halves(4, 5), {}};
  Offset end_offset = 10'000;
  std::optional<Slice> transaction_index = slice_of("aborted");
};

std::vector<ObjectFormatSettings> all_formats(std::int32_t chunk_bytes) {
  const ObjectFormatSettings plain{.chunk_bytes = chunk_bytes};
  const ObjectFormatSettings compressed{.chunk_bytes = chunk_bytes, .compresses = true};
  return {plain, compressed, encrypted(plain), encrypted(compressed)};
}

TEST_CASE_FIXTURE(Rig, "every range and index is read back in every format") {
  const std::string file = batches(25, 100'000);
  Random random(2);
  for (const std::int32_t chunk_bytes : {10'007, 1 << 20, 2 << 20, 4 << 20})
    for (const ObjectFormatSettings& format : all_formats(chunk_bytes)) {
      start(format);
      const std::uint64_t stored = upload(file).value().stored_bytes;
      CHECK(stored == object(".log").size() + object(".indexes").size() + object(".rsm-manifest").size());
      CHECK((object(".log") == file) == (!format.compresses && format.key_pairs.empty()));
      CHECK((object(".indexes") == "offsetssnapshotepochsaborted") == format.key_pairs.empty());
      for (int i = 0; i < 5; ++i) {
        const std::size_t position = random.below(file.size());
        const std::size_t size = random.below(mib);
        CHECK((read(position, size).value() == file.substr(position, size)));
      }
      CHECK((read(0, SIZE_MAX).value() == file));
      CHECK(read(file.size(), 1).value().empty());
      CHECK(index(RemoteIndex::offset).value() == "offsets");
      CHECK(index(RemoteIndex::time).value().empty());
      CHECK(index(RemoteIndex::producer_snapshot).value() == "snapshot");
      CHECK(index(RemoteIndex::leader_epochs).value() == "epochs");
      CHECK(index(RemoteIndex::transaction).value() == "aborted");
    }
}

TEST_CASE_FIXTURE(Rig, "an empty segment is uploaded and read") {
  for (const ObjectFormatSettings& format : all_formats(1024)) {
    start(format);
    CHECK(upload(""));
    CHECK(read(0, 10).value().empty());
  }
}

// KAFKA-16780
TEST_CASE_FIXTURE(Rig, "an absent transaction index costs only the manifest") {
  transaction_index.reset();
  start({});
  REQUIRE(upload(batches(1, 10)));
  CHECK(index(RemoteIndex::transaction).value().empty());
  CHECK(bucket.counters().gets == 1);
}

TEST_CASE_FIXTURE(Rig, "the heuristic leaves a segment of compressed batches as it is") {
  start({.compresses = true, .skips_compressed_segments = true});
  for (const records::Codec codec : {records::Codec::lz4, records::Codec::none}) {
    const std::string file = batches(3, 1000, codec);
    storage().forget(segment);
    REQUIRE(upload(file));
    CHECK((object(".log") == file) == (codec == records::Codec::lz4));
    CHECK(read(0, mib).value() == file);
  }
}

TEST_CASE("the checker notices every flipped bit but those of the leader epoch, however the file is cut") {
  const std::string file = batches(3, 5);
  const auto is_sound = [](std::string_view bytes, std::size_t step) {
    SegmentChecker checker(100, 102);
    for (std::size_t at = 0; at < bytes.size(); at += step)
      if (!checker.add(as_bytes(bytes.substr(at, step)))) return false;
    return checker.finish().has_value();
  };
  for (std::size_t step = 1; step <= file.size(); ++step) CHECK(is_sound(file, step));
  CHECK(!is_sound(file.substr(0, file.size() - 1), 7));
  for (std::size_t bit = 0; bit < file.size() * 8; ++bit) {
    std::string changed = file;
    changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ (1 << (bit % 8)));
    const std::size_t in_batch = bit / 8 % (file.size() / 3);
    CHECK(is_sound(changed, 1 + bit % 40) == (in_batch >= 12 && in_batch < 16));
  }
  // Magic 0, offset 101, null key and value.
  const std::string legacy("\0\0\0\0\0\0\0\x65\0\0\0\x0e\xa7\xec\x68\x03\0\0\xff\xff\xff\xff\xff\xff\xff\xff", 26);
  CHECK(is_sound(legacy, 3));
  CHECK(!is_sound(legacy.substr(0, 25) + "x", 3));
}

TEST_CASE_FIXTURE(Rig, "a damaged segment does not become an object") {
  std::string file = batches(25, 100'000);
  start({});
  check_error(upload(file.substr(0, file.size() - 1)), Kind::source_error, ".log");
  file[file.size() - 50] ^= 1;
  check_error(upload(file), Kind::source_error, ".log");
  CHECK(bucket.objects().empty());
}

// KAFKA-15511, RP #15422
TEST_CASE_FIXTURE(Rig, "a damaged or missing object is named, and is read again once it is restored") {
  const std::string file = batches(3, 1000);
  for (const ObjectFormatSettings& format : all_formats(1024))
    for (const char* suffix : {".log", ".indexes", ".rsm-manifest"}) {
      start(format);
      REQUIRE(upload(file));
      const std::string sound = object(suffix);
      const bool is_index = std::string_view(suffix) == ".indexes";
      const auto fetch = [&] { return is_index ? index(RemoteIndex::transaction) : read(0, mib); };
      bucket.objects().erase(key(suffix));
      check_error(fetch(), Kind::missing, suffix);
      for (const std::string& content : {sound.substr(0, sound.size() - 1), sound + "x", std::string()}) {
        bucket.objects()[key(suffix)] = slice_of(content);
        check_error(fetch(), Kind::damaged, suffix);
      }
      bucket.objects()[key(suffix)] = slice_of(sound);
      bucket.damage(key(suffix), sound.size() - 1);
      // The batches of a plain log are checked by the caller.
      if (sound != file) check_error(fetch(), Kind::damaged, suffix);
      bucket.objects()[key(suffix)] = slice_of(sound);
      CHECK(fetch().value() == (is_index ? "aborted" : file));
    }
}

TEST_CASE_FIXTURE(Rig, "an old key pair still reads, and a wrong or absent one is named") {
  const std::string file = batches(2, 10);
  start(encrypted({}, "old", "a"));
  REQUIRE(upload(file));
  start(encrypted(encrypted({}, "old", "a"), "new", "b"));
  CHECK(read(0, mib).value() == file);
  for (const ObjectFormatSettings& format : {ObjectFormatSettings{}, encrypted({}, "new"), encrypted({}, "old", "b")}) {
    start(format);
    const auto refused = read(0, mib);
    check_error(refused, Kind::refused, ".rsm-manifest");
    CHECK((refused.error().text.contains("encryption.key.pairs") && refused.error().text.contains("old")));
  }
  start(encrypted(encrypted({}, "old", "b"), "of another broker", "a"));
  CHECK(read(0, mib).value() == file);
}

TEST_CASE("key files that are absent, wrong or of two pairs name their setting") {
  const auto error = [](const char* public_file, const char* private_file) {
    return KeyPairs::load({{"k", "k.", public_file, private_file}}, read_pem).error().text;
  };
  CHECK(error("absent", "a.private") == "k.public.key.file: absent: no such file");
  CHECK(error("text", "a.private").starts_with("k.public.key.file: text contains no RSA public key"));
  CHECK(error("a.public", "a.public").starts_with("k.private.key.file: a.public contains no"));
  CHECK(error("a.public", "b.private").starts_with("k.private.key.file: b.private does not belong"));
}

TEST_CASE_FIXTURE(Rig, "a recorded prefix finds and removes objects after the prefix has changed") {
  const std::string file = batches(2, 10);
  start({.key_prefix = "old/", .stores_remote_size = true, .stores_object_prefix = true});
  const UploadedSegment uploaded = upload(file).value();
  segment.custom_metadata = uploaded.custom_metadata;
  CHECK(decode_custom_metadata(segment.custom_metadata) == CustomMetadata{uploaded.stored_bytes, "old/", {}});
  start({.key_prefix = "new/"});
  CHECK(read(0, mib).value() == file);
  CHECK(run(storage().remove(segment)));
  CHECK(bucket.objects().empty());
  check_error(read(0, 1), Kind::missing, ".rsm-manifest");
}

// KAFKA-17062, Aiven #590 and #820
TEST_CASE_FIXTURE(Rig, "whichever request of an upload fails or hangs, the listing and a removal leave nothing") {
  start({});
  for (const ObjectFault fault : {ObjectFault::fail, ObjectFault::hang, ObjectFault::lose_answer, ObjectFault::late})
    for (int failing = 0; failing < 6; ++failing) {
      bucket.set_script([fault, failing, sent = 0](ObjectOperation /*operation*/, std::string_view /*key*/) mutable {
        return sent++ == failing ? fault : ObjectFault::none;
      });
      CHECK(upload(batches(2, 10)).error().kind == Kind::unavailable);
      world.run_for(Duration::from_seconds(20));
      const SegmentListing listing = run(storage().list("", "")).value();
      for (const RemoteSegmentKey& listed : listing.segments) CHECK(run(storage().remove(listed)));
      CHECK(bucket.objects().empty());
    }
}

TEST_CASE_FIXTURE(Rig, "a listing has pages, and skips what is no segment of this prefix") {
  start({.key_prefix = "p/"});
  for (segment.start_offset = 0; segment.start_offset < 1200; ++segment.start_offset)
    bucket.objects()["p/" + key(".log")] = Slice();
  for (const std::string& other : {key(".log"), "p/nested/" + key(".log"), std::string("p/notes")})
    bucket.objects()[other] = Slice();
  const SegmentListing first = run(storage().list("", "")).value();
  const SegmentListing second = run(storage().list("", first.next)).value();
  CHECK(first.segments.size() + second.segments.size() == 1200);
  CHECK(second.next.empty());
  CHECK(run(storage().list(partition_folder("orders", {segment.partition.topic_id, 30}), "")).value().segments.empty());
  CHECK(run(storage().probe()));
  bucket.faults().refuse_ppm = 1'000'000;
  CHECK(run(storage().probe()).error().kind == Kind::refused);
}

TEST_CASE_FIXTURE(Rig, "uploads keep their rate") {
  start({.upload_bytes_per_second = mib});
  const Instant begun = world.now();
  REQUIRE(upload(batches(32, 100'000)));
  CHECK((world.now() - begun).ms() / 1000 == 3);
}

using Reads = std::vector<std::optional<io::ObjectResult<std::vector<Slice>>>>;

TEST_CASE_FIXTURE(Rig, "concurrent readers share one download, the next pieces are prefetched, and all expire") {
  start({.prefetch_bytes = 2 * mib});
  REQUIRE(upload(batches(50, 100'000)));
  Reads reads(20);
  for (auto& result : reads) spawn(storage().read(segment, 0, 1000), result);
  world.run_for(Duration::from_seconds(1));
  for (const auto& result : reads) CHECK(result.value().value().size() == 1);
  CHECK(bucket.counters().gets == 1 + 3);
  const Instant before = world.now();
  CHECK(read(mib + 1, 2 * mib - 1));
  CHECK((world.now() - before).us() < 500);
  world.run_for(Duration::from_seconds(1000));
  CHECK(storage().stats().cached_bytes == 0);
}

// KAFKA-19763
TEST_CASE_FIXTURE(Rig, "many readers stay within the budget, also if the store hangs") {
  constexpr std::int64_t budget = 4 * mib;
  start({.chunk_cache_bytes = budget});
  REQUIRE(upload(batches(120, 100'000)));
  for (const std::uint64_t hang_ppm : {0U, 1'000'000U}) {
    REQUIRE(index(RemoteIndex::offset));
    bucket.faults().hang_ppm = hang_ppm;
    const Instant begun = world.now();
    Reads reads(100);
    for (std::size_t i = 0; i < reads.size(); ++i) spawn(storage().read(segment, i * 115'000, 1000), reads[i]);
    std::uint64_t peak = 0;
    while (std::ranges::any_of(reads, [](const auto& result) { return !result; }) && world.step())
      peak = std::max(peak, storage().stats().cached_bytes + storage().stats().loading_bytes);
    CHECK(peak <= budget + 20'000);  // and the manifest
    CHECK((world.now() - begun).ms() < 11'000);
    CHECK(reads.front().value().has_value() == (hang_ppm == 0));
  }
}

TEST_CASE_FIXTURE(Rig, "a piece that exceeds the budget is read all the same") {
  start({.compresses = true, .chunk_cache_bytes = 1000, .index_cache_bytes = 0});
  const std::string file = batches(15, 100'000);
  REQUIRE(upload(file));
  CHECK((read(0, SIZE_MAX).value() == file));
  CHECK(storage().stats().cached_bytes == 0);
}

}  // namespace
}  // namespace highwater::engine
