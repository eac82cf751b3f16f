import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeSet;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.ScansApi;
import org.openapitools.client.api.ServiceApi;
import org.openapitools.client.model.*;

/**
 * Calls Winnow through a generated client, and prints what it gets. `calls.go` does the same.
 *
 * <p>`Calls ADDRESS STEP` runs a step. `Calls ADDRESS copy FILE` reads each line `MODEL JSON` into that model, and
 * prints the JSON that the client makes of it.
 */
public final class Calls {
  private static final long PAST_31 = (1L << 31) + 1;
  private static final long PAST_32 = (1L << 32) + 1;

  private static ScansApi scans;

  public static void main(String[] arguments) throws Exception {
    ApiClient client = Library.connect(arguments[0]);
    scans = new ScansApi(client);
    switch (arguments[1]) {
      case "list" -> list();
      case "bytes" -> bytes();
      case "stream" -> stream();
      case "sparse" -> sparse();
      case "too-large" -> say("too_large", scans.scan(request(withLargeRecord()).addFiltersItem(dropping("a", "kind == 'a'")), null, null).getTooLargeOffsets());
      case "stream-as-page" -> streamAsPage();
      case "tombstone" -> show(scans.scan(request(new Segment().store("data").path("tombstone.log")).addFiltersItem(cel("a", "true")), null, null));
      case "refusal" -> refusal();
      case "search" -> search();
      case "capabilities" -> say(String.join(" ", new ServiceApi(client).getCapabilities().getDialects()));
      case "unset" -> say(Library.write(new ChangeViewRequest().paused(true)), Library.write(new PutViewRequest().topic("orders")));
      case "copy" -> copy(Path.of(arguments[2]));
      default -> throw new IllegalArgumentException(arguments[1]);
    }
    // OkHttp's idle threads would keep the program alive.
    System.exit(0);
  }

