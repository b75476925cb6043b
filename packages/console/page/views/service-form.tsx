/** Adds or changes a service. The fields are generated from the daemon's table of options. */
import type { ServiceMatch } from '@systole/api';
import { consoleRoutes, type Hello, type OptionField, type ServiceForm } from '@systole/api/console';
import type { JSX } from 'preact';
import { useId, useState } from 'preact/hooks';
import { ApiError, post } from '../api.ts';
import { verbatim } from '../components/fields.tsx';
import { PageHeader, Pending } from '../components/layout.tsx';
import { StatusLine } from '../components/status.tsx';
import { Command, Message, Output } from '../components/text.tsx';
import { useQuery, useStateVersion } from '../hooks.ts';
import { commandOf, definitionOf, hasLines, stackEntryOf, type Texts, textsOf } from '../model/service-definition.ts';
import { pathTo, urlOf } from '../router.ts';
import { SignInForm } from './sign-in-form.tsx';

type Stage =
  | { readonly at: 'editing' | 'waiting' }
  | { readonly at: 'preview' | 'applied'; readonly match: ServiceMatch }
  | { readonly at: 'refused'; readonly error: ApiError; readonly isDryRun: boolean };

/** `name` is that of an existing service. */
export function ServiceEditor({ name }: { readonly name: string | undefined }): JSX.Element {
  const form = useQuery<ServiceForm>(urlOf(consoleRoutes.service, { name }));
  const { data } = form;
  return (
    <>
      <PageHeader title={name === undefined ? 'Add a service' : `Change ${name}`} />
      {data === undefined ? <Pending query={form} /> : <Form key={data.service?.name} form={data} />}
    </>
  );
}

function Form({ form: { options, service } }: { readonly form: ServiceForm }): JSX.Element {
  const [before] = useState(service && textsOf(options, service.definition));
  const [name, setName] = useState(service?.name ?? '');
  const [texts, setTexts] = useState<Texts>(before ?? {});
  const [stage, setStage] = useState<Stage>({ at: 'editing' });
  const definition = definitionOf(options, texts);
  const submit = async (isDryRun: boolean): Promise<void> => {
    setStage({ at: 'waiting' });
    try {
      const match = await post<ServiceMatch>(consoleRoutes.matchService, { name, definition, isDryRun });
      // The form of a new service does not show the options that an existing one would lose.
      if (service === undefined && match.action !== 'added') throw new ApiError('refused', `${name} already exists`);
      setStage({ at: isDryRun ? 'preview' : 'applied', match });
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      setStage({ at: 'refused', error, isDryRun });
    }
  };
  const problems =
    stage.at === 'refused' ? ((stage.error.details['problems'] ?? []) as readonly { readonly option?: string }[]) : [];
  const isShown = ({ key, requires }: OptionField): boolean =>
    key in definition || (requires?.some((other) => other in definition) ?? true);
  return (
    <div class="stack">
      <form
        class="stack"
        onInput={() => stage.at !== 'waiting' && setStage({ at: 'editing' })}
        onSubmit={(event) => {
          event.preventDefault();
          void submit(true);
        }}
      >
        {service === undefined && (
          <Field
            option={{ key: 'name', kind: 'text', help: 'the name of the service' }}
            text={name}
            isLocked={stage.at === 'waiting'}
            onChange={setName}
          />
        )}
        {options.filter(isShown).map((option) => (
          <Field
            key={option.key}
            option={option}
            text={texts[option.key] ?? ''}
            isInvalid={problems.some((one) => one.option === option.key)}
            isLocked={stage.at === 'waiting'}
            onChange={(text) => setTexts({ ...texts, [option.key]: text })}
          />
        ))}
        <div class="actions">
          <button class="button primary" disabled={stage.at === 'waiting' || name === ''}>
            Preview changes
          </button>
        </div>
      </form>
      <div role="status" class="stack">
        {stage.at === 'waiting' && <StatusLine tone="busy">Checking the nodes</StatusLine>}
        {stage.at === 'refused' && <Refusal error={stage.error} retry={() => void submit(stage.isDryRun)} />}
        {stage.at === 'preview' && (
          <Preview
            match={stage.match}
            command={commandOf(options, name, texts, before)}
            entry={stackEntryOf(name, definition)}
            apply={() => void submit(false)}
          />
        )}
        {stage.at === 'applied' && <Progress name={name} match={stage.match} />}
      </div>
    </div>
  );
}

