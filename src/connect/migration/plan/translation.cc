#include "connect/migration/plan/translation.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/http/message.h"
#include "connect/api/config.h"
#include "connect/api/secrets.h"

namespace highwater::connect::migration {
namespace {

constexpr Release newest_debezium{3, 6};

class Translator {
 public:
  Translator(const Instance& connector, const Cluster& cluster)
      : connector_(connector), cluster_(cluster), out_{.config = connector.config} {}

  Translation run() {
    // A worker of Kafka 4.1 may have several versions, and states the one that runs.
    out_.version = connector_.status["connector"]["version"].text();
    if (out_.version.empty()) out_.version = version_of(value("connector.class"));
    for (const char* key : {"key.converter", "value.converter", "header.converter"}) inherit_converter(key);
    for (const auto& [key, text] : connector_.kept_settings) keep(key, text);
    if (cluster_.is_highwater()) return std::move(out_);
    if (is_class("PostgresConnector")) adapt_postgres();
    if (is_class("PostgresConnector") || is_class("MySqlConnector") || is_class("MariaDbConnector")) adapt_capture();
    if (connector_.is_sink()) adapt_sink();
    for (const std::string_view alias : http::split_list(value("transforms")))
      adapt_transform(fmt::format("transforms.{}.", alias));
    return std::move(out_);
  }

 private:
  std::string_view value(std::string_view key) const { return trimmed_value(connector_.config, key); }
  bool has(std::string_view key) const { return !value(key).empty(); }
  bool is(std::string_view key, std::string_view text) const { return http::equals_ignoring_case(value(key), text); }

  bool is_class(std::string_view simple_name) const {
    const std::string_view given = value("connector.class");
    return given.ends_with(simple_name) || fmt::format("{}Connector", given) == simple_name;
  }

  std::string version_of(std::string_view given) const {
    for (const auto& [name, version] : cluster_.versions)
      if (names_class(given, name, "Connector")) return version;
    return "";
  }

  // Older transforms and workers state no version, but the connector that a transform came with does.
  std::optional<Release> debezium_release(std::string_view transform) const {
    if (value("connector.class").starts_with("io.debezium.")) return parse_release(out_.version);
    if (const auto own = parse_release(version_of(transform))) return own;
    std::optional<Release> newest;
    for (const auto& [name, version] : cluster_.versions)
      if (name.starts_with("io.debezium.")) newest = std::max(newest, parse_release(version));
    return newest;
  }

  void set(const std::string& key, const std::string& text, const char* why) {
    out_.config[key] = text;
    out_.edited_keys.insert(key);
    out_.added.push_back({key, text, why});
  }

  void keep(const std::string& key, const std::string& text) {
    out_.kept_keys.insert(key);
    if (out_.config.emplace(key, text).second) out_.added.push_back({key, text, "its default on the old cluster"});
  }

  std::string unknown_converter(const std::string& key) const {
    return fmt::format(
        "The connector inherits {0} from its worker, whose API does not show that setting{1}. {2}dd the worker's lines "
        "{0}=CLASS and {0}.* to {3}.{4}",
        key, cluster_.settings ? ", and the file of --worker-config lacks it" : "",
        cluster_.settings ? "A" : "Pass the worker's file to --worker-config, or a",
        cluster_.settings ? "that file" : "the connector",
        cluster_.is_highwater()
            ? fmt::format(" If the worker has none, add {}=org.apache.kafka.connect.json.JsonConverter.", key)
            : " A container may have them as environment variables.");
  }

  void inherit_converter(const std::string& key) {
    if (has(key)) return;
    const bool is_in_file = cluster_.settings && cluster_.settings->contains(key);
    const Properties& settings = is_in_file ? *cluster_.settings : cluster_.converters;
    if (!settings.contains(key)) {
      if (key != "header.converter") out_.obstacles.push_back(unknown_converter(key));
      return;
    }
    // These had no effect.
    for (const auto& entry : take_prefix(out_.config, key + ".")) out_.edited_keys.insert(key + "." + entry.first);
    for (const auto& [name, text] : settings)
      if (name == key || name.starts_with(key + "."))
        set(name, text,
            is_secret_key(name) ? "the old worker's value, now stored with the connector" : "the old worker's");
  }