  private static void list() throws Exception {
    ListedHeader level = new ListedHeader().key("level").value(new HeaderValue().kind(HeaderValue.KindEnum.INT).value(1));
    Segment segment = new Segment()
        .addRecordsItem(record(PAST_31, "a").payloadText("{}").key(new byte[] {1}).timestamp(1_790_000_000_000_000L).addHeadersItem(level))
        .addRecordsItem(record(PAST_31 + 1, "b").payloadText("{}"))
        .addRecordsItem(record(PAST_31 + 2, "a").payload(new byte[0]))
        .addRecordsItem(record(PAST_32, "a").payload(new byte[] {0, -1, 10}).timestamp(Long.MAX_VALUE));
    ScanRequest request = request(segment).addFiltersItem(cel("a", "headers.tenant == 'a'")).count(2L);
    Page first = scans.scan(request, "shard-1", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01");
    show(first);
    show(scans.scan(request.start(new Start(new AtContinuation()._continue(first.getContinuation()))), null, null));
  }

  private static void bytes() throws Exception {
    FilterEntry filter = new FilterEntry().id("f").dialect("net").filter(Map.of("path", "kind", "value", "a"));
    ScanRequest request = request(lines()).addFiltersItem(filter).start(new Start(new AtOffset().offset(PAST_32 + 1)));
    Page page = scans.scan(request.reply(ScanRequest.ReplyEnum.OFFSETS), null, null);
    say("offsets", page.getOffsets().get(0), "of", page.getOffsets().size(), page.getPolicy().getDialect(), page.getSafeAckOffset());
  }

  private static void stream() throws Exception {
    for (String line : linesOf(scans.streamScan(twoFilters(), null, null))) {
      Object frame = Library.read(line, ScanFrame.class).getActualInstance();
      if (frame instanceof BeginFrame begin) say("begin", begin.getFilters().size());
      if (frame instanceof PageFrame page) page.getRecords().forEach(one -> say("match", page.getId(), one.getOffset()));
      if (frame instanceof EndFrame end) end.getFilters().forEach(one -> say("end", one.getId(), one.getStop(), one.getNextScanOffset()));
    }
  }

  private static void sparse() throws Exception {
    List<FilterEntry> filters = List.of(dropping("a", "kind == 'a'"), dropping("none", "kind == 'c'"), cel("stops", "kind == 'a'"), cel("bad", "kind =="));
    ScanRequest request = request(withLargeRecord()).filters(filters).sparse(true).reply(ScanRequest.ReplyEnum.OFFSETS);
    for (String line : linesOf(scans.streamScan(request, null, null))) {
      Object frame = Library.read(line, ScanFrame.class).getActualInstance();
      if (frame instanceof LeftOutFrame leftOut) leftOut.getRecords().forEach(one -> say("left_out", one.getOffset(), one.getReason(), one.getFilterCount(), String.join(",", new TreeSet<>(one.getIds()))));
      if (frame instanceof PageFrame page) page.getOffsets().forEach(offset -> say("match", page.getId(), offset));
      if (frame instanceof EndFrame end) {
        end.getOthers().getMatches().forEach(one -> one.getOffsets().forEach(offset -> say("match", one.getId(), offset)));
        end.getFilters().forEach(one -> say("end", one.getId(), one.getStop(), one.getNextScanOffset()));
        end.getRefused().forEach(one -> say("refused", one.getId(), one.getProblem().getCode()));
        say("others", end.getOthers().getCount(), end.getOthers().getNextScanOffset());
      }
    }
  }

  private static void streamAsPage() throws Exception {
    for (ScanRequest request : List.of(twoFilters().pages(1L), request(lines()).addFiltersItem(cel("a", "true")).pages(0L))) {
      try {
        show(scans.scan(request, null, null));
      } catch (ApiException refused) {
        say("failed");
      }
    }
  }

  private static void refusal() throws Exception {
    Segment segment = new Segment().addRecordsItem(record(PAST_32, "a").payloadText("")).addRecordsItem(record(PAST_31, "a").payloadText(""));
    try {
      show(scans.scan(request(segment).addFiltersItem(cel("a", "true")), null, null));
    } catch (ApiException refused) {
      Problem problem = Library.read(refused.getResponseBody(), Problem.class);
      say(refused.getCode(), problem.getCode(), problem.getField(), ((Number) problem.getGiven()).longValue(), problem.getRetryable());
    }
  }

  private static void search() throws Exception {
    SearchRequestSource source = new SearchRequestSource().stream("shop").topic("orders");
    SearchRequest request = new SearchRequest().source(source).store("data").dialect("cel").filterText("kind == 'b'");
    for (String line : linesOf(scans.search(request, null, null))) {
      Object frame = Library.read(line, SearchFrame.class).getActualInstance();
      if (frame instanceof SearchRecordFrame found) say("record", found.getOffset(), Library.write(found.getPayload()));
      if (frame instanceof SearchEndFrame end) say("end", end.getIsComplete(), end.getTotals().getExamined());
    }
  }

  private static void copy(Path file) throws Exception {
    for (String line : Files.readAllLines(file)) {
      String[] parts = line.split(" ", 2);
      say(Library.write(Library.read(parts[1], Class.forName("org.openapitools.client.model." + parts[0]))));
    }
  }

  private static ScanRequest request(Segment segment) {
    return new ScanRequest().v(1L).source(new Source().stream("shop").topic("orders")).partitionId(0L).addSegmentsItem(segment).deadlineMs(60_000L);
  }

  private static ScanRequest twoFilters() {
    return request(lines()).addFiltersItem(cel("a", "kind == 'a'")).addFiltersItem(cel("b", "kind == 'b'")).count(1L).pages(0L);
  }

  private static Segment lines() {
    return new Segment().bytes("{\"kind\":\"a\"}\n{\"kind\":\"b\"}\n{\"kind\":\"a\"}\n".getBytes(UTF_8)).baseOffset(PAST_32);
  }

  private static Segment withLargeRecord() {
    String large = "{\"kind\":\"a\",\"text\":\"" + "x".repeat(1 << 20) + "\"}";
    return new Segment().addRecordsItem(record(PAST_32, "a").payloadText("{\"kind\":\"a\"}")).addRecordsItem(record(PAST_32 + 1, "a").payloadText(large));
  }

  private static FilterEntry dropping(String id, String text) {
    return cel(id, text).faultPolicy(FilterEntry.FaultPolicyEnum.DROP);
  }

  private static ListedRecord record(long offset, String tenant) {
    HeaderValue value = new HeaderValue().kind(HeaderValue.KindEnum.STRING).value(tenant);
    return new ListedRecord().offset(offset).addHeadersItem(new ListedHeader().key("tenant").value(value));
  }

  private static FilterEntry cel(String id, String text) {
    return new FilterEntry().id(id).dialect("cel").filterText(text);
  }

  private static List<String> linesOf(File stream) throws Exception {
    return Files.readAllLines(stream.toPath());
  }

  private static void show(Page page) {
    for (PageRecord one : page.getRecords()) {
      StringJoiner headers = new StringJoiner(",");
      for (RecordHeader header : one.getHeaders()) {
        Object value = header.getValue() == null ? null : header.getValue().getValue();
        headers.add(header.getKey() + "=" + (value instanceof Number number ? number.longValue() : value));
      }
      say("record", one.getOffset(), hex(one.getKey()), hex(one.getPayload()), one.getTimestamp().getActualInstance(), headers);
    }
    say("page", page.getMatched(), page.getStop(), page.getNextScanOffset());
  }

  private static String hex(byte[] bytes) {
    return bytes == null ? "null" : "[" + HexFormat.of().formatHex(bytes) + "]";
  }

  private static void say(Object... words) {
    StringJoiner line = new StringJoiner(" ");
    for (Object word : words) line.add(String.valueOf(word));
    System.out.println(line);
  }
}
