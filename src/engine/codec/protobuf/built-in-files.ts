/**
 * The files that a `.proto` file may import without a reference, because schema registries have them built in.
 *
 * Those of google/protobuf come from the library. The others are declared here by what payloads need: the names,
 * numbers and types of their fields.
 */
import type { FileDescriptorProto } from '@bufbuild/protobuf/wkt';
import { wellKnown } from './libraries.js';

const WELL_KNOWN_NAMES = [
  'any',
  'api',
  'cpp_features',
  'descriptor',
  'duration',
  'empty',
  'field_mask',
  'go_features',
  'java_features',
  'source_context',
  'struct',
  'timestamp',
  'type',
  'wrappers',
] as const;

/** Returns the well-known file with a path such as `google/protobuf/any.proto`, if there is one. */
export function wellKnownFile(path: string): FileDescriptorProto | undefined {
  const name = WELL_KNOWN_NAMES.find((known) => path === `google/protobuf/${known}.proto`);
  return name === undefined ? undefined : wellKnown()[`file_google_protobuf_${name}`].proto;
}

/** Declares a field for each name, all of one type and numbered from `first`. */
function fields(type: string, names: string, first = 1): string {
  return names.replaceAll(/\w+/g, (name) => `${type} ${name} = ${first++};`);
}

/** Declares a value of an enum for each name, numbered from 0. */
function values(names: string): string {
  return fields('', names, 0);
}

/** The declarations of each file. Its folder is its package. */
const DECLARATIONS: Readonly<Record<string, string>> = {
  // AWS Glue's serializer has it built in.
  'additionalTypes/decimal.proto':
    'message Decimal { int64 units = 1; int32 fraction = 2; uint32 precision = 3; int32 scale = 4; }',
  // Also built into Glue's serializer. It declares only options.
  'metadata/metadata.proto': '',
  'confluent/meta.proto': `
    message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4; }
    message Rule { ${fields('string', 'name doc expr sql')} }`,
  'confluent/type/decimal.proto': 'message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }',
  'confluent/type/variant.proto': `message Variant { ${fields('bytes', 'metadata value')} }`,
  // The path under which Confluent's client for Python has the decimal.
  'confluent/types/decimal.proto': 'import public "confluent/type/decimal.proto";',
  'google/type/calendar_period.proto': `
    enum CalendarPeriod { ${values('CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR')} }`,
  'google/type/color.proto': `import "google/protobuf/wrappers.proto";
    message Color { ${fields('float', 'red green blue')} google.protobuf.FloatValue alpha = 4; }`,
  'google/type/date.proto': `message Date { ${fields('int32', 'year month day')} }`,
  'google/type/datetime.proto': `import "google/protobuf/duration.proto";
    message DateTime { ${fields('int32', 'year month day hours minutes seconds nanos')}
      oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; } }
    message TimeZone { ${fields('string', 'id version')} }`,
  'google/type/dayofweek.proto': `
    enum DayOfWeek { ${values('DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY')} }`,
  'google/type/decimal.proto': 'message Decimal { string value = 1; }',
  'google/type/expr.proto': `message Expr { ${fields('string', 'expression title description location')} }`,
  'google/type/fraction.proto': `message Fraction { ${fields('int64', 'numerator denominator')} }`,
  'google/type/interval.proto': `import "google/protobuf/timestamp.proto";
    message Interval { ${fields('google.protobuf.Timestamp', 'start_time end_time')} }`,
  'google/type/latlng.proto': `message LatLng { ${fields('double', 'latitude longitude')} }`,
  'google/type/localized_text.proto': `message LocalizedText { ${fields('string', 'text language_code')} }`,
  'google/type/money.proto': 'message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }',
  'google/type/month.proto': `enum Month { ${values(`MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE
    JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER`)} }`,
  'google/type/phone_number.proto': `
    message PhoneNumber { oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3;
      message ShortCode { ${fields('string', 'region_code number')} } }`,
  'google/type/postal_address.proto': `message PostalAddress { int32 revision = 1;
    ${fields('string', 'region_code language_code postal_code sorting_code administrative_area locality sublocality', 2)}
    ${fields('repeated string', 'address_lines recipients', 9)} string organization = 11; }`,
  'google/type/quaternion.proto': `message Quaternion { ${fields('double', 'x y z w')} }`,
  'google/type/timeofday.proto': `message TimeOfDay { ${fields('int32', 'hours minutes seconds nanos')} }`,
};

/** Returns the text of a file such as `google/type/date.proto` or `confluent/meta.proto`, if there is one. */
export function builtInText(path: string): string | undefined {
  if (!Object.hasOwn(DECLARATIONS, path)) return undefined;
  return `syntax = "proto3"; package ${path.split('/').slice(0, -1).join('.')}; ${DECLARATIONS[path]}`;
}
