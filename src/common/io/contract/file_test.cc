#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "common/io/contract/test_host.h"
#include "common/io/readable_file_handle.h"

namespace highwater::io::contract {
namespace {

TEST_CASE("small and large writes are read back") {
  on_each_host([](TestHost& host) {
    const auto file = host.open("f", OpenMode::create_new);
    std::uint64_t end = 0;
    for (const std::size_t size : {0uz, 1uz, 4'096uz, 256uz << 10, (256uz << 10) + 1, 3'000'000uz}) {
      const std::string text = patterned_text(size);
      host.value(file->write(end, {slice_from(text)}));
      CHECK((host.text(file->read(end, size)) == text));
      CHECK((host.text(file->read_for_worker(end, size)) == text));
      end += size;
      CHECK(host.value(file->size()) == end);
    }
  });
}

TEST_CASE("a write may have more slices than one system call takes") {
  on_each_host([](TestHost& host) {
    for (const std::size_t size : {10uz, 1'000uz}) {
      const auto file = host.open("f", OpenMode::create_truncate);
      const Slice whole = slice_from(patterned_text(2'500 * size));
      std::vector<Slice> slices;
      for (std::size_t i = 0; i < 2'500; ++i) slices.push_back(whole.part(i * size, size));
      slices.emplace_back();
      host.value(file->write(0, std::move(slices)));
      CHECK((host.content("f") == as_text(whole.view())));
    }
  });
}

TEST_CASE("a read past the end is short, and empty beyond it") {
  on_each_host([](TestHost& host) {
    const auto file = host.create("f", "0123456789");
    CHECK(host.text(file->read(7, 1u << 30)) == "789");
    CHECK(host.text(file->read_for_worker(7, 1u << 30)) == "789");
    CHECK(host.text(file->read(10, 100)).empty());
    CHECK(host.text(file->read_for_worker(11, 100)).empty());
    const auto now = file->try_read(11, 5);
    REQUIRE(now);
    CHECK(now->value_or(Slice()).empty());
  });
}

TEST_CASE("truncated bytes do not return when the file grows again") {
  on_each_host([](TestHost& host) {
    const auto file = host.create("f", "0123456789");
    host.value(file->truncate(4));
    CHECK(host.text(file->read(0, 100)) == "0123");
    host.value(file->write(6, {slice_from("x")}));
    host.value(file->truncate(8));
    CHECK(host.value(file->size()) == 8);
    CHECK(host.text(file->read(0, 100)) == std::string("0123\0\0x\0", 8));
  });
}

TEST_CASE("an open file sees the changes that another core makes") {
  on_each_host([](TestHost& host) {
    host.create("f", "old");
    const auto reader = host.open("f", OpenMode::read);
    const Slice before = host.value(reader->read(0, 100));
    host.use_core(1);
    const auto writer = host.open("f", OpenMode::read_write);
    host.value(writer->write(0, {slice_from("longer")}));
    host.use_core(0);
    CHECK(host.value(reader->size()) == 6);
    CHECK(host.text(reader->read(0, 100)) == "longer");
    CHECK(as_text(before.view()) == "old");
  });
}

TEST_CASE("direct, durable and cached writes give one file") {
  on_each_host([](TestHost& host) {
    const auto file = host.open("f", OpenMode::create);
    const bool is_direct = file->begin_direct_writes();
    CAPTURE(is_direct);
    std::string expected;
    for (const std::size_t units : {1uz, 64uz, 600uz}) {
      const std::string text = patterned_text(units * direct_unit);
      Slice blocks = aligned_slice(text.size());
      std::ranges::copy(as_bytes(text), blocks.writable().begin());
      host.value(file->write(expected.size(), {blocks}));
      host.value(file->write_durably(expected.size() + text.size(), {blocks}));
      expected += text + text;
    }
    file->end_direct_writes();
    host.value(file->write(expected.size(), {slice_from("cached ")}));
    host.value(file->write_durably(expected.size() + 7, {slice_from("durable")}));
    CHECK((host.text(file->read(0, 1u << 30)) == expected + "cached durable"));
  });
}

TEST_CASE("a thread reads cached and dropped pages up to the end, also after the file is closed") {
  on_each_host([](TestHost& host) {
    const std::string text = patterned_text(700'000);
    auto file = host.create("f", text);
    host.value(file->sync(SyncKind::data));
    for (const std::size_t dropped : {0uz, text.size()}) {
      file->drop_cached(0, dropped);
      host.value(file->set_modified({}));  // ends after the drop
      std::vector<std::uint8_t> bytes(text.size());
      bool is_done = false;
      const auto work = [&bytes](const ReadableFileHandle& handle) { bytes.resize(handle.read(5, bytes)); };
      REQUIRE(file->read_on_thread(5, text.size() - 5, work, [&is_done] { is_done = true; }));
      if (dropped != 0) file.reset();
      host.poll([&is_done] { return is_done; });
      CHECK((as_text(bytes) == text.substr(5)));
    }
  });
}

TEST_CASE("every kind of sync completes, for one file and for many") {
  on_each_host([](TestHost& host) {
    std::vector<std::unique_ptr<File>> files;
    for (const std::size_t count : {1uz, 20uz}) {
      while (files.size() < count) files.push_back(host.create(std::to_string(files.size()), ""));
      for (const SyncKind kind :
           {SyncKind::data, SyncKind::data_and_metadata, SyncKind::data_in_group, SyncKind::data_in_background}) {
        for (const auto& file : files) host.value(file->write(0, {slice_from("data")}));
        files.front()->start_write_back(4);
        std::vector<Future<IoStatus>> syncs;
        for (const auto& file : files) syncs.push_back(file->sync(kind));
        for (Future<IoStatus>& sync : syncs) CHECK(host.wait(std::move(sync)));
      }
    }
  });
}

TEST_CASE("dropped pages are read from the disk, and a read without waiting is never short") {
  on_each_host([](TestHost& host) {
    const std::string text = patterned_text(200'000);
    const auto file = host.create("f", text);
    host.value(file->sync(SyncKind::data));
    for (const auto read : {&File::read, &File::read_for_worker}) {
      file->drop_cached(65'536, 65'536);
      host.value(file->sync(SyncKind::data));
      const auto now = file->try_read(0, text.size());
      REQUIRE(now);
      if (now->has_value()) CHECK((as_text((*now)->view()) == text));
      CHECK((host.text((*file.*read)(5, text.size())) == text.substr(5)));
    }
  });
}

TEST_CASE("pages beyond the end of a file are not offered for sending") {
  on_each_host([](TestHost& host) {
    const auto file = host.create("f", "short");
    CHECK_FALSE(file->cached_part(0, 1 << 22));
  });
}

TEST_CASE("a file that is open for reading cannot be changed") {
  on_each_host([](TestHost& host) {
    host.create("f", "kept");
    const auto file = host.open("f", OpenMode::read);
    CHECK_FALSE(host.wait(file->write(0, {slice_from("x")})));
    CHECK_FALSE(host.wait(file->write_durably(0, {slice_from("x")})));
    CHECK_FALSE(host.wait(file->truncate(0)));
    CHECK(host.content("f") == "kept");
  });
}

TEST_CASE("a modification time stays until the next write") {
  on_each_host([](TestHost& host) {
    const auto file = host.create("f", "data");
    const WallTime long_ago{1'000'000'123};
    host.value(file->set_modified(long_ago));
    host.value(host.files().rename(host.path("f"), host.path("g")));
    const auto renamed = host.open("g", OpenMode::read);
    CHECK(host.value(renamed->modified()).ms == long_ago.ms);
    host.value(file->write(4, {slice_from("more")}));
    CHECK(host.value(renamed->modified()).ms > long_ago.ms);
  });
}

TEST_CASE("a lock excludes others in the same process until its file is destroyed") {
  on_each_host([](TestHost& host) {
    auto holder = host.open("lock", OpenMode::create);
    const auto other = host.open("lock", OpenMode::create);
    REQUIRE(holder->try_lock());
    CHECK(other->try_lock() == IoStatus(std::unexpected(IoError::locked)));
    holder.reset();
    host.poll([&] { return other->try_lock().has_value(); });
  });
}

TEST_CASE("a write completes after its future and its file are destroyed") {
  on_each_host([](TestHost& host) {
    const std::string text = patterned_text(2'000'000);
    (void)host.open("f", OpenMode::create)->write(0, {slice_from(text)});
    host.poll([&] { return host.content("f") == text; });
  });
}

}  // namespace
}  // namespace highwater::io::contract
