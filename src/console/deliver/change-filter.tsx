/** The dialog that changes a view's or group's filter. Its button is disabled until the change has been previewed. */
import type { ComponentChildren, VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { type FilterDefinition, ServiceError, type ViewFilter } from '../../client/client.js';
import { hidesFields } from '../../core/options/filter-options.js';
import {
  hasCelVersion1,
  mayHaveOptionals,
  takesCelVersion,
  withNamedCelVersion,
  withoutCelVersion,
} from '../../core/options/cel-version.js';
import { deliveryIn, type DeliveryOptions } from '../../core/options/view-options.js';
import { withBracketedBranches } from '../cel/parts.js';
import { Fold } from '../parts/controls.js';
import { Dialog } from '../parts/dialog.js';
import type { TopicLocation } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { Loaded, Notes, Problem, Remark } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { BeforeAndAfter } from './before-after.js';
import { definitionOf, listsOf, optionsText, readRevision, textOf, withOptionsOf, withoutLists } from './definition.js';
import { KeepOffer, ListsEditor } from './field-lists.js';
import { ShownDiff } from './filter-diff.js';
import { DraftEditor, isShownInEditor, describeIncompleteDraft, useTrial } from './filter-draft.js';
import {
  afterChecks,
  type Consent,
  type FindingsTarget,
  leavesTenant,
  ShownFindings,
  listShownMistakes,
  useFindings,
} from './findings.js';
import { TextChange } from './revisions.js';
import { listSampleWarnings, DeliveryPreview } from './sample.js';
import { TableChoice } from './table-choice.js';
import {
  checkTargetOf,
  findSourceTopic,
  readTargetState,
  setFilter,
  type DeliveryTarget,
  targetText,
  tenantText,
} from './target.js';

interface ChangeFilterProps {
  readonly target: DeliveryTarget;
  /** The new filter. Options that it doesn't set keep their values. If it is a saved revision, it can't be edited. */
  readonly proposed?: ViewFilter | undefined;
  /** The source topic, with its broker or store. By default the dialog looks it up. */
  readonly place?: TopicLocation | undefined;
  /** Whether the user saw the view as private. If that has changed meanwhile, the dialog refuses the change. */
  readonly isPrivate: boolean;
  readonly showsLists?: boolean | undefined;
  readonly onChanged: () => void;
  readonly onClose: () => void;
}

export function ChangeFilterDialog({
  target,
  proposed,
  place,
  isPrivate,
  showsLists,
  onChanged,
  onClose,
}: ChangeFilterProps): VNode {
  const session = useSession();
  const { winnow } = session;
  const saved = proposed && 'filter_id' in proposed ? proposed : undefined;
  const [name, isView] = [targetText(target), target.kind === 'view'];
  const load = useLoad(async () => {
    const present = await readTargetState(winnow, target);
    if (present === undefined || present.state === 'deleted') throw new Error(`There is no ${name}.`);
    if (present.revision?.beside['faults_of'] !== undefined)
      throw new Error(`The ${name} delivers the faults of another view, and takes no filter.`);
    if (present.isPrivate !== isPrivate) {
      const now = isPrivate ? 'is no longer private' : 'has become private';
      throw new Error(`Nothing was done, because the ${name} ${now}. Close this, and look again.`);
    }
    const revision = saved && (await readRevision(winnow, saved.filter_id, saved.revision));
    return { present, revision, found: place ?? (await findSourceTopic(session, target, present)) };
  }, []);
  const dialog = { title: `Change the filter of the ${isPrivate ? 'private ' : ''}${name}`, onClose };
  if (load.value === undefined)
    return (
      <Dialog {...dialog} isWide>
        <Loaded load={load} />
      </Dialog>
    );

  const { present, revision, found } = load.value;
  const before = present.revision && definitionOf(present.revision);
  const given = proposed && 'filter' in proposed ? proposed : (before ?? { dialect: 'cel', filter: '' });
  const start = revision ? definitionOf(revision) : withOptionsOf(before, given);
  const apply: ReviewProps['apply'] = async (filter, consent, edits) => {
    const next = saved ? { ...saved, ...edits } : filter;
    await setFilter(winnow, target, next, present.changedAt, consent).catch(async (thrown: unknown) => {
      const isConflict = thrown instanceof ServiceError && thrown.code === 'conflict';
      if (!isConflict || (await readTargetState(winnow, target))?.changedAt === present.changedAt) throw thrown;
      load.reload();
      throw new Error(
        `Someone else has changed the ${name}, so your filter wasn't applied. Check the comparison again.`,
      );
    });
    onChanged();
  };
  const notes = [
    !saved && present.savedAs && `The ${name} will no longer run the saved filter ${present.savedAs}.`,
    present.revision?.enabled === false && 'Its present revision is paused. The change ends that pause.',
    present.state === 'paused' && 'The view stays paused.',
    revision?.enabled === false && 'The new revision is paused, so consumers get nothing until it is resumed.',
  ];
  return (
    <ReviewDialog
      {...dialog}
      label="Change the filter"
      place={found}
      checked={checkTargetOf(target)}
      {...{ before, start, apply, isView, showsLists }}
      isFixed={!!saved}
    >
      <Notes texts={notes} />
      {present.tenant && <Remark text={tenantText(present.tenant)} />}
      <p>
        The new filter applies from each consumer's position on. Nothing is read again.
        {isPrivate && ` They get all its matches, even without an ACL on ${present.topic}.`}
        {target.kind === 'group' && ' TypeScript consumers without autoRejoin stop until they rejoin or restart.'}
      </p>
    </ReviewDialog>
  );
}

export interface ReviewProps {
  readonly title: string;
  readonly label: string;
  readonly place: TopicLocation | undefined;
  /** The view, group or saved filter that the service checks the new filter for. */
  readonly checked: FindingsTarget;
  readonly before: FilterDefinition | undefined;
  readonly start: FilterDefinition;
  readonly isFixed?: boolean;
  readonly isView?: boolean;
  /** True if the editor of a view's field lists is unfolded from the start. */
  readonly showsLists?: boolean | undefined;
  /** `edits` has the field lists and `as_table`, as far as the user has set them in the dialog. `filter` includes them. */
  readonly apply: (filter: FilterDefinition, consent: Consent, edits: DeliveryOptions) => Promise<void>;
  readonly onClose: () => void;
  /** Text that explains the effect of the change. */
  readonly children: ComponentChildren;
}

export function ReviewDialog(props: ReviewProps): VNode {
  const { place, checked, before, start, isFixed, isView, showsLists, label, apply, children, ...dialog } = props;
  const [draft, setAfter] = useState(start);
  const [typed, setTyped] = useState<DeliveryOptions>({});
  const edit = (options: DeliveryOptions): void => setTyped({ ...typed, ...options });
  const edits = withoutBlankPaths(typed);
  // What the user hasn't edited comes from `start`, which is reloaded after a conflicting change.
  const delivery = { ...deliveryIn(start), ...edits };
  const after = useMemo(
    () => ({ ...withoutLists(withCelVersionAfter(before, draft, isFixed)), ...delivery }),
    [draft, JSON.stringify([delivery, before])],
  );
  const [old, now] = [before && comparable(before), comparable(after)];
  const text = textOf(now);
  const isSame = !isFixed && old !== undefined && textOf(old) === text && optionsText(old) === optionsText(after);
  const lack = isSame
    ? 'This is the present filter. Edit it to see which records would come and go.'
    : describeIncompleteDraft(after);
  const { check, diff, preview } = useTrial(place, before, after, !lack);
  const findings = useFindings(checked, check.value ? after : undefined);
  const running = useMemo(() => before, [JSON.stringify(before)]);
  const ofRunning = useFindings(isView ? checked : undefined, running);
  const present = isView && running ? ofRunning : undefined;
  const isBlind = diff.error !== undefined || diff.value?.examined === 0;
  const isDisabled = [diff, preview, findings, present].some((load) => load && !(load.value ?? load.error));
  const run = (): Promise<unknown> => findings.send((consent) => apply(after, consent, edits));
  const action = { label: isBlind ? `${label} without a sample` : label, isDisabled, run };
  const isInEditor = check.error && !isFixed && isShownInEditor(check.error, after);
  return (
    <Dialog {...dialog} isWide action={afterChecks(action, findings)}>
      {!isFixed && <DraftEditor label="New filter" place={place} draft={after} onChange={setAfter} />}
      {text !== '' && <TextChange before={old} after={now} />}
      {isView && !isFixed && (
        <Fold title="Hidden fields" isOpen={showsLists}>
          <ListsEditor lists={{ ...delivery, ...typed }} onChange={edit} />
        </Fold>
      )}
      {isView && (
        <TableChoice
          {...{ findings, isFixed }}
          chosen={delivery.as_table}
          onChoose={(as_table) => edit({ as_table })}
        />
      )}
      <ShownFindings {...{ findings, present }} />
      {!isFixed && <KeepOffer findings={findings} lists={delivery} onChange={edit} />}
      {lack && <p class="muted">{lack}</p>}
      {check.error && !isInEditor && <Problem error={check.error} retry={check.reload} />}
      {!lack && !check.error && !leavesTenant(findings.error) && (
        <ShownDiff
          {...{ place, before, after, diff }}
          showsShare
          moreGaps={preview.value && listSampleWarnings(preview.value)}
        />
      )}
      {check.value && hidesFields(listsOf(after)) && (
        <Fold title="A record before and after hiding">
          <BeforeAndAfter check={findings} />
        </Fold>
      )}
      {children}
      <DeliveryPreview
        told={listShownMistakes(findings)}
        filter={after}
        isCompared
        isView={isView === true}
        preview={check.value && !diff.error ? preview : undefined}
        onPolicy={isFixed ? undefined : (fault_policy) => setAfter({ ...after, fault_policy })}
      />
    </Dialog>
  );
}

function withoutBlankPaths(options: DeliveryOptions): DeliveryOptions {
  const trimmed = (paths: string[]): string[] => paths.map((path) => path.trim()).filter(Boolean);
  return Object.fromEntries(
    Object.entries(options).map(([name, value]) => [name, Array.isArray(value) ? trimmed(value) : value]),
  );
}

/** A revision has its own `cel_version`. A draft has that of `before`, if the service would keep it. */
function withCelVersionAfter(
  before: FilterDefinition | undefined,
  draft: FilterDefinition,
  isRevision = false,
): FilterDefinition {
  if (isRevision || before === undefined) return withNamedCelVersion(draft, before);
  const text = textOf(comparable(draft));
  const mayBeSame = textOf(comparable(before)) === text || (takesCelVersion(draft.dialect) && mayHaveOptionals(text));
  const isKept = hasCelVersion1(before) && mayBeSame;
  return isKept ? { ...draft, cel_version: 1 } : withoutCelVersion(draft);
}

/** The condition editor adds brackets that the service doesn't store. Add them to both sides, so no change shows. */
function comparable(filter: FilterDefinition): FilterDefinition {
  return filter.dialect === 'cel' ? { ...filter, filter: withBracketedBranches(textOf(filter)) } : filter;
}
