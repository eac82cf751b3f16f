/** Shows a record's key, headers and payload as a tree. A branch is parsed when opened, 100 children at a time. */
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { SearchRecord } from '../../client/client.js';
import { envelopeData } from '../../core/record/connect-envelope.js';
import { moveFocus } from '../parts/controls.js';
import { highlightsIn } from './highlights.js';
import { childrenOf, type JsonStep, typeOf } from '../../core/json/json-levels.js';
import type { HighlightRule } from './sought.js';
import type { Picked } from './value-menu.js';
import { ValueText, Visible } from './value-text.js';
import { headerValue, keyPath, type ValuePath, type ShownValue, valueAt } from './values.js';

const CHILDREN_PER_PART = 100;
/** A value of this length has a few thousand nodes at most, so it can start with its first levels open. */
const SMALL_LENGTH = 8192;
const OPEN_LEVELS = 6;
/** Filters read no deeper. */
const DEPTH_MAX = 64;
const [NAME_LENGTH, LEAF_LENGTH, FOLDED_LENGTH] = [100, 400, 80];
/** Enough for a long stack trace. Multi-line text starts at this length, and "Show more" adds as much to any text. */
const LINES_LENGTH = 16_384;

interface Shared {
  readonly record: SearchRecord;
  readonly sought: readonly HighlightRule[];
  readonly onPick: (picked: Picked) => void;
  /** Branches at a depth below this start expanded. */
  readonly openLevels: number;
  /** True in Kafka Connect's envelope, whose `schema` starts folded. */
  readonly isEnvelope: boolean;
}

export function RecordTree({ record, sought, onPick }: Omit<Shared, 'openLevels' | 'isEnvelope'>): VNode {
  const roots = useMemo(() => {
    const root = (name: string, path: ValuePath): VNode => {
      const value = valueAt(record, path);
      const data = value.kind === 'json' ? envelopeData(value) : undefined;
      const openLevels = value.kind === 'json' && (data ?? value).text.length <= SMALL_LENGTH ? OPEN_LEVELS : 1;
      const shared = { record, sought, onPick, openLevels, isEnvelope: data !== undefined };
      return <Node {...{ name, path, value, shared }} />;
    };
    const owners = ['headers', 'payload'].map((owner) => root(owner, { owner, steps: [] }));
    return [root('key', keyPath(record)), ...owners];
  }, [record, sought]);
  return (
    <ul class="record-tree bare mono" aria-label="Fields of the record" onKeyDown={moveFocus}>
      {roots}
    </ul>
  );
}

function Node({
  name,
  path,
  value,
  shared,
}: {
  name: JsonStep;
  path: ValuePath;
  value: ShownValue;
  shared: Shared;
}): VNode {
  const { record, sought, onPick, openLevels, isEnvelope } = shared;
  const depth = path.steps.length;
  const type = value.kind === 'json' && value.text.length > 2 ? typeOf(value) : undefined;
  const isBranch = (type === 'object' || type === 'list') && depth < DEPTH_MAX;
  const isSchema = isEnvelope && depth === 1 && name === 'schema';
  const [count, setCount] = useState(isBranch && depth < openLevels && !isSchema ? CHILDREN_PER_PART : 0);
  const isHeaders = path.owner === 'headers' && depth === 0;
  const children = useMemo(() => {
    if (count === 0 || value.kind !== 'json') return [];
    const headers = isHeaders ? record.headers?.slice(0, count + 1) : undefined;
    const found: (readonly [JsonStep, ShownValue])[] = [];
    for (const child of headers?.map((one) => [one.key, headerValue(one)] as const) ?? childrenOf(value))
      if (found.push(child) > count) break;
    return found.map(([step, child]) => (
      <Node name={step} path={{ ...path, steps: [...path.steps, step] }} value={child} shared={shared} />
    ));
  }, [count, sought]);
  const label = (
    <Visible text={String(name).length > NAME_LENGTH ? `${`${name}`.slice(0, NAME_LENGTH)}…` : `${name}`} />
  );
  const isLines = !isBranch && hasLineBreak(value);
  const [length, setLength] = useState(isLines ? LINES_LENGTH : LEAF_LENGTH);
  const hasMoreText = !isBranch && 'text' in value && (value.text?.length ?? 0) > length;
  const highlights = count === 0 ? highlightsIn(value, path, sought) : [];
  const text = (
    <ValueText
      value={value}
      length={isSchema ? 1 : isBranch ? FOLDED_LENGTH : length}
      highlights={highlights}
      hasLines={isLines}
    />
  );
  const showMore = (): void => (isBranch ? setCount(count + CHILDREN_PER_PART) : setLength(length + LINES_LENGTH));
  const pick = ({ currentTarget }: MouseEvent): void => {
    if ('isCut' in value) onPick({ record, path, value, box: (currentTarget as Element).getBoundingClientRect() });
  };
  return (
    <li>
      <div class={isLines ? 'lines' : undefined}>
        {isBranch ? (
          <button class="name" aria-expanded={count > 0} onClick={() => setCount(count > 0 ? 0 : CHILDREN_PER_PART)}>
            {label}
          </button>
        ) : (
          <span class="name">{name === '' ? '""' : label}</span>
        )}
        {count === 0 &&
          ('isCut' in value && !isHeaders ? (
            <button class="value" aria-haspopup="dialog" onClick={pick}>
              {text}
            </button>
          ) : (
            text
          ))}
      </div>
      {count > 0 && <ul>{children.slice(0, count)}</ul>}
      {(children.length > count || hasMoreText) && (
        <button class="quiet" onClick={showMore}>
          Show more
        </button>
      )}
    </li>
  );
}

function hasLineBreak(value: ShownValue): boolean {
  const start = ('text' in value && value.text?.slice(0, LINES_LENGTH)) || '';
  return value.kind === 'json' ? start.replaceAll('\\\\', '').includes('\\n') : start.includes('\n');
}
