/** One service: its instances, addresses, data and backups, what its failover waits for, its logs, and the actions on it. */
import type { FailoverRequirements, ServiceClients, ServiceInstance, ServiceRow } from '@systole/api';
import { describeAddresses, isRunning } from '@systole/api/service-rows';
import { Trash2, Upload } from 'lucide';
import type { JSX } from 'preact';
import { useCluster, useMayConfigure } from '../cluster.ts';
import { Action } from '../components/action.tsx';
import { Card, PageHeader, ShortList } from '../components/layout.tsx';
import { Placement, WhyHere } from '../components/placement.tsx';
import { Problems } from '../components/problems.tsx';
import { Badge, StatusLine } from '../components/status.tsx';
import { listOf } from '../format.ts';
import { isDeployable, moveOf, stateStyles } from '../model/services.ts';
import { instancesNamed, nodeState, onlineNodes, resourceStates, worstOf } from '../model/states.ts';
import { navigate, pathTo, urlOf } from '../router.ts';
import { Deploy } from './deploy-form.tsx';
import { InstanceRow, RelatedLinks } from './related.tsx';
import { MoveMenu, ResourceActions } from './resource-actions.tsx';
import { ResourceLogs } from './resource-logs.tsx';
import { Backups } from './service-backups.tsx';
import { ServiceCommands } from './service-commands.tsx';
import { Data } from './service-data.tsx';
import { Job } from './service-jobs.tsx';

interface Props {
  readonly service: ServiceRow;
}

export function Service({ service }: Props): JSX.Element {
  const mayConfigure = useMayConfigure();
  const { status, instances } = useCluster();
  const { name, state, reason, isCloned, resources, addresses, failover, data } = service;
  const { tone, label } = stateStyles[state];
  const own = instancesNamed(instances, name);
  const names = new Set([...resources, ...own.map((one) => one.name)]);
  const problems = status.incidents.filter((problem) => problem.resources.some((one) => names.has(one)));
  const offered = problems.flatMap(({ remedies }) => remedies.map(({ command }) => command));
  const backups = status.backups?.find((one) => one.service === name);
  const placed = [...(isCloned ? addresses.slice(0, 1).map(({ resource }) => resource) : []), name];
  return (
    <>
      <PageHeader
        title={name}
        badge={<Badge tone={tone}>{label}</Badge>}
        description={[describeAddresses(service), reason].filter(Boolean).join(' · ')}
      >
        {own.length > 0 && (
          <ResourceActions name={name} instances={own}>
            {isDeployable(service) && <Deploy name={name} text="Deploy" />}
            <Move service={service} />
            {mayConfigure && (
              <>
                {status.versions?.some((one) => one.service === name && one.kind === 'files') === true && (
                  <Action
                    label={`Publish files of ${name} from ${status.node}`}
                    text="Publish files"
                    icon={Upload}
                    does={{ act: 'publish', service: name }}
                  />
                )}
                <a class="button" href={urlOf('/edit-service', { name })}>
                  Change options
                </a>
                <Action
                  label={`Remove ${name}`}
                  text="Remove"
                  icon={Trash2}
                  does={{ act: 'remove', service: name }}
                  onFulfilled={() => navigate('/')}
                />
              </>
            )}
          </ResourceActions>
        )}
      </PageHeader>
      <ServiceCommands service={name} />
      <Problems problems={problems} subject={name} />
      <div class="columns">
        <div class="stack">
          {status.jobs?.flatMap((job) => (job.service === name ? <Job key={job.resource} job={job} /> : []))}
          <Instances service={service} />
          {addresses.length > 0 && <Addresses service={service} />}
          {data !== undefined && data.storage !== 'unknown' && <Data service={service} data={data} />}
          {backups !== undefined && <Backups backups={backups} />}
          <WhyHere isRunning={service.instances.some(isRunning)}>
            {placed.map((one) => (
              <Placement key={one} name={one} offered={offered} />
            ))}
          </WhyHere>
        </div>
        <div class="stack">
          {failover !== undefined && <Failover failover={failover} />}
          {resources.length > 1 && <Parts service={service} />}
          <RelatedLinks name={name} isResource />
        </div>
      </div>
      {own.length > 0 && <ResourceLogs key={name} name={name} />}
    </>
  );
}

