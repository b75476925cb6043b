/** Reads the VRRP instances and sync groups of one node. */
import { isIPv6 } from 'node:net';
import type { Parameters } from '../output.ts';
import { malformed } from '../report.ts';
import { type Address, readAddress } from './addresses.ts';
import { readRoute, readRule } from './routing.ts';
import { commandWords, scriptUser, shellLine, userAfter } from './scripts.ts';
import type { Directive } from './syntax.ts';
import { type Definitions, linkTracker, readTrackers, startupTrackers, type Tracker } from './trackers.ts';

interface SyncGroup {
  readonly source: Directive;
  readonly name: string;
  readonly members: readonly string[];
  readonly trackers: readonly Tracker[];
  readonly keepsWeights: boolean;
  readonly notify: Parameters | undefined;
}

export interface Instance {
  readonly source: Directive;
  readonly node: string;
  readonly name: string;
  /** The virtual router id and address family, which identify the instance on the network. */
  readonly router: string;
  readonly priority: number;
  readonly state: string | undefined;
  readonly preempts: boolean;
  /** In seconds. */
  readonly preemptDelay: number;
  readonly addresses: readonly Address[];
  readonly routes: readonly string[];
  readonly rules: readonly string[];
  readonly announcements: Parameters;
  readonly trackers: readonly Tracker[];
  readonly notify: Parameters | undefined;
  readonly group: SyncGroup | undefined;
  /** The node's own address and those of its peers, if the instance uses unicast. */
  readonly unicast: readonly string[];
}

/** The priority of the address owner, which always preempts and ignores weights. */
const ownerPriority = 255;

export function readInstances(node: string, definitions: Definitions): readonly Instance[] {
  const groups = definitions.root.all('vrrp_sync_group').map((source) => readGroup(source, definitions));
  const instances = definitions.root
    .all('vrrp_instance')
    .map((source) => readInstance(source, node, groups, definitions));
  for (const [index, { name, source }] of instances.entries()) {
    if (instances.findIndex((other) => other.name === name) < index)
      throw malformed(source, `vrrp_instance ${name} is defined twice`);
  }
  for (const group of groups) {
    const missing = group.members.filter((name) => !instances.some((one) => one.name === name && one.group === group));
    if (missing.length === 0 && group.members.length > 0) continue;
    group.source.report.add(
      'different',
      group.source,
      missing.length === 0
        ? `sync group ${group.name} is empty, and is ignored`
        : `sync group ${group.name} ignores ${missing.join(', ')}: not defined, or already in another group`,
    );
  }
  return instances;
}

const readGroup = (source: Directive, definitions: Definitions): SyncGroup => ({
  source,
  name: source.value,
  members: (source.first('group')?.all() ?? []).flatMap(({ words }) => words),
  trackers: readTrackers(source, definitions),
  keepsWeights: source.all('sync_group_tracking_weight', 'global_tracking').length > 0,
  notify: readNotify(source, definitions.globals),
});

function readInstance(
  source: Directive,
  node: string,
  groups: readonly SyncGroup[],
  definitions: Definitions,
): Instance {
  const { globals } = definitions;
  const name = source.value;
  const routerId = source.get('virtual_router_id');
  if (routerId === undefined) throw malformed(source, `vrrp_instance ${name} has no virtual_router_id`);
  const nic = source.get('interface')?.value;
  const state = readState(source);
  const priority = source.integer('priority', 1, ownerPriority) ?? (state === 'MASTER' ? ownerPriority : 100);
  const group = groups.find(({ members }) => members.includes(name));
  const addresses = [
    ...ofOneFamily(source.entries('virtual_ipaddress').map((entry) => readAddress(entry, nic))),
    ...source.entries('virtual_ipaddress_excluded').map((entry) => readAddress(entry, nic)),
  ];
  const routing = { route: source.entries('virtual_routes'), rule: source.entries('virtual_rules') };
  const listed = [...readTrackers(source, definitions), ...(group?.trackers ?? [])];
  const untracked = source.get('dont_track_primary');
  if (untracked !== undefined && addresses.some((address) => address.nic === nic)) {
    source.report.add('different', untracked, `the address still leaves a node on which ${nic} has no link`);
  }
  const links = [
    ...(untracked === undefined ? [nic] : []),
    ...addresses.map((address) => address.nic),
    ...routing.route.filter(({ args }) => !args.includes('no_track')).map((route) => route.after('dev')),
  ].flatMap((link) =>
    link === undefined || listed.some(({ parameters }) => parameters['link'] === link) ? [] : [link],
  );
  const peers = source.entries('unicast_peer').map((peer) => peer.toAddress(peer.keyword));
  const own = peers.length > 0 ? source.get('unicast_src_ip', 'mcast_src_ip') : undefined;
  const setting = (keyword: string): string | undefined =>
    (source.integer(keyword, 0, 1_000_000) ?? globals.integer(`vrrp_${keyword}`, 0, 1_000_000))?.toString();
  return {
    source,
    node,
    name,
    router: `${routerId.toNumber(routerId.value)} (IPv${isIPv6(addresses[0]?.ip ?? '') ? 6 : 4})`,
    priority,
    state,
    ...readPreemption(source, state === 'MASTER' || priority === ownerPriority),
    addresses,
    routes: routing.route.flatMap((entry) => readRoute(entry)),
    rules: routing.rule.flatMap((entry) => readRule(entry, definitions.root)),
    announcements: { arp_count: setting('garp_master_repeat'), arp_refresh: setting('garp_master_refresh') },
    trackers: [
      ...[...new Set(links)].map((link) => linkTracker(source, link)),
      ...startupTrackers(globals),
      ...effectiveTrackers(listed, priority, group),
    ],
    notify: readNotify(source, globals),
    group,
    unicast: [...(own === undefined ? [] : [own.toAddress(own.value)]), ...peers],
  };
}

