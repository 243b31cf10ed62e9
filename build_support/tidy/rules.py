"""The rules of this tree. A rule is a function: sources in, findings out. Each has a fixture that shows it failing."""

import os
import re
from dataclasses import dataclass

from build_support.tidy import standard_headers

HEAVY_HEADERS = {
    "chrono", "iostream", "sstream", "regex", "filesystem", "thread", "random", "fmt/format.h",
}
# The contract headers of io carry move-only callbacks; nobody else's header pays for <functional>.
SERVICES = tuple(f"src/{folder}/" for folder in ("apply", "cli/schema_records", "connect", "console", "mirror", "registry", "toolkit/service_client",
                                                 "rest", "serde/datetime", "service", "sql"))
FUNCTIONAL_ALLOWED = ("src/broker/engine/", "src/broker/recovery/", "src/broker/machines/group/", "src/common/io/", "src/client/", "src/common/http/",
                      "src/toolkit/usage/", "src/common/object_store/", "src/serde/", "src/streams/", *SERVICES)


@dataclass
class Finding:
    rule: str
    path: str
    line: int
    text: str


def product(source):
    return source.path.startswith("src/")


def is_cpp(source):
    return source.path.endswith((".h", ".cc"))


def is_test(source):
    """Tests, and what only tests include: test_*.h, *test_support.h and their .cc."""
    stem = os.path.basename(source.path).split(".")[0]
    return stem.endswith(("_test", "_fuzz", "test_support")) or stem.startswith("test_") or source.path.startswith("tests/")


def each_code_line(source, pattern):
    search = re.compile(pattern).search
    for number, line in enumerate(source.code_lines, 1):
        if search(line):
            yield number


# -- what hides time, chance and threads -----------------------------------------------------------------------------

OUTSIDE_WORLD = ("src/common/io/linux/", "src/broker/node/format", "src/broker/node/process", "src/broker/node/scripts", "src/cli/", "src/toolkit/",
                 "sim/runner/", "bench/", "tests/", "src/common/program/", "src/common/http/", "src/streams/runtime/", *SERVICES)


def outside_world(source):
    if not is_cpp(source) or source.path.startswith(OUTSIDE_WORLD) or is_test(source):
        return
    banned = [
        (r"_clock::now\b|\bclock_gettime\b|\bgettimeofday\b|\btime\(nullptr\)", "reads a clock: take `Instant now` as an argument"),
        (r"\brand\(|\brandom_device\b|\bmt19937\b|\bgetrandom\b", "draws chance: take a seeded Random"),
        (r"\bgetenv\b", "reads the environment: node/config does, and hands values down"),
        (r"\bstd::thread\b|\bstd::jthread\b|\bpthread_create\b", "starts a thread: only io/linux does"),
        (r"\bthread_local\b", "is ambient state: pass it at construction"),
    ]
    allowed_env = source.path.startswith("src/broker/node/config")
    for pattern, why in banned:
        if allowed_env and "getenv" in pattern:
            continue
        for number in each_code_line(source, pattern):
            yield Finding("outside-world", source.path, number, why)


def sleeping(source):
    if source.path.startswith(("tests/", "bench/", "demo/", "build_support/tidy/")):
        return
    pattern = r"\bsleep_for\b|\bsleep_until\(std|\busleep\(|\bnanosleep\(|(?<![\w.])sleep\(|\btime\.sleep\("
    for number, line in enumerate((source.code or source.text).split("\n"), 1):
        if re.search(pattern, line):
            yield Finding("sleeping", source.path, number, "sleeps: wait on an observable, or let the reactor's timer do it")


# -- coroutines ------------------------------------------------------------------------------------------------------


def coroutine_shape(source):
    # tests/common/toolchain asks the compiler for the shapes that we do not use. try.h only defines macros.
    if not is_cpp(source) or source.path.startswith(("tests/common/toolchain/", "src/common/foundation/base/try.h")):
        return
    driver = ("src/common/io/", "src/common/link/", "src/common/auth/", "src/common/http/", "src/broker/auth/", "src/broker/engine/",
              "src/broker/recovery/", "src/broker/server/", "src/broker/node/", "src/client/", "src/cli/", "src/toolkit/", "sim/", "bench/", "tests/", *SERVICES)
    for match in re.finditer(r"\bco_(?:await|return|yield)\b[^;]*;", source.code):
        line = source.code.count("\n", 0, match.start()) + 1
        statement = match.group(0)
        if source.code[: match.start()].rstrip().endswith("operator"):
            continue
        if not source.path.startswith(driver):
            yield Finding("coroutine-shape", source.path, line, "a coroutine outside the drivers: machines decide, drivers wait")
        if not statement.startswith("co_await"):
            continue
        start = max(source.code.rfind(";", 0, match.start()), source.code.rfind("{", 0, match.start()),
                    source.code.rfind("}", 0, match.start()))
        whole = source.code[start + 1 : match.end()]
        body = whole.split("co_await", 1)[1]
        if re.search(r"(^|[(,=\s])\[[^\]]*\]\s*[({]", body) or "{" in body or "?" in whole:
            yield Finding("coroutine-shape", source.path, line,
                          "one shape only: `auto x = co_await f(named, args);` (no lambda, braces or ?: in the statement)")


