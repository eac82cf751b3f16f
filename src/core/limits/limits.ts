/**
 * The limits of filters and scans, each with the reason for its value. The other `*-limits.ts` files have the rest, and
 * a limit that only one file uses may be in that file.
 *
 * The configuration can lower the caps on requests, but never raise them above these values.
 *
 * `laser`, `net` and `iii` are filter dialects. A *slice* is one worker task of a scan, and is killed after
 * `slice.kill_after`. The *kernel* is the WebAssembly decoder, and the *plain decoders* are its slow TypeScript
 * fallback.
 */

const KIB = 1024;
const MIB = 1024 * KIB;

/**
 * The default of `limits.max_payload_bytes`: the largest payload that is decoded, as stored or after decompression
 * (docs/contract/codecs.md §1). A Kafka broker takes 1 MiB of compressed bytes, and JSON shrinks about tenfold.
 */
export const PAYLOAD_BYTES_MAX = 16 * MIB;

/**
 * The payload size that `slice.kill_after` is made for. A larger record gets that time, and the budgets that go with
 * it, once for each started MiB.
 */
export const ORDINARY_PAYLOAD_BYTES = 1 * MIB;

/** The highest `limits.max_payload_bytes`; the kernel is sized for it. GitHub's webhooks go up to 25 MB. */
export const PAYLOAD_BYTES_CEILING = 32 * MIB;

/**
 * The most lists and objects that the plain decoders make for each started MiB of a decompressed key, or of a
 * payload whose `Any` is unpacked. A Protobuf message counts as three. Each costs about 2 µs however small it is, and a
 * MiB can hold over a million.
 */
export const UNPACKED_CONTAINERS_PER_MIB = 150_000;

/**
 * How many more values than bytes an Avro datum may have. Nulls and records take no bytes, so five bytes can announce
 * millions. With this cap, a higher payload limit doesn't make a small datum cost more.
 */
export const AVRO_FREE_VALUES_MAX = 1 * MIB;

/** Deepest nesting by default; real change records stay under 10. */
export const DEPTH_MAX = 64;

/** The contract's ceiling for a configured depth: seven bits, so a walker's stack is 128 entries. */
export const DEPTH_CEILING = 127;

/**
 * Bounds the text of one `regex` match: its bytes times the pattern's steps per byte. A pattern of up to 64 steps reads
 * 1 MiB, and none reads over 13 MiB. The time of a match is bounded by the filter's work budget (`regex-limits.ts`).
 */
export const REGEX_WORK_MAX = 64 * MIB;

/** Every `regex` reads this much text, whatever its size. Capabilities and pages report it, and guards check it. */
export const REGEX_SUBJECT_BYTES_FLOOR = 64 * KIB;

/**
 * Canonical text of a `laser` filter in bytes (docs/contract/laser-filter.md §1), measured on the canonical form, not
 * on what was sent.
 */
export const FILTER_CANONICAL_BYTES_MAX = 8 * KIB;

/** Nodes of a filter; every item of an `in` list counts as one. The cost of one record is linear in them. */
export const FILTER_NODES_MAX = 128;

/** Nesting of a filter's nodes; the root is 1. */
export const FILTER_DEPTH_MAX = 8;

/** Segments of one payload path. */
export const PATH_SEGMENTS_MAX = 16;

/** Text of one payload path, in UTF-8 bytes. */
export const PATH_BYTES_MAX = 256;

/** Largest array index in a path: u32. */
export const PATH_INDEX_MAX = 2 ** 32 - 1;

/** The longest header key in a filter, in UTF-8 bytes. The contract allows one more than a header block can hold. */
export const FILTER_HEADER_KEY_BYTES_MAX = 256;

/** Items of an `in` list. */
export const IN_ITEMS_MAX = 64;

/** String literal in UTF-8 bytes. */
export const LITERAL_BYTES_MAX = 1024;

/** Pattern of a text match in UTF-8 bytes; the only bound of a glob's size. */
export const PATTERN_BYTES_MAX = 1024;

/** `glob` and `regex` leaves in one filter. The number is that of the `laser` contract. */
export const COMPILED_PATTERNS_MAX = 4;

