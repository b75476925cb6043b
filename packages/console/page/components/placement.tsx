/** Explains why a resource runs where it does: the policy engine's sentence, obstacles, and each node's score as a bar. */
import type { InstanceAnswer, PlaceAnswer } from '@systole/api';
import { consoleRoutes, type Why } from '@systole/api/console';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useCluster } from '../cluster.ts';
import { useQuery, useStateVersion } from '../hooks.ts';
import { groupOf } from '../model/resource-tree.ts';
import { serviceOf } from '../model/services.ts';
import { pathTo, urlOf } from '../router.ts';
import { Remedies } from './action.tsx';
import { Pending, usePaged } from './layout.tsx';
import { StatusLine } from './status.tsx';
import { Message } from './text.tsx';

const infinity = 1_000_000;

/** Hides placements until the user asks for them, unless their resource is not running. They are loaded only when shown. */
export function WhyHere({
  isRunning,
  children,
}: {
  readonly isRunning: boolean;
  readonly children: ComponentChildren;
}): JSX.Element {
  const [isOpen, setIsOpen] = useState(!isRunning);
  return (
    <details class="card why" open={isOpen} onToggle={(event) => setIsOpen(event.currentTarget.open)}>
      <summary>{isRunning ? 'Why here?' : 'Why is it not running?'}</summary>
      {isOpen && <div class="stack">{children}</div>}
    </details>
  );
}

/** `offered`: commands of remedies that the page already shows elsewhere. */
export function Placement({
  name,
  offered = [],
}: {
  readonly name: string;
  readonly offered?: readonly string[];
}): JSX.Element {
  const { status, instances } = useCluster();
  const group = groupOf(instances, name);
  const service = serviceOf(status.services, name);
  // Each running instance of a clone excludes the others from its node, so their scores look like bans and explain nothing.
  const isCloned = service?.isCloned === true && !service.addresses.some(({ resource }) => resource === name);
  const query = useQuery<Why>(urlOf(consoleRoutes.why, { about: group?.name ?? name }), useStateVersion());
  const answers = query.data?.answers ?? [];
  // The first member decides where a group runs. The others can only follow it, so their own scores explain nothing.
  const leader = answers.find(({ resource }) => resource === group?.members[0]);
  const followers = answers.filter(
    (one) => one !== leader && (name === group?.name || one.resource === name) && hasDetails(one),
  );
  const { shown, more } = usePaged(leader === undefined ? answers : [leader, ...followers], 4);
  return (
    <div class="stack">
      <Pending query={query} />
      {group !== undefined && leader !== undefined && (
        <p class="muted">
          The members of {group.name} run together, on the node chosen for {leader.resource}.
        </p>
      )}
      {shown.map((answer, index) => (
        <Explanation
          key={`${answer.resource} ${index}`}
          answer={{ ...answer, cures: answer.cures?.filter(({ command }) => !offered.includes(command)) ?? [] }}
          showsScores={isCloned ? answer.nodes.length === 0 : leader === undefined || answer === leader}
        />
      ))}
      {more}
    </div>
  );
}

const hasDetails = ({ nodes, obstacles, actions }: InstanceAnswer): boolean =>
  nodes.length === 0 || obstacles.length + actions.length > 0;

function Explanation({
  answer,
  showsScores,
}: {
  readonly answer: InstanceAnswer;
  readonly showsScores: boolean;
}): JSX.Element {
  const { sentence, obstacles, where, actions, cures = [] } = answer;
  return (
    <div class="stack">
      <p class="lead">
        <Message text={sentence} />
      </p>
      {obstacles.map((obstacle) => (
        <StatusLine key={obstacle} tone="warning">
          <Message text={obstacle} />
        </StatusLine>
      ))}
      {actions.map(({ key, sentence: text }) => (
        <StatusLine key={key} tone="busy">
          Planned: {text}
        </StatusLine>
      ))}
      {cures.length > 0 && (
        <div class="actions">
          <Remedies remedies={cures} />
        </div>
      )}
      {showsScores && where.length > 0 && <Scores places={where} />}
    </div>
  );
}

function Scores({ places }: { readonly places: readonly PlaceAnswer[] }): JSX.Element {
  const { shown, more } = usePaged(places, 6);
  const sizes = places.map(({ score = -infinity }) => Math.abs(score));
  // Finite scores leave room, so that an infinite one is visibly longer.
  const scale =
    Math.max(1, ...sizes.filter((size) => size < infinity)) * (sizes.some((size) => size >= infinity) ? 1.25 : 1);
  return (
    <>
      <ul class="scores" aria-label="Score of each node">
        {shown.map(({ node, isHere, score = -infinity, reasons }) => (
          <li key={node}>
            <span>
              <a href={pathTo('node', node)}>{node}</a> {isHere && <span class="tag">current</span>}
            </span>
            <strong>{score <= -infinity ? 'Not allowed' : score >= infinity ? 'Required' : score}</strong>
            <span class="score-track" aria-hidden="true">
              <span
                class={score <= -infinity ? 'banned' : score < 0 ? 'negative' : isHere ? 'chosen' : ''}
                style={{ width: `${Math.min(100, (100 * Math.abs(score)) / scale)}%` }}
              />
            </span>
            <span class="reasons">{reasons.join(' · ')}</span>
          </li>
        ))}
      </ul>
      {more}
    </>
  );
}
