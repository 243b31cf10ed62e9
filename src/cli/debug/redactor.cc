#include "cli/debug/redactor.h"

namespace highwater::tools {

// As Latin-1, so that invalid UTF-8 does not end a match.
Redactor::Redactor()
    : url_login_(R"((://)[^\s"]*@)", RE2::Latin1),
      url_query_(R"((://[^\s?"']*\?)[^\s"']+)", RE2::Latin1),
      assignment_(R"((?i)((?:(?:password|secret|token|(?:access|account)[._]?key|user\.info|\bsig))"
                  R"((?:[ \t]*=|"[ \t]*:)|authorization:|)"
                  R"(jaas\.config[ \t]*=|\buser_[^\s=]+[ \t]*=|LoginModule[ \t])[ \t]*)[^\n]*)",
                  RE2::Latin1),
      web_token_(R"(()eyJ[\w-]+\.[\w-]+\.[\w-]*)", RE2::Latin1),
      private_key_(R"((BEGIN[A-Z ]* PRIVATE KEY-----)(?:-?[^-])*)", RE2::Latin1) {}

std::string Redactor::text(std::string text) const {
  const std::string replacement = "\\1" + std::string(hidden_value);
  // JAAS options may span lines, and their quoted values may hold semicolons.
  static const RE2 login_options(R"((LoginModule\s+\w+\s)(?:[\s\\]*[^\s=;]+\s*=\s*(?:"(?:\\.|[^"\\\n])*"|\S+))+)",
                                 RE2::Latin1);
  RE2::GlobalReplace(&text, login_options, replacement);
  RE2::GlobalReplace(&text, url_login_, replacement + "@");
  for (const RE2* const pattern : {&private_key_, &url_query_, &assignment_, &web_token_})
    RE2::GlobalReplace(&text, *pattern, replacement);
  return text;
}

void Redactor::strings_of(highwater::Json& json) const {
  if (json.is_string()) json = text(json.text());
  for (highwater::Json& item : json.items()) strings_of(item);
  for (highwater::Json::Member& member : json.members()) strings_of(member.value);
}

}  // namespace highwater::tools
