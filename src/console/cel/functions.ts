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
  {"name":"search","description":"whether a string is anywhere in the record","call":"search(\"|\")"},
  {"name":"size","description":"the length of a string, a list or an object","call":"size(|)"},
  {"name":"int","description":"an integer, without any fraction; of a time, its seconds since 1970","call":"int(|)"},
  {"name":"uint","description":"an unsigned integer, without any fraction","call":"uint(|)"},
  {"name":"double","description":"a number that may have a fraction","call":"double(|)"},
  {"name":"string","description":"a value as a string; of bytes, their UTF-8; of a list or an object, its JSON","call":"string(|)"},
  {"name":"bool","description":"true or false, from a string such as \"true\" or \"0\"","call":"bool(|)"},
  {"name":"bytes","description":"the UTF-8 of a string, or the bytes in a list of numbers","call":"bytes(|)"},
  {"name":"dyn","description":"the value, without the check of its type","call":"dyn(|)"},
  {"name":"type","description":"the type of a value, such as int, double, string, list or map","call":"type(|)"},
  {"name":"timestamp","description":"a time, from RFC 3339 or from a count since 1970","call":"timestamp(|)"},
  {"name":"duration","description":"a length of time, such as \"1h30m\"","call":"duration(\"|\")"},
  {"name":"getFullYear","description":"the year","call":"getFullYear()|","of":["timestamp"]},
  {"name":"getMonth","description":"the month, from 0","call":"getMonth()|","of":["timestamp"]},
  {"name":"getDate","description":"the day of the month, from 1","call":"getDate()|","of":["timestamp"]},
  {"name":"getDayOfMonth","description":"the day of the month, from 0","call":"getDayOfMonth()|","of":["timestamp"]},
  {"name":"getDayOfWeek","description":"the day of the week, from 0 for Sunday","call":"getDayOfWeek()|","of":["timestamp"]},
  {"name":"getDayOfYear","description":"the day of the year, from 0","call":"getDayOfYear()|","of":["timestamp"]},
  {"name":"getHours","description":"the hour; of a duration, all its whole hours","call":"getHours()|","of":["timestamp","duration"]},
  {"name":"getMinutes","description":"the minute; of a duration, all its whole minutes","call":"getMinutes()|","of":["timestamp","duration"]},
  {"name":"getSeconds","description":"the second; of a duration, all its whole seconds","call":"getSeconds()|","of":["timestamp","duration"]},
  {"name":"getMilliseconds","description":"the milliseconds after the last whole second","call":"getMilliseconds()|","of":["timestamp","duration"]},
  {"name":"json","description":"the JSON in a string or in bytes","call":"json(|)"},
  {"name":"hex","description":"bytes as hex digits in lower case","call":"hex(|)"},
  {"name":"base64.encode","description":"bytes as base64","call":"base64.encode(|)"},
  {"name":"base64.decode","description":"the bytes in base64, with or without padding","call":"base64.decode(|)"},
  {"name":"bigEndian","description":"1 to 8 bytes as a signed integer","call":"bigEndian(|)"},
  {"name":"decoded","description":"a key in JSON, Avro or Protobuf","call":"decoded(record.key)|"},
  {"name":"contains","description":"whether it has this string","call":"contains(\"|\")","of":["string"]},
  {"name":"startsWith","description":"whether it begins with this string","call":"startsWith(\"|\")","of":["string"]},
  {"name":"endsWith","description":"whether it ends with this string","call":"endsWith(\"|\")","of":["string"]},
  {"name":"matches","description":"whether a regular expression finds a match in it","call":"matches(r\"|\")","of":["string"]},
  {"name":"lowerAscii","description":"the string with A to Z in lower case","call":"lowerAscii()|","of":["string"]},
  {"name":"exists","description":"whether some element passes a test","call":"exists(x, |)","of":["list","map"]},
  {"name":"all","description":"whether each element passes a test","call":"all(x, |)","of":["list","map"]},
  {"name":"exists_one","description":"whether exactly one element passes a test","call":"exists_one(x, |)","of":["list","map"]},
  {"name":"filter","description":"the list of the elements that pass a test","call":"filter(x, |)","of":["list","map"]},
  {"name":"map","description":"the list of one value for each element, or for each that passes a test","call":"map(x, |)","of":["list","map"]},
  {"name":"upperAscii","description":"the string with a to z in upper case","call":"upperAscii()|","of":["string"]},
  {"name":"trim","description":"the string without white space at its ends","call":"trim()|","of":["string"]},
  {"name":"charAt","description":"the character at an index","call":"charAt(|)","of":["string"]},
  {"name":"substring","description":"the string from an index on, or up to before a second one","call":"substring(|)","of":["string"]},
  {"name":"indexOf","description":"where a string first begins in it, at or after an index, or -1","call":"indexOf(\"|\")","of":["string"]},
  {"name":"lastIndexOf","description":"where a string last begins in it, at or before an index, or -1","call":"lastIndexOf(\"|\")","of":["string"]},
  {"name":"replace","description":"the string with one part in place of another, everywhere or so many times","call":"replace(\"|\", \"\")","of":["string"]},
  {"name":"split","description":"the parts between a separator, all or at most so many","call":"split(\"|\")","of":["string"]},
  {"name":"join","description":"the strings of a list as one, with a separator or without","call":"join(\"|\")","of":["list","map"]},
  {"name":"reverse","description":"the string backwards","call":"reverse()|","of":["string"]},
  {"name":"format","description":"the string with values in place of %s, %d, %f, %e, %x, %X, %o and %b","call":"format([|])","of":["string"]},
  {"name":"strings.quote","description":"the string in quotes, with escapes","call":"strings.quote(|)"},
];
