// Protobuf records and files. Input: one byte of choice, then a record or the text of a schema. A record that decodes
// encodes to bytes that decode to the same value. A file that parses has a canonical text that parses to itself.
#include <string>

#include "common/foundation/base/check.h"
#include "common/foundation/crypto/base64.h"
#include "serde/protobuf/schema.h"
#include "serde/protobuf/test_schemas.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {
namespace {

using namespace serde::protobuf;

struct FuzzCodec {
  FuzzCodec(std::string_view text) : schema(ProtobufSchema::parse(text).value()) {}

  std::shared_ptr<const ProtobufSchema> schema;
  serde::Schema model = schema->to_model({.unwrap_primitives = true}).value();
  serde::DecoderPtr decoder = schema->decoder(model, {}).value();
  serde::EncoderPtr encoder = schema->encoder(model, {}).value();
};

const FuzzCodec& codec_of(std::uint8_t choice) {
  [[clang::no_destroy]] static const FuzzCodec codecs[] = {proto3_sample, proto2_sample};
  return codecs[choice];
}

void check_record(const FuzzCodec& codec, std::string_view bytes) {
  std::string json, again;
  for (const auto style : {serde::JsonStyle::plain, serde::JsonStyle::standard}) {
    const auto done = codec.schema->to_json(bytes, json, style, "");
    HW_CHECK(done || !done.error().text.empty());
  }
  const auto value = codec.decoder->decode(bytes);
  if (!value || !codec.encoder->encode(*value, again)) return;
  const auto same = codec.decoder->decode(again);
  HW_CHECK(same && *same == *value);
}

void check_file(std::string_view text) {
  const auto schema = ProtobufSchema::parse(text);
  if (!schema) return;
  const auto again = ProtobufSchema::parse((*schema)->canonical());
  HW_CHECK(again && (*again)->normalized() == (*schema)->normalized());
  static_cast<void>((*schema)->to_model({}));
}

}  // namespace

static void run(ByteView input) {
  if (input.empty()) return;
  const std::string_view rest = as_text(input.subspan(1));
  const auto choice = static_cast<std::uint8_t>(input[0] % 4);
  if (choice < 2) return check_record(codec_of(choice), rest);
  check_file(choice == 2 ? std::string(rest) : crypto::encode_base64(rest));
}

static std::vector<Input> seeds() {
  std::vector<Input> all;
  const auto add = [&](std::uint8_t choice, std::string_view bytes) {
    Input& input = all.emplace_back(1, choice);
    input.insert(input.end(), bytes.begin(), bytes.end());
  };
  for (std::uint8_t choice = 0; choice < 2; ++choice) {
    const ProtobufSchema& schema = *codec_of(choice).schema;
    std::string record;
    HW_CHECK(
        schema.from_json(choice == 0 ? proto3_record : proto2_record, record, serde::JsonStyle::plain, "").has_value());
    add(choice, record);
    add(2, schema.canonical());
    add(3, *crypto::decode_base64(schema.serialized()));
  }
  return all;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
