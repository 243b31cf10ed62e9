"""The rule error-text: code branches on the cause of an error, never on its text.

Two comments exempt the lines from there to the next empty line or the end of the top-level definition:
  // Foreign text: WHY    another system, or an API that it defines, gives the cause only as text
  // Own text: WHY        the code composes a message from another one, or observes the log
"""

import re
from collections.abc import Iterator

from build_support.tidy.rules import Finding, is_test
from build_support.tidy.source import Source, blank

FOLDERS = ("src/", "include/", "sim/", "console/src/")
MARKER = re.compile(r"// (?:Foreign|Own) text: \S")

OWNER = r"\b(?:\w*(?:error|failure|refusal|problem)|err|e)_?(?:\(\))?(?:\.|->|\?\.)"
FIELD = rf"(?:{OWNER}(?:text|message|detail)\b(?:\(\))?|(?:\.|->)(?:what\(\)|failure_text\(\))|\berror_message\([^()]*\))"
NAME = r"\b(?:message|reason|trace|error|refusal|complaint|warning|sentence|why|cause|line\.text)\b"
ALIAS = re.compile(rf"\b(\w+) = (?:[^;]* \? [^;]* : )?[\w.>-]*{FIELD};")
SEARCH = r"(?:\.|->|\?\.)(?:contains|starts_with|ends_with|r?find|compare|includes|startsWith|endsWith|indexOf|match)\(\s*"
MATCH = r"(?:\b(?:regex_search|regex_match|PartialMatch|FullMatch|strstr)|\.test|\.exec)\(\s*[\w.>()-]*?"
# A search for a character or for punctuation only cuts a text into lines or parts.
PUNCTUATION = re.compile(r"""'(?:\\.|[^'])'|"(?:\\.|[^\w"])*\"""")
CONSTANT = r'(?:" +"|[a-z]\w*\b(?![.(\[]|->|::))'
SENTENCE = re.compile(r'"[^"]*\w \w')
CANDIDATE = re.compile(rf"{SEARCH}|[!=]= |regex_|Match\(|strstr|\.test\(|\.exec\(")  # saves time only
ADVICE = "branches on the text of an error: give the error a cause, or mark the lines (see error_text.py)"


def reads_error_text(code: str, text: str, aliases: list[str]) -> bool:
    """`code` is the line `text` without comments and literals; `aliases` are variables that hold an error's text."""
    subject = "(?:" + "|".join([FIELD, rf"string_view\([\w.>()-]*?{FIELD}\)", NAME, *(rf"(?<![.>\w]){name}\b" for name in aliases)]) + ")"
    if any(not PUNCTUATION.match(text, found.end()) for found in re.finditer(subject + SEARCH, code)):
        return True
    if any(SENTENCE.match(text, found.end()) for found in re.finditer(rf"(?:\.|->)body{SEARCH}", code)):
        return True
    return bool(re.search(rf"{MATCH}{subject}|{FIELD} [!=]==? {CONSTANT}|\x22 [!=]==? [\w.>()-]*?{FIELD}|[!=]= [\w:]+\([^()]*\)\.what\(\)", code))


def error_text(source: Source) -> Iterator[Finding]:
    path = source.path
    if not path.startswith(FOLDERS) or not path.endswith((".h", ".cc", ".ts", ".tsx")) or is_test(source):
        return
    code_lines = (source.code or blank(source.text)).split("\n")
    aliases: list[str] = []
    is_marked = False
    for number, (code, text) in enumerate(zip(code_lines, source.lines), 1):
        if text.startswith("}"):
            aliases = []
        is_marked = bool(MARKER.search(text)) or (is_marked and text != "" and not text.startswith("}"))
        if not is_marked and CANDIDATE.search(code) and reads_error_text(code, text, aliases):
            yield Finding("error-text", path, number, ADVICE)
        if "string" in code or "const" in code:
            aliases += ALIAS.findall(code)