/** Nested groups and class brackets in one regex; the walk over a pattern recurses once a level. */
export const PATTERN_NESTING_MAX = 64;

/**
 * Most unknown members that one compilation reports; a last warning says how many more there were. A body of 8 MiB
 * could hold half a million, and a warning is about ten times as long as the shortest member.
 */
export const FILTER_WARNINGS_MAX = 100;

/**
 * The largest regex program in bytes (docs/contract/laser-filter.md §1 "Program size"), as
 * `filter/text/pattern-size.ts` computes it from `filter/text/regex-costs.ts`. For example, `a{8192}` is exactly at the
 * limit and `\w{5}` (251,580) is accepted, while `\w{90}` (4.5 MB) and `(?:a{1000}){1000}` (32 MB) are refused.
 */
export const REGEX_PROGRAM_BYTES_MAX = 256 * KIB;

/**
 * The longest `net` filter in bytes (docs/contract/net-filter.md §1), the same as for `laser`. It is measured on the
 * canonical text, so white space, ignored keys and the spelling of numbers don't count.
 */
export const NET_TEXT_BYTES_MAX = 8 * KIB;

/**
 * The most filter objects in one `net` filter, including itself (docs/contract/net-filter.md §1). The smallest takes 9
 * bytes, so the text limit is stricter. But this one is checked first, and stops the work early on a huge input.
 */
export const NET_FILTERS_MAX = 1024;

/**
 * The deepest JSON nesting in a `net` filter (docs/contract/net-filter.md §1). Reading, lowering and running it recurse
 * this deep.
 */
export const NET_TEXT_DEPTH_MAX = 127;

/**
 * The limits of `iii` filters (docs/contract/iii-filter.md §6), under the names that the capabilities report. We chose
 * these numbers. The language's own, lower limits are in `filter/dialect/iii/portable.ts`.
 */
export const III_LIMITS = {
  /** The size of the filter without white space, in UTF-8. Twice the limit of `laser`, whose names are shorter. */
  source_bytes_max: 16 * KIB,
  /**
   * The limit that applies instead to a filter in normal form. That form adds 13 bytes per node, so an accepted filter
   * can grow by 3 KiB. The rest is for programs that write normal forms. Compiling this much takes a few ms.
   */
  canonical_bytes_max: 64 * KIB,
  /** The nesting of filters, where the outer one is 1. People write two or three levels; each costs a nested call. */
  depth_max: 16,
  /**
   * Path clauses, `$or`, `$not` and `$any`: twice a `laser` filter's. The cost of a record is linear in them, and those
   * inside `$any` count for each element.
   */
  nodes_max: 256,
  /** Items of one `$in` or `$nin` list: a list of ids of a page or two. */
  in_items_max: 256,
  /** Segments of a path, root included: half of `DEPTH_MAX`, which is as deep as a payload goes by default. */
  path_segments_max: 32,
  /** One string has no limit of its own, so this repeats the bound on the whole text for clients that read it. */
  literal_bytes_max: 64 * KIB,
  /**
   * The nesting of a literal. No payload is deeper, so a deeper literal could never match. It also bounds recursion.
   */
  literal_depth_max: DEPTH_CEILING,
  /** The magnitude of a number. Up to here a double holds every integer exactly. */
  number_max: 2 ** 53,
} as const;

/**
 * The most work that `$any` may do on one record (docs/contract/iii-filter.md §3), measured as payload bytes times
 * tests per element.
 *
 * A JSON element takes at least two bytes and a test about 30 ns, so this is at most a quarter of a second, far below
 * `slice.kill_after`. In binary codecs an element can take one byte, which makes half a second. With up to 16 tests a
 * filter reads payloads of any allowed size, because `slice.kill_after` applies per MiB. With 32 it reads only 512 KiB,
 * and larger payloads are `too_large` faults.
 */
export const ELEMENT_WORK_MAX = 16 * MIB;

/**
 * Largest stored frame that may be announced (docs/contract/formats.md §1,
 * docs/contract/scan-protocol.md §1 "Torn tail").
 */
export const FRAME_BYTES_MAX = 64 * MIB;

