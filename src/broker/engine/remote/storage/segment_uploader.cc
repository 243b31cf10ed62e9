#include "broker/engine/remote/storage/segment_uploader.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

#include "broker/engine/remote/storage/chunk_codec.h"
#include "broker/engine/remote/storage/manifest.h"
#include "broker/engine/remote/storage/segment_checker.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/foundation/crypto/secrets.h"

namespace highwater::engine {
namespace {

using Kind = io::ObjectError::Kind;
using IndexFiles = std::array<std::optional<Slice>, remote_index_count>;

std::unexpected<io::ObjectError> source_damage(const Failure& damage) {
  return std::unexpected(io::ObjectError{Kind::source_error, "the local segment is damaged: " + damage.text});
}

Slice joined(const std::vector<Slice>& parts) {
  if (parts.size() == 1) return parts.front();
  std::size_t size = 0;
  for (const Slice& part : parts) size += part.size();
  Slice whole = Slice::allocate(size);
  auto* end = whole.writable().data();
  for (const Slice& part : parts) end = std::ranges::copy(part.view(), end).out;
  return whole;
}

bool begins_with_compressed_batch(ByteView segment) {
  if (segment.size() < records::batch_header_size) return false;
  const bool is_current = segment[records::header::magic] == records::current_magic;
  const std::size_t attributes = is_current ? records::header::attributes + 1 : records::header::magic + 1;
  return (segment[attributes] & records::attribute::codec_mask) != 0;
}

}  // namespace

// Used on the store's threads, one call at a time: the pieces of the log in order, the indexes, then the manifest.
class SegmentUploader::Encoder {
 public:
  Encoder(const SegmentUpload& upload, const SegmentObjects& objects)
      : checker_(upload.segment.start_offset, upload.end_offset, upload.log_bytes),
        skips_compressed_(objects.settings.skips_compressed_segments),
        key_pairs_(objects.key_pairs) {
    manifest_.chunk_bytes = static_cast<std::uint64_t>(objects.settings.chunk_bytes);
    manifest_.file_bytes = upload.log_bytes;
    if (!upload.epochs.empty()) manifest_.description = {upload.end_offset, upload.max_timestamp_ms, upload.epochs};
    format_.is_compressed = objects.settings.compresses;
    if (!objects.settings.active_key_pair.empty()) {
      format_.data_key = {crypto::secure_random(DataKey::key_bytes), crypto::secure_random(32)};
      manifest_.encryption = {objects.settings.active_key_pair, "", format_.data_key->associated_data};
    }
    piece_bytes_ =
        format_.is_plain() ? plain_piece_bytes : chunks_per_piece(manifest_.chunk_bytes) * manifest_.chunk_bytes;
  }

  std::uint64_t piece_bytes() const { return piece_bytes_; }
  std::uint64_t stored_bytes() const { return stored_bytes_; }

  io::ObjectResult<Slice> encode_piece(const Slice& piece) {
    if (position_ == 0 && skips_compressed_ && begins_with_compressed_batch(piece.view()))
      format_.is_compressed = false;
    position_ += piece.size();
    Result<void> checked = checker_.add(piece.view());
    if (checked && position_ == manifest_.file_bytes) checked = checker_.finish();
    if (!checked) return source_damage(checked.error());
    manifest_.log_checksum = crypto::crc32c(piece.view(), manifest_.log_checksum.value_or(0));
    Slice stored = format_.is_plain() ? piece : encode_chunks(piece.view());
    stored_bytes_ += stored.size();
    return stored;
  }

  io::ObjectResult<Slice> encode_indexes(const IndexFiles& files) {
    const ChunkFormat format{.data_key = format_.data_key};
    std::vector<Slice> parts;
    std::uint64_t position = 0;
    auto& checksums = manifest_.index_checksums.emplace();
    for (std::size_t i = 0; i < files.size(); ++i) {
      const std::optional<Slice>& file = files[i];
      if (!file) continue;
      Slice& stored = parts.emplace_back(*file);
      if (!format.is_plain() && !file->empty()) {
        stored = Slice::allocate(format.stored_bytes_max(file->size()));
        ChunkCodec(format).encode(file->view(), stored.writable());
      }
      if (stored.size() >= io::ObjectStore::get_bytes_max)
        return std::unexpected(io::ObjectError{
            Kind::refused, "an index of 64 MiB or more is not uploaded, because it could not be read back"});
      manifest_.indexes[i] = {position, stored.size()};
      checksums[i] = crypto::crc32c(stored.view());
      position += stored.size();
    }
    stored_bytes_ += position;
    return joined(parts);
  }

  io::ObjectResult<Slice> finish() {
    manifest_.is_compressed = format_.is_compressed;
    manifest_.has_transactions = checker_.has_transactions();
    if (manifest_.encryption && format_.data_key) {
      auto wrapped = key_pairs_->wrap(manifest_.encryption->key_pair, format_.data_key->key);
      if (!wrapped) return std::unexpected(io::ObjectError{Kind::refused, wrapped.error().text});
      manifest_.encryption->wrapped_key = std::move(*wrapped);
    }
    const std::string text = encode_manifest(manifest_);
    stored_bytes_ += text.size();
    return Slice::copy_of(as_bytes(text));
  }

 private:
  Slice encode_chunks(ByteView piece) {
    const std::size_t chunk_bytes = std::min<std::size_t>(manifest_.chunk_bytes, piece.size());
    Slice stored =
        Slice::allocate((piece.size() + chunk_bytes - 1) / chunk_bytes * format_.stored_bytes_max(chunk_bytes));
    std::size_t used = 0;
    for (std::size_t at = 0; at < piece.size(); at += chunk_bytes) {
      used +=
          codec_.encode(piece.subspan(at, std::min(chunk_bytes, piece.size() - at)), stored.writable().subspan(used));
      if (format_.is_compressed) manifest_.chunk_ends.push_back(stored_bytes_ + used);
    }
    return stored.part(0, used);
  }

