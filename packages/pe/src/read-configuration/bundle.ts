/**
 * Expands a bundle into its implicit resources. Each replica gets a container, an IP address if a range is configured
 * and, if the bundle has a primitive, a connection to the guest node in the container. The primitive becomes a clone
 * with one instance per replica.
 *
 * Parameter values match Pacemaker's byte for byte, because their digests determine whether a running container is
 * restarted. Semantics: Pacemaker's lib/pengine/bundle.c, except that a bundled primitive needs neither an IP range nor
 * a control port.
 */
import { type Bundle, type Clone, INFINITY, type Primitive } from '@systole/cib';
import { booleanOf, integerOf } from '../config/values.ts';
import { createNode } from './nodes.ts';
import { connection, implied, monitor, pairs } from './implied-resources.ts';
import { allowOnly, defaultAllowed, disallowNode, ownAllowed } from './allowed-nodes.ts';
import { boundedInstances, buildClone, buildPrimitive, common } from './instances.ts';
import { type DraftBundle, type DraftClone, type DraftReplica, type Reader } from './reader.ts';
import { readSettings, rememberMetaSets } from './resource-settings.ts';
import { NodeList } from '../cluster-state/node-list.ts';

/** Default control port and fixed paths, as in Pacemaker. */
const defaultPort = '3121';
const keyPath = '/etc/pacemaker/authkey';
const logRoot = '/var/log/pacemaker/bundles';
const remoteProgram = '/usr/sbin/pacemaker-remoted';

interface Mount {
  readonly source: string;
  readonly target: string;
  readonly options?: string;
  /** Each replica gets its own subdirectory of `source`. */
  readonly isPerReplica: boolean;
}

interface Layout {
  readonly id: string;
  readonly containerType: 'docker' | 'podman';
  readonly container: Readonly<Record<string, string>>;
  readonly network: Readonly<Record<string, string>>;
  readonly ports: readonly { readonly source: string; readonly target: string }[];
  readonly mounts: readonly Mount[];
  /** `--add-host` or equivalent options for all replicas, so that they can resolve each other's names. */
  readonly hostOptions: string;
  readonly hasChild: boolean;
}

export function buildBundle(reader: Reader, bundle: Bundle): DraftBundle | undefined {
  const containerType = bundle.containerType;
  if (containerType !== 'docker' && containerType !== 'podman') {
    const text = `${bundle.id} is ignored: container type "${containerType}" is not supported; use podman or docker`;
    reader.messages.push({ level: 'error', text });
    return undefined;
  }
  const { container } = bundle;
  const network = bundle.network ?? {};
  const promotedMax = integerOf(container['promoted-max'] ?? container['masters'] ?? '0', 0);
  const wanted =
    container['replicas'] === undefined && promotedMax > 0 ? promotedMax : integerOf(container['replicas'] ?? '1', 1);
  const max = boundedInstances(reader, bundle.id, wanted);
  const writtenPerHost = integerOf(container['replicas-per-host'] ?? '1', 1);
  const needsOwnPort = network['ip-range-start'] === undefined && network['control-port'] !== undefined;
  const perHost = needsOwnPort && bundle.primitive !== undefined ? 1 : writtenPerHost;

  const settings = readSettings(
    reader,
    { id: bundle.id, meta: bundle.meta, parameters: bundle.parameters, isInClone: false },
    undefined,
  );
  const draft: DraftBundle = {
    ...common(settings, bundle.id, undefined, undefined),
    kind: 'bundle',
    isUnique: writtenPerHost !== 1,
    children: [],
    activeNodes: [],
    probedNodes: new NodeList(),
    allowed: new Map(),
    max,
    perHost,
    promotedMax,
    replicas: [],
  };
  rememberMetaSets(reader, draft, bundle.meta);
  const inner =
    bundle.primitive === undefined ? undefined : innerClone(bundle, bundle.primitive, max, perHost, promotedMax);
  const child = inner === undefined ? undefined : buildClone(reader, inner, draft);
  if (inner !== undefined && child === undefined) return undefined;
  if (child !== undefined) prepareChild(draft, child);

  const layout = layOut(bundle, containerType, max);
  let address: string | undefined;
  for (let number = 0; number < max; number += 1) {
    address = number === 0 ? network['ip-range-start'] : address === undefined ? undefined : nextAddress(address);
    if (!addReplica(reader, draft, layout, number, address, child)) return undefined;
  }
  if (child !== undefined) {
    draft.child = child;
    draft.children.push(child);
  }
  draft.allowed = defaultAllowed(reader, false);
  spreadAllowed(reader, draft);
  return draft;
}