/**
 * Most bytes that one compressed batch may unpack to, unless configured. Brokers take batches of 1 MiB by default,
 * which unpack to 5 or 10; nothing in a batch says how large it becomes, and a hostile one of 64 KiB could fill the
 * memory.
 */
export const BATCH_BYTES_MAX = 64 * MIB;

/**
 * How many bytes of a stored segment a worker holds at a time. A read call takes a few µs, under 1 % of scanning this
 * much. One read buffer per worker is still little memory.
 */
export const READ_BUFFER_BYTES = 1 * MIB;

/** Longest `path` of a stored segment, in UTF-8 bytes: PATH_MAX is 4,096 and the root needs its part. */
export const STORE_PATH_BYTES_MAX = 1024;

/** Offsets are safe integers inside (bigint arithmetic costs four times as much); a larger one is `source_corrupt`. */
export const OFFSET_MAX = Number.MAX_SAFE_INTEGER;

/**
 * The most segments in one scan. The first slice opens each in about 100 µs, so a thousand stay well below
 * `slice.kill_after`. The main thread also has to parse and plan them. A thousand segments of 1 GiB are as much as one
 * response may examine.
 */
export const SEGMENTS_PER_SCAN_MAX = 1024;

/**
 * The longest filter text as sent, in UTF-8 bytes. It is 128 times the canonical limit, to allow for white space and
 * ignored members. Reading it takes about 100 ms at most, well below `slice.kill_after`.
 */
export const FILTER_TEXT_BYTES_MAX = 1 * MIB;

/** Writer schemas that a request brings or a filter refers to: a topic has tens; each has to be compiled. */
export const SCHEMAS_PER_SCAN_MAX = 1024;

/** Bytes of a CBOR bignum that is converted, which takes quadratic time. A longer one exceeds every double. */
export const CBOR_BIGNUM_BYTES_MAX = 128;

/**
 * Bytes of one writer schema (docs/contract/codecs.md §2): the text of an Avro schema or a `.proto` file, or a
 * descriptor set. Real ones are a few KiB; compiling the largest takes under a second, before a worker is killed for
 * being late.
 */
export const SCHEMA_BYTES_MAX = 1 * MIB;

/** Nesting of a writer schema (docs/contract/codecs.md §2): as deep as payloads nest by default. */
export const SCHEMA_DEPTH_MAX = 64;

/** The total size of the writer schemas in one request. Every worker that runs the scan compiles them. */
export const SCHEMAS_BYTES_MAX = 4 * MIB;

/**
 * Writer schemas in the registry, and their bytes: each worker holds them all as text. They are compiled once when the
 * service starts, at up to a second for a MiB, so the largest registry takes half a minute then.
 */
export const SCHEMA_REGISTRY_COUNT_MAX = 4096;
export const SCHEMA_REGISTRY_BYTES_MAX = 32 * MIB;

/**
 * The total size of the request schemas that a worker caches, on top of the registry's. A compiled schema takes about
 * ten times its text, and groups send the same ones with every request.
 */
export const SCHEMAS_CACHED_BYTES_MAX = 8 * MIB;

/**
 * The size in words of one scan's Avro walking plans, which grows with its schemas times the paths that its filters
 * read. A schema of 1 MiB takes from 30,000 words (one wide record) to 700,000 (nested records), and up to a second to
 * compile. The limit is 16 MiB per worker: six of the largest schemas, or thousands of ordinary ones. Without it,
 * unions of records under many paths would multiply.
 */
export const AVRO_PLAN_WORDS_MAX = 4 * MIB;

/**
 * The size in words of one scan's Protobuf walking tables. Each message type reachable from a schema's root takes about
 * 150, and so does each message on a filter's path. The limit is 16 MiB per worker, or 25,000 message types; a real
 * schema has a few dozen. Without it, paths through a message with many fields would multiply.
 */
export const PROTOBUF_PLAN_WORDS_MAX = 4 * MIB;

/** The longest name of a Protobuf message, in UTF-8 bytes: four times the longest file name. */
export const MESSAGE_TYPE_BYTES_MAX = 1024;

/** The most filters in one scan. It keeps the progress table, which crosses threads twice per slice, under 1 MiB. */
export const FILTERS_PER_SCAN_MAX = 4096;

