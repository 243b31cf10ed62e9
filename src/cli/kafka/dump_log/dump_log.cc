#include "cli/kafka/dump_log/dump_log.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <set>
#include <system_error>

#include "cli/kafka/dump_log/dump_index.h"
#include "cli/kafka/dump_log/dump_segment.h"
#include "common/foundation/base/whole_number.h"
#include "toolkit/formats/mapped_file.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/options.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"files", Takes::text, "a,b",
               "REQUIRED: the files to print: .log, .index, .timeindex, .snapshot, .txnindex or .checkpoint."},
    OptionRule{"print-data-log", Takes::nothing, "", "Print keys and values too."},
    OptionRule{"deep-iteration", Takes::nothing, "", "Print a line for each record."},
    OptionRule{"skip-record-metadata", Takes::nothing, "",
               "Print only the keys and values of records, without their metadata."},
    OptionRule{"key-decoder-class", Takes::text_or_nothing, "class",
               "The decoder of keys: StringDecoder, IntegerDecoder or LongDecoder of org.apache.kafka.tools.api."},
    OptionRule{"value-decoder-class", Takes::text_or_nothing, "class",
               "The decoder of values, as for --key-decoder-class."},
    OptionRule{"max-bytes", Takes::integer, "bytes", "Maximum bytes to read from a segment."},
    OptionRule{"max-message-size", Takes::integer, "bytes", "Has no effect: messages of any size are read."},
    OptionRule{"verify-index-only", Takes::nothing, "",
               "Verify an index against its segment, and print only the mismatches."},
    OptionRule{"index-sanity-check", Takes::nothing, "",
               "Only run the sanity check that a broker applies to an index."},
    OptionRule{"offsets-decoder", Takes::nothing, "", "Print the records of __consumer_offsets as JSON."},
    OptionRule{"transaction-log-decoder", Takes::nothing, "", "Print the records of __transaction_state as JSON."},
    OptionRule{"cluster-metadata-decoder", Takes::nothing, "",
               "Print the records of __cluster_metadata and its snapshots as JSON."},
    OptionRule{"share-group-state-decoder", Takes::nothing, "", "Print the records of __share_group_state as JSON."},
    OptionRule{"remote-log-metadata-decoder", Takes::nothing, "",
               "Print the records of __remote_log_metadata as JSON."},
};

constexpr std::string_view purpose_text =
    "This tool helps to parse a log file and dump its contents to the console, useful for debugging a seemingly "
    "corrupt log segment.";

constexpr std::array<std::pair<std::string_view, LogKind>, 5> decoders = {{
    {"offsets-decoder", LogKind::groups},
    {"transaction-log-decoder", LogKind::transactions},
    {"cluster-metadata-decoder", LogKind::metadata},
    {"share-group-state-decoder", LogKind::shares},
    {"remote-log-metadata-decoder", LogKind::remote_segments},
}};

class Dump {
 public:
  static Outcome<Dump> make(const Options& options) {
    Dump dump;
    for (const auto& [name, kind] : decoders)
      if (dump.segment_.kind == LogKind::ordinary && options.has(name)) dump.segment_.kind = kind;
    const auto bytes_max = options.integer("max-bytes");
    if (!bytes_max) return std::unexpected(bytes_max.error());
    dump.segment_.bytes_max = static_cast<std::size_t>(std::max(bytes_max->value_or(INT32_MAX), 0));
    dump.segment_.contents = dump.segment_.kind != LogKind::ordinary || options.has("print-data-log") ||
                             options.has("key-decoder-class") || options.has("value-decoder-class");
    dump.segment_.records = dump.segment_.contents || options.has("deep-iteration");
    dump.segment_.metadata = !options.has("skip-record-metadata");
    for (const auto& [name, decoder] :
         {std::pair{"key-decoder-class", &dump.segment_.key}, {"value-decoder-class", &dump.segment_.value}}) {
      const auto given = options.values(name);
      if (given.empty()) continue;
      const Outcome<Decoder> read = read_decoder(given.back());
      if (!read) return std::unexpected(read.error());
      *decoder = *read;
    }
    dump.index_.sanity_only = options.has("index-sanity-check");
    dump.index_.quiet = options.has("verify-index-only");
    return dump;
  }

  Outcome<void> print(const std::filesystem::path& path) {
    say("Dumping {}\n", path.string());
    const std::string kind = path.extension().string();
    if (kind == ".log" || kind == ".checkpoint") return print_log(path, kind);
    if (kind == ".index" || kind == ".timeindex") return print_index(path, kind);
    if (kind != ".snapshot" && kind != ".txnindex") {
      complain("Ignoring unknown file {}\n", path.string());
      return {};
    }
    const Outcome<MappedFile> file = MappedFile::open(path.string());
    if (!file) return std::unexpected(file.error());
    (kind == ".snapshot" ? print_producers : print_aborted)(file->bytes());
    return {};
  }

  void tell_mismatches() const {
    for (const auto& [path, mismatches] : offsets_) {
      complain("Mismatches in :{}\n", path);
      for (const Mismatch& one : mismatches) complain("  Index offset: {}, log offset: {}\n", one.index, one.segment);
    }
    for (const auto& [path, all] : times_) {
      tell("Found timestamp mismatch in :", path, all.times, "  Index timestamp: {}, log timestamp: {}\n");
      tell("Found out of order timestamp in :", path, all.order,
           "  Index timestamp: {}, Previously indexed timestamp: {}\n");
      tell("The following indexed offsets are not found in :", path, all.offsets,
           "Indexed offset: {}, found log offset: {}\n");
    }
    for (const auto& [path, gaps] : gaps_) {
      if (gaps.empty()) continue;
      complain("Non-consecutive offsets in {}\n", path);
      for (const auto& [offset, next] : gaps) complain("  {} is followed by {}\n", offset, next);
    }
  }

