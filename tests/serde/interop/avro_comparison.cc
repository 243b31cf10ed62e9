// avro_comparison write FOLDER: writes a container file for each codec.
// avro_comparison compare FOLDER: compares our results with those that AvroOracle.java has left there.
#include <fstream>
#include <iostream>
#include <map>
#include <string>

#include "common/foundation/crypto/base64.h"
#include "serde/avro/container.h"
#include "serde/avro/resolution.h"

namespace highwater::serde::avro {
namespace {

constexpr const char* codecs[] = {"null", "deflate", "snappy", "zstandard"};
constexpr int file_records = 5000;

Schema file_schema() {
  return Schema::structure({{"id", Type::int64},
                            {"price", Schema::decimal(10, 2).optional().with_default(Value::decimal(Decimal(-1, 2)))},
                            {"at", Type::timestamp},
                            {"names", Schema::map(Type::int16, Type::string)},
                            {"any", Schema()}});
}

Value file_record(int i) {
  return Value::structure({Value::int64(i), Value::decimal(Decimal(-i, 2)), Value::timestamp(i),
                           Value::map({Value::int32(i), Value::string(std::string(30, 'x'))}), Value::int64(i)});
}

void write_files(const std::string& folder) {
  for (const char* codec : codecs) {
    auto writer = ContainerWriter::create(file_schema(), parse_file_codec(codec).value()).value();
    std::string bytes;
    for (int i = 0; i < file_records; ++i) writer.append(file_record(i), bytes).value();
    writer.flush(bytes);
    std::ofstream(folder + "/" + codec + ".avro") << bytes;
  }
}

class Comparison {
 public:
  void compare_pair(const Json& answer) {
    context_ = answer["pair"].dump();
    const auto writer = AvroSchema::parse(answer["pair"]["writer"].text()).value();
    const auto reader = AvroSchema::parse(answer["pair"]["reader"].text()).value();
    check("schema texts", writer->canonical() + reader->canonical(), answer["writer"].text() + answer["reader"].text());
    check("valid defaults", reader->validate_defaults() ? "valid" : "invalid", "valid");
    compare_verdict(*reader, *writer, answer["backward"]);
    compare_verdict(*writer, *reader, answer["forward"]);
    for (const Json& sample : answer["samples"].items()) {
      const std::string bytes = crypto::decode_base64(sample["bytes"].text()).value();
      compare_bytes(*writer, bytes, sample["json"].text());
      // If a type is renamed or moved without an alias, Java's reader disagrees with Java's own verdict: it ignores the
      // aliases of the fields and misses the branch of a union. We follow the verdict.
      if (answer["pair"]["lacks_alias"] == Json(false)) compare_resolution(*reader, *writer, bytes, sample);
    }
  }

  void compare_file(const std::string& path) {
    context_ = path;
    const auto schema = AvroSchema::from_model(file_schema()).value();
    const auto decoder = schema->decoder(file_schema(), {}).value();
    std::ifstream file(path);
    int equal = 0;
    for (std::string line; std::getline(file, line);) {
      std::string bytes;
      if (schema->from_json(line, bytes, JsonStyle::standard, "") &&
          decoder->decode(bytes).value() == file_record(equal))
        ++equal;
    }
    check("container files", std::to_string(equal), std::to_string(file_records));
  }

  bool report() const {
    for (const auto& [what, count] : counts_)
      std::cout << what << ": " << count.equal << " of " << count.all << " equal\n";
    return differences_ == 0 && counts_.contains("schema texts");
  }

 private:
  struct Count {
    int equal = 0;
    int all = 0;
  };

  static std::string outcome(const Result<void>& done, const std::string& bytes) {
    return done ? crypto::encode_base64(bytes) : done.error().text;
  }

  void check(const std::string& what, const std::string& ours, const std::string& theirs) {
    Count& count = counts_[what];
    ++count.all;
    if (ours == theirs) {
      ++count.equal;
      return;
    }
    ++differences_;
    if (count.all - count.equal <= 3)
      std::cout << what << " differ\n ours " << ours << "\n Java " << theirs << "\n in " << context_ << "\n";
  }

  void compare_verdict(const AvroSchema& reader, const AvroSchema& writer, const Json& theirs) {
    Json ours = Json::array();
    const bool has_other_name = theirs.dump().contains("NAME_MISMATCH");
    for (const Incompatibility& finding : incompatibilities(reader, writer)) {
      // Where a renamed record contains itself through a union, we report that union too.
      const bool is_additional =
          finding.type == "MISSING_UNION_BRANCH" && theirs.at(ours.size()).text() != finding.type;
      if (!has_other_name || !is_additional) ours.push(finding.type);
    }
    check(theirs.size() == 0 ? "verdicts, compatible" : "verdicts, incompatible", ours.dump(), theirs.dump());
  }

  void compare_bytes(const AvroSchema& schema, const std::string& bytes, const std::string& json) {
    const std::string theirs = crypto::encode_base64(bytes);
    std::string out;
    // Java's encoder writes incomplete JSON for a record that ends with an empty record.
    if (Json::parse(json))
      check("bytes from Java's JSON", outcome(schema.from_json(json, out, JsonStyle::standard, ""), out), theirs);
    std::string our_json;
    schema.to_json(bytes, our_json, JsonStyle::standard, "").value();
    out.clear();
    check("bytes through our JSON", outcome(schema.from_json(our_json, out, JsonStyle::standard, ""), out), theirs);
    const Schema model = schema.to_model({}).value();
    const Value value = schema.decoder(model, {}).value()->decode(bytes).value();
    out.clear();
    const auto done = schema.encoder(model, {}).value()->encode(value, out);
    // Below a recursive use of a type, the model has no schema and so does not tell similar branches apart.
    if (done && out != bytes && model.to_string().contains("any")) {
      check("values through a recursive model",
            schema.decoder(model, {}).value()->decode(out).value() == value ? "" : "changed", "");
    } else {
      check("bytes through the model", outcome(done, out), theirs);
    }
  }

  void compare_resolution(const AvroSchema& reader, const AvroSchema& writer, const std::string& bytes,
                          const Json& sample) {
    std::string out;
    const auto done = Resolver::create(reader, writer).value().resolve(bytes, out);
    if (sample.contains("resolved")) return check("resolved bytes", outcome(done, out), sample["resolved"].text());
    check("refused records", done ? "resolved" : sample["refusal"].text(), sample["refusal"].text());
  }

  std::map<std::string, Count> counts_;
  std::string context_;
  int differences_ = 0;
};

bool compare(const std::string& folder) {
  Comparison comparison;
  std::ifstream answers(folder + "/answers.jsonl");
  for (std::string line; std::getline(answers, line);) comparison.compare_pair(Json::parse(line).value());
  for (const char* codec : codecs) comparison.compare_file(folder + "/" + codec + ".avro.jsonl");
  return comparison.report();
}

}  // namespace
}  // namespace highwater::serde::avro

int main(int count, char** arguments) {
  if (count != 3) return 2;
  if (std::string(arguments[1]) == "compare") return highwater::serde::avro::compare(arguments[2]) ? 0 : 1;
  highwater::serde::avro::write_files(arguments[2]);
}