/**
 * Deepest JSON text the exact reader enters. A payload given as JSON may nest to `DEPTH_CEILING` and one past it inside
 * a request; the reader recurses once a level, so 256 levels are some tens of KiB of stack.
 */
export const JSON_DEPTH_MAX = 256;

/**
 * Most values in one JSON text. A value costs about 60 bytes of heap, so a body of the largest allowed size (8 MiB,
 * which could hold four million) stays under 100 MiB. A writer schema of 1 MiB given as byte numbers is 1,048,576.
 */
export const JSON_VALUES_MAX = 1_500_000;

/** The most digits of an integer literal that is read exactly. 39 digits cover 128 bits; nothing here needs more. */
export const INTEGER_DIGITS_MAX = 39;

/** Delivered records per page and filter (docs/reference/http.md "Budgets"). */
export const COUNT_MAX = 1000;

/** The default budgets of a request (docs/reference/http.md "Budgets"). The configured caps can lower them. */
export const COUNT_DEFAULT = 100;
export const MAX_REPLY_BYTES_DEFAULT = 1 * MIB;
export const MAX_EXAMINED_DEFAULT = 100_000;
export const MAX_EXAMINED_BYTES_DEFAULT = 64 * MIB;
export const DEADLINE_MS_DEFAULT = 10_000;
export const PAGES_DEFAULT = 1;
export const PROGRESS_MS_DEFAULT = 1_000;

/**
 * The most records in all lists of a request. A scan with the default budgets gets through as many, and a worker turns
 * them into frames in about a tenth of a second.
 */
export const LISTED_RECORDS_MAX = MAX_EXAMINED_DEFAULT;

/** Example offsets per funnel node or diff part. A few are enough; 128 nodes with ten each make 10 KiB of reply. */
export const EXAMPLE_OFFSETS_MAX = 10;

/**
 * Filter evaluations between two checks of the clock, even within one record. A simple test takes well under a
 * microsecond, and closing a page about 100. So 64 evaluations take under 7 ms, and 4,096 filters can't stretch a 10 ms
 * slice to the 2 s at which it is killed. A large record or much work counts as several evaluations.
 */
export const EVALUATIONS_BETWEEN_CHECKS = 64;

/** First buffer of an open page; it doubles up to what `max_reply_bytes` allows. 4,096 pages of one record: 8 MiB. */
export const PAGE_BYTES_FIRST = 2 * KIB;

/** The largest page buffer that a worker keeps for reuse: 1,000 records of a kilobyte. */
export const REUSED_PAGE_BYTES_MAX = 1 * MIB;

/** Text of all filters of one scan together, in bytes of UTF-8: as much as the largest JSON body could hold. */
export const FILTER_TEXTS_BYTES_MAX = 8 * MIB;

/**
 * Stored frame bytes per page (docs/reference/http.md "Budgets"): eight times the default page, and one eighth of a
 * slow client's 64 MiB.
 */
export const MAX_REPLY_BYTES_MAX = 8 * MIB;

/**
 * Deadline of a scan from arrival (docs/reference/http.md "Budgets"): what an idle proxy in between commonly
 * tolerates.
 */
export const DEADLINE_MS_MAX = 60_000;

/** Pages per filter in one response (docs/reference/http.md "Budgets"). */
export const PAGES_MAX = 10_000;

/**
 * Ceiling of `max_examined`: the deadline bounds the work already (60 s at ten million records a second is 6 × 10^8),
 * so this number only keeps the counter far from 2^53.
 */
export const MAX_EXAMINED_CAP = 1_000_000_000;

/** Ceiling of `max_examined_bytes`: 60 s at 17 GB/s is 1 TB; keeps the counter far from 2^53. */
export const MAX_EXAMINED_BYTES_CAP = 1024 * 1024 * MIB;

/** The longest interval between progress frames. Beyond the longest deadline there would never be one. */
export const PROGRESS_MS_CAP = DEADLINE_MS_MAX;

/** The name of a stream, a topic or a group, in UTF-8. Iggy writes its length in one byte. */
export const SOURCE_NAME_BYTES_MAX = 255;