function Refusal({ error, retry }: { readonly error: ApiError; readonly retry: () => void }): JSX.Element {
  const { data } = useQuery<Hello>(consoleRoutes.hello);
  return (
    <>
      <StatusLine tone="error">
        <Message text={error.message} />
      </StatusLine>
      {error.code === 'signIn' && data !== undefined && <SignInForm methods={data.signIn} onDone={retry} />}
    </>
  );
}

interface PreviewProps {
  readonly match: ServiceMatch;
  readonly command: string | undefined;
  readonly entry: readonly string[];
  readonly apply: () => void;
}

function Preview({ match: { action, differences, remarks }, command, entry, apply }: PreviewProps): JSX.Element {
  if (action === 'unchanged') return <StatusLine tone="ok">The service already has these options.</StatusLine>;
  const lines = differences.map(({ option, before, after }) => {
    const values = (action === 'added' ? [after] : [before, after]).map((words) => words.join(', ') || '(none)');
    return `${option}: ${values.join(' → ')}`;
  });
  return (
    <>
      <Output label="Changes" lines={lines} />
      {remarks.map((remark) => (
        <StatusLine key={remark} tone="warning">
          <Message text={remark} />
        </StatusLine>
      ))}
      {command !== undefined && (
        <p>
          Equivalent command: <Command text={command} />
        </p>
      )}
      <Output label="Entry in a stack file" lines={entry} />
      <div class="actions">
        <button type="button" class="button primary" onClick={apply}>
          Apply
        </button>
      </div>
    </>
  );
}

function Progress({
  name,
  match: { action, runId },
}: {
  readonly name: string;
  readonly match: ServiceMatch;
}): JSX.Element {
  const { step = 'starting', outcome } =
    useQuery<ServiceForm>(urlOf(consoleRoutes.service, { run: runId }), useStateVersion()).data ?? {};
  if (runId !== undefined && outcome === undefined)
    return <StatusLine tone="busy">{step}. The cluster continues if you leave this page.</StatusLine>;
  if (outcome !== undefined && outcome.result !== 'succeeded')
    return (
      <StatusLine tone="error">
        <Message text={`${name} was not ${action}: ${outcome.cause ?? outcome.result}`} />
      </StatusLine>
    );
  return (
    <StatusLine tone="ok">
      <a href={pathTo('resource', name)}>{name}</a> was {action}.
    </StatusLine>
  );
}

interface FieldProps {
  readonly option: OptionField;
  readonly text: string;
  readonly isInvalid?: boolean;
  readonly isLocked: boolean;
  readonly onChange: (text: string) => void;
}

const answers: Readonly<Record<string, readonly (readonly [value: string, label: string])[]>> = {
  flag: [
    ['', 'no'],
    ['true', 'yes'],
  ],
  switch: [
    ['', 'default'],
    ['true', 'yes'],
    ['false', 'no'],
  ],
};

function Field({ option, text, isInvalid = false, isLocked, onChange }: FieldProps): JSX.Element {
  const id = useId();
  const { key, kind, help, value, choices } = option;
  const common = {
    id,
    value: text,
    disabled: isLocked,
    'aria-describedby': `${id}-about`,
    'aria-invalid': isInvalid,
    onInput: (event: { readonly currentTarget: { readonly value: string } }) => onChange(event.currentTarget.value),
  };
  const offered =
    answers[kind] ?? (kind === 'text' ? choices && ['', ...choices].map((one) => [one, one || 'default']) : undefined);
  return (
    <div class="field">
      <label for={id}>{key}</label>
      {offered !== undefined ? (
        <select {...common}>
          {offered.map(([one, label]) => (
            <option key={one} value={one}>
              {label}
            </option>
          ))}
        </select>
      ) : hasLines(option) ? (
        <textarea {...common} {...verbatim} rows={Math.max(2, text.split('\n').length)} placeholder={value} />
      ) : (
        <input {...common} {...verbatim} placeholder={value} />
      )}
      <p id={`${id}-about`} class="muted">
        {help.charAt(0).toUpperCase()}
        {help.slice(1)}.{hasLines(option) && ' One on each line.'}
      </p>
    </div>
  );
}
