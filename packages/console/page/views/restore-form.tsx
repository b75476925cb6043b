/** Chooses the time for `service restore`, in a picture of the periods that can be restored or in a field. */
import type { BackupRow } from '@systole/api';
import type { JSX } from 'preact';
import { useContext, useId } from 'preact/hooks';
import { useCluster } from '../cluster.ts';
import { OpenActionContext } from '../components/action.tsx';
import { PageHeader } from '../components/layout.tsx';
import { RestorableStrip } from '../components/restorable-strip.tsx';
import { StatusLine } from '../components/status.tsx';
import { Command } from '../components/text.tsx';
import { momentOf } from '../format.ts';
import { choiceOf, fieldValueOf, restorableBefore, restorablePeriods, spanOf } from '../model/restore-times.ts';
import { navigate, pathTo } from '../router.ts';
import { useEditing } from './editing.tsx';
import { Field, type Offered } from './option-field.tsx';
import { ServiceCommands } from './service-commands.tsx';

const targetField = {
  key: 'target',
  kind: 'text',
  label: 'Restore to',
  help: 'to undo a mistake, choose a time just before it',
};
const targets: Offered = [
  ['time', 'A point in time'],
  ['latest', 'The latest backup'],
];

export function RestoreForm({ name }: { readonly name: string }): JSX.Element {
  const backups = useCluster().status.backups?.find(({ service }) => service === name);
  if (backups === undefined) return <PageHeader title={`Restore ${name}`} description={`${name} has no backups.`} />;
  return (
    <>
      <PageHeader
        title={`Restore ${name}`}
        description="This replaces the service’s data, and restarts it. The present data is kept on its node."
      />
      <ServiceCommands service={name} />
      <Form backups={backups} />
    </>
  );
}

function Form({ backups }: { readonly backups: BackupRow }): JSX.Element {
  const [open, { now }, id] = [useContext(OpenActionContext), useCluster(), useId()];
  const { service } = backups;
  const { edits, change } = useEditing({ value: service, epoch: 0 });
  const { target = 'time', typed = '', picked = '' } = edits;
  const periods = restorablePeriods(backups);
  const span = spanOf(periods, now);
  const { at, problem } = target === 'time' ? choiceOf(periods, typed, Number(picked)) : {};
  const isChosen = target === 'latest' || at !== undefined;
  const pick = (slider: HTMLInputElement): void => {
    const time = restorableBefore(periods, slider.valueAsNumber) ?? span.from;
    change({ target: 'time', typed: fieldValueOf(time), picked: String(time) });
  };
  const shown = at ?? periods.at(-1)?.to ?? now;
  return (
    <form
      class="card editor"
      onSubmit={(event) => {
        event.preventDefault();
        if (!isChosen) return;
        open?.({
          label: `Restore ${service} to ${at === undefined ? 'the latest backup' : momentOf(at)}`,
          draft: { act: 'restore', service, ...(at !== undefined && { at }) },
          onFulfilled: () => navigate(pathTo('resource', service)),
        });
      }}
    >
      {periods.length === 0 ? (
        <p>No node has reported what can be restored. The restore checks the time before it stops the service.</p>
      ) : (
        <RestorableStrip periods={periods} span={span}>
          <input
            type="range"
            aria-label="Time in the restorable period"
            aria-valuetext={momentOf(shown)}
            min={span.from}
            max={span.to}
            step={1000}
            value={shown}
            onInput={(event) => pick(event.currentTarget)}
          />
        </RestorableStrip>
      )}
      <Field
        option={targetField}
        text={target}
        offered={targets}
        error={undefined}
        onChange={(one) => change({ target: one })}
      />
      {target === 'time' && (
        <div class="field">
          <label for={id}>Time</label>
          <input
            id={id}
            type="datetime-local"
            step={1}
            value={typed}
            aria-describedby={`${id}-about`}
            aria-invalid={problem !== undefined}
            onInput={(event) => change({ typed: event.currentTarget.value, picked: '' })}
          />
          <div id={`${id}-about`}>
            {problem !== undefined && <StatusLine tone="error">{problem}</StatusLine>}
            <p class="muted">
              Drag the marker above, or type a time in {new Intl.DateTimeFormat().resolvedOptions().timeZone}, your
              browser’s time zone.
            </p>
          </div>
        </div>
      )}
      <div class="actions">
        <button class="button primary" disabled={open === undefined || !isChosen}>
          Preview restore
        </button>
      </div>
      {isChosen && (
        <p class="muted">
          To read that data without changing the service, restore a copy on a node:{' '}
          <Command
            text={`systole service restore ${service}${at === undefined ? '' : ` --at ${new Date(at).toISOString().replace('.000', '')}`}`}
          />
        </p>
      )}
    </form>
  );
}
