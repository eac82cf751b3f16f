// `count FILE PATH OPERATOR VALUE` is a peer as peers.ts describes. Without arguments, it prints simdjson's version.
// It uses the DOM, because On-Demand doesn't validate the values that it skips.
#include <fcntl.h>
#include <simdjson.h>
#include <unistd.h>

#include <cstring>
#include <ctime>
#include <iostream>
#include <sstream>
#include <vector>

// Small enough to stay in the processor's cache, and larger than any line of the datasets.
constexpr size_t CHUNK_BYTES = 256 * 1024;

struct Condition {
  std::vector<std::string> keys;
  // The first character of `==`, `<` or `contains`.
  char op;
  std::string text;
  double bound;

  bool matches(simdjson::dom::element value) const {
    for (const auto &key : keys)
      if (value.at_key(key).get(value)) return false;
    double number;
    if (op == '<') return !value.get(number) && number < bound;
    std::string_view found;
    if (value.get(found)) return false;
    return op == '=' ? found == text : found.find(text) != found.npos;
  }
};

// Throws if a line is not valid JSON.
size_t countMatches(const char *path, const Condition &condition, simdjson::dom::parser &parser) {
  static char chunk[CHUNK_BYTES + simdjson::SIMDJSON_PADDING];
  const int file = open(path, O_RDONLY);
  size_t matches = 0, kept = 0;
  for (ssize_t added; (added = read(file, chunk + kept, CHUNK_BYTES - kept)) > 0;) {
    const std::string_view filled(chunk, kept + added);
    const size_t wholeLines = filled.rfind('\n') + 1;
    simdjson::dom::document_stream records = parser.parse_many(chunk, wholeLines, CHUNK_BYTES);
    for (auto record : records) matches += condition.matches(record.value());
    kept = filled.size() - wholeLines;
    std::memmove(chunk, chunk + wholeLines, kept);
  }
  close(file);
  return matches;
}

long long cpuNanoseconds() {
  timespec time;
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
  return time.tv_sec * 1000000000LL + time.tv_nsec;
}

int main(int count, char **words) {
  if (count < 5) {
    std::cout << SIMDJSON_VERSION << " (" << simdjson::get_active_implementation()->name() << ")\n";
    return 0;
  }
  Condition condition{{}, words[3][0], words[4], std::atof(words[4])};
  std::istringstream path(words[2]);
  for (std::string key; std::getline(path, key, '.');) condition.keys.push_back(key);
  simdjson::dom::parser parser;
  for (std::string line; std::getline(std::cin, line);) {
    const long long before = cpuNanoseconds();
    const size_t matches = countMatches(words[1], condition, parser);
    std::cout << matches << ' ' << cpuNanoseconds() - before << std::endl;
  }
}
