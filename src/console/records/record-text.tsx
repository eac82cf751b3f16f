/** A payload as JSON text, and a record's stored bytes. A long one is shown a part at a time. */
import type { ComponentChildren, VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { SearchRecord } from '../../client/client.js';
import { countText } from '../parts/format.js';
import { highlightsIn } from './highlights.js';
import { indented } from '../../core/json/json-levels.js';
import type { HighlightRule } from './sought.js';
import { TextExcerpt, ValueText } from './value-text.js';
import { hexOf, storedBytes, valueAt } from './values.js';

/** A browser lays out this much within a few frames. */
const [PART_LENGTH, PART_BYTES] = [16_384, 2048];
const BYTES_PER_LINE = 8;
const PAYLOAD = { owner: 'payload', steps: [] };

export function PayloadText({
  record,
  sought = [],
}: {
  record: SearchRecord;
  sought?: readonly HighlightRule[];
}): VNode {
  const stored = useMemo(() => valueAt(record, PAYLOAD), [record]);
  if (!('text' in stored) || stored.text === undefined) return <ValueText value={stored} length={3 * BYTES_PER_LINE} />;
  const isJson = stored.kind === 'json';
  const isShortJson = isJson && stored.text.length <= PART_LENGTH;
  const text = isShortJson ? indented(stored.text) : stored.text;
  const highlights = highlightsIn({ ...stored, text }, PAYLOAD, sought);
  const draw = (from: number, to: number): VNode => (
    <TextExcerpt {...{ text, isJson, from, to, highlights }} hasLines />
  );
  return <Parts name="payload" length={text.length} size={isShortJson ? text.length : PART_LENGTH} draw={draw} />;
}

export function StoredBytes({ record, name }: { record: SearchRecord; name: 'key' | 'payload' }): VNode {
  const bytes = useMemo(() => storedBytes(record, name === 'key' ? name : 'payload_base64')?.bytes, [record]);
  const draw = (start: number, end: number): string => {
    const lines = [];
    for (let at = start; at < end; at += BYTES_PER_LINE) {
      const line = bytes!.subarray(at, at + BYTES_PER_LINE);
      const letters = String.fromCharCode(...line).replaceAll(/[^ -~]/g, '·');
      lines.push(`${at.toString(16).padStart(8, '0')}  ${hexOf(line).padEnd(3 * BYTES_PER_LINE)} ${letters}`);
    }
    return lines.join('\n');
  };
  return (
    <section aria-label={`Bytes of the ${name}`}>
      <h3>{name === 'key' ? 'Key' : 'Payload'}</h3>
      {bytes?.length ? (
        <Parts name={name} length={bytes.length} size={PART_BYTES} draw={draw} />
      ) : (
        <i class="no-value">{bytes ? 'empty' : 'none'}</i>
      )}
    </section>
  );
}

interface PartsProps {
  readonly name: string;
  readonly length: number;
  readonly size: number;
  readonly draw: (start: number, end: number) => ComponentChildren;
}

function Parts({ name, length, size, draw }: PartsProps): VNode {
  const [part, setPart] = useState(1);
  const count = Math.ceil(length / size);
  const choose = ({ currentTarget }: Event): void => {
    const { validity, valueAsNumber } = currentTarget as HTMLInputElement;
    if (validity.valid) setPart(valueAsNumber);
  };
  return (
    <>
      {count > 1 && (
        <label class="row">
          Part
          <input
            type="number"
            aria-label={`Part of the ${name}`}
            required
            min={1}
            max={count}
            defaultValue="1"
            onInput={choose}
          />
          of {countText(count)}
        </label>
      )}
      <pre>{draw((part - 1) * size, Math.min(part * size, length))}</pre>
    </>
  );
}
