#include "broker/engine/remote/storage/chunk_codec.h"

#include <fmt/core.h>
#include <openssl/evp.h>
#include <zstd.h>

#include <algorithm>
#include <memory>

#include "common/foundation/base/check.h"
#include "common/foundation/base/try.h"
#include "common/foundation/crypto/secrets.h"

namespace highwater::engine {
namespace {

constexpr std::size_t iv_bytes = 12;
constexpr int tag_bytes = 16;

// AES-256-GCM from `input` to `output`, which may be the same address.
class Gcm {
 public:
  enum Direction : std::uint8_t { decrypt = 0, encrypt = 1 };

  Gcm(Direction direction, const DataKey& key, const std::uint8_t* iv) {
    HW_CHECK(context_ != nullptr && key.key.size() == DataKey::key_bytes);
    const int begun = EVP_CipherInit_ex(get(), EVP_aes_256_gcm(), nullptr, as_bytes(key.key).data(), iv, direction);
    HW_CHECK(begun == 1);
    run(as_bytes(key.associated_data), nullptr);
  }

  void run(ByteView input, std::uint8_t* output) {
    int written = 0;
    const int done = EVP_CipherUpdate(get(), output, &written, input.data(), static_cast<int>(input.size()));
    HW_CHECK(done == 1);
  }
  void write_tag(std::uint8_t* tag) {
    const bool is_written = finish() && EVP_CIPHER_CTX_ctrl(get(), EVP_CTRL_GCM_GET_TAG, tag_bytes, tag) == 1;
    HW_CHECK(is_written);
  }
  bool has_tag(const std::uint8_t* tag) {
    return EVP_CIPHER_CTX_ctrl(get(), EVP_CTRL_GCM_SET_TAG, tag_bytes, const_cast<std::uint8_t*>(tag)) == 1 && finish();
  }

 private:
  EVP_CIPHER_CTX* get() const { return context_.get(); }
  bool finish() {
    std::uint8_t nothing = 0;
    int written = 0;
    return EVP_CipherFinal_ex(get(), &nothing, &written) == 1;
  }

  std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> context_{EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free};
};

Result<void> decrypt_chunk(const DataKey& key, ByteView stored, MutableBytes output) {
  if (stored.size() != output.size() + ChunkFormat::encryption_overhead) return failure("it has the wrong size");
  Gcm cipher(Gcm::decrypt, key, stored.data());
  cipher.run(stored.subspan(iv_bytes, output.size()), output.data());
  if (!cipher.has_tag(stored.last(tag_bytes).data())) return failure("its authentication tag does not match");
  return {};
}

}  // namespace

std::size_t ChunkFormat::stored_bytes_max(std::size_t original_bytes) const {
  return (is_compressed ? ZSTD_compressBound(original_bytes) : original_bytes) + (data_key ? encryption_overhead : 0);
}

std::size_t ChunkCodec::encode(ByteView original, MutableBytes stored) {
  const MutableBytes body = stored.subspan(format_.data_key ? iv_bytes : 0);
  ByteView content = original;
  if (format_.is_compressed) {
    ZSTD_CCtx* context = contexts_.take_compressor();
    // A batch's own checksum does not cover its offset and leader epoch.
    ZSTD_CCtx_setParameter(context, ZSTD_c_checksumFlag, 1);
    const std::size_t size = ZSTD_compress2(context, body.data(), body.size(), original.data(), original.size());
    contexts_.give_back(context);
    HW_CHECK(ZSTD_isError(size) == 0);
    content = body.first(size);
  }
  if (!format_.data_key) return content.size();
  std::ranges::copy(as_bytes(crypto::secure_random(iv_bytes)), stored.begin());
  Gcm cipher(Gcm::encrypt, *format_.data_key, stored.data());
  cipher.run(content, body.data());
  cipher.write_tag(body.data() + content.size());
  return content.size() + ChunkFormat::encryption_overhead;
}

Result<void> ChunkCodec::decode(ByteView stored, MutableBytes original) {
  if (!format_.data_key) return decompress(stored, original);
  if (!format_.is_compressed) return decrypt_chunk(*format_.data_key, stored, original);
  decrypted_.resize(stored.size() - std::min(stored.size(), ChunkFormat::encryption_overhead));
  HW_TRY(decrypt_chunk(*format_.data_key, stored, decrypted_));
  return decompress(decrypted_, original);
}

Result<void> ChunkCodec::decompress(ByteView frame, MutableBytes original) {
  ZSTD_DCtx* context = contexts_.take_decompressor();
  const std::size_t size = ZSTD_decompressDCtx(context, original.data(), original.size(), frame.data(), frame.size());
  contexts_.give_back(context);
  if (ZSTD_isError(size) != 0) return failure(fmt::format("zstd: {}", ZSTD_getErrorName(size)));
  if (size != original.size()) return failure(fmt::format("it holds {} bytes, not {}", size, original.size()));
  return {};
}

}  // namespace highwater::engine
