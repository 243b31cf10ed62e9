// The keys of DatagenConnector, and where its schema comes from.
#include <fcntl.h>
#include <fmt/core.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8_text.h"
#include "common/http/message.h"
#include "connect/connectors/datagen/generator.h"
#include "connect/connectors/datagen/quickstarts.h"
#include "connect/connectors/datagen/source.h"
#include "connect/connectors/files/local/file_tasks.h"

namespace highwater::connect {
namespace datagen {
namespace {

constexpr std::int64_t max_interval_ms = std::int64_t{365} * 86'400'000;

bool is_given(const Config& config, std::string_view key) { return !trim(config.text(key)).empty(); }

Result<Quickstart> find_quickstart(std::string_view name) {
  std::string names;
  for (Quickstart& quickstart : quickstarts()) {
    if (http::equals_ignoring_case(quickstart.name, name)) return std::move(quickstart);
    names.append(names.empty() ? "" : ", ").append(quickstart.name);
  }
  return failure("String must be one of: " + names);
}

Result<void> check_key_field(const Generator& generator, std::string_view name) {
  if (name.empty() || generator.schema().field_index(name)) return {};
  NearestWord nearest(name);
  for (const serde::Field& field : generator.schema().fields()) nearest.offer(field.name);
  const std::string hint = nearest.found().empty() ? "" : fmt::format("; did you mean {}?", nearest.found());
  return failure(fmt::format("the schema has no field {}{}", name, hint));
}

// A file is checked when the task starts: it may exist only on the worker that runs it.
void validate_datagen(Config& config) {
  std::string_view chosen;
  for (const std::string_view key : {"quickstart", "schema.string", "schema.filename"}) {
    if (!is_given(config, key)) continue;
    if (!chosen.empty()) return config.reject(key, fmt::format("it cannot be combined with {}", chosen));
    chosen = key;
  }
  if (chosen.empty()) return config.reject("quickstart", "set one of quickstart, schema.string and schema.filename");
  if (chosen == "schema.filename") return;
  const auto source = chosen == "quickstart" ? find_quickstart(config.text(chosen))
                                             : Result<Quickstart>(Quickstart{.schema = config.text(chosen)});
  if (!source) return config.reject(chosen, source.error().text);
  const auto generator = Generator::create(source->schema);
  if (!generator) return config.reject(chosen, generator.error().text);
  if (const auto checked = check_key_field(*generator, trim(config.text("schema.keyfield"))); !checked)
    config.reject("schema.keyfield", checked.error().text);
}

TaskResult<std::string> read_schema_file(const std::string& path, const TaskContext& context) {
  HW_ASSIGN(const io::Descriptor file, open_allowed_file(context, path, O_RDONLY));
  if (!file.valid()) return file_error("open", path, ENOENT);
  std::string bytes;
  for (std::array<char, 16384> chunk{}; bytes.size() <= serde::max_schema_bytes;) {
    const ssize_t count = ::read(file.get(), chunk.data(), chunk.size());
    if (count < 0) return file_error("read", path, errno);
    bytes.append(chunk.data(), static_cast<std::size_t>(count));
    if (count > 0) continue;
    return or_fatal(decode_utf8_file(bytes), "Cannot read " + path + ": ");
  }
  return fatal(fmt::format("The schema {} is larger than {} MiB", path, serde::max_schema_bytes >> 20));
}

TaskResult<std::unique_ptr<SourceTask>> start_datagen(const Config& config, SourceContext& context) {
  Quickstart source{.name = "schema.string", .schema = config.text("schema.string")};
  if (is_given(config, "quickstart")) {
    HW_ASSIGN(source, or_fatal(find_quickstart(config.text("quickstart"))));
  } else if (is_given(config, "schema.filename")) {
    source.name = config.text("schema.filename");
    HW_ASSIGN(source.schema, read_schema_file(config.text("schema.filename"), context));
  }
  if (is_given(config, "schema.keyfield")) source.key_field = config.text("schema.keyfield");
  auto generator = Generator::create(source.schema);
  if (!generator) return fatal(fmt::format("Cannot use the schema in {}: {}", source.name, generator.error().text));
  if (const auto checked = check_key_field(*generator, source.key_field); !checked)
    return fatal("Invalid schema.keyfield: " + checked.error().text);
  for (const std::string& warning : generator->warnings()) context.log().warn("{}", warning);
  return make_source(std::move(*generator), source.key_field, config, context);
}

}  // namespace
}  // namespace datagen

void add_datagen_connectors(std::vector<ConnectorClass>& classes) {
  classes.push_back(
      {.name = "io.confluent.kafka.connect.datagen.DatagenConnector",
       .task_class = "io.confluent.kafka.connect.datagen.DatagenTask",
       .keys =
           {{"kafka.topic", KeyType::string, required, "The topic to write to."},
            {"quickstart", KeyType::string, unset, "The name of a built-in schema, such as users or pageviews."},
            {"schema.string", KeyType::string, unset, "An Avro record schema, annotated with arg.properties."},
            {"schema.filename", KeyType::path, unset, "A file that contains the Avro schema."},
            {"schema.keyfield", KeyType::string, unset, "The field used as the key; default: the quickstart's key."},
            {"max.interval",
             KeyType::int64,
             "500",
             "Maximum delay between records in ms; 0 for none.",
             {},
             INT64_MIN,
             datagen::max_interval_ms},
            {"iterations",
             KeyType::int32,
             "-1",
             "The number of records per task; unlimited if less than 1.",
             {},
             INT32_MIN},
            {"random.seed", KeyType::int64, unset, "Random seed, for reproducible records.", {}, INT64_MIN},
            {"generate.timeout", KeyType::int64, unset, "Maximum time in ms to generate one record.", {}, 1, 60'000}},
       .validate = datagen::validate_datagen,
       .start_source = datagen::start_datagen,
       .supports_exactly_once = true,
       .validate_offset = datagen::validate_offset,
       .written_topics = [](const Config& config) { return TopicName{config.text("kafka.topic")}; }});
}

}  // namespace highwater::connect
