/** Edits or adds one statement: a resource through a form, or any statement as text. */
import {
  type AgentForm,
  type AgentNames,
  type ConfigurationItem,
  type ConfigurationText,
  consoleRoutes,
  type PrimitiveValues,
} from '@systole/api/console';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Action } from '../components/action.tsx';
import { verbatim } from '../components/fields.tsx';
import { PageHeader, Pending } from '../components/layout.tsx';
import { useConfigurationVersion, useQuery } from '../hooks.ts';
import { linesToAdd, linesToChange, linesToReplace, quoted } from '../model/form-lines.ts';
import { pathTo, urlOf } from '../router.ts';
import { CheckedForm, useCheck } from './checked-form.tsx';
import { ResourceForm } from './resource-form.tsx';

interface Props {
  /** `kind` and `id` select the statement; without them a new one is added. `as=text` selects the text editor. */
  readonly query: URLSearchParams;
}

export function Edit({ query }: Props): JSX.Element {
  const { id, kind, as } = Object.fromEntries(query) as Readonly<Record<string, string | undefined>>;
  const configuration = useQuery<ConfigurationText>(consoleRoutes.configuration, useConfigurationVersion());
  const { data } = configuration;
  const item = data?.items.find((one) => one.id === id && one.kind === kind);
  const label = id === undefined ? 'Add to the configuration' : `Edit ${id}`;
  const hasForm = id === undefined || item?.values !== undefined;
  const isText = as === 'text' || !hasForm;
  const body = (): JSX.Element => {
    if (data === undefined) return <Pending query={configuration} />;
    if (id !== undefined && item === undefined) return <p>{id} is not in the configuration.</p>;
    if (isText) return <TextEditor key={item?.text} label={label} item={item} />;
    if (item?.values === undefined) return <NewResource items={data.items} />;
    const { values } = item;
    return (
      <AgentEditor
        key={JSON.stringify(values)}
        label={label}
        agent={values.agent}
        before={values}
        linesOf={(after) => linesToChange(item.id, values, after)}
      />
    );
  };
  return (
    <>
      <PageHeader title={label}>
        <div class="actions">
          {hasForm && (
            <a class="button" href={urlOf('/edit', { kind, id, as: isText ? '' : 'text' })}>
              {isText ? 'Edit as form' : 'Edit as text'}
            </a>
          )}
          {item !== undefined && <Action label={`Delete ${item.id}`} does={`configure delete ${quoted(item.id)}`} />}
        </div>
      </PageHeader>
      <div class="card editor">{body()}</div>
    </>
  );
}

function TextEditor({
  label,
  item,
}: {
  readonly label: string;
  readonly item: ConfigurationText['items'][number] | undefined;
}): JSX.Element {
  const before = item?.text ?? '';
  const [text, setText] = useState(before);
  const lines = text === before ? [] : linesToReplace(item, text);
  const { data, error } = useCheck(lines);
  return (
    <CheckedForm label={label} lines={lines} problem={error} findings={data?.findings ?? []}>
      <label>
        <span>
          Statements, in the syntax of <code>systole configure</code>
        </span>
        <textarea
          {...verbatim}
          rows={8}
          value={text}
          placeholder="location prefer-n1 www 50: n1"
          onInput={(event) => setText(event.currentTarget.value)}
        />
      </label>
    </CheckedForm>
  );
}

function NewResource({ items }: { readonly items: readonly ConfigurationItem[] }): JSX.Element {
  const [id, setId] = useState('');
  const [agent, setAgent] = useState('');
  const { data, error } = useQuery<AgentNames>(consoleRoutes.agents);
  const isTaken = items.some((item) => item.id === id);
  return (
    <>
      <label>
        Resource name
        <input {...verbatim} value={id} onInput={(event) => setId(event.currentTarget.value.trim())} />
      </label>
      <p role="status">{isTaken && <a href={pathTo('resource', id)}>{id} already exists.</a>}</p>
      <label>
        Agent
        <input
          {...verbatim}
          list="agents"
          value={agent}
          onInput={(event) => setAgent(event.currentTarget.value.trim())}
        />
      </label>
      <datalist id="agents">
        {data?.names.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      {data?.names.includes(agent) === true ? (
        <AgentEditor
          key={agent}
          label={`Add ${id}`}
          agent={agent}
          linesOf={(values) => (id === '' || isTaken ? [] : linesToAdd(id, values))}
        />
      ) : (
        <p class="muted">
          {error ?? 'Type part of an agent’s name, such as vip (a floating IP address), nginx, pgsql or fence_ipmilan.'}
        </p>
      )}
    </>
  );
}

interface AgentEditorProps {
  readonly label: string;
  readonly agent: string;
  /** Absent for a new resource, which starts with the operations that the agent recommends. */
  readonly before?: PrimitiveValues;
  readonly linesOf: (values: PrimitiveValues) => readonly string[];
}

function AgentEditor({ agent, before, ...rest }: AgentEditorProps): JSX.Element {
  const { data, error } = useQuery<AgentForm>(urlOf(consoleRoutes.agents, { name: agent }));
  if (data === undefined) return <Pending query={error === undefined ? {} : { error }} />;
  return (
    <ResourceForm {...rest} form={data} before={before ?? { agent, parameters: [], operations: data.operations }} />
  );
}
