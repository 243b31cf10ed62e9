#include "registry/server/schema_scan.h"

#include <utility>

#include "common/foundation/base/utf8.h"
#include "registry/operations/parsing.h"

namespace highwater::registry {
namespace {

constexpr kafka::Milliseconds load_poll_interval{100};
constexpr int versions_per_step = 16;
constexpr std::uint64_t max_logged_schemas = 1000;

}  // namespace

SchemaScan::SchemaScan(const Store& store, const kafka::Runtime& runtime, Logger log)
    : store_(store), log_(std::move(log)), task_(runtime.create_task([this] { return step(); })) {}

kafka::Milliseconds SchemaScan::step() {
  if (!store_.ready()) return load_poll_interval;
  for (int i = 0; i < versions_per_step; ++i) {
    if (check_next_version()) continue;
    if (invalid_ > max_logged_schemas) log_.warn("{} more stored schemas are not valid", invalid_ - max_logged_schemas);
    if (const std::size_t count = store_.view()->encrypted_count(); count > 0)
      log_.warn(
          "The sensitive metadata of {} version(s) cannot be decrypted and is left out of responses. To decrypt it, "
          "set metadata.encoder.secret to the value used by the registry that stored it, and keep that registry's "
          "topic _schema_encoders",
          count);
    return kafka::Task::until_woken;
  }
  return kafka::Task::at_once;
}

bool SchemaScan::check_next_version() {
  const auto state = store_.view();
  const auto& subjects = state->subjects();
  for (auto entry = subjects.lower_bound(last_.subject); entry != subjects.end(); ++entry) {
    const auto& [subject, versions] = *entry;
    const auto next = subject == last_.subject ? versions.upper_bound(last_.version) : versions.begin();
    if (next == versions.end()) continue;
    last_ = {subject, next->first};
    check(*state, next->second);
    return true;
  }
  return false;
}

void SchemaScan::check(const State& state, const Version& version) {
  const std::string_view context = context_of(last_.subject);
  if (state.uses(context, version.id, Show::all, 1).front() != last_) return;
  const auto parsed = parse_schema(state, context, *version.schema);
  if (parsed || ++invalid_ > max_logged_schemas) return;
  log_.warn("Schema {} (version {} of subject {}) {}. {}", version.id, last_.version, printable(last_.subject),
            parse_stored_schema(state, context, *version.schema)
                ? "imports schemas that cannot be found, but remains in use without them"
                : "can be read and looked up, but not compared with new versions or used to decode records",
            printable(parsed.error().message));
}

void SchemaScan::write_metrics(metrics::TextWriter& out) const {
  out.gauge("highwater_registry_invalid_schemas", "Stored schemas that were found invalid at startup.")
      .add(invalid_.load());
}

}  // namespace highwater::registry