  void adapt_postgres() {
    if (is("slot.drop.on.stop", "true") || is("slot.drop_on_stop", "true"))
      out_.obstacles.emplace_back(
          "With slot.drop.on.stop=true, Debezium drops the slot when it stops or is reconfigured. Remove that key "
          "while nothing writes to the tables.");
    if (is("plugin.name", "pgoutput")) return;
    set("plugin.name", "pgoutput", "the only plugin that Highwater supports");
    if (is("publication.autocreate.mode", "disabled")) return;
    if (!is("publication.autocreate.mode", "filtered"))
      set("publication.autocreate.mode", "filtered",
          "a publication of all tables blocks updates of tables without a key");
    // The filters would remove tables from a publication that others use.
    if (!has("publication.name") || !is("publication.autocreate.mode", "filtered"))
      set("publication.name", std::string(has("slot.name") ? value("slot.name") : "debezium"),
          "each connector needs its own publication");
  }

  void adapt_capture() {
    const bool uses_avro =
        value("key.converter").ends_with(".AvroConverter") || value("value.converter").ends_with(".AvroConverter");
    if (uses_avro && (!has("field.name.adjustment.mode") || is("field.name.adjustment.mode", "none")))
      set("field.name.adjustment.mode", "avro",
          "Debezium uses this mode when the connector's configuration has AvroConverter");
    if (!out_.config.contains("value.converter.replace.null.with.default") &&
        !out_.config.contains("value.converter.ignore.default.for.nullables"))
      out_.differences.emplace_back(
          "NULL in a column with a default stays null. To send the default as before, set "
          "value.converter.replace.null.with.default=true.");
    const auto release = parse_release(out_.version);
    compare_positions(release.value_or(newest_debezium));
    if (!release) {
      out_.differences.emplace_back("The old release is unknown. Events and defaults are those of Debezium 3.2.");
      return;
    }
    if (*release < Release{2, 0} && !has("schema.name.adjustment.mode"))
      set("schema.name.adjustment.mode", "avro", "the default before Debezium 2.0");
    if (*release < Release{2, 6}) out_.differences.emplace_back("Events and their 'source' gain ts_us and ts_ns.");
    if (*release < Release{3, 1})
      out_.differences.emplace_back(
          "Events have the schema of Debezium 3.2, in which 'source' has a schema version and 'snapshot' has more "
          "values. A schema registry gets a new schema version.");
    if (*release >= Release{3, 3} && !is("extended.headers.enabled", "false"))
      out_.differences.emplace_back("Events lack the headers __debezium.context.*.");
    if (*release >= Release{3, 5} && is_class("PostgresConnector"))
      out_.differences.emplace_back("Events lack source.origin and source.origin_lsn.");
    if (*release > newest_debezium)
      out_.differences.push_back(
          fmt::format("Its release is newer than Debezium {}.{}, the newest that this plan knows. Events, defaults and "
                      "positions may differ in further ways.",
                      newest_debezium.first, newest_debezium.second));
  }

  void compare_positions(Release release) {
    out_.commits_signals = release > Release{3, 0} || (release == Release{3, 0} && out_.version >= "3.0.5") ||
                           is("signal.kafka.consumer.offset.commit.enabled", "true");
    if (!out_.commits_signals && value("signal.enabled.channels").contains("kafka"))
      out_.return_notes.emplace_back(
          "This release of Debezium ignores the signals that are written to the Kafka signal topic while the connector "
          "is being moved back.");
    if (value("signal.enabled.channels").contains("kafka") && !has("signal.kafka.groupId"))
      out_.differences.emplace_back(
          "If another connector reads its signal topic, first give this connector its own signal.kafka.groupId, or it "
          "may miss signals.");
    if (!is_class("PostgresConnector")) {
      out_.return_notes.emplace_back(
          "If it is stopped within a large transaction, Debezium sends the transaction again.");
      if (!is("provide.transaction.metadata", "true"))
        out_.differences.emplace_back(
            "Its last transaction may arrive again if it is a DDL statement of MariaDB, or if the connector's last "
            "offset was stored by a heartbeat record.");
    } else if (release < Release{2, 2}) {
      out_.differences.emplace_back("Its last transaction may arrive again, even with exactly-once support.");
    } else {
      const char* const text =
          "Even with exactly-once support, the BEGIN record of an open transaction may arrive again. If the last row "
          "before the move was written by COPY, rows from the same page of its table arrive again.";
      out_.differences.emplace_back(text);
      out_.return_notes.emplace_back(text);
    }
  }

