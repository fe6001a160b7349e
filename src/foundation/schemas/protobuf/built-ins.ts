// The files that a schema may import without a reference, because Confluent's serializers never register them. The
// definitions under google/type are Google's and those under confluent/ are Confluent's, both published under
// Apache-2.0.

import * as pb from '@bufbuild/protobuf/wkt'

export const WELL_KNOWN_FILES = [
  pb.file_google_protobuf_any,
  pb.file_google_protobuf_api,
  pb.file_google_protobuf_compiler_plugin,
  pb.file_google_protobuf_cpp_features,
  pb.file_google_protobuf_descriptor,
  pb.file_google_protobuf_duration,
  pb.file_google_protobuf_empty,
  pb.file_google_protobuf_field_mask,
  pb.file_google_protobuf_go_features,
  pb.file_google_protobuf_java_features,
  pb.file_google_protobuf_source_context,
  pb.file_google_protobuf_struct,
  pb.file_google_protobuf_timestamp,
  pb.file_google_protobuf_type,
  pb.file_google_protobuf_wrappers,
]

/** Builds the text of a message whose fields are numbered from 1. */
const message = (name: string, fields: string, more = ''): string =>
  `message ${name} { ${fields
    .split(/,\s+/)
    .map((field, i) => `${field} = ${i + 1};`)
    .join(' ')} ${more} }`

/** Builds the text of an enum whose values are numbered from 0. */
const enumeration = (name: string, values: string): string =>
  `enum ${name} { ${values
    .split(/\s+/)
    .map((value, i) => `${value} = ${i};`)
    .join(' ')} }`

const GOOGLE_TYPES: Readonly<Record<string, string>> = {
  calendar_period: enumeration(
    'CalendarPeriod',
    'CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR',
  ),
  color: `import "google/protobuf/wrappers.proto";
    ${message('Color', 'float red, float green, float blue, google.protobuf.FloatValue alpha')}`,
  date: message('Date', 'int32 year, int32 month, int32 day'),
  datetime: `import "google/protobuf/duration.proto";
    ${message(
      'DateTime',
      'int32 year, int32 month, int32 day, int32 hours, int32 minutes, int32 seconds, int32 nanos',
      'oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; }',
    )}
    ${message('TimeZone', 'string id, string version')}`,
  dayofweek: enumeration(
    'DayOfWeek',
    'DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY',
  ),
  decimal: message('Decimal', 'string value'),
  expr: message('Expr', 'string expression, string title, string description, string location'),
  fraction: message('Fraction', 'int64 numerator, int64 denominator'),
  interval: `import "google/protobuf/timestamp.proto";
    ${message('Interval', 'google.protobuf.Timestamp start_time, google.protobuf.Timestamp end_time')}`,
  latlng: message('LatLng', 'double latitude, double longitude'),
  localized_text: message('LocalizedText', 'string text, string language_code'),
  money: message('Money', 'string currency_code, int64 units, int32 nanos'),
  month: enumeration(
    'Month',
    'MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER',
  ),
  phone_number: `message PhoneNumber {
    ${message('ShortCode', 'string region_code, string number')}
    oneof kind { string e164_number = 1; ShortCode short_code = 2; }
    string extension = 3; }`,
  postal_address: message(
    'PostalAddress',
    `int32 revision, string region_code, string language_code, string postal_code, string sorting_code,
    string administrative_area, string locality, string sublocality, repeated string address_lines,
    repeated string recipients, string organization`,
  ),
  quaternion: message('Quaternion', 'double x, double y, double z, double w'),
  timeofday: message('TimeOfDay', 'int32 hours, int32 minutes, int32 seconds, int32 nanos'),
}

const TEXTS: ReadonlyMap<string, string> = new Map([
  ...Object.entries(GOOGLE_TYPES).map(([name, body]): [string, string] => [
    `google/type/${name}.proto`,
    `package google.type; ${body}`,
  ]),
  [
    'confluent/meta.proto',
    `package confluent; import "google/protobuf/descriptor.proto";
    ${message('Meta', 'string doc, map<string,string> params, repeated string tags, repeated Rule rules')}
    ${message('Rule', 'string name, string doc, string expr, string sql')}
    extend google.protobuf.FileOptions { Meta file_meta = 1088; }
    extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
    extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
    extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
    extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`,
  ],
  [
    'confluent/type/decimal.proto',
    `package confluent.type; ${message('Decimal', 'bytes value, uint32 precision, int32 scale')}`,
  ],
  ['confluent/type/variant.proto', `package confluent.type; ${message('Variant', 'bytes metadata, bytes value')}`],
  // The path under which some of Confluent's clients have shipped Decimal.
  ['confluent/types/decimal.proto', 'import public "confluent/type/decimal.proto";'],
])

/** Returns a built-in import as `.proto` text or as a linked descriptor, which is shared and must not be modified. */
export function builtInProtoFile(path: string): pb.FileDescriptorProto | string | undefined {
  const text = TEXTS.get(path)
  if (text !== undefined) return `syntax = "proto3"; ${text}`
  return WELL_KNOWN_FILES.find(({ proto }) => proto.name === path)?.proto
}
