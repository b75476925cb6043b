/**
 * Expands a bundle into ordinary resources: a container, an address and a connection for each replica, and a clone of
 * the bundled primitive. The parameters are part of the recorded digests, so changing even a space in them would
 * restart every container during an upgrade.
 */
import type { Bundle, Clone, Primitive } from '@systole/cib';
import { guestConnection, implicitPrimitive, setOf, type Values } from './implicit.ts';
import { booleanOf, integerOf } from './values.ts';

/** As the `addr` of a replica's connection, stands for the node that runs the container. */
export const containerHost = '#uname';

const defaultControlPort = '3121';
const keyFile = '/etc/pacemaker/authkey';
const monitored = [{ name: 'monitor', interval: '60s' }];

interface ReplicaName {
  readonly name: string;
  readonly ipAddress: string | undefined;
}

interface ExpandedReplica extends ReplicaName {
  readonly ip: Primitive | undefined;
  readonly container: Primitive;
  readonly remote: Primitive | undefined;
}

const promotedMax = ({ container }: Bundle): number => integerOf(container['promoted-max'] ?? container['masters'], 0);

const controlPort = ({ network }: Bundle): string => network?.['control-port'] ?? defaultControlPort;

export const replicaCount = (bundle: Bundle): number =>
  integerOf(bundle.container['replicas'] ?? String(promotedMax(bundle)), 1);

export function replicasPerHost({ container, network = {}, primitive }: Bundle): number {
  const usesHostPort = network['control-port'] !== undefined && network['ip-range-start'] === undefined;
  return usesHostPort && primitive !== undefined ? 1 : integerOf(container['replicas-per-host'], 1);
}

export function expandReplicas(bundle: Bundle, count: number): readonly ExpandedReplica[] {
  const { id, containerType, network = {}, primitive } = bundle;
  const names = Array.from({ length: count }, (_, number) => ({
    name: `${id}-${number}`,
    ipAddress: addressAt(network['ip-range-start'], number),
  }));
  const hosts = names.map((replica) => hostEntry(bundle, replica)).join('');
  return names.map((replica, number) => {
    const { name, ipAddress } = replica;
    const container = implicitPrimitive(
      `${id}-${containerType}-${number}`,
      { class: 'ocf', provider: 'heartbeat', type: containerType },
      { parameters: containerParameters(bundle, replica, hosts), operations: monitored },
    );
    const parameters = { addr: ipAddress ?? containerHost, port: controlPort(bundle) };
    return {
      ...replica,
      ip: ipAddress === undefined ? undefined : addressResource(bundle, ipAddress),
      container,
      remote: primitive && guestConnection(name, container.id, { parameters }),
    };
  });
}

export function innerClone(bundle: Bundle, member: Primitive, count: number, inherited: Values): Clone {
  const promoted = promotedMax(bundle);
  const nodeMax = replicasPerHost(bundle);
  const meta = setOf({
    ordered: 'true',
    'clone-max': String(count),
    'clone-node-max': String(nodeMax),
    'globally-unique': String(nodeMax > 1),
    ...(promoted > 0 ? { promotable: 'true', 'promoted-max': String(promoted) } : {}),
    ...inherited,
  });
  return { kind: 'clone', id: `${bundle.id}-${promoted > 0 ? 'master' : 'clone'}`, member, meta, parameters: [] };
}

/** Counts through the host numbers 1 to 254 of consecutive /24 networks. Only IPv4 addresses form a range. */
function addressAt(first: string | undefined, offset: number): string | undefined {
  if (first === undefined || offset === 0) return first;
  const [, prefix, subnet, host] = /^(\d+\.\d+)\.(\d+)\.(\d+)/.exec(first) ?? [];
  if (prefix === undefined) return undefined;
  const position = Math.min(Number(host), 254) - 1 + offset;
  const third = Number(subnet) + Math.floor(position / 254);
  return third > Math.max(254, Number(subnet)) ? undefined : `${prefix}.${third}.${(position % 254) + 1}`;
}

const addressResource = ({ id, network = {} }: Bundle, ip: string): Primitive =>
  implicitPrimitive(
    `${id}-ip-${ip.replaceAll(':', '.')}`,
    { class: 'ocf', provider: 'heartbeat', type: 'IPaddr2' },
    {
      parameters: { ip, nic: network['host-interface'], cidr_netmask: network['host-netmask'] ?? '32' },
      operations: monitored,
    },
  );

function hostEntry({ network }: Bundle, { name, ipAddress }: ReplicaName): string {
  if (ipAddress === undefined) return '';
  return booleanOf(network?.['add-host']) === false
    ? ` --hosts-entry=${ipAddress}=${name}`
    : ` --add-host=${name}:${ipAddress}`;
}

function containerParameters(bundle: Bundle, replica: ReplicaName, hosts: string): Values {
  const { image, network, options, 'run-command': command } = bundle.container;
  const volumes = volumesOf(bundle, replica);
  const words = [
    bundle.containerType === 'docker' && '--restart=no',
    bundle.network?.['ip-range-start'] !== undefined && `-h ${replica.name}`,
    '-e PCMK_stderr=1',
    network !== undefined && `--net=${network}`,
    `-e PCMK_remote_port=${controlPort(bundle)}`,
    ...volumes.map(({ option }) => option),
    ...portOptions(bundle, replica),
    options ?? false,
    hosts,
  ];
  return {
    image,
    allow_pull: 'true',
    force_kill: 'false',
    reuse: 'false',
    run_opts: ` ${words.filter((word) => word !== false).join(' ')}`,
    mount_points: volumes.flatMap(({ ownDirectory }) => ownDirectory ?? []).join(','),
    run_cmd: command ?? (bundle.primitive && '/usr/sbin/pacemaker-remoted'),
    monitor_cmd: '/bin/true',
  };
}

interface Volume {
  readonly option: string;
  /** A directory for this replica alone, which the agent creates. */
  readonly ownDirectory: string | undefined;
}

function volumesOf({ storage, primitive }: Bundle, { name }: ReplicaName): readonly Volume[] {
  const mappings = [...storage];
  if (primitive !== undefined) {
    mappings.push({ 'source-dir': keyFile, 'target-dir': keyFile });
    if (!storage.some((mapping) => mapping['target-dir'] === '/var/log'))
      mappings.push({ 'source-dir-root': '/var/log/pacemaker/bundles', 'target-dir': '/var/log' });
  }
  return mappings.flatMap(({ 'source-dir': shared, 'source-dir-root': root, 'target-dir': target, options }) => {
    const ownDirectory = shared === undefined && root !== undefined ? `${root}/${name}` : undefined;
    const source = shared ?? ownDirectory;
    if (source === undefined || target === undefined) return [];
    return { option: `-v ${source}:${target}${options === undefined ? '' : `:${options}`}`, ownDirectory };
  });
}

function portOptions(bundle: Bundle, { ipAddress }: ReplicaName): readonly string[] {
  if (ipAddress === undefined && bundle.container['network'] === 'host') return [];
  const mappings: readonly Values[] = [...bundle.ports, { port: bundle.primitive && controlPort(bundle) }];
  return mappings.flatMap(({ port, range, 'internal-port': internal = port }) => {
    const pair = port === undefined ? range && `${range}:${range}` : `${port}:${internal}`;
    return pair === undefined ? [] : `-p ${ipAddress === undefined ? '' : `${ipAddress}:`}${pair}`;
  });
}