# -- headers ---------------------------------------------------------------------------------------------------------


def headers(source):
    if not source.path.endswith(".h"):
        return
    if not source.text.lstrip().startswith("//"):
        yield Finding("header-contract", source.path, 1, "starts without a comment: say what it is, who owns it, units, limits, errors")
    if "#pragma once" not in source.text:
        yield Finding("header-contract", source.path, 1, "lacks #pragma once")
    if source.path.startswith(("include/", "build_support/precompiled/")):  # public, or compiled only once
        return
    for number, included in source.system_includes():
        if (source.path, included) == ("src/common/io/linux/wait.h", "chrono"):  # it converts the public API's durations
            continue
        if included in HEAVY_HEADERS or included.startswith(("boost/", "openssl/", "spdlog/", "nlohmann/json.hpp", "CLI/")):
            yield Finding("heavy-header", source.path, number, f"<{included}> in a header: every reader pays; move it to the .cc")
        if included == "functional" and not source.path.startswith(FUNCTIONAL_ALLOWED):
            yield Finding("heavy-header", source.path, number, "<functional> in a header: an interface or a template parameter is lighter")
    if not product(source) or source.path.startswith("src/common/foundation/wire/"):  # there a bool is a value to write
        return
    for match in re.finditer(r"[(,]\s*bool\s+\w+\s*(?:=[^,)]*)?[,)]", source.code):
        line = source.code.count("\n", 0, match.start()) + 1
        yield Finding("boolean-parameter", source.path, line, "a boolean parameter: two functions, an enum, or an options struct")


def includes(source, reached):
    """`reached(path)`: system headers that the file and the headers of ours under it include. Precompiled headers hide from the
    compiler that one is missing."""
    if not is_cpp(source):
        return
    there = reached(source.path)
    for name, headers_of_name in standard_headers.needed(source.code).items():
        if not there & headers_of_name:
            yield Finding("missing-include", source.path, 1, f"uses {name} without <{min(headers_of_name)}>")


# -- language --------------------------------------------------------------------------------------------------------


def errors_are_values(source):
    if not product(source) or not is_cpp(source) or is_test(source) or source.path.startswith("src/broker/node/config"):
        return
    for number in each_code_line(source, r"\bthrow\b"):
        yield Finding("errors-are-values", source.path, number, "throws: return a Result; only node/config may throw")
    for number in each_code_line(source, r"\bcatch\s*\(\s*\.\.\.\s*\)"):
        yield Finding("errors-are-values", source.path, number, "catches everything: name what is expected")
    # highwater-services catches the exception of a command.
    if source.path.startswith(("src/common/", "src/broker/", "src/toolkit/", "src/cli/")):
        for number in each_code_line(source, r"\bfmt::print\("):
            yield Finding("throwing-print", source.path, number, "fmt::print throws if the output is closed: use print_to")


def version_numbers(source):
    if not product(source) or not is_cpp(source) or is_test(source):
        return
    if source.path.startswith(("src/common/protocol/", "src/common/foundation/wire/")):
        return
    for number in each_code_line(source, r"\bversion\w*(?:\(\))?\s*(?:>=|<=|==|<|>)\s*\d"):
        yield Finding("version-number", source.path, number, "compares a version: a named predicate in protocol/api says what it means")


def sql_rules(source):
    """What a query means is decided in one table. Everything else asks for a rule by its name."""
    if not source.path.startswith("src/sql/") or source.path.startswith("src/sql/plan/rules.") or not is_cpp(source) or is_test(source):
        return
    compares = r"(?:[=!<>]=|\s[<>])\s*"
    pattern = (rf"(?:\bcase\s+|{compares})(?:PlanVersion|Dialect)::|\b(?:PlanVersion::\w+|rules\W{{1,3}}(?:version|dialect))\s*{compares}"
               r"|\bswitch\s*\(.*\brules\W{1,3}(?:version|dialect)\b")
    for number in each_code_line(source, pattern):
        yield Finding("sql-rules", source.path, number, "compares a plan's version or dialect: add a named rule to src/sql/plan/rules.cc")


def silent_default(source):
    if not product(source) or not is_cpp(source):
        return
    for match in re.finditer(r"\bdefault\s*:\s*(?:break|return)\s*;", source.code):
        line = source.code.count("\n", 0, match.start()) + 1
        yield Finding("silent-default", source.path, line, "a default that hides new cases: list them, or say what is dropped and why")