  void adapt_sink() {
    if (is_class("FileStreamSinkConnector"))
      out_.differences.emplace_back("Map entries, such as those of JSON without a schema, may change order.");
    if (is_class("IcebergSinkConnector") && connector_.state() != "STOPPED")
      out_.obstacles.emplace_back(
          "Data files pending in its control topic would never be committed. Stop the producers, wait for the "
          "connector's last commit, and stop the connector.");
    if (!has("consumer.override.isolation.level") &&
        !(cluster_.settings && cluster_.settings->contains("consumer.isolation.level")))
      out_.differences.emplace_back("It no longer writes the records of aborted transactions.");
  }

  void adapt_transform(const std::string& prefix) {
    const std::string_view type = value(prefix + "type");
    const auto release = debezium_release(type);
    if (type.ends_with("ByLogicalTableRouter") && release && *release < Release{2, 0} &&
        !has(prefix + "schema.name.adjustment.mode"))
      set(prefix + "schema.name.adjustment.mode", "avro", "the default before Debezium 2.0");
    const std::string mode = prefix + "delete.tombstone.handling.mode";
    if (!type.ends_with("ExtractNewRecordState") && !type.ends_with("UnwrapFromEnvelope")) return;
    if (has(mode) && release && *release < Release{2, 5}) {
      out_.config.erase(mode);  // that release ignores it
      out_.edited_keys.insert(mode);
    } else if (has(mode)) {
      return;
    }
    const bool has_older_key = has(prefix + "delete.handling.mode") || has(prefix + "drop.tombstones");
    if (release >= Release{3, 2}) {
      set(mode, "tombstone", "the default since Debezium 3.2, which ignores the older keys");
    } else if (release && !has_older_key) {
      set(mode, "drop", "the default before Debezium 3.2");
    } else if (!has_older_key) {
      out_.obstacles.push_back(
          fmt::format("The release of {} is unknown. Set {}: the default is 'drop' before 3.2, and 'tombstone' since.",
                      type, mode));
    }
  }

  const Instance& connector_;
  const Cluster& cluster_;
  Translation out_;
};

// The key that names the plug-in which reads this setting.
std::string plugin_key_of(const std::string& key) {
  constexpr std::string_view transforms = "transforms.";
  if (key.starts_with(transforms)) return key.substr(0, key.find('.', transforms.size())) + ".type";
  return key.contains(".converter.") ? key.substr(0, key.find('.')) + ".converter" : "connector.class";
}

}  // namespace

Translation translate(const Instance& connector, const Cluster& old_cluster) {
  return Translator(connector, old_cluster).run();
}

std::string omitted_keys(const std::set<std::string>& edited_keys, const Properties* present, const Properties& later) {
  const auto applies = [&](const std::string& key) {
    if (present == nullptr) return key.ends_with(".converter");
    const std::string plugin = plugin_key_of(key);
    if (!present->contains(key)) return false;
    return later.contains(plugin) ? trimmed_value(later, plugin) == trimmed_value(*present, plugin)
                                  : edited_keys.contains(plugin);
  };
  std::string keys;
  for (const std::string& key : edited_keys)
    if (!later.contains(key) && applies(key)) keys.append(keys.empty() ? "" : ", ").append(key);
  return keys;
}

}  // namespace highwater::connect::migration