  SegmentChecker checker_;
  bool skips_compressed_;
  std::shared_ptr<const KeyPairs> key_pairs_;
  Manifest manifest_;
  ChunkFormat format_;
  ChunkCodec codec_{format_};
  std::uint64_t piece_bytes_ = 0;
  std::uint64_t position_ = 0;
  std::uint64_t stored_bytes_ = 0;
};

io::Task<io::ObjectResult<UploadedSegment>> SegmentUploader::upload(SegmentUpload upload) {
  const configs::ObjectFormatSettings& settings = objects_.settings;
  if (settings.compresses && upload.log_bytes > compressed_chunks_max * static_cast<std::size_t>(settings.chunk_bytes))
    co_return objects_.error(Kind::refused, objects_.key(upload.segment, SegmentObject::log),
                             fmt::format("it would have more than {} chunks; raise chunk.size", compressed_chunks_max));
  const auto encoder = std::make_shared<Encoder>(upload, objects_);
  auto written = co_await write_log(upload, encoder);
  if (!written) co_return std::unexpected(written.error());

  IndexFiles files = {upload.offset_index, upload.time_index, upload.producer_snapshot, upload.leader_epochs,
                      upload.transaction_index};
  io::ObjectStore::Computation indexes = [encoder, files] { return encoder->encode_indexes(files); };
  written = co_await write_object(objects_.key(upload.segment, SegmentObject::indexes), std::move(indexes));
  if (!written) co_return std::unexpected(written.error());
  io::ObjectStore::Computation manifest = [encoder] { return encoder->finish(); };
  written = co_await write_object(objects_.key(upload.segment, SegmentObject::manifest), std::move(manifest));
  if (!written) co_return std::unexpected(written.error());

  CustomMetadata fields;
  if (settings.stores_remote_size) fields.remote_size = static_cast<std::int64_t>(encoder->stored_bytes());
  if (settings.stores_object_prefix) fields.object_prefix = settings.key_prefix;
  if (settings.stores_object_key) fields.object_key = main_path(upload.segment);
  co_return UploadedSegment{encode_custom_metadata(fields), encoder->stored_bytes()};
}

io::Task<io::ObjectResult<>> SegmentUploader::write_log(const SegmentUpload& upload, std::shared_ptr<Encoder> encoder) {
  const std::string key = objects_.key(upload.segment, SegmentObject::log);
  const std::unique_ptr<io::ObjectWriter> writer = objects_.store->create(key);
  const std::uint64_t piece_bytes = encoder->piece_bytes();
  for (std::uint64_t position = 0; position < upload.log_bytes; position += piece_bytes) {
    auto parts = co_await read_local(upload, position, std::min(piece_bytes, upload.log_bytes - position));
    if (!parts) co_return objects_.error(parts.error().kind, key, parts.error().text);
    io::ObjectStore::Computation piece = [encoder, parts = std::move(*parts)] {
      return encoder->encode_piece(joined(parts));
    };
    auto appended = co_await append(*writer, key, std::move(piece));
    if (!appended) co_return appended;
  }
  co_return co_await writer->finish();
}

// The loop may copy cached pages itself, so it gets a turn after each MiB.
io::Task<io::ObjectResult<std::vector<Slice>>> SegmentUploader::read_local(const SegmentUpload& upload,
                                                                           std::uint64_t position, std::uint64_t size) {
  std::vector<Slice> parts;
  if (upload.log == nullptr) {
    parts.push_back(upload.log_content.part(position, size));
    co_return parts;
  }
  for (std::uint64_t done = 0; done < size; done += plain_piece_bytes) {
    if (done > 0) co_await objects_.reactor.sleep_until(objects_.reactor.now() + Duration::from_us(1));
    const std::size_t length = std::min(plain_piece_bytes, size - done);
    auto part = co_await upload.log->read(position + done, length);
    if (!part)
      co_return std::unexpected(io::ObjectError{
          Kind::source_error, fmt::format("cannot read the local segment: {}", io::io_error_text(part.error()))});
    if (part->size() != length) co_return source_damage({fmt::format("it is shorter than {} bytes", upload.log_bytes)});
    parts.push_back(std::move(*part));
  }
  co_return parts;
}

io::Task<io::ObjectResult<>> SegmentUploader::write_object(std::string key, io::ObjectStore::Computation content) {
  const std::unique_ptr<io::ObjectWriter> writer = objects_.store->create(key);
  auto appended = co_await append(*writer, key, std::move(content));
  if (!appended) co_return appended;
  co_return co_await writer->finish();
}

io::Task<io::ObjectResult<>> SegmentUploader::append(io::ObjectWriter& writer, const std::string& key,
                                                     io::ObjectStore::Computation content) {
  auto bytes = co_await objects_.store->compute(std::move(content));
  if (!bytes) co_return objects_.error(bytes.error().kind, key, bytes.error().text);
  const std::size_t size = bytes->size();
  if (bytes_per_second_) {
    const Instant due = std::max(next_append_, objects_.reactor.now());
    next_append_ = due + Duration::from_us(static_cast<std::int64_t>(size) * 1'000'000 / *bytes_per_second_);
    co_await objects_.reactor.sleep_until(due);
  }
  std::vector<Slice> slices{std::move(*bytes)};
  auto appended = co_await writer.append(std::move(slices));
  if (appended) bytes_uploaded_ += size;
  co_return appended;
}

}  // namespace highwater::engine