const ofOneFamily = (addresses: readonly Address[]): readonly Address[] =>
  addresses.filter(
    ({ ip, source }) =>
      isIPv6(ip) === isIPv6(addresses[0]?.ip ?? '') ||
      source.ignore('IPv4 and IPv6 cannot be mixed in virtual_ipaddress; use virtual_ipaddress_excluded'),
  );

function readState(source: Directive): string | undefined {
  const state = source.get('state');
  if (state === undefined || state.value === 'MASTER' || state.value === 'BACKUP') return state?.value;
  source.report.add(
    'known',
    state,
    `state ${state.value} is neither MASTER nor BACKUP, so it is ignored, as in keepalived`,
  );
  return undefined;
}

function readPreemption(source: Directive, startsAsMaster: boolean): Pick<Instance, 'preempts' | 'preemptDelay'> {
  const mode = source.get('nopreempt', 'preempt');
  const isOff = mode?.keyword === 'nopreempt';
  const delay = source.number('preempt_delay', 0, 1000) ?? 0;
  if (isOff && startsAsMaster) {
    source.report.add('known', mode, 'nopreempt has no effect with state MASTER or priority 255, as in keepalived');
  }
  if (delay > 0 && (isOff || startsAsMaster)) {
    source.report.add(
      'known',
      source.get('preempt_delay') ?? source,
      'preempt_delay has no effect with nopreempt, state MASTER or priority 255, as in keepalived',
    );
  }
  return { preempts: startsAsMaster || !isOff, preemptDelay: isOff || startsAsMaster ? 0 : delay };
}

/** keepalived ignores weights for the address owner and, unless the group allows them, in a sync group. */
function effectiveTrackers(
  trackers: readonly Tracker[],
  priority: number,
  group: SyncGroup | undefined,
): readonly Tracker[] {
  const isGrouped = group !== undefined && !group.keepsWeights;
  if (!isGrouped && priority !== ownerPriority) return trackers;
  const reason = isGrouped ? 'in a sync group without sync_group_tracking_weight' : 'with priority 255';
  return trackers.flatMap((tracker): Tracker[] => {
    const { source, effect, parameters } = tracker;
    if (effect === 'fault') return [tracker];
    const isKept = isGrouped && parameters['link'] !== undefined;
    source.report.add(
      'known',
      source,
      `${isKept ? 'the weight of' : 'the weighted check'} ${source.keyword} is ignored ${reason}, as in keepalived`,
    );
    return isKept ? [{ ...tracker, when: 'failing', effect: 'fault' }] : [];
  });
}

const notifyParameters = {
  notify_master: 'master',
  notify_backup: 'backup',
  notify_fault: 'fault',
  notify_stop: 'stop',
  notify: 'any',
};

/** The parameters of `ocf:systole:notify`, or undefined if the block has no notify scripts. */
function readNotify(block: Directive, globals: Directive): Parameters | undefined {
  const scripts = Object.entries(notifyParameters).flatMap(([keyword, parameter]) => {
    const script = block.first(keyword);
    return script === undefined ? [] : [{ script, parameter, user: scriptUser(script, userAfter(script), globals) }];
  });
  const [first] = scripts;
  if (first === undefined) return undefined;
  const hasOneUser = scripts.every(({ user }) => user === first.user);
  const commands = scripts.map(({ script, parameter, user }) => {
    return [
      parameter,
      `${hasOneUser || user === undefined ? '' : `runuser -u ${user} -- `}${shellLine(commandWords(script))}`,
    ] as const;
  });
  return { ...Object.fromEntries(commands), name: block.value, user: hasOneUser ? first.user : undefined };
}
