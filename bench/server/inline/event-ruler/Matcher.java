// Matches messages with event-ruler, as a broker would in its own process.
// The input has a line with the numbers of rules and messages, a line for each of those, and then commands.
// A command is the number of passes over all messages. Its answer has the last pass's pairs of a rule and a message.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import software.amazon.event.ruler.Machine;

void main() throws Exception {
  var input = new BufferedReader(new InputStreamReader(System.in));
  var counts = input.readLine().split(" ");
  var machine = Machine.builder().build();
  for (int rule = 0; rule < Integer.parseInt(counts[0]); rule++) machine.addRule("f" + rule, input.readLine());
  var messages = new String[Integer.parseInt(counts[1])];
  for (int at = 0; at < messages.length; at++) messages[at] = input.readLine();
  var matches = new ArrayList<List<String>>();
  for (String command; (command = input.readLine()) != null; ) {
    for (int passes = Integer.parseInt(command); passes > 0; passes--) {
      matches.clear();
      for (var message : messages) matches.add(machine.rulesForJSONEvent(message));
    }
    var answer = new StringJoiner(",", "[", "]");
    for (int at = 0; at < messages.length; at++)
      for (var rule : matches.get(at)) answer.add("{\"id\":\"" + rule + "\",\"offsets\":[" + at + "]}");
    IO.println(answer);
  }
}
