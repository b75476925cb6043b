/** Changes one statement, or adds one: a resource by its form, anything as text. */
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
import { linesOfText, linesToAdd, linesToChange, quoted } from '../form-lines.ts';
import { addressOf, pathTo } from '../place.ts';
import { ActByLine } from './act.tsx';
import { CheckedForm, useCheck } from './checked-form.tsx';
import { Heading, useAnswer, verbatim } from './common.tsx';
import { ResourceForm } from './resource-form.tsx';

interface Properties {
  /** `kind` and `id` of the statement; absent: one is added. `as=text`: no form. */
  readonly chosen: URLSearchParams;
  /** Of the configuration. */
  readonly version: string;
}

export function Edit({ chosen, version }: Properties): JSX.Element {
  const { id, kind, as } = Object.fromEntries(chosen) as Readonly<Record<string, string | undefined>>;
  const { answer, problem } = useAnswer<ConfigurationText>(consoleRoutes.configuration, version);
  const item = answer?.items.find((one) => one.id === id && one.kind === kind);
  const label = id === undefined ? 'Add to the configuration' : `Change ${id}`;
  const hasForm = id === undefined || item?.values !== undefined;
  const isText = as === 'text' || !hasForm;
  const body = (): JSX.Element => {
    if (answer === undefined) return <p class="quiet">{problem ?? 'The node is asked…'}</p>;
    if (id !== undefined && item === undefined) return <p>{id} is not in the configuration.</p>;
    if (isText) return <AsText key={item?.text} label={label} before={item?.text ?? ''} />;
    if (item?.values === undefined) return <NewResource items={answer.items} />;
    const { values } = item;
    return (
      <ByAgent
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
      <Heading>{label}</Heading>
      {hasForm && (
        <p class="links">
          <a href={addressOf('/edit', { kind, id, as: isText ? '' : 'text' })}>{isText ? 'As a form' : 'As text'}</a>
        </p>
      )}
      {body()}
      {item !== undefined && (
        <p class="acts">
          <ActByLine label={`Delete ${item.id}…`} line={`configure delete ${quoted(item.id)}`} />
        </p>
      )}
    </>
  );
}

function AsText({ label, before }: { readonly label: string; readonly before: string }): JSX.Element {
  const [text, setText] = useState(before);
  const lines = text === before ? [] : linesOfText(text);
  const { answer, problem } = useCheck(lines);
  return (
    <CheckedForm label={label} lines={lines} problem={problem} findings={answer?.findings ?? []}>
      <label>
        Statements, as for <code>systole configure</code>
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
  const { answer, problem } = useAnswer<AgentNames>(consoleRoutes.agents);
  const isTaken = items.some((item) => item.id === id);
  return (
    <>
      <label>
        Name of the resource
        <input {...verbatim} value={id} onInput={(event) => setId(event.currentTarget.value.trim())} />
      </label>
      <p role="status">{isTaken && <a href={pathTo('resource', id)}>{id} is configured.</a>}</p>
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
        {answer?.names.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      {answer?.names.includes(agent) === true ? (
        <ByAgent
          key={agent}
          label={`Add ${id}`}
          agent={agent}
          linesOf={(values) => (id === '' || isTaken ? [] : linesToAdd(id, values))}
        />
      ) : (
        <p class="quiet">
          {problem ?? 'Type a part of its name and choose it: vip for an address, nginx, pgsql, fence_ipmilan.'}
        </p>
      )}
    </>
  );
}

interface Described {
  readonly label: string;
  readonly agent: string;
  /** Absent: what the agent advises. */
  readonly before?: PrimitiveValues;
  readonly linesOf: (values: PrimitiveValues) => readonly string[];
}

function ByAgent({ agent, before, ...rest }: Described): JSX.Element {
  const { answer, problem } = useAnswer<AgentForm>(addressOf(consoleRoutes.agents, { name: agent }));
  if (answer === undefined) return <p class="quiet">{problem ?? 'The agent is asked…'}</p>;
  return (
    <ResourceForm {...rest} form={answer} before={before ?? { agent, parameters: [], operations: answer.operations }} />
  );
}
