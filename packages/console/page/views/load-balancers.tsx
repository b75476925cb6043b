/** IPVS load balancers: each virtual service with its real servers, and a button to drain one. */
import type { LoadBalancer, LoadBalancers as Report } from '@systole/api';
import { consoleRoutes } from '@systole/api/console';
import { Pause, Play, Split } from 'lucide';
import type { JSX } from 'preact';
import { Action } from '../components/action.tsx';
import { Card, Empty, ErrorMessage, PageHeader, Pending, TableHead, usePaged } from '../components/layout.tsx';
import { Badge, StatusLine } from '../components/status.tsx';
import { countOf, listOf } from '../format.ts';
import { useClock, useConfigurationVersion, useQuery } from '../hooks.ts';
import {
  drainEntriesOf,
  type RealServer,
  servicesOf,
  toggleDrainLine,
  type VirtualService,
} from '../model/real-servers.ts';
import type { Tone } from '../model/states.ts';
import { pathTo } from '../router.ts';

/** Connection counts are not part of the status stream, so they are polled. */
const pollMs = 5000;

const protocols: Readonly<Record<string, string>> = {
  '-t': 'TCP',
  '-u': 'UDP',
  '-f': 'Firewall mark',
  '--sctp-service': 'SCTP',
};

export function LoadBalancers(): JSX.Element {
  const query = useQuery<Report>(consoleRoutes.loadBalancers, `${useConfigurationVersion()} ${useClock(pollMs)}`);
  const { balancers, missing = [] } = query.data ?? {};
  return (
    <>
      <PageHeader
        title="Load balancers"
        description="A drained server keeps its connections and receives no new ones."
      />
      <Pending query={query} />
      {missing.length > 0 && <StatusLine tone="warning">No response from {listOf(missing)}.</StatusLine>}
      {balancers?.length === 0 && (
        <div class="card">
          <Empty icon={Split}>No resource uses the agent ocf:systole:ipvs.</Empty>
        </div>
      )}
      {balancers?.map((balancer) => (
        <Balancer key={balancer.resource} balancer={balancer} />
      ))}
    </>
  );
}

function Balancer({ balancer }: { readonly balancer: LoadBalancer }): JSX.Element {
  const { resource, directors } = balancer;
  const { shown, more } = usePaged(servicesOf(balancer), 10);
  return (
    <>
      {directors.length === 0 && (
        <div class="callout error">
          <StatusLine tone="error">
            No director reports <a href={pathTo('resource', resource)}>{resource}</a> as running.
          </StatusLine>
        </div>
      )}
      {directors.map(
        ({ node, problem }) =>
          problem !== undefined && <ErrorMessage key={node} text={`${resource} on ${node}: ${problem}`} />,
      )}
      {shown.map((service) => (
        <Service key={service.name} service={service} balancer={balancer} />
      ))}
      {more}
    </>
  );
}

function Service({
  service,
  balancer,
}: {
  readonly service: VirtualService;
  readonly balancer: LoadBalancer;
}): JSX.Element {
  const { name, scheduler, servers } = service;
  const serving = servers.filter(({ weight }) => weight > 0);
  const connections = servers.reduce((sum, { activeConnections }) => sum + activeConnections, 0);
  const busiest = Math.max(1, ...servers.map(({ activeConnections }) => activeConnections));
  const tone = serving.length === 0 ? 'error' : servers.some(({ failures }) => failures.length > 0) ? 'warning' : 'ok';
  const summary = (
    <Badge tone={tone}>
      {serving.length} of {servers.length} in service
    </Badge>
  );
  return (
    <Card title={name.replace(/^\S+/, (flag) => protocols[flag] ?? flag)} aside={summary}>
      <p class="muted">
        <a href={pathTo('resource', balancer.resource)}>{balancer.resource}</a> on{' '}
        {listOf(balancer.directors.map(({ node }) => node))} · scheduler {scheduler} ·{' '}
        {countOf(connections, 'active connection')}
      </p>
      <table class="server-table">
        <TableHead columns={['Real server', 'Health', 'Weight', 'Connections', 'Action']} />
        <tbody>
          {servers.map((server) => {
            const { address, weight, configuredWeight, activeConnections, inactiveConnections, failures } = server;
            const [state, text] = healthOf(server);
            return (
              <tr key={address}>
                <th scope="row">{address}</th>
                <td>
                  <Badge tone={state}>{text}</Badge>
                  {[...Map.groupBy(failures, ({ reason }) => reason)].map(([reason, own]) => (
                    <div key={reason} class="legend">
                      {listOf(own.map(({ node }) => node))}: {reason}
                    </div>
                  ))}
                </td>
                <td data-label="Weight">
                  {weight}
                  {weight !== configuredWeight && <span class="muted"> of {configuredWeight}</span>}
                </td>
                <td>
                  {activeConnections} active <span class="muted">· {inactiveConnections} inactive</span>
                  <span class="score-track" aria-hidden="true">
                    <span class="chosen" style={{ width: `${(100 * activeConnections) / busiest}%` }} />
                  </span>
                </td>
                <td>
                  <Drain server={server} balancer={balancer} isLast={serving.length === 1 && weight > 0} />
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </Card>
  );
}

function healthOf({ health, drainedBy, activeConnections }: RealServer): readonly [Tone, string] {
  if (health === 'down') return ['error', 'Down'];
  if (drainedBy !== undefined) return activeConnections > 0 ? ['busy', 'Draining'] : ['neutral', 'Drained'];
  if (health === 'degraded') return ['warning', 'Partly reachable'];
  return health === 'up' ? ['ok', 'Up'] : ['neutral', 'No health check'];
}

interface DrainProps {
  readonly server: RealServer;
  readonly balancer: LoadBalancer;
  /** No other server of the virtual service accepts connections. */
  readonly isLast: boolean;
}

function Drain({ server: { address, drainedBy }, balancer, isLast }: DrainProps): JSX.Element {
  const line = toggleDrainLine(balancer, address);
  if (drainEntriesOf(balancer, address).length > 0)
    return <Action label={`Resume ${address}`} text="Resume" icon={Play} does={line} />;
  if (drainedBy === 'file') return <span class="legend">Drained by a file in the maintenance directory</span>;
  return (
    <Action
      label={`Drain ${address}${isLast ? ', the last server in service' : ''}`}
      text="Drain"
      icon={Pause}
      variant={isLast ? 'danger' : 'plain'}
      does={line}
    />
  );
}