function innerClone(bundle: Bundle, member: Primitive, max: number, perHost: number, promotedMax: number): Clone {
  const suffix = promotedMax > 0 ? 'master' : 'clone';
  return {
    kind: 'clone',
    id: `${bundle.id}-${suffix}`,
    member,
    parameters: [],
    meta: pairs({
      ordered: 'true',
      'clone-max': String(max),
      'clone-node-max': String(perHost),
      'globally-unique': String(perHost > 1),
      promotable: promotedMax > 0 ? 'true' : undefined,
      'promoted-max': promotedMax > 0 ? String(promotedMax) : undefined,
    }),
  };
}

/**
 * Propagates `notify` and `container-attribute-target` from the bundled primitive to its clone, and makes its probes
 * exclusive.
 */
function prepareChild(bundle: DraftBundle, child: DraftClone): void {
  for (const one of child.children) {
    one.hasExclusiveProbes = true;
    if (one.hasNotify) child.hasNotify = true;
  }
  const target = child.children.at(-1)?.meta.get('container-attribute-target');
  if (target !== undefined) {
    bundle.meta.set('container-attribute-target', target);
    child.meta.set('container-attribute-target', target);
  }
}

/** Gives the bundle's parts the default score on nodes that were created while the bundle was built. */
function spreadAllowed(reader: Reader, bundle: DraftBundle): void {
  if (!reader.options.isSymmetric) return;
  const spread = (one: DraftBundle['children'][number]): void => {
    if (one.hasExclusiveProbes) return;
    one.children.forEach(spread);
    const missing = reader.nodes.filter((node) => node.discovery !== 'never' && !one.allowed.has(node));
    for (const node of missing) ownAllowed(reader, one).set(node, { score: node.score, discovery: node.discovery });
  };
  bundle.children.forEach(spread);
}

function layOut(bundle: Bundle, containerType: Layout['containerType'], max: number): Layout {
  const network = bundle.network ?? {};
  const mounts: Mount[] = [];
  for (const one of bundle.storage) {
    const source = one['source-dir'] ?? one['source-dir-root'];
    const target = one['target-dir'];
    if (source === undefined || target === undefined) continue;
    const options = one['options'];
    mounts.push({
      source,
      target,
      ...(options === undefined ? {} : { options }),
      isPerReplica: one['source-dir'] === undefined,
    });
  }
  const ports = bundle.ports.flatMap((one) => {
    const source = one['port'] ?? one['range'];
    if (source === undefined || source === '') return [];
    return [{ source, target: (one['port'] === undefined ? undefined : one['internal-port']) ?? source }];
  });
  const hasChild = bundle.primitive !== undefined;
  if (hasChild) {
    const hasLog = mounts.some((mount) => mount.target === '/var/log');
    mounts.push({ source: keyPath, target: keyPath, isPerReplica: false });
    if (!hasLog) mounts.push({ source: logRoot, target: '/var/log', isPerReplica: true });
    const port = network['control-port'] ?? defaultPort;
    ports.push({ source: port, target: port });
  }
  return {
    id: bundle.id,
    containerType,
    container: bundle.container,
    network,
    ports,
    mounts,
    hostOptions: hostOptions(bundle, max),
    hasChild,
  };
}

function hostOptions(bundle: Bundle, max: number): string {
  const network = bundle.network ?? {};
  const addsHost = booleanOf(network['add-host']) ?? true;
  let text = '';
  let address = network['ip-range-start'];
  for (let number = 0; number < max && address !== undefined; number += 1) {
    const name = `${bundle.id}-${number}`;
    text += addsHost ? ` --add-host=${name}:${address}` : ` --hosts-entry=${address}=${name}`;
    address = nextAddress(address);
  }
  return text;
}

/** The next IPv4 address; undefined if the third octet exceeds 253, and for IPv6. */
function nextAddress(address: string): string | undefined {
  const octets = /^(\d+)\.(\d+)\.(\d+)\.(\d+)$/.exec(address)?.slice(1).map(Number);
  if (octets === undefined) return undefined;
  const [a, b, c, d] = octets as [number, number, number, number];
  if (c > 253) return undefined;
  return d > 253 ? `${a}.${b}.${c + 1}.1` : `${a}.${b}.${c}.${d + 1}`;
}

function runOptions(
  layout: Layout,
  number: number,
  address: string | undefined,
): { readonly run: string; readonly mountPoints: string } {
  const { container, network } = layout;
  const net = container['network'];
  const directories: string[] = [];
  let run = layout.containerType === 'docker' ? ' --restart=no' : '';
  if (network['ip-range-start'] !== undefined) run += ` -h ${layout.id}-${number}`;
  run += ' -e PCMK_stderr=1';
  if (net !== undefined) run += ` --net=${net}`;
  run += ` -e PCMK_remote_port=${network['control-port'] ?? defaultPort}`;
  for (const mount of layout.mounts) {
    const source = mount.isPerReplica ? `${mount.source}/${layout.id}-${number}` : mount.source;
    if (mount.isPerReplica) directories.push(source);
    run += ` -v ${source}:${mount.target}${mount.options === undefined ? '' : `:${mount.options}`}`;
  }
  for (const port of layout.ports) {
    if (address !== undefined) run += ` -p ${address}:${port.source}:${port.target}`;
    else if (net !== 'host') run += ` -p ${port.source}:${port.target}`;
  }
  if (container['options'] !== undefined) run += ` ${container['options']}`;
  run += ` ${layout.hostOptions}`;
  return { run, mountPoints: directories.join(',') };
}

