/** The wall display: shows from across the room whether anything is wrong, and the most severe problem. */
import type { ConsoleStatus } from '@systole/api/console';
import { describeUnhealthy } from '@systole/api/service-rows';
import type { JSX } from 'preact';
import { useCluster } from '../cluster.ts';
import { Logo } from '../components/icon.tsx';
import { StatusIcon } from '../components/status.tsx';
import { Message } from '../components/text.tsx';
import { exactTimeOf, timeOf } from '../format.ts';
import { useClock } from '../hooks.ts';
import type { Tone } from '../model/states.ts';

export function Wall({ staleSince }: { readonly staleSince: number | undefined }): JSX.Element {
  const { status } = useCluster();
  // The ticking clock shows that the display has not frozen.
  const now = useClock(1000);
  const { tone, text, detail } = summaryOf(status, staleSince);
  return (
    <main class={`wall ${tone}`}>
      <div class="split">
        <h1>{status.cluster}</h1>
        <Logo />
      </div>
      <p class="headline" role="status">
        <StatusIcon tone={tone} /> <Message text={text} />
      </p>
      <div class="split">
        <p>{detail}</p>
        <time>{exactTimeOf(now)}</time>
      </div>
    </main>
  );
}

function summaryOf(
  { node, incidents, nodes, services }: ConsoleStatus,
  staleSince: number | undefined,
): { readonly tone: Tone; readonly text: string; readonly detail: string } {
  if (staleSince !== undefined) {
    const text = `Lost connection to ${node} at ${timeOf(staleSince, Date.now())}`;
    return { tone: 'error', text, detail: 'The state of the cluster is unknown.' };
  }
  const online = `${nodes.filter(({ state }) => state === 'online').length} of ${nodes.length} nodes online`;
  const [worst, ...others] = incidents.filter(({ level }) => level !== 'note');
  const unhealthy = describeUnhealthy(services);
  if (worst === undefined && unhealthy !== undefined) return { tone: 'busy', text: unhealthy, detail: online };
  if (worst === undefined) return { tone: 'ok', text: 'Cluster is healthy', detail: online };
  const detail = others.length === 0 ? online : `${online} · ${others.length} more`;
  return { tone: worst.level === 'warning' ? 'warning' : 'error', text: worst.title, detail };
}