function Move({ service }: Props): JSX.Element | null {
  const { status, instances } = useCluster();
  const move = moveOf(service, onlineNodes(status.nodes));
  if (move === undefined) return null;
  const { name, addresses } = service;
  const part = move.what === 'address' && addresses.length > 1 ? 'addresses' : move.what;
  const [text, what] = move.what === 'service' ? ['Move', name] : [`Move ${part}`, `the ${part} of ${name}`];
  const tops = addresses.map(({ resource }) => instancesNamed(instances, resource)[0]?.row.within ?? resource);
  const moved = move.what === 'address' ? [...new Set(tops)] : [name];
  return <MoveMenu text={text} resources={moved} what={what} targets={move.targets} />;
}

function Instances({ service: { instances, isCloned, state } }: Props): JSX.Element {
  const { nodes } = useCluster().status;
  const vacant = nodes
    .filter(({ name, kind }) => kind === 'member' && !instances.some(({ node }) => node === name))
    .map((node) =>
      nodeState(node).tone === 'ok' ? node.name : `${node.name} (${nodeState(node).label.toLowerCase()})`,
    );
  return (
    <Card title="Instances">
      <ShortList>
        {instances.map((instance) => (
          <InstanceLine key={instance.node} instance={instance} />
        ))}
      </ShortList>
      {instances.length === 0 && (
        <p class="muted">{state === 'stopped' ? 'It is not meant to run.' : 'None is running.'}</p>
      )}
      {isCloned && instances.length > 0 && vacant.length > 0 && <p class="muted">Not running on {listOf(vacant)}.</p>}
    </Card>
  );
}

const InstanceLine = ({
  instance: { node, state, role, detail },
}: {
  readonly instance: ServiceInstance;
}): JSX.Element => (
  <li>
    <div class="split">
      <span>
        <a href={pathTo('node', node)}>{node}</a> {role !== undefined && <span class="tag">{role}</span>}
      </span>
      <Badge tone={stateStyles[state].tone}>{stateStyles[state].label}</Badge>
    </div>
    {detail !== undefined && <p class="muted">{detail}</p>}
  </li>
);

const Addresses = ({ service: { addresses, state, clients } }: Props): JSX.Element => (
  <Card title="Addresses">
    {addresses.some(({ node }) => node !== undefined) && <ClientAccess clients={clients ?? notProbed} />}
    <ShortList>
      {addresses.map(({ resource, ip, node }) => (
        <li key={resource} class="split">
          <code>{ip}</code>
          {node === undefined ? (
            <Badge tone={state === 'stopped' ? 'neutral' : 'error'}>Not assigned</Badge>
          ) : (
            <span>
              on <a href={pathTo('node', node)}>{node}</a>
            </span>
          )}
        </li>
      ))}
    </ShortList>
  </Card>
);

const clientStyles = {
  reachable: { tone: 'ok', text: 'Reachable: other nodes can connect' },
  unreachable: { tone: 'error', text: 'Unreachable' },
  unverified: { tone: 'neutral', text: 'Client access is not verified' },
} as const;

const notProbed: ServiceClients = { state: 'unverified', detail: 'no other node probes it' };

const ClientAccess = ({ clients: { state, detail } }: { readonly clients: ServiceClients }): JSX.Element => (
  <StatusLine tone={clientStyles[state].tone}>
    {[clientStyles[state].text, detail].filter(Boolean).join(': ')}
  </StatusLine>
);

const Failover = ({
  failover: { waitsFor, reason, obstacle },
}: {
  readonly failover: FailoverRequirements;
}): JSX.Element => (
  <Card title="Failover">
    <p>
      <strong>
        {obstacle === undefined ? `Waits for ${waitsFor ?? 'neither quorum nor fencing'}` : 'Unavailable'}
      </strong>
    </p>
    <p class="muted">Reason: {obstacle ?? reason}</p>
  </Card>
);

/** One line for each primitive, with the state of its worst instance. */
function Parts({ service: { resources } }: Props): JSX.Element {
  const own = useCluster().instances.filter(({ name, row }) => resources.includes(row.within ?? name));
  const worst = [...Map.groupBy(own, ({ row }) => row.id).values()].flatMap((copies) => worstOf(copies) ?? []);
  return (
    <Card title="Resources">
      <ShortList>
        {worst.map((one) => {
          const { id, partOf, agent } = one.row;
          // The card on the data has the details of a volume.
          const label = partOf?.kind === 'data' ? resourceStates[one.state].label : one.label;
          return <InstanceRow key={id} instance={{ ...one, label }} note={partOf?.name ?? agent} />;
        })}
      </ShortList>
    </Card>
  );
}