function addReplica(
  reader: Reader,
  bundle: DraftBundle,
  layout: Layout,
  number: number,
  address: string | undefined,
  clone: DraftClone | undefined,
): boolean {
  const { container, network } = layout;
  const child = clone?.children[number];
  const { run, mountPoints } = runOptions(layout, number, address);
  const containerConfig = implied(
    `${layout.id}-${layout.containerType}-${number}`,
    'heartbeat',
    layout.containerType,
    {
      image: container['image'],
      allow_pull: 'true',
      force_kill: 'false',
      reuse: 'false',
      run_opts: run,
      mount_points: mountPoints,
      run_cmd: container['run-command'] ?? (layout.hasChild ? remoteProgram : undefined),
      monitor_cmd: '/bin/true',
    },
    [monitor('60s')],
  );
  const containerDraft = buildPrimitive(reader, containerConfig, bundle, undefined);
  if (containerDraft === undefined) return false;
  containerDraft.isReplicaContainer = true;
  const replica: DraftReplica = {
    number,
    container: containerDraft,
    ...(address === undefined ? {} : { ipAddress: address }),
    ...(child?.kind === 'primitive' ? { child } : {}),
  };
  if (network['ip-range-start'] !== undefined && address !== undefined) {
    const ip = buildPrimitive(
      reader,
      implied(
        `${layout.id}-ip-${address}`,
        'heartbeat',
        'IPaddr2',
        { ip: address, nic: network['host-interface'], cidr_netmask: network['host-netmask'] ?? '32' },
        [monitor('60s')],
      ),
      bundle,
      undefined,
    );
    if (ip === undefined) return false;
    replica.ip = ip;
  }
  bundle.replicas.push(replica);
  // Keep Pacemaker's creation order, which later serves as a tie-break.
  bundle.children.push(containerDraft);
  if (replica.ip !== undefined) bundle.children.push(replica.ip);
  if (replica.child !== undefined) addConnection(reader, bundle, layout, replica);
  if (replica.child !== undefined && address !== undefined) {
    replica.child.meta = new Map([...replica.child.meta, ['external-ip', address]]);
  }
  moveUtilization(replica);
  return true;
}

function addConnection(reader: Reader, bundle: DraftBundle, layout: Layout, replica: DraftReplica): void {
  const { child } = replica;
  if (child?.parent === undefined) return;
  const wanted = `${layout.id}-${replica.number}`;
  const name = reader.instanceById.has(wanted) ? `pcmk-internal-${child.id}-remote-${replica.number}` : wanted;
  const config = connection(name, {
    container: replica.container.id,
    server: replica.ipAddress ?? '#uname',
    port: layout.network['control-port'] ?? defaultPort,
  });
  const node = createNode(reader, { id: config.id, name: config.id, type: 'remote', score: -INFINITY });
  node.score = -INFINITY;
  node.discovery = 'never';
  node.isBundleNode = true;
  delete reader.commonAllowed;
  disallowNode(reader, node);
  replica.node = node;
  allowOnly(reader, child, node, 500);
  ownAllowed(reader, child.parent).set(node, { score: -INFINITY, discovery: 'exclusive' });

  const remote = buildPrimitive(reader, config, bundle, undefined);
  if (remote === undefined) return;
  for (const [at, { discovery }] of ownAllowed(reader, remote)) {
    if (at.kind !== 'member') remote.allowed.set(at, { score: -INFINITY, discovery });
  }
  remote.launcher = replica.container;
  // In a live cluster, only a replica's own host can connect to it.
  remote.allowsNestedRemote = !reader.options.isLive;
  node.connection = remote;
  node.kind = 'guest';
  node.attributes.set('#kind', 'container');
  replica.remote = remote;
  bundle.children.push(remote);
}

/**
 * Moves utilization from the bundled primitive, where it is configured, to the container, which consumes the capacity.
 */
function moveUtilization(replica: DraftReplica): void {
  if (replica.child === undefined) return;
  replica.container.utilization = replica.child.utilization;
  replica.child.utilization = new Map();
}

/** Whether a bundle connection's address is its container's host, which is known only after placement. */
export const needsHostName = (parameters: ReadonlyMap<string, string>): boolean =>
  parameters.get('addr')?.toLowerCase() === '#uname';
