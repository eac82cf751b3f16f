/** The controls that choose which records a search reads, and in which order. */
import type { VNode } from 'preact';
import type { Params } from '../parts/address.js';
import { Select } from '../parts/controls.js';
import { useSession } from '../parts/session.js';
import { OffsetRange } from './offset-range.js';
import { isLive, type SearchQuery } from './question.js';
import { TimeRange } from './time-range.js';

interface SearchOptionsProps {
  readonly params: Params;
  readonly question: SearchQuery | undefined;
  readonly partitionCount: number | undefined;
  /** True for a file whose records have no times. */
  readonly isTimeless: boolean;
  /** True for a file, whose records have no keys. */
  readonly isKeyless: boolean;
  readonly hasUndecoded: boolean;
  readonly onChange: (changes: Params) => void;
}

const ORDERS = Object.entries({ newest: 'Newest first', oldest: 'Oldest first' });

const LIVE_ON = { live: '1', until: undefined, from: undefined, to: undefined, latest: undefined };

/**
 * On a phone, controls with the class `optional` are collapsed. A control that is narrowing the search never has it.
 */
export function SearchOptions(props: SearchOptionsProps): VNode {
  const { params, question, partitionCount, isTimeless, isKeyless, hasUndecoded, onChange } = props;
  const codecs = useSession().capabilities.codecs.filter((name) => name !== 'headers_only');
  const { codec, partitions, from, to, key } = params;
  const isLatest = params['latest'] === '1';
  const hasPositions = Boolean(partitions || from || to);
  return (
    <div class="row search-options">
      {(codec !== undefined || hasUndecoded) && (
        <Select
          label="Codec"
          value={codec ?? 'auto'}
          choices={codecs.map((name) => [name, `Read as ${name}`])}
          onChoose={(name) => onChange({ codec: name === 'auto' ? undefined : name })}
        />
      )}
      {(!isKeyless || key) && (
        <input
          class={key ? 'key' : 'key optional'}
          aria-label="Key"
          placeholder="Key"
          title="Finds the records with exactly this key, and reads few partitions"
          key={key}
          defaultValue={key}
          onChange={({ currentTarget: { value } }) => onChange({ key: value || undefined })}
        />
      )}
      {(!isKeyless || isLatest) && (
        <button
          class={isLatest ? undefined : 'optional'}
          aria-pressed={isLatest}
          title="Takes the last record of each key, and then applies the filter"
          onClick={() => onChange({ latest: isLatest ? undefined : '1' })}
        >
          Latest per key
        </button>
      )}
      {(params['topic'] !== undefined || hasPositions) && (
        <OffsetRange params={params} partitionCount={partitionCount} onRange={onChange} />
      )}
      {(!isTimeless || params['since'] || params['until']) && (
        <TimeRange params={params} question={question} onRange={onChange} />
      )}
      <span class="optional">
        <Select
          label="Order"
          value={question?.order ?? 'newest'}
          choices={ORDERS}
          isDisabled={isLive(params)}
          onChoose={(order) => onChange({ order: order === 'oldest' ? order : undefined })}
        />
      </span>
      <button aria-pressed={isLive(params)} onClick={() => onChange(isLive(params) ? { live: undefined } : LIVE_ON)}>
        Live
      </button>
    </div>
  );
}
