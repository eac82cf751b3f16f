/** The functions that the editor offers. `npm run generate` writes this file from `src/filter/functions/`. */

export interface OfferedFunction {
  readonly name: string;
  readonly description: string;
  /** What is typed for it. The caret goes to the `|`. */
  readonly call: string;
  /** For a method, the types of the fields that it is offered for. */
  readonly of?: readonly string[];
}

// oxfmt-ignore
export const OFFERED_FUNCTIONS: readonly OfferedFunction[] = [
  {"name":"has","description":"whether the field is there","call":"has(|)"},
  {"name":"search","description":"whether a text is anywhere in the record","call":"search(\"|\")"},
  {"name":"size","description":"the length of a text, a list or an object","call":"size(|)"},
  {"name":"int","description":"an integer, without any fraction; of a time, its seconds since 1970","call":"int(|)"},
  {"name":"uint","description":"an unsigned integer, without any fraction","call":"uint(|)"},
  {"name":"double","description":"a number that may have a fraction","call":"double(|)"},
  {"name":"string","description":"a value as text; of a list or an object, its JSON","call":"string(|)"},
  {"name":"dyn","description":"the value, without the check of its type","call":"dyn(|)"},
  {"name":"timestamp","description":"a time, from RFC 3339 or from a count since 1970","call":"timestamp(|)"},
  {"name":"duration","description":"a length of time, such as \"1h30m\"","call":"duration(\"|\")"},
  {"name":"json","description":"the JSON in a text","call":"json(|)"},
  {"name":"hex","description":"bytes as hex digits in lower case","call":"hex(|)"},
  {"name":"bigEndian","description":"1 to 8 bytes as a signed integer","call":"bigEndian(|)"},
  {"name":"decoded","description":"a key in JSON, Avro or Protobuf","call":"decoded(record.key)|"},
  {"name":"contains","description":"whether it has this text","call":"contains(\"|\")","of":["string"]},
  {"name":"startsWith","description":"whether it begins with this text","call":"startsWith(\"|\")","of":["string"]},
  {"name":"endsWith","description":"whether it ends with this text","call":"endsWith(\"|\")","of":["string"]},
  {"name":"matches","description":"whether a regular expression finds a match in it","call":"matches(r\"|\")","of":["string"]},
  {"name":"lowerAscii","description":"the text with A to Z in lower case","call":"lowerAscii()|","of":["string"]},
  {"name":"exists","description":"whether some element passes a test","call":"exists(x, |)","of":["list","map"]},
  {"name":"all","description":"whether each element passes a test","call":"all(x, |)","of":["list","map"]},
  {"name":"exists_one","description":"whether exactly one element passes a test","call":"exists_one(x, |)","of":["list","map"]},
];