def unordered_iteration(source, by_path):
    """Rule L5: nothing that decides or drives walks a hash map in address order."""
    if not source.path.startswith(("src/common/machines/", "src/broker/machines/", "src/broker/engine/", "src/broker/recovery/",
                                   "src/broker/server/")) or not is_cpp(source) or is_test(source):
        return
    texts = [source.code]
    header = source.path[: -len(".cc")] + ".h" if source.path.endswith(".cc") else None
    if header in by_path:
        texts.append(by_path[header].code)
    names = set()
    for text in texts:
        for match in re.finditer(r"\b(?:flat_hash_(?:map|set)|node_hash_(?:map|set)|unordered_(?:map|set))<[^;{}()]*>\s+(\w+)\s*[;={]", text):
            names.add(match.group(1))
    for number, line in enumerate(source.code_lines, 1):
        found = re.search(r"\bfor\s*\([^;]*:\s*\*?(?:\w+(?:\.|->))*(\w+)\s*\)", line)
        if found and found.group(1) in names and "any order" not in source.lines[number - 1]:
            yield Finding("unordered-iteration", source.path, number,
                          f"walks the hash map {found.group(1)}: use an ordered container, or end the line with `// any order: why`")


def names(source):
    parts = source.path.split("/")
    stem = os.path.splitext(parts[-1])[0]
    if source.path.startswith(("src/", "sim/", "bench/", "tests/")):
        for part in parts[2:-1] + [stem]:  # below the components
            if part in ("util", "utils", "common", "helpers", "helper", "misc"):
                yield Finding("names", source.path, 1, f"`{part}` has no owner: let it live with its user, or in base by base's rule")
    if is_cpp(source):
        for number, line in enumerate(source.code_lines, 1):
            found = re.search(r"\b(?:class|struct)\s+(\w*(?:Helper|Util|Utils))\b[^;]*\{", line)
            if found:
                yield Finding("names", source.path, number, f"{found.group(1)}: say what it decides or owns")
        for match in re.finditer(r'TEST_CASE\("([^"]*)"', source.text):
            if len(match.group(1).split()) < 3:
                line = source.text.count("\n", 0, match.start()) + 1
                yield Finding("names", source.path, line, f'"{match.group(1)}" says nothing when it fails: write a sentence')


def words(source, forbidden):
    """docs/dev/words.md: each term has one spelling in code."""
    if not product(source) or not is_cpp(source):
        return
    suspects = {wrong: right for wrong, right in forbidden.items() if wrong in source.text}
    for number, line in enumerate(source.code_lines, 1):
        for wrong, right in suspects.items():
            if re.search(rf"\b{re.escape(wrong)}\b", line):
                yield Finding("words", source.path, number, f"`{wrong}`: spell it `{right}` (docs/dev/words.md)")


def rule_numbers(source, known):
    """A comment may cite `rule L4` only when docs/dev/rules.md says what that is."""
    if source.path.startswith("build_support/tidy/"):
        return
    for number, line in enumerate(source.lines, 1):
        for cited in re.findall(r"(?:\b[Rr]ule |//.*\()([A-Z]\d{1,2})\b(?!\.)", line):
            if cited not in known:
                yield Finding("rule-number", source.path, number, f"cites {cited}, which docs/dev/rules.md does not know")


def unfinished(source):
    if source.path.startswith("build_support/tidy/") or not any(mark in source.text for mark in ("TODO", "FIXME", "XXX", "HACK")):
        return
    for number, line in enumerate(source.lines, 1):
        if re.search(r"\b(TODO|FIXME|XXX|HACK)\b(?!\(#\d+\))", line) and not source.path.endswith(".md"):
            yield Finding("unfinished", source.path, number, "an open end without its issue: `TODO(#12)`, or finish it")


def this_tree_alone(source):
    if source.path.startswith("build_support/tidy/") or not re.search("/(?:work|root|home)/", source.text):
        return
    for number, line in enumerate(source.lines, 1):
        if re.search(r"(?<![\w.~$}/-])/(?:work|root|home)/(?!appuser\b)", line):  # that home is the image's
            yield Finding("this-tree-alone", source.path, number, "a path of one machine")


def links(source, exists):
    if not source.path.endswith(".md"):
        return
    folder = os.path.dirname(source.path)
    in_code = False
    for number, line in enumerate(source.lines, 1):
        in_code ^= line.startswith("```")
        if in_code:  # a C++ lambda looks like a link
            continue
        for target in re.findall(r"\]\(([^)#\s]+)[^)]*\)", line):
            if "://" in target or target.startswith("mailto:"):
                continue
            if not exists(os.path.normpath(os.path.join(folder, target))):
                yield Finding("links", source.path, number, f"links to {target}, which is not there")
