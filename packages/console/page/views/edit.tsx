/** Edits or adds one statement: a resource through a form, or any statement as text. */
import { type AgentForm, type AgentNames, type ConfigurationText, consoleRoutes } from '@systole/api/console';
import type { JSX } from 'preact';
import { Action } from '../components/action.tsx';
import { verbatim } from '../components/fields.tsx';
import { PageHeader, Pending } from '../components/layout.tsx';
import { type Loaded, useConfigurationVersion, useQuery } from '../hooks.ts';
import {
  editedStatement,
  editedValues,
  type Edits,
  linesToChange,
  linesToReplace,
  quoted,
  statementToAdd,
} from '../model/form-lines.ts';
import { navigate, pathTo, urlOf } from '../router.ts';
import { CheckedForm, useCheck } from './checked-form.tsx';
import { ConcurrentChange, useEditing } from './editing.tsx';
import { ResourceForm } from './resource-form.tsx';

interface Props {
  /** `kind` and `id` select the statement; without them a new one is added. `as=text` selects the text editor. */
  readonly query: URLSearchParams;
}

/** The keys of the fields that are no parameters. */
const [idKey, agentKey, textKey] = [' id', ' agent', ' text'];

export function Edit({ query }: Props): JSX.Element {
  const configuration = useQuery<ConfigurationText>(consoleRoutes.configuration, useConfigurationVersion());
  const { data } = configuration;
  return data === undefined ? <Pending query={configuration} /> : <Editor query={query} configuration={data} />;
}

function Editor({
  query,
  configuration: { items, version },
}: Props & { readonly configuration: ConfigurationText }): JSX.Element {
  const { id, kind, as } = Object.fromEntries(query) as Readonly<Record<string, string | undefined>>;
  const live = items.find((one) => one.id === id && one.kind === kind);
  const editing = useEditing({ value: live, epoch: Number(version.split('.')[1]) });
  const { base, edits, change } = editing;
  const item = base.value;
  const label = id === undefined ? 'Add to the configuration' : `Edit ${id}`;
  // Text cannot be turned back into fields.
  const hasForm = (id === undefined || item?.values !== undefined) && edits[textKey] === undefined;
  const isText = as === 'text' || !hasForm;

  const [name = '', typedAgent = ''] = [edits[idKey]?.trim(), edits[agentKey]?.trim()];
  const agents = useQuery<AgentNames>(id === undefined ? consoleRoutes.agents : undefined);
  const agent = item?.values?.agent ?? agents.data?.names.find((one) => one === typedAgent);
  const form = useQuery<AgentForm>(agent && urlOf(consoleRoutes.agents, { name: agent }));
  // A new resource starts with the operations that the agent recommends.
  const before = item?.values ?? { agent: typedAgent, parameters: [], operations: form.data?.operations ?? [] };
  const values = editedValues(before, edits, form.data?.parameters.map((one) => one.name) ?? []);
  const isTaken = items.some((one) => one.id === name);
  const added = name === '' && typedAgent === '' ? '' : statementToAdd(name, values);
  const text =
    edits[textKey] ??
    (item === undefined ? added : item.values === undefined ? item.text : editedStatement(item.text, before, values));

  const linesOfInput = (): readonly string[] => {
    if (isText) return text === (item?.text ?? '') ? [] : linesToReplace(item, text);
    if (item !== undefined) return linesToChange(item.id, before, values);
    return name === '' || isTaken || form.data === undefined ? [] : [`configure ${added}`];
  };
  const lines = linesOfInput();
  const draft = lines.length === 0 ? undefined : { lines, ...(item && editing.merging) };
  const { findings, error } = useCheck(draft);
  const onFulfilled =
    id === undefined ? () => navigate(isText ? '/configuration' : pathTo('resource', name)) : editing.discard;
  return (
    <>
      <PageHeader title={label}>
        <div class="actions">
          {hasForm && (
            <a class="button" href={urlOf('/edit', { kind, id, as: isText ? '' : 'text' })}>
              {isText ? 'Edit as form' : 'Edit as text'}
            </a>
          )}
          {live !== undefined && (
            <Action
              label={`Delete ${live.id}`}
              does={`configure delete ${quoted(live.id)}`}
              onFulfilled={editing.discard}
            />
          )}
        </div>
      </PageHeader>
      <div class="card editor">
        {(editing.isOutdated || error?.code === 'conflict') && <ConcurrentChange {...editing} />}
        {id !== undefined && item === undefined ? (
          <p>{id} is not in the configuration.</p>
        ) : (
          <CheckedForm
            proposal={draft && { label: id === undefined && !isText ? `Add ${name}` : label, draft, onFulfilled }}
            findings={findings.filter(({ parameter }) => isText || parameter === undefined)}
            {...(error && { error })}
          >
            {isText && <TextField text={text} onChange={(value) => change({ [textKey]: value })} />}
            {!isText && id === undefined && (
              <NewResource
                edits={edits}
                agents={agents}
                isTaken={isTaken}
                hasAgent={agent !== undefined}
                onChange={change}
              />
            )}
            {!isText && agent !== undefined && <Pending query={form} />}
            {!isText && form.data !== undefined && (
              <ResourceForm form={form.data} before={before} values={values} findings={findings} onChange={change} />
            )}
          </CheckedForm>
        )}
      </div>
    </>
  );
}

const TextField = ({
  text,
  onChange,
}: {
  readonly text: string;
  readonly onChange: (text: string) => void;
}): JSX.Element => (
  <label>
    <span>
      Statements, in the syntax of <code>systole configure</code>
    </span>
    <textarea
      {...verbatim}
      rows={8}
      value={text}
      placeholder="location prefer-n1 www 50: n1"
      onInput={(event) => onChange(event.currentTarget.value)}
    />
  </label>
);

interface NewResourceProps {
  readonly edits: Edits;
  readonly agents: Loaded<AgentNames>;
  readonly isTaken: boolean;
  readonly hasAgent: boolean;
  readonly onChange: (edits: Edits) => void;
}

function NewResource({ edits, agents, isTaken, hasAgent, onChange }: NewResourceProps): JSX.Element {
  const id = edits[idKey] ?? '';
  return (
    <>
      <p class="muted">
        This adds a single resource. For a program with its address and health check,{' '}
        <a href="/edit-service">add a service</a>.
      </p>
      <label>
        Resource name
        <input {...verbatim} value={id} onInput={(event) => onChange({ [idKey]: event.currentTarget.value })} />
      </label>
      <p role="status">{isTaken && <a href={pathTo('resource', id.trim())}>{id} already exists.</a>}</p>
      <label>
        Agent
        <input
          {...verbatim}
          list="agents"
          value={edits[agentKey] ?? ''}
          onInput={(event) => onChange({ [agentKey]: event.currentTarget.value })}
        />
      </label>
      <datalist id="agents">
        {agents.data?.names.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      {!hasAgent && (
        <p class="muted">
          {agents.error ??
            'Type part of an agent’s name, such as vip (a floating IP address), nginx, pgsql or fence_ipmilan.'}
        </p>
      )}
    </>
  );
}
