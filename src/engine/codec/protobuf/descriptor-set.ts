/**
 * Reads a FileDescriptorSet (descriptor.proto) into declarations. It translates proto2 and proto3 into the features of
 * editions, so the result has the same form for every syntax.
 *
 * Extensions, services, other options and reserved ranges are ignored, because they don't affect the fields that a
 * filter can name. The schema depth limit bounds recursion.
 */
import type { DescMessage, MessageShape } from '@bufbuild/protobuf';
import type {
  DescriptorProto,
  EnumDescriptorProto,
  FeatureSet,
  FeatureSet_FieldPresence,
  FeatureSet_MessageEncoding,
  FieldDescriptorProto,
  FileDescriptorProto,
} from '@bufbuild/protobuf/wkt';
import { refuse } from '../../../core/error-codes.js';
import { SCHEMA_DEPTH_MAX } from '../../../core/limits/limits.js';
import {
  type DeclaredEnum,
  type FieldDeclaration,
  type DeclaredFile,
  type DeclaredMessage,
  FIELD_TYPES,
  type FieldType,
  type Presence,
} from './declaration.js';
import { parser, runtime, wellKnown } from './libraries.js';
import { quoteName } from './shown.js';

/** The features that affect how payloads are read. */
interface Features {
  readonly presence: FeatureSet_FieldPresence;
  readonly encoding: FeatureSet_MessageEncoding;
}

/** Extra nesting in the encoded set: the levels above the outermost message, and fields, options and features below. */
const LEVELS_AROUND = 16;

/** Returns the files of a set in order. Refuses with `invalid_request` if the bytes are not a descriptor set. */
export function readDescriptorSet(bytes: Uint8Array): DeclaredFile[] {
  const mistake = (why: string): string =>
    `The descriptor set is not a binary google.protobuf.FileDescriptorSet: ${why}. Create it with protoc --include_imports --descriptor_set_out=FILE.`;
  return decodeDescriptor(wellKnown().FileDescriptorSetSchema, bytes, mistake).file.map(declaredFile);
}

/** Reads the descriptor of one file, which a schema registry may give in place of its text. */
export function readFileDescriptor(bytes: Uint8Array): DeclaredFile {
  const mistake = (why: string): string => `The schema is neither .proto text nor a descriptor in base64: ${why}.`;
  return declaredFile(decodeDescriptor(wellKnown().FileDescriptorProtoSchema, bytes, mistake, true));
}

/** Custom options are unknown fields. Only a registry's schemas need them, for their tags. */
function decodeDescriptor<Type extends DescMessage>(
  type: Type,
  bytes: Uint8Array,
  mistake: (why: string) => string,
  readUnknownFields = false,
): MessageShape<Type> {
  const options = { recursionLimit: SCHEMA_DEPTH_MAX + LEVELS_AROUND, readUnknownFields };
  try {
    return runtime().fromBinary(type, bytes, options);
  } catch (thrown) {
    if (!(thrown instanceof Error)) throw thrown;
    return refuse('invalid_request', mistake(thrown.message));
  }
}

/** Reads one file of a set. Refuses with `invalid_request` if its syntax or edition is unknown. */
export function declaredFile(file: FileDescriptorProto): DeclaredFile {
  const features = override(fileFeatures(file), file.options?.features);
  return {
    name: file.name,
    package: file.package,
    imports: file.dependency,
    messages: file.messageType.map((message) => declaredMessage(message, features, file, 1)),
    enums: file.enumType.map(declaredEnum),
  };
}

function fileFeatures(file: FileDescriptorProto): Features {
  const { Edition, FeatureSet_FieldPresence, FeatureSet_MessageEncoding } = wellKnown();
  const editions = [Edition.EDITION_2023, Edition.EDITION_2024, Edition.EDITION_2026];
  const encoding = FeatureSet_MessageEncoding.LENGTH_PREFIXED;
  switch (file.syntax) {
    case '':
    case 'proto2':
      return { presence: FeatureSet_FieldPresence.EXPLICIT, encoding };
    case 'proto3':
      return { presence: FeatureSet_FieldPresence.IMPLICIT, encoding };
    case 'editions': {
      // All supported editions have the same defaults for these two features.
      if (editions.includes(file.edition)) return { presence: FeatureSet_FieldPresence.EXPLICIT, encoding };
      const given = Edition[file.edition] ?? file.edition;
      const limit = editions.map((edition) => Edition[edition]).join(', ');
      const detail = `File ${quoteName(file.name)} uses the unsupported edition ${given}. Use one of: ${limit}.`;
      return refuse('invalid_request', detail, { given, limit });
    }
    default:
      return refuse(
        'invalid_request',
        `File ${quoteName(file.name)} uses the unknown syntax ${quoteName(file.syntax)}. Use proto2, proto3 or editions.`,
        {
          given: quoteName(file.syntax),
          limit: 'proto2, proto3, editions',
        },
      );
  }
}