 private:
  static void tell(std::string_view title, std::string_view path, const Mismatches& mismatches,
                   fmt::format_string<const std::int64_t&, const std::int64_t&> line) {
    if (!mismatches.empty()) complain("{}{}\n", title, path);
    for (const Mismatch& one : mismatches) complain(line, one.index, one.segment);
  }

  // The number that is the name of the file up to its first dot.
  static Outcome<Offset> offset_of(const std::filesystem::path& path) {
    const std::string name = path.filename().string();
    const std::string number = name.substr(0, name.find('.'));
    const auto offset = whole_number<Offset>(number);
    if (!offset) return thrown("java.lang.NumberFormatException", fmt::format("For input string: \"{}\"", number));
    return *offset;
  }

  Outcome<void> print_log(const std::filesystem::path& path, std::string_view kind) {
    const std::string name = path.filename().string();
    if (kind == ".log") {
      const Outcome<Offset> start = offset_of(path);
      if (!start) return std::unexpected(start.error());
      say("Log starting offset: {}\n", *start);
    } else if (name == "bootstrap.checkpoint") {
      say("KRaft bootstrap snapshot\n");
    } else {
      const std::size_t dash = name.find('-');
      const auto end = whole_number<Offset>(name.substr(0, dash));
      const auto epoch = whole_number<Epoch>(name.substr(std::min(dash, name.size() - 1) + 1, 10));
      if (!end || !epoch) return thrown("java.util.NoSuchElementException", "No value present");
      say("Snapshot end offset: {}, epoch: {}\n", *end, *epoch);
    }
    const Outcome<MappedFile> file = MappedFile::open(path.string());
    if (!file) return std::unexpected(file.error());
    return print_segment(file->bytes(), name, segment_, gaps_[std::filesystem::absolute(path).string()]);
  }

  Outcome<void> print_index(const std::filesystem::path& path, std::string_view kind) {
    const Outcome<Offset> base = offset_of(path);
    if (!base) return std::unexpected(base.error());
    const auto beside = [&path](std::string_view other) {
      return MappedFile::open(std::filesystem::path(path).replace_extension(other).string());
    };
    const Outcome<MappedFile> segment = beside(".log");
    if (!segment) return std::unexpected(segment.error());
    const Outcome<MappedFile> index = MappedFile::open(path.string());
    if (!index) return std::unexpected(index.error());
    const std::string name = std::filesystem::absolute(path).string();
    index_.base = *base;
    index_.path = path.string();
    if (kind == ".index") {
      Outcome<Mismatches> mismatches = print_offset_index(index->bytes(), segment->bytes(), index_);
      if (!mismatches) return std::unexpected(mismatches.error());
      if (!mismatches->empty()) offsets_[name] = std::move(*mismatches);
      return {};
    }
    const Outcome<MappedFile> offsets = beside(".index");
    if (!offsets) return std::unexpected(offsets.error());
    Outcome<TimeMismatches> mismatches = print_time_index(index->bytes(), offsets->bytes(), segment->bytes(), index_);
    if (!mismatches) return std::unexpected(mismatches.error());
    times_[name] = std::move(*mismatches);
    return {};
  }

  SegmentOptions segment_;
  IndexOptions index_;
  std::map<std::string, Mismatches> offsets_;
  std::map<std::string, TimeMismatches> times_;
  std::map<std::string, Gaps> gaps_;
};

bool is_locked(const std::filesystem::path& root) {
  const int file = open((root / ".lock").c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return false;
  struct flock lock{};
  lock.l_type = F_WRLCK;
  const bool has_owner = fcntl(file, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
  close(file);
  return has_owner;
}

// See docs/dev/formats/journal.md. While a broker runs, its segments are complete in the page cache.
void warn_of_journals(std::string_view files) {
  std::set<std::filesystem::path> roots;
  std::error_code ignored;
  for (const std::string_view file : split(files, ',')) {
    const std::filesystem::path folder = std::filesystem::canonical(file, ignored).parent_path();
    if (file.ends_with(".log") && folder.filename() != "__cluster_metadata-0") roots.insert(folder.parent_path());
  }
  for (const std::filesystem::path& root : roots)
    if (std::filesystem::exists(root / "run-highwater-journal-replay", ignored) && !is_locked(root))
      complain("Warning: segments may lack their newest records until you run: highwater journal replay {}\n",
               root.string());
}

Outcome<void> work(const Options& options) {
  Outcome<Dump> dump = Dump::make(options);
  if (!dump) return std::unexpected(dump.error());
  const auto files = options.text("files");
  if (!files) return std::unexpected(files.error());
  for (const std::string_view file : split(**files, ','))
    if (const Outcome<void> printed = dump->print(file); !printed) return printed;
  dump->tell_mismatches();
  warn_of_journals(**files);
  return {};
}

}  // namespace

int run_dump_log(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(option_rules, arguments);
  if (options) {
    if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
    if (const auto given = need(*options, {"files"}); !given) return tell_usage(option_rules, given.error().text);
  }
  const Outcome<void> done = options ? work(*options) : std::unexpected(options.error());
  if (done) return success;
  if (done.error().type == terse_type) {
    complain("{}\n", done.error().text);
  } else {
    complain("Exception in thread \"main\" {}\n", done.error().as_thrown());
  }
  return failed;
}

}  // namespace highwater::tools
