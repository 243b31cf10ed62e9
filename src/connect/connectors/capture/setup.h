// What a database needs before a new source can copy all the tables that its settings choose.
#pragma once

#include <string>
#include <vector>

namespace highwater::connect::capture {

struct Setup {
  struct Table {
    std::string schema;  // or MySQL's database
    std::string name;
    std::string topic;
  };

  std::vector<std::string> schemas;  // all that the user sees
  std::vector<Table> tables;
  std::vector<std::string> statements;  // for an administrator, in order. Further obstacles may show after them
  // Sentences without a full stop.
  std::vector<std::string> obstacles;
  std::vector<std::string> risks;
};

}  // namespace highwater::connect::capture
