/** What the operator still has to do after `cluster add`, `replace`, `remove` and `join`. */
import { configuredDevices } from '@systole/admission/lint/configured-fencing';
import { pairFencingAdvice } from '@systole/admission/lint/pair';
import { splitBrainFindings } from '@systole/admission/lint/split';
import { allPrimitives, clusterOption, type Configuration, isFenceHost, volumesOf } from '@systole/cib';
import type { ClusterSettings } from '@systole/procedures/host';
import { secretMark } from '../../host/secret-files.ts';
import { UsageError } from '../../shell/failure.ts';

export interface MemberChange {
  readonly node: string;
  readonly settings: ClusterSettings;
  readonly configuration: Configuration;
  /** Set if two nodes without a quorum device result: whether one of them alone has quorum. */
  readonly pair: 'twoNodeMode' | 'bothNeeded' | undefined;
}

export function checkNodeName(node: string): void {
  if (!/^[A-Za-z0-9]([A-Za-z0-9._-]{0,62}[A-Za-z0-9])?$/.test(node))
    throw new UsageError(`invalid node name "${node}": use up to 64 letters, digits, dots, hyphens and underscores`);
}

export const bothNeededStep =
  'With two nodes, quorum needs both, so losing either node stops all resources. Add a third vote (systole quorum device add), or set up fence devices and enable two-node mode: systole quorum set two_node auto';

const retire = 'run systole cluster disable, and move /etc/systole and /var/lib/systole aside';

/** @param addresses The new machine's addresses, if the operator gave them. */
export function stepsToJoin(change: MemberChange, addresses: readonly string[], isReplacement: boolean): string[] {
  const { node, settings, configuration } = change;
  const { isOverCorosync = false, links, members, quorum } = settings;
  const address = (addresses.length === 0 ? links.map(() => 'ADDRESS') : addresses).join(',');
  const hasNoVote = members.some(({ name, votes }) => name === node && votes === 0);
  return [
    ...(isReplacement ? [`Power off the old ${node} permanently. If you keep the machine, ${retire} there`] : []),
    ...(isOverCorosync
      ? [`List ${node} with its address in corosync.conf on all nodes, and start Corosync on it`]
      : []),
    ...(quorum.device === 'disk' && !isReplacement
      ? ['Give it a slot on the witness disk: systoled --config /etc/systole/systole.yaml --make-witness']
      : []),
    ...fenceDeviceSteps(change),
    'Print a join token on this node: systole cluster token',
    `On ${node}, run: systole cluster join TOKEN --node ${node}${isOverCorosync ? '' : ` --address ${address}`}`,
    ...(usesWatchdog(configuration)
      ? [`On ${node}, set up the watchdog as on the other nodes: systole sbd configure watchdog-device=DEVICE`]
      : []),
    `On ${node}, run: systole cluster enable && systole cluster start`,
    ...secretSteps(change),
    ...(hasNoVote ? [`Give ${node} a vote: systole quorum votes ${node}=1`] : []),
    ...pairSteps(change),
    `Check systole status, then let ${node} run resources: systole node online ${node}`,
    ...replicatedOn(change).map(
      (name) =>
        `${name} has no second copy of its data. Install it and drbd-utils on ${node}, and run: systole service replace-disk ${name} ${node} DEVICE`,
    ),
  ];
}

/** The services that keep a copy of their data on the node. */
const replicatedOn = ({ node, configuration }: MemberChange): readonly string[] =>
  volumesOf(configuration).flatMap(({ name, copies }) => (copies.some((one) => one.node === node) ? name : []));

