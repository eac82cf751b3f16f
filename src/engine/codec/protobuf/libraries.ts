/** The libraries that read Protobuf schemas. They are slow to load, so they are loaded when the first schema is read. */
import type * as Runtime from '@bufbuild/protobuf';
import type * as WellKnown from '@bufbuild/protobuf/wkt';
import type Parser from 'protobufjs';
import { lazyModule } from '../../../core/lazy-module.js';

/** Decodes descriptor sets. */
export const runtime = lazyModule<typeof Runtime>('@bufbuild/protobuf');

/** The well-known types of google/protobuf, including those of `descriptor.proto`. */
export const wellKnown = lazyModule<typeof WellKnown>('@bufbuild/protobuf/wkt');

/** Parses `.proto` text. */
export const parser = lazyModule<typeof Parser>('protobufjs');
