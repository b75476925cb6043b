/** One resource: how it is, why it is there and not elsewhere, and what keeps it from running. */
import type { InstanceAnswer, ResourceRow } from '@systole/api';
import { type ConsoleStatus, consoleRoutes, type Why } from '@systole/api/console';
import type { JSX } from 'preact';
import { pathTo } from '../place.ts';
import { Act, ActByLine, Cures } from './act.tsx';
import { Columns, Heading, More, Sign, useAnswer, useStateVersion } from './common.tsx';
import { nameOf, stateOf, toneOf } from './resources.tsx';
import { Troubles } from './troubles.tsx';

interface Properties {
  readonly name: string;
  readonly status: ConsoleStatus;
  readonly now: number;
}

export function Resource({ name, status, now }: Properties): JSX.Element {
  const rows = status.resources.filter(({ id, within }) => nameOf(id) === name || within === name);
  const own = status.troubles.filter(({ about }) => about.resource === name);
  const offered = new Set(own.flatMap(({ cures }) => cures.map(({ label }) => label)));
  const version = useStateVersion(status);
  const { answer, problem } = useAnswer<Why>(`${consoleRoutes.why}?about=${encodeURIComponent(name)}`, version);
  return (
    <>
      <Heading>{name}</Heading>
      {rows.map((row) => (
        <p key={`${row.id} ${row.nodes.join()}`} class="state">
          <Sign tone={toneOf(row)} />{' '}
          {nameOf(row.id) !== name && <a href={pathTo('resource', nameOf(row.id))}>{row.id}</a>} {stateOf(row)}
          {row.nodes.length > 0 && ` on ${row.nodes.join(', ')}`}
          {row.agent !== undefined && <span class="quiet"> {row.agent}</span>}
        </p>
      ))}
      {own.length > 0 && <Troubles troubles={own} now={now} here={name} />}
      {rows.length > 0 && <Actions name={name} rows={rows} status={status} />}
      <h2>Why?</h2>
      {problem !== undefined && <p>{problem}</p>}
      {answer === undefined && problem === undefined && <p class="quiet">The policy engine is asked…</p>}
      {answer?.answers.map((one) => (
        <Instance
          key={`${one.resource} ${one.nodes.join()}`}
          answer={{ ...one, cures: one.cures?.filter(({ label }) => !offered.has(label)) ?? [] }}
          hasSeveral={answer.answers.length > 1}
          moved={movedWith(rows)}
        />
      ))}
      <More name={name} />
    </>
  );
}

/** What is moved to move these: a member of a group goes with the whole. Undefined: they are on several nodes, each where it is. */
function movedWith(rows: readonly ResourceRow[]): string | undefined {
  const places = new Set(rows.filter(({ role }) => role !== 'Unpromoted').flatMap(({ nodes }) => nodes));
  const [row] = rows;
  return places.size === 1 && row !== undefined ? (row.within ?? nameOf(row.id)) : undefined;
}

interface Acted {
  readonly name: string;
  readonly rows: readonly ResourceRow[];
  readonly status: ConsoleStatus;
}

function Actions({ name, rows, status }: Acted): JSX.Element {
  const isUp = rows.some(({ nodes }) => nodes.length > 0);
  const isStopped = rows.some(({ flags }) => flags.includes('disabled'));
  const isManaged = rows.every(({ managed }) => managed);
  const hasFailed = status.failures.some(({ resource }) => rows.some(({ id }) => nameOf(id) === nameOf(resource)));
  return (
    <p class="acts">
      {isUp && <ActByLine label={`Restart ${name}…`} line={`resource restart ${name}`} />}
      {isStopped ? (
        <ActByLine label={`Start ${name}…`} line={`resource start ${name}`} />
      ) : (
        <ActByLine label={`Stop ${name}…`} line={`resource stop ${name}`} />
      )}
      {hasFailed && <Act label={`Clean up ${name}…`} draft={{ act: 'cleanUp', resource: name }} />}
      {isManaged ? (
        <ActByLine label={`Leave ${name} alone…`} line={`resource unmanage ${name}`} />
      ) : (
        <ActByLine label={`Manage ${name} again…`} line={`resource manage ${name}`} />
      )}
    </p>
  );
}

function Instance({
  answer,
  hasSeveral,
  moved,
}: {
  readonly answer: InstanceAnswer;
  readonly hasSeveral: boolean;
  readonly moved: string | undefined;
}): JSX.Element {
  const { resource, nodes, sentence, obstacles, where, actions, cures = [] } = answer;
  return (
    <section>
      {hasSeveral && <h3>{nodes.length === 0 ? resource : `${resource} on ${nodes.join(', ')}`}</h3>}
      <p>{sentence}</p>
      {obstacles.length > 0 && (
        <ul>
          {obstacles.map((obstacle) => (
            <li key={obstacle}>{obstacle}</li>
          ))}
        </ul>
      )}
      <Cures cures={cures} />
      {actions.length > 0 && (
        <>
          <h3>What will be done</h3>
          <ul>
            {actions.map(({ key, sentence: text }) => (
              <li key={key}>{text}</li>
            ))}
          </ul>
        </>
      )}
      {where.length > 0 && (
        <table>
          <Columns names={['Node', 'Score', 'Because']} />
          <tbody>
            {where.map(({ node, isHere, score, reasons }) => (
              <tr key={node} class={isHere ? 'here' : ''}>
                <th scope="row">
                  <a href={pathTo('node', node)}>{node}</a>
                  {isHere && <span class="quiet"> here</span>}
                </th>
                <td class="score">{scoreText(score)}</td>
                <td>
                  {reasons.map((reason) => (
                    <div key={reason}>{reason}</div>
                  ))}
                  {moved !== undefined && !isHere && score !== undefined && score > -infinity && (
                    <p>
                      <ActByLine label={`Move ${moved} to ${node}…`} line={`resource move ${moved} ${node}`} />
                    </p>
                  )}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

const infinity = 1_000_000;

const scoreText = (score: number | undefined): string => {
  if (score === undefined || score <= -infinity) return 'must not';
  return score >= infinity ? 'must' : String(score);
};
