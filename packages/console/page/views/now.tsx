/** The first page: what is wrong and what to do; below it what runs, and what happened just now. */
import { type ConsoleStatus, consoleRoutes, type Failovers } from '@systole/api/console';
import type { JSX } from 'preact';
import { addressOf, pathTo } from '../place.ts';
import type { Known } from '../session.ts';
import { exactTimeOf, lengthOf, timeOf } from '../times.ts';
import { Columns, Heading, Sign, useAnswer } from './common.tsx';
import { nodeState, Resources } from './resources.tsx';
import { Troubles } from './troubles.tsx';

/** Behind more resources the nodes are far away, for a thumb and for Tab. */
const inSightMax = 20;

export const Now = ({
  status,
  events,
  now,
}: Pick<Known, 'events'> & { readonly status: ConsoleStatus; readonly now: number }): JSX.Element => (
  <>
    <Heading>
      <span class="hidden">Cluster {status.cluster} now</span>
    </Heading>
    <Troubles troubles={status.troubles} now={now} />
    {status.isPartial !== true && status.troubles.every(({ level }) => level === 'note') && <LastFailover now={now} />}
    <AtWork transition={status.transition} />
    {status.resources.length > inSightMax && (
      <p class="links">
        <a href="#nodes">Skip to the nodes</a>
      </p>
    )}
    <div class="columns">
      <Resources resources={status.resources} />
      <div>
        <Nodes nodes={status.nodes} />
        <JustNow events={events} />
      </div>
    </div>
  </>
);

/** One line, also before the answer is there: nothing below it moves under a finger. */
function LastFailover({ now }: { readonly now: number }): JSX.Element {
  const { answer, problem } = useAnswer<Failovers>(consoleRoutes.failovers);
  const [last] = answer?.failovers ?? [];
  return (
    <p class="quiet">
      Last failover:{' '}
      {last === undefined ? (
        (problem ?? (answer === undefined ? '…' : 'none remembered'))
      ) : (
        <a href={addressOf('/timeline', { at: Math.round(last.from) })}>
          {timeOf(last.from, now)}, {lengthOf(last.to - last.from)}
        </a>
      )}
    </p>
  );
}

function AtWork({ transition }: Pick<ConsoleStatus, 'transition'>): JSX.Element | null {
  const { state, done = 0, pending, running = [], waitsFor } = transition;
  if (state === 'idle') return null;
  const actions = running.map(
    ({ operation, resource, node }) => `${operation} ${resource ?? ''}${node === undefined ? '' : ` on ${node}`}`,
  );
  return (
    <section class="work" aria-label="At work">
      <p>
        At work{pending === undefined ? '' : `: ${done} of ${done + pending} steps`}
        {actions.length > 0 && `; now: ${actions.join(', ')}`}
        {waitsFor !== undefined && `; waits until ${exactTimeOf(waitsFor.until)}: ${waitsFor.reason}`}
      </p>
      {pending !== undefined && <progress max={done + pending} value={done} aria-label="Steps done" />}
    </section>
  );
}

const Nodes = ({ nodes }: Pick<ConsoleStatus, 'nodes'>): JSX.Element => (
  <section aria-labelledby="nodes">
    <h2 id="nodes">
      Nodes <span class="count">{nodes.length}</span>
    </h2>
    <table>
      <Columns names={['Name', 'State']} />
      <tbody>
        {nodes.map((node) => {
          const { tone, text } = nodeState(node);
          return (
            <tr key={node.name}>
              <th scope="row">
                <a href={pathTo('node', node.name)}>{node.name}</a>
              </th>
              <td>
                <Sign tone={tone} /> {text}
              </td>
            </tr>
          );
        })}
      </tbody>
    </table>
  </section>
);

const eventsShown = 12;

const JustNow = ({ events }: Pick<Known, 'events'>): JSX.Element | null =>
  events.length === 0 ? null : (
    <section aria-labelledby="events">
      <h2 id="events">Just now</h2>
      <ul class="events">
        {events.slice(0, eventsShown).map(({ number, at, text }) => (
          <li key={number}>
            <time dateTime={new Date(at).toISOString()}>{exactTimeOf(at)}</time> {text}
          </li>
        ))}
      </ul>
    </section>
  );
