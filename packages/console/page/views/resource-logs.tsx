/** The recent output of a resource's services. It is loaded on request, because every node has to read its logs. */
import type { ResourceLogs as Report } from '@systole/api';
import { consoleRoutes } from '@systole/api/console';
import type { JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { MayReadLogsContext } from '../cluster.ts';
import { Card, Pending } from '../components/layout.tsx';
import { StatusLine } from '../components/status.tsx';
import { Output } from '../components/text.tsx';
import { useQuery } from '../hooks.ts';

const lines = 100;

export function ResourceLogs({ name }: { readonly name: string }): JSX.Element | null {
  const [loads, setLoads] = useState(0);
  if (!useContext(MayReadLogsContext)) return null;
  const button = (
    <button type="button" class="button" onClick={() => setLoads(loads + 1)}>
      {loads === 0 ? 'Show logs' : 'Refresh'}
    </button>
  );
  return (
    <Card title="Logs" aside={button}>
      {loads > 0 && <Logs name={name} version={loads} />}
    </Card>
  );
}

function Logs({ name, version }: { readonly name: string; readonly version: number }): JSX.Element {
  const path = `${consoleRoutes.resourceLogs}?resource=${encodeURIComponent(name)}&lines=${lines}`;
  const query = useQuery<Report>(path, version);
  const { logs, missing = [] } = query.data ?? {};
  return (
    <div class="stack">
      <Pending query={query} />
      {logs?.length === 0 && <p>No output of {name} was found.</p>}
      {logs !== undefined && logs.length > 0 && <p class="muted">Times are in each node’s time zone.</p>}
      {logs?.toReversed().map(({ resource, node, source, lines: output, problem }) => {
        const label = `${resource} on ${node}: ${source}`;
        return (
          <Output
            key={label}
            label={label}
            lines={problem === undefined ? output : [`Cannot be read: ${problem}`]}
            isAtEnd
          />
        );
      })}
      {missing.map(({ node, reason }) => (
        <StatusLine key={node} tone="warning">
          The logs of {node} are missing: {reason}.
        </StatusLine>
      ))}
    </div>
  );
}