function override(inherited: Features, own: FeatureSet | undefined): Features {
  if (own === undefined) return inherited;
  return {
    presence: own.fieldPresence || inherited.presence,
    encoding: own.messageEncoding || inherited.encoding,
  };
}

function declaredMessage(
  message: DescriptorProto,
  inherited: Features,
  file: FileDescriptorProto,
  level: number,
): DeclaredMessage {
  if (level > SCHEMA_DEPTH_MAX) {
    refuse(
      'invalid_request',
      `Messages in file ${quoteName(file.name)} are nested more than ${SCHEMA_DEPTH_MAX} levels deep. Move some to the top level.`,
      {
        limit: SCHEMA_DEPTH_MAX,
        given: level,
      },
    );
  }
  const features = override(inherited, message.options?.features);
  return {
    name: message.name,
    isMapEntry: message.options?.mapEntry === true,
    oneofCount: message.oneofDecl.length,
    fields: message.field.map((field) => declaredField(field, features)),
    messages: message.nestedType.map((nested) => declaredMessage(nested, features, file, level + 1)),
    enums: message.enumType.map(declaredEnum),
  };
}

function declaredEnum({ name, value }: EnumDescriptorProto): DeclaredEnum {
  return {
    name,
    values: value.map((one) => ({ name: one.name, number: one.number })),
  };
}

function declaredField(field: FieldDescriptorProto, inherited: Features): FieldDeclaration {
  const features = override(inherited, field.options?.features);
  const hasOneof =
    runtime().isFieldSet(field, wellKnown().FieldDescriptorProtoSchema.field.oneofIndex) && !field.proto3Optional;
  return {
    name: field.name,
    number: field.number,
    type: typeOf(field),
    typeName: field.typeName,
    isDelimited: features.encoding === wellKnown().FeatureSet_MessageEncoding.DELIMITED,
    isRepeated: field.label === wellKnown().FieldDescriptorProto_Label.REPEATED,
    presence: presenceOf(field, features, hasOneof),
    // A negative index is invalid. As an unsigned number it is out of range, so the linker refuses it.
    oneof: hasOneof ? field.oneofIndex >>> 0 : -1,
    ...tagsOf(field),
    ...(field.defaultValue !== '' && { defaultText: field.defaultValue }),
  };
}

/** The number of the option `confluent.field_meta`, and that of `tags` in it. */
const FIELD_META = 1088;
const META_TAGS = 3;

function tagsOf({ options }: FieldDescriptorProto): Pick<FieldDeclaration, 'tags'> {
  const tags = (options?.$unknown ?? []).flatMap(({ no, data }) => (no === FIELD_META ? tagsIn(data) : []));
  return tags.length === 0 ? {} : { tags };
}

/** Reads the tags from a length-prefixed option. An unreadable one is taken as an unrelated option with that number. */
function tagsIn(option: Uint8Array): string[] {
  const { Reader } = parser();
  const tags: string[] = [];
  try {
    for (const meta = Reader.create(Reader.create(option).bytes()); meta.pos < meta.len;) {
      const key = meta.uint32();
      if (key >>> 3 === META_TAGS) tags.push(meta.string());
      else meta.skipType(key & 7);
    }
    return tags;
  } catch {
    return [];
  }
}

function typeOf(field: FieldDescriptorProto): FieldType | 'named' | undefined {
  if (runtime().isFieldSet(field, wellKnown().FieldDescriptorProtoSchema.field.type)) return FIELD_TYPES[field.type];
  // An unlinked descriptor may have a type name but no type.
  return field.typeName === '' ? undefined : 'named';
}

function presenceOf(field: FieldDescriptorProto, features: Features, hasOneof: boolean): Presence {
  if (field.label === wellKnown().FieldDescriptorProto_Label.REQUIRED) return 'required';
  if (hasOneof || field.proto3Optional) return 'explicit';
  if (features.presence === wellKnown().FeatureSet_FieldPresence.LEGACY_REQUIRED) return 'required';
  return features.presence === wellKnown().FeatureSet_FieldPresence.IMPLICIT ? 'implicit' : 'explicit';
}
