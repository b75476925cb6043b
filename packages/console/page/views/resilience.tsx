/** The overview's card on fault tolerance: which single failures the cluster would survive. */
import type { FencingEvidence, Loss, Resilience as Analysis } from '@systole/api';
import { consoleRoutes } from '@systole/api/console';
import type { JSX } from 'preact';
import { useCluster } from '../cluster.ts';
import { Card, Pending, ShortList } from '../components/layout.tsx';
import { StatusIcon, StatusLine } from '../components/status.tsx';
import { Command, Message } from '../components/text.tsx';
import { dateWithYearOf } from '../format.ts';
import { useClock, useQuery, useStateVersion } from '../hooks.ts';
import type { Tone } from '../model/states.ts';
import { urlOf } from '../router.ts';

/** A large cluster is analysed in the background, and a link can fail without a change to the CIB, so the result is polled. */
const pollMs = 5000;
const chipsMax = 12;

const kinds: Readonly<Record<Loss['kind'], string>> = {
  node: 'node',
  link: 'link',
  'fence-device': 'fence device',
  arbiter: 'arbiter',
};
const tones: Readonly<Record<Analysis['state'], Tone>> = { resilient: 'ok', degraded: 'warning', unknown: 'neutral' };

const toneOf = ({ isSurvived, problems }: Loss): Tone =>
  isSurvived ? (problems.length === 0 ? 'ok' : 'warning') : 'error';

export function Resilience(): JSX.Element {
  const { quorate } = useCluster().status;
  const version = `${useStateVersion()} ${quorate} ${useClock(pollMs)}`;
  const query = useQuery<Analysis>(urlOf(consoleRoutes.resilience, { wait: 'false' }), version);
  const { state = 'unknown', summary, fix, assumption, otherWeakPoints = [], losses = [], fencing } = query.data ?? {};
  const tone = fix === undefined ? tones[state] : 'warning';
  const sorted = losses.toSorted((a, b) => Number(a.isSurvived) - Number(b.isSurvived));
  const weak = sorted.filter(({ problems }) => problems.length > 0);
  return (
    <Card title="What the cluster would survive">
      <Pending query={query} />
      {summary !== undefined && (
        <div class={`callout ${tone}`}>
          <StatusLine tone={tone}>
            <strong>
              <Message text={summary} />
            </strong>
            {fix !== undefined && (
              <p>
                <Message text={fix} />
              </p>
            )}
            {assumption !== undefined && (
              <p>
                <Message text={`The analysis assumes that ${assumption.text}; ${assumption.fix}`} />
              </p>
            )}
          </StatusLine>
        </div>
      )}
      {otherWeakPoints.length > 0 && (
        <ShortList>
          {otherWeakPoints.map((point) => (
            <li key={point.fix}>
              <StatusLine tone="warning">
                <Message text={point.text} />
                <div class="muted">
                  <Message text={point.fix} />
                </div>
              </StatusLine>
            </li>
          ))}
        </ShortList>
      )}
      {losses.length > 0 && <p class="legend">Predicted result of losing one component:</p>}
      <div class="chips">
        {sorted.slice(0, chipsMax).map((loss) => (
          <span key={`${loss.kind} ${loss.name}`} class={`chip ${toneOf(loss)}`}>
            <StatusIcon tone={toneOf(loss)} />
            <span class="visually-hidden">{loss.isSurvived ? 'Survives' : 'Does not survive'} the loss of</span>
            {!loss.name.startsWith(kinds[loss.kind]) && <small>{kinds[loss.kind]}</small>} {loss.name}
          </span>
        ))}
        {sorted.length > chipsMax && <span class="chip">{sorted.length - chipsMax} more</span>}
      </div>
      {weak.length > 0 && (
        <details>
          <summary>Weak points: {weak.length}</summary>
          <ShortList>
            {weak.map((loss) => (
              <li key={`${loss.kind} ${loss.name}`}>
                <StatusLine tone={toneOf(loss)}>
                  <strong>
                    Loss of {loss.name.startsWith(kinds[loss.kind]) ? '' : kinds[loss.kind]} {loss.name}
                  </strong>
                  {loss.problems.map((problem) => (
                    <div key={problem.text}>
                      <Message text={problem.text} />
                      <div class="muted">
                        <Message text={problem.fix} />
                      </div>
                    </div>
                  ))}
                </StatusLine>
              </li>
            ))}
          </ShortList>
        </details>
      )}
      {fencing !== undefined && <Fencing {...fencing} />}
    </Card>
  );
}

function Fencing({ nodes, limitations }: FencingEvidence): JSX.Element {
  const proven = nodes.filter(({ provenAt }) => provenAt !== undefined);
  return (
    <details>
      <summary>
        Fencing: {proven.length === 0 ? 'never tested' : `proven for ${proven.length} of ${nodes.length} nodes`}
      </summary>
      <ShortList>
        {[
          ...nodes.map(({ node, provenAt, devices = [], testCommand }) => (
            <li key={node}>
              <StatusLine tone={provenAt === undefined ? 'neutral' : 'ok'}>
                <strong>{node}</strong>:{' '}
                {provenAt === undefined
                  ? 'never tested'
                  : `proven on ${dateWithYearOf(provenAt)} by ${devices.join(', ')}`}
                {provenAt === undefined && testCommand !== undefined && (
                  <div>
                    <Command text={testCommand} />
                  </div>
                )}
              </StatusLine>
            </li>
          )),
          ...limitations.map(({ text, fix }) => (
            <li key={text}>
              <StatusLine tone="warning">
                <Message text={text} />
                <div class="muted">
                  <Message text={fix} />
                </div>
              </StatusLine>
            </li>
          )),
        ]}
      </ShortList>
    </details>
  );
}
