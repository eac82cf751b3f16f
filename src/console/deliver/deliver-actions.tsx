/** The buttons that turn a search's filter into a view, a group's filter or a saved filter, and their dialog. */
import type { VNode } from 'preact';
import { useId, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { FilterDefinition, Warned } from '../../client/client.js';
import { isGranted } from '../../core/access/grant-pattern.js';
import { roleFor } from '../../core/access/role.js';
import type { FieldLists } from '../../core/options/filter-options.js';
import { currentAddress, hrefOf } from '../parts/address.js';
import { Offers } from '../parts/controls.js';
import { Snippet } from '../parts/copy.js';
import { Dialog } from '../parts/dialog.js';
import { paramsOf, type TopicLocation } from '../parts/place.js';
import { type Session, useSession } from '../parts/session.js';
import { Notes } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { withRegistry } from '../parts/with-registry.js';
import { findSaved, ReviseDialog } from '../saved/saved-filter.js';
import { BeforeAndAfter } from './before-after.js';
import { ChangeFilterDialog } from './change-filter.js';
import { ConsumerLines } from './consumer-lines.js';
import { EVERY_RECORD, optionsText } from './definition.js';
import { KeepOffer } from './field-lists.js';
import { listsOfChoice, NOTHING_TICKED } from './field-choice.js';
import { FieldPicker } from './field-picker.js';
import { afterChecks, type Consent, ShownFindings, listShownMistakes, useFindings, Warnings } from './findings.js';
import { type DeliveryKind, freeViewName, mayUse, namingGrants, suggestedNames } from './names.js';
import { MakeAgainDialog, PrivacyChoice, whyNotPrivate } from './privacy.js';
import { TextChange } from './revisions.js';
import { DeliveryPreview, readPreview } from './sample.js';
import { TableChoice, type TableChoiceName } from './table-choice.js';
import { checkTargetOf, readTargetState, setFilter, type DeliveryTarget, targetHref, targetText } from './target.js';
import { LoadedAccess } from './view-access.js';

const KINDS = {
  view: {
    title: 'Make a view',
    label: 'Make the view',
    about: 'Kafka clients read the view like a topic of this name.',
  },
  group: { title: 'Give to a group', label: 'Give the filter', about: 'A new group, or one that reads this topic.' },
  saved: { title: 'Save filter', label: 'Save', about: 'Several groups and views can run a saved filter.' },
} as const;

const ABOUT_KAFKA_GROUP =
  'For Kafka consumers, this is their group.id. Those that run get the filter from their position on. Readers without a group then wait on this topic.';

/** The URL parameters that narrow a search, but are not part of its filter. */
const NON_FILTER_PARAMS = ['since', 'until', 'partitions', 'from', 'to', 'key', 'latest'];
const ONLY_FILTER = `Only the filter applies, and not this search's time range, partitions, offsets, key or "Latest per key".`;

interface Props {
  readonly place: TopicLocation;
  readonly filter: FilterDefinition;
}

interface ActionsProps extends Props {
  readonly kinds: readonly DeliveryKind[];
  /** True if the user has edited `filter` since the search. It may lack conditions that the page shows. */
  readonly isOutdated: boolean;
}

export function DeliverActions({ kinds, place, filter, isOutdated }: ActionsProps): VNode {
  const session = useSession();
  const [open, setOpen] = useState<Props & { kind: DeliveryKind }>();
  // A view of every record can still hide fields.
  const lacksFilter = (kind: DeliveryKind): boolean =>
    filter.filter === EVERY_RECORD.filter && (kind !== 'view' || whyNoView(session, place) !== undefined);
  return (
    <>
      {kinds.map((kind) => (
        <button
          type="button"
          class={kind === 'view' && !whyNoView(session, place) ? 'primary' : undefined}
          disabled={isOutdated || lacksFilter(kind)}
          title={
            isOutdated
              ? 'Search with the edited filter first.'
              : lacksFilter(kind)
                ? 'Search with a filter first.'
                : undefined
          }
          onClick={() => setOpen({ kind, place, filter })}
        >
          {KINDS[kind].title}
        </button>
      ))}
      {open && <DeliverDialog {...open} onClose={() => setOpen(undefined)} />}
    </>
  );
}

/** A user who owns only the source topic is offered a view too. The dialog then says which role to ask for. */
export function isOffered(session: Session, kind: DeliveryKind, place: TopicLocation): boolean {
  const { me } = session;
  if (kind !== 'view') return suggestedNames(me, kind, place, EVERY_RECORD).length > 0;
  return me.info.grants === undefined || (mayUse(me, kind, place, place.topic) && !whyNoView(session, place));
}

/** Says which names the caller's grants cover, and how to get another. */
function grantsText({ me }: Session, kind: DeliveryKind, { stream, topic }: TopicLocation, name: string): string {
  const grants = namingGrants(me, stream).filter(({ topics, group }) =>
    kind === 'view' ? group === null : isGranted([topics], stream, topic),
  );
  const [allowed, denied] = [false, true].map((isDenied) => {
    const names = grants
      .filter((one) => one.isDenied === isDenied)
      .map(({ topics, group }) => `\`${kind === 'view' ? topics.tail.join('*') : (group ?? '*')}\``);
    return [...new Set(names)].join(', ');
  });
  // No role overrides a denial.
  if (denied) return `Your grants cover ${allowed}, but not ${denied}.`;
  const role = roleFor('owner', { stream, topic: kind === 'view' ? name || 'NAME' : topic });
  return `Your grants cover ${allowed}. For another name, ask for the role \`${role}\`.`;
}

function whyNoView({ me }: Session, { kind, name }: TopicLocation): VNode | undefined {
  const { kafka, has_catalog } = me.info;
  const otherwise = 'For any other topic, press "Advanced" and "Give to a group".';
  if (kafka === undefined || !has_catalog)
    return (
      <>
        <p>Views are only for Kafka topics. {otherwise}</p>
        <p>For views, start Winnow with a broker and a catalog:</p>
        <Snippet text="winnow serve --kafka HOST:PORT --catalog catalog.db" />
      </>
    );
  if (kind === 'broker' && name === kafka.stream) return undefined;
  return (
    <p>
      Views are only for the topics of the source {kafka.stream}. {otherwise}
    </p>
  );
}

function otherPrivacyText(name: string, isPrivate: boolean): string {
  return isPrivate
    ? `The view ${name} exists, and is private. To change its filter, tick Private. For an ordinary view, choose another name.`
    : `The view ${name} exists, and isn't private. Choose another name, or delete that view first.`;
}

function DeliverDialog({
  kind,
  place,
  filter: searched,
  onClose,
}: Props & { kind: DeliveryKind; onClose: () => void }): VNode {
  const session = useSession();
  const { winnow, me } = session;
  const { stream, topic } = place;
  const { title, label, about } = KINDS[kind];
  const obstacle = kind === 'view' ? whyNoView(session, place) : undefined;
  const names = useMemo(() => suggestedNames(me, kind, place, searched), []);
  const free = useLoad(async () => (kind === 'view' && !obstacle ? freeViewName(winnow, names, topic) : ''), []);
  const [typed, setName] = useState(kind === 'view' ? undefined : names[0]);
  const name = typed ?? free.value ?? '';
  const nameField = useRef<HTMLInputElement>(null);
  // The suggested name may arrive just before the user types. Select it, so that typing replaces it.
  useLayoutEffect(() => {
    if (typed === undefined) nameField.current?.setSelectionRange(0, name.length);
  }, [free.value]);
  const [baseFilter, setBaseFilter] = useState(searched);
  const mustHide = searched.filter === EVERY_RECORD.filter;
  const [choice, setChoice] = useState(mustHide ? NOTHING_TICKED : undefined);
  const [isPrivate, setPrivate] = useState(false);
  // The `keep` list that a private view needs. It is for one choice of fields, and so ends with that choice.
  const [kept, setKept] = useState<{ choice: typeof choice; lists: FieldLists }>();
  const added = isPrivate && kept?.choice === choice ? kept?.lists : undefined;
  const lists = choice && listsOfChoice(choice);
  const [as_table, setForm] = useState<TableChoiceName>();
  const filter = useMemo(
    () => ({ ...baseFilter, ...lists, ...added, ...(as_table && { as_table }) }),
    [baseFilter, choice, added, as_table],
  );
  const [next, setNext] = useState<VNode>();
  const listId = useId();
  const preview = useLoad(() => readPreview(session, place, baseFilter), [baseFilter]);
  const groups = useLoad(async () => (kind === 'group' ? Array.fromAsync(winnow.groups({ stream, topic })) : []), []);
  const target: DeliveryTarget = kind === 'view' ? { kind, name } : { kind: 'group', stream, topic, group: name };
  const isAllowed = mayUse(me, kind, place, name);
  const checked = kind === 'saved' ? { saved: name } : checkTargetOf(target, topic, isPrivate);
  // Without `filter:read`, the user can't see existing saved filters, and can only save under a new name.
  const cannotReadSaved = kind === 'saved' && !me.may('filter:read');
  const targetExists = async (): Promise<boolean> => {
    if (kind === 'saved') return !cannotReadSaved && (await findSaved(winnow, name)) !== undefined;
    const present = await readTargetState(winnow, target);
    return present !== undefined && present.state !== 'deleted';
  };
  const findings = useFindings(isAllowed && name !== '' && !obstacle ? checked : undefined, filter, targetExists);
  if (obstacle)
    return (
      <Dialog title={title} onClose={onClose}>
        {obstacle}
      </Dialog>
    );
  if (next) return next;

  const finish = (href: string, what: string, { warnings = [] }: Warned<object>): void => {
    setNext(
      <Dialog title={`The ${isPrivate ? 'private ' : ''}${what} is ready`} isWide={kind !== 'saved'} onClose={onClose}>
        <Warnings warnings={warnings} />
        {isPrivate && <LoadedAccess name={name} told={warnings.map(({ hint }) => hint)} />}
        {kind !== 'saved' && <ConsumerLines target={target} place={place} isPrivate={isPrivate} />}
        {!cannotReadSaved && <a href={href}>Open the {what}</a>}
      </Dialog>,
    );
  };
  const save = async (): Promise<void> => {
    const done = (id: number, reply: Warned<object>): void =>
      finish(hrefOf('filter', { id: String(id), ...paramsOf(place) }), `saved filter ${name}`, reply);
    const saved = cannotReadSaved ? undefined : await findSaved(winnow, name);
    if (saved === undefined)
      return withRegistry(place, (named) => winnow.filters.register({ ...filter, ...named, name })).then((made) =>
        done(made.id, made),
      );
    setNext(
      <ReviseDialog {...{ ...saved, place, onClose }} proposed={filter} onDone={() => done(saved.filter.id, {})} />,
    );
  };
  const give = async (): Promise<void> => {
    const done = (reply: Warned<object> = {}): void => finish(targetHref(target), targetText(target), reply);
    const present = await readTargetState(winnow, target);
    const make = (consent: Consent): Promise<Warned<object>> =>
      kind === 'view'
        ? winnow.view(name).create(topic, filter, { private: isPrivate, ...consent })
        : setFilter(winnow, target, filter, 0, consent);
    const run = async (): Promise<void> => {
      const isMade = await findings.send((consent) => make(consent).then(done));
      // Go back from "Make again?", because only this dialog shows the findings.
      if (!isMade) setNext(undefined);
    };
    if (present === undefined) return run();
    if (present.topic !== topic)
      throw new Error(`The name ${name} belongs to a view of ${present.topic}. Choose another.`);
    if (present.state === 'deleted') {
      const onKeepPrivate = (): void => {
        setPrivate(true);
        setNext(undefined);
      };
      const again = { name, place, filter, isPrivate, run, onKeepPrivate, onClose };
      return setNext(<MakeAgainDialog {...again} wasPrivate={present.isPrivate} />);
    }
    if (present.isPrivate !== isPrivate) throw new Error(otherPrivacyText(name, present.isPrivate));
    setNext(<ChangeFilterDialog {...{ target, place, isPrivate, onClose }} proposed={filter} onChanged={done} />);
  };
  const isKafka = kind === 'group' && !whyNoView(session, place);
  const action = {
    label: isPrivate ? 'Make the private view' : label,
    run: kind === 'saved' ? save : give,
    isDisabled: !isAllowed || name === '' || (choice !== undefined && lists === undefined),
  };
  return (
    <Dialog title={title} isWide onClose={onClose} action={afterChecks(action, findings)}>
      <TextChange after={searched} />
      <Notes texts={[NON_FILTER_PARAMS.some((part) => currentAddress().params[part]) && ONLY_FILTER]} />
      <div>
        <label class="row">
          Name
          <input
            ref={nameField}
            class="grow"
            value={name}
            list={listId}
            autofocus
            onInput={(event) => setName(event.currentTarget.value)}
          />
        </label>
        <Offers id={listId} values={groups.value?.map(({ group }) => group)} />
        <p class="muted">{isKafka ? ABOUT_KAFKA_GROUP : about}</p>
      </div>
      <Notes
        texts={[
          !isAllowed && name !== '' && `You may not give ${name} a filter. ${grantsText(session, kind, place, name)}`,
          !isAllowed && name === '' && free.value === '' && grantsText(session, kind, place, name),
          name === free.value && name.startsWith(topic) && `Consumers of the pattern \`${topic}.*\` would read it too.`,
        ]}
      />
      {kind === 'view' && <PrivacyChoice place={place} isPrivate={isPrivate} onChoose={setPrivate} />}
      {kind === 'view' && (
        <label>
          <input
            type="checkbox"
            checked={choice !== undefined}
            disabled={mustHide}
            onChange={() => setChoice(choice ? undefined : NOTHING_TICKED)}
          />{' '}
          Hide fields {mustHide && <span class="muted aside">Without a filter, that is all a view does.</span>}
        </label>
      )}
      {choice && (
        <div class="hiding">
          <FieldPicker place={place} codec={searched.codec} choice={choice} onChoose={setChoice} />
          {lists === undefined && <b>Tick at least one field.</b>}
          {lists && isAllowed && name !== '' && <BeforeAndAfter check={findings} />}
        </div>
      )}
      {kind === 'view' && <TableChoice findings={findings} chosen={as_table} onChoose={setForm} />}
      <ShownFindings findings={findings} />
      <KeepOffer findings={findings} lists={filter} onChange={(offered) => setKept({ choice, lists: offered })} />
      {added && <pre class="muted">{optionsText({ filter: '', ...added })}</pre>}
      <DeliveryPreview
        told={listShownMistakes(findings)}
        isView={kind === 'view'}
        filter={filter}
        preview={preview}
        onPolicy={(fault_policy) => setBaseFilter({ ...baseFilter, fault_policy })}
      >
        {!cannotReadSaved && <p>If Winnow has the name already, you first see what would change.</p>}
        {kind === 'view' && (
          <p>
            Winnow creates an empty topic of that name on the cluster, for the consumers' offsets.{' '}
            {whyNotPrivate(session, place)}
          </p>
        )}
        {choice && <p>A hash hides a string, but equal strings stay equal, so consumers can count and join by it.</p>}
      </DeliveryPreview>
    </Dialog>
  );
}
