/** A scheduled job of a service: its next run, and its last ones. */
import type { JobRow } from '@systole/api';
import { Play } from 'lucide';
import type { JSX } from 'preact';
import { useCluster } from '../cluster.ts';
import { Action } from '../components/action.tsx';
import { Card, ShortList } from '../components/layout.tsx';
import { Badge } from '../components/status.tsx';
import { Message } from '../components/text.tsx';
import { durationOf, timeOf } from '../format.ts';
import { nextRunOf, runStyles } from '../model/services.ts';

export function Job({ job }: { readonly job: JobRow }): JSX.Element {
  const { now } = useCluster();
  const { name, service, schedule, timeZone, runs } = job;
  const runNow = <Action label={`Run now: ${service}`} text="Run now" icon={Play} does={{ act: 'run', service }} />;
  return (
    <Card title={name === service ? 'Runs' : `Runs of ${name}`} aside={runNow}>
      <p>
        <Message text={nextRunOf(job, now)} />
      </p>
      {schedule !== undefined && (
        <p class="muted">
          Schedule: <code>{schedule}</code> {timeZone !== undefined && `(${timeZone})`}
        </p>
      )}
      {runs.length === 0 && <p class="muted">It has not run yet.</p>}
      <ShortList>
        {runs.map((run) => (
          <Run key={run.id} run={run} />
        ))}
      </ShortList>
    </Card>
  );
}

/** `title` says what has run, if the list has several kinds. */
export function Run({ run, title }: { readonly run: JobRow['runs'][number]; readonly title?: string }): JSX.Element {
  const { now } = useCluster();
  const { node, user, trigger, startedAt, endedAt, result, cause } = run;
  const { tone, label } = runStyles[result ?? 'running'];
  // The end of an interrupted run is only the time at which the cluster has noticed it.
  const tookMs =
    endedAt === undefined || result === 'interrupted' || result === 'missed' ? undefined : (endedAt - startedAt) * 1000;
  const notes = [
    cause,
    tookMs !== undefined && `took ${tookMs === 0 ? 'under 1 s' : durationOf(tookMs)}`,
    trigger === 'request' && `requested by ${user}`,
    trigger === 'repeat' && 'repeated',
  ];
  return (
    <li>
      <div class="split">
        <span>
          {title !== undefined && `${title}: `}
          {timeOf(startedAt * 1000, now)} on {node}
        </span>
        <Badge tone={tone}>{label}</Badge>
      </div>
      <p class="muted">{notes.filter(Boolean).join(' · ')}</p>
    </li>
  );
}
