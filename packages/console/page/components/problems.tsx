/** Problem cards: the impact on the service, what failed and why, the agent's output, and the remedies. */
import type { StatusFinding } from '@systole/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useCluster } from '../cluster.ts';
import { ageOf, timeOf } from '../format.ts';
import type { Problem } from '../model/problems.ts';
import type { Tone } from '../model/states.ts';
import { pathTo, urlOf } from '../router.ts';
import { Remedies } from './action.tsx';
import { usePaged } from './layout.tsx';
import { StatusIcon, StatusLine } from './status.tsx';
import { Message, Output } from './text.tsx';

const tones: Readonly<Record<StatusFinding['level'], Tone>> = { error: 'error', warning: 'warning', note: 'neutral' };
const levels: Readonly<Record<StatusFinding['level'], string>> = { error: 'Error', warning: 'Warning', note: 'Note' };

/** With more problems than this, each kind is shown once and the rest is folded, so that one kind cannot hide another. */
const unfoldedMax = 4;

interface Props {
  readonly problems: readonly Problem[];
  /** The resource or node of the current page, which needs no link. */
  readonly subject?: string;
}

export function Problems({ problems, subject = '' }: Props): JSX.Element | null {
  if (problems.length === 0) return null;
  const kinds = Map.groupBy(problems, ({ key, kind }) => (problems.length <= unfoldedMax ? key : kind));
  return (
    <div class="problems">
      {[...kinds].map(([kind, similar]) => (
        <SimilarProblems key={kind} problems={similar} subject={subject} />
      ))}
    </div>
  );
}

function SimilarProblems({ problems, subject }: Required<Props>): JSX.Element {
  const [isOpen, setIsOpen] = useState(false);
  const { shown, more } = usePaged(problems, 20);
  const [first, ...others] = shown.map((one) => <ProblemCard key={one.key} problem={one} subject={subject} />);
  return (
    <div>
      {first}
      {others.length > 0 && (
        <details class="similar" onToggle={(event) => setIsOpen(event.currentTarget.open)}>
          <summary>{problems.length - 1} more like this</summary>
          {isOpen && (
            <div class="problems">
              {others}
              {more}
            </div>
          )}
        </details>
      )}
    </div>
  );
}

/** Drops the clause of a cause that says where the service runs now, which the title of the card already does. */
const withoutLocation = (cause: string): string => cause.replace(/(?:^|; )it is (?:now )?running [^;]*$/, '');

function ProblemCard({ problem, subject }: { readonly problem: Problem; readonly subject: string }): JSX.Element {
  const { now } = useCluster();
  const { key, level, impact, findings, remedies } = problem;
  const [first] = findings;
  const { resource, node } = first.about;
  const since = Math.min(...findings.map((one) => one.since ?? Infinity));
  const latest = findings.toSorted((a, b) => (b.since ?? 0) - (a.since ?? 0));
  const withOutput = latest.find(({ output }) => output !== undefined);
  const advice = (withOutput ?? first).advice ?? findings.find((one) => one.advice !== undefined)?.advice;
  // A failed resource leads with its impact. For a node, the impact follows the name of the node.
  const leadsWithImpact = impact !== undefined && key.startsWith('resource ');
  const tone = impact?.isUp === false ? 'error' : leadsWithImpact ? 'warning' : tones[level];
  const others = leadsWithImpact ? findings : findings.slice(1);
  const title = leadsWithImpact ? `${impact.text}${impact.isUp ? ' after a failure' : ''}` : first.text;
  return (
    <article class={`problem ${tone}`}>
      <div class="problem-title">
        <StatusIcon tone={tone} />
        <h2>
          <span class="visually-hidden">{levels[level]}: </span>
          <Message text={title} />
        </h2>
        {since !== Infinity && (
          <time dateTime={new Date(since).toISOString()}>
            {timeOf(since, now)} · {ageOf(now - since)}
          </time>
        )}
      </div>
      <div class="problem-body">
        {impact !== undefined && !leadsWithImpact && (
          <StatusLine tone={impact.isUp ? 'ok' : 'error'}>{impact.text}</StatusLine>
        )}
        {!leadsWithImpact && first.cause !== undefined && (
          <p>
            <Message text={first.cause} />
          </p>
        )}
        {others.map(({ text, cause = '' }) => {
          const reason = leadsWithImpact ? withoutLocation(cause) : cause;
          return (
            <p key={text}>
              <Message text={text} />
              {reason !== '' && <span class="muted">: {reason}</span>}
            </p>
          );
        })}
        {withOutput?.output !== undefined && (
          <Output label={`Last output on ${withOutput.about.node ?? 'the node'}`} lines={withOutput.output} />
        )}
        {advice !== undefined && (
          <p class="muted">
            <Message text={advice} isInstruction />
          </p>
        )}
        <div class="actions">
          <Remedies remedies={remedies} />
          {resource !== undefined && resource !== subject && (
            <a href={pathTo('resource', resource)} aria-label={`Details of ${resource}`}>
              Details
            </a>
          )}
          {resource === undefined && node !== undefined && node !== subject && (
            <a href={pathTo('node', node)} aria-label={`Details of ${node}`}>
              Details
            </a>
          )}
          {(resource ?? node) !== undefined && (
            <a href={urlOf('/timeline', { about: resource ?? node, at: first.since })}>History</a>
          )}
        </div>
      </div>
    </article>
  );
}
