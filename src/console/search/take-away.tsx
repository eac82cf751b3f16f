/** The buttons and dialogs that take a search out of the page: as a file, or as a command. */
import type { VNode } from 'preact';
import { useEffect, useReducer, useState } from 'preact/hooks';
import { Dialog } from '../parts/dialog.js';
import { bytesText, counted } from '../parts/format.js';
import { saveFile } from '../parts/save-file.js';
import { useSession } from '../parts/session.js';
import { Message, Notes } from '../parts/states.js';
import { CommandDialog } from './command-dialog.js';
import { Export, EXPORT_BYTES_MAX, type Format } from './export.js';
import type { SearchQuery } from './question.js';
import { Gaps } from './status-line.js';
import { cannotResume, statusOfReading } from './status.js';

interface ExportActionsProps {
  readonly question: SearchQuery;
  readonly columns: readonly string[];
}

/** `onOpen` is called before a dialog opens. It must bring `question` up to date with the filter box. */
export function ExportActions(props: ExportActionsProps & { isLive: boolean; onOpen: () => void }): VNode {
  const { question, columns, isLive, onOpen } = props;
  const { me } = useSession();
  const [open, setOpen] = useState<'export' | 'command'>();
  const show = (dialog: typeof open): void => {
    onOpen();
    setOpen(dialog);
  };
  const close = (): void => setOpen(undefined);
  return (
    <>
      {me.info.may_export && (
        <button class="quiet" onClick={() => show('export')}>
          Export
        </button>
      )}
      <button class="quiet" onClick={() => show('command')}>
        Copy as command
      </button>
      {open === 'export' && <ExportDialog question={question} columns={columns} onClose={close} />}
      {open === 'command' && <CommandDialog question={question} isLive={isLive} onClose={close} />}
    </>
  );
}

function ExportDialog({ question, columns, onClose }: ExportActionsProps & { onClose: () => void }): VNode {
  const { winnow } = useSession();
  const [format, setFormat] = useState<Format>('jsonl');
  const [job, setJob] = useState<Export>();
  const [, redraw] = useReducer<number, void>((count) => count + 1, 0);
  useEffect(() => () => job?.reading.stop(), [job]);
  const read = async (started: Export): Promise<void> => {
    setJob(started);
    await started.reading.read();
    if (started.isWhole) saveFile(started.file());
  };
  if (job === undefined) {
    const run = async (): Promise<void> => void read(new Export(winnow, question, format, columns, redraw));
    const choice = (value: Format, label: string): VNode => (
      <label>
        <input type="radio" name="format" checked={format === value} onChange={() => setFormat(value)} /> {label}
      </label>
    );
    return (
      <Dialog title="Export" onClose={onClose} action={{ label: 'Export', run }}>
        {choice('jsonl', 'JSON lines: whole records')}
        {choice(
          'csv',
          `CSV: ${question.topics ? 'topic, ' : ''}time, partition, offset, ${columns.length > 0 ? columns.join(', ') : 'key, payload'}`,
        )}
        <p class="muted">
          This searches the whole time range again and saves every match, up to {bytesText(EXPORT_BYTES_MAX)}.
        </p>
      </Dialog>
    );
  }
  const { reading, isWhole, isFull, unreadable, unjudged } = job;
  const isBusy = reading.phase === 'reading';
  const { text } = statusOfReading(
    reading,
    isFull ? 'The file is full. Export shorter time ranges, or use "Copy as command".' : undefined,
  );
  return (
    <Dialog title="Export" onClose={onClose}>
      <p role="status" aria-busy={isBusy}>
        <Message text={text} />{' '}
        {isWhole ? `Saved ${job.file().name}, ${bytesText(job.file().size)}.` : isBusy && bytesText(job.bytes)}
      </p>
      <Notes
        texts={[unjudged > 0 && `The file lacks ${counted(unjudged, 'record')} that the filter couldn't evaluate.`]}
      />
      <Gaps readings={[reading]} />
      {unreadable > 0 && (
        <p>
          In {counted(unreadable, 'match', 'matches')} a column couldn't be read. JSON lines have the whole records.
        </p>
      )}
      {!isBusy && !isWhole && (
        <p class="note warn" role="alert">
          The export is incomplete, so it wasn't saved.
        </p>
      )}
      <div class="row">
        {isBusy && <progress class="grow" aria-label="Share read" value={reading.progress?.share_read ?? 0} />}
        {reading.phase !== 'ended' && !isFull && !cannotResume(reading.error) && (
          <button type="button" onClick={() => (isBusy ? reading.stop() : void read(job))}>
            {isBusy ? 'Stop' : 'Continue'}
          </button>
        )}
        {!isBusy && !isWhole && (reading.matches > 0 || reading.phase === 'ended') && (
          <button type="button" onClick={() => saveFile(job.file())}>
            Save as {job.file().name}
          </button>
        )}
      </div>
    </Dialog>
  );
}
