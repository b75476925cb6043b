/** Builds each node's configuration file for a run's settings: keys, links, quorum and agent directories. */
import type { NodeConfiguration } from '@systole/node';
import { nodeIdOf } from '@systole/kernel';
import { type ClusterKey, type LinkConfiguration, protocolRange, timingProfiles } from '@systole/messaging';
import type { DeviceOptions } from '@systole/quorum';
import type { AgentPlaces } from '@systole/ra';
import { linksOf } from '../world/machines/link-file.ts';
import { changedQuorumOf } from '../world/machines/quorum-file.ts';
import type { Machine } from '../world/machines/machine.ts';
import { WATCHDOG_MS } from '../world/machines/machine-control.ts';
import { timingOverCorosync } from '../world/network/corosync.ts';
import { hostOf } from '../world/network/network.ts';
import { type ClusterSettings, hasWatchdogs } from '../plan/settings.ts';
import { simulatedAgents } from '../plan/operator-command.ts';

export const places: AgentPlaces = {
  ocfRoot: '/sim/ocf',
  ocf: ['/sim/ocf/agents'],
  own: '/sim/own',
  lsb: ['/sim/lsb'],
  systemdUnits: [],
  systemdDriver: '/sim/systemd',
  fence: ['/sim/fence'],
  external: '/sim/external',
  helpers: '/sim/helpers',
};

/** All files that exist on the simulated machines. */
export const installed: ReadonlySet<string> = new Set([
  ...simulatedAgents.map((name) => `/sim/ocf/agents/${name.replace(':', '/')}`),
  '/sim/ocf/agents/heartbeat/podman',
  '/sim/fence/fence_sim',
  '/sim/fence/fence_disk',
]);

/** The protocol range of a newer release: the current versions plus the next one. */
export const nextProtocol = { min: protocolRange.min, max: protocolRange.max + 1 } as const;

export const clusterName = 'simulated';
export const clusterKeys: readonly ClusterKey[] = [{ id: 1, key: new Uint8Array(32).fill(7), primary: true }];

/** The quorum device, if the cluster has one. */
export function deviceFor({ quorum, witness, nodes }: ClusterSettings): DeviceOptions | undefined {
  const kind = witness ?? 'arbiter';
  if (quorum === 'arbiter') return { kind, algorithm: 'ffsplit', votes: 1, tieBreaker: 'lowest' };
  if (quorum === 'arbiterLast')
    return { kind, algorithm: 'lastManStanding', votes: Math.max(1, nodes - 1), tieBreaker: 'lowest' };
  return undefined;
}

function quorumFor(settings: ClusterSettings): NodeConfiguration['quorum'] {
  switch (settings.quorum) {
    case 'majority':
      return {};
    case 'twoNode':
      return { twoNode: settings.nodes === 2 ? true : 'auto' };
    case 'waitForAll':
      return { waitForAll: true };
    case 'tieBreaker':
      return { autoTieBreaker: 'lowest' };
    case 'lastManStanding':
      return { lastManStanding: true, autoTieBreaker: 'lowest' };
    case 'arbiter':
    case 'arbiterLast': {
      const device = deviceFor(settings);
      return device === undefined ? {} : { device };
    }
  }
}

const peersOf = (machine: Machine, all: readonly Machine[], link: number): LinkConfiguration['peers'] & object =>
  all
    .filter((other) => other !== machine)
    .map((other) => ({ node: nodeIdOf(other.name), address: hostOf(other.id, link) }));

/** The contents of a node's configuration file. */
export function nodeConfigurationFor(
  settings: ClusterSettings,
  machine: Machine,
  all: readonly Machine[],
): NodeConfiguration {
  const { links, multicast } = settings;
  return {
    self: machine.name,
    nodes: all.map(({ name }) => name),
    messaging: {
      clusterName,
      keys: clusterKeys,
      links: linksOf(machine, links).map((id) => ({
        id,
        mode:
          settings.corosync === true ? ('multicast' as const) : multicast ? ('auto' as const) : ('unicast' as const),
        priority: Math.max(1, links - id),
        mtu: 1500,
        family: 4 as const,
        ...(settings.corosync === true ? {} : { host: hostOf(machine.id, id).host }),
        ...(settings.corosync === true ? {} : { peers: peersOf(machine, all, id) }),
      })),
      linkMode: 'passive',
      timing: settings.corosync === true ? timingOverCorosync : timingProfiles.lan,
      messageBytesMax: 1024 * 1024,
      protocol: machine.protocol ?? protocolRange,
    },
    quorum: changedQuorumOf(machine) ?? quorumFor(settings),
    places,
    probesAtOnce: 2,
    ...(settings.corosync === true ? { outdatedQuorumMs: 2 * timingOverCorosync.suspectMs } : {}),
    ...(hasWatchdogs(settings) ? { watchdogMs: WATCHDOG_MS } : {}),
  };
}