/** For a machine that has joined by invitation, and whose daemon is running. */
export function notesAfterJoin(joined: Omit<MemberChange, 'pair'>, isInStandby: boolean): readonly string[] {
  const { node, settings, configuration } = joined;
  const isPair = settings.members.length === 2 && settings.quorum.device === undefined;
  const change: MemberChange = {
    ...joined,
    pair: isPair ? (settings.quorum.tieRule === undefined ? 'bothNeeded' : 'twoNodeMode') : undefined,
  };
  const hasDevices = configuredDevices(configuration).length > 0;
  const fencing = usesWatchdog(configuration)
    ? 'Watchdog fencing is active.'
    : 'Stateless services need no fencing. Before you add a service that stores data, set it up: docs/how-to/fencing.md';
  return [
    ...(hasDevices ? fenceDeviceSteps(change) : isPair ? [] : [fencing]),
    ...secretSteps(change),
    ...pairSteps(change),
    ...(isInStandby
      ? [`${node} votes, but is in standby. Install the services on it, then run: systole node online ${node}`]
      : []),
  ];
}

/** Secrets are files on each node, and are not replicated. */
function secretSteps({ node, configuration }: MemberChange): readonly string[] {
  const commands = allPrimitives(configuration.resources).flatMap(({ id, parameters }) =>
    parameters
      .flatMap(({ pairs }) => pairs)
      .filter(({ value }) => value === secretMark)
      .map(({ name = '' }) => `systole resource secret ${id} set ${name}`),
  );
  return commands.length === 0 ? [] : [`On ${node}, store the secrets: ${commands.join('; ')}`];
}

const usesWatchdog = (configuration: Configuration): boolean =>
  clusterOption(configuration, 'fencing-watchdog-timeout') !== 0;

/** These come before the node joins, because the loss of a member that cannot be fenced blocks all recovery. */
function fenceDeviceSteps({ node, configuration }: MemberChange): readonly string[] {
  if (!clusterOption(configuration, 'fencing-enabled')) return [];
  const devices = configuredDevices(configuration);
  const own = devices.filter(({ parameters }) => isFenceHost(parameters, node)).map(({ id }) => id);
  const check = 'systole stonith verify';
  if (own.length === 0)
    return devices.length === 0 && usesWatchdog(configuration)
      ? []
      : [`Set up a fence device for ${node}, and check it: ${check}`];
  return [`Make sure that ${own.join(', ')} can fence ${node}: ${check}`];
}

/** `configuration` no longer contains the node. */
export function stepsAfterRemoval(change: MemberChange): string[] {
  const { node, settings, configuration } = change;
  // A device without a host list matches every name, including the empty one.
  const devices = configuredDevices(configuration).filter(
    ({ parameters }) => isFenceHost(parameters, node) && !isFenceHost(parameters, ''),
  );
  const isShared = ({ parameters }: (typeof devices)[number]): boolean =>
    configuration.nodes.some(({ name }) => isFenceHost(parameters, name));
  const constraints = configuration.constraints.filter((one) => one.kind === 'location' && one.node === node);
  const unused = [...devices.filter((one) => !isShared(one)), ...constraints].map(({ id }) => id);
  return [
    ...replicatedOn(change).map(
      (name) =>
        `${name} has no second copy of its data. Give it one: systole service replace-node ${name} ${node} NEW-NODE DEVICE`,
    ),
    ...(unused.length === 0 ? [] : [`Delete what only ${node} used: systole configure delete ${unused.join(' ')}`]),
    ...devices.filter(isShared).map(({ id }) => `Remove ${node} from the pcmk_host_list or pcmk_host_map of ${id}`),
    ...(settings.isOverCorosync === true ? [`Remove ${node} from corosync.conf on all nodes`] : []),
    `On ${node}, ${retire}. If you cannot, rotate the cluster key: systole key rotate`,
    ...pairSteps(change),
  ];
}

function pairSteps({ pair, configuration }: MemberChange): readonly string[] {
  if (pair === undefined) return [];
  if (pair === 'bothNeeded') return [bothNeededStep];
  if (configuredDevices(configuration).length === 0) return [`With two nodes, ${pairFencingAdvice(configuration)}.`];
  return splitBrainFindings(configuration).map(
    ({ text, advice }) => `Set a fencing delay, because ${text}. Run: ${advice}`,
  );
}
