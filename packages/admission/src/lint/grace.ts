/** Configurations in which `fencing-grace` has no effect, or less than an operator would expect. */
import {
  clusterOption,
  clusterRecoveryClass,
  type Configuration,
  fenceDevicesIn,
  type GraceObstacle,
  graceObstacle,
  hasGraceSetting,
  type Primitive,
  watchdogTimeoutMs,
} from '@systole/cib';
import { formatDuration } from '@systole/kernel';
import { type Finding, values } from './finding.ts';

const disable = 'systole configure property fencing-grace=0';

const obstacles: Readonly<Record<GraceObstacle, Pick<Finding, 'text' | 'advice'>>> = {
  fencingDisabled: {
    text: 'fencing-grace has no effect while fencing is disabled: a node without quorum must stop its resources immediately',
    advice: `configure a fence device and set fencing-enabled=true, or: ${disable}`,
  },
  tickets: {
    text: 'fencing-grace has no effect in a cluster with ticket constraints: another site may take over while this one is still waiting',
    advice: `to tolerate short pauses, raise timing.suspect in /etc/systole/systole.yaml on every node; then: ${disable}`,
  },
};

const byDisk: ReadonlySet<string> = new Set(['fence_disk', 'fence_sbd', 'external/sbd']);
const withoutPowerState: ReadonlySet<string> = new Set([
  ...byDisk,
  'fence_scsi',
  'fence_mpath',
  'fence_kdump',
  'fence_manual',
]);

export function grace(configuration: Configuration): readonly Finding[] {
  const graceMs = clusterOption(configuration, 'fencing-grace');
  if (graceMs === 0 || !hasGraceSetting(configuration)) return [];
  const obstacle = graceObstacle(configuration);
  // `cluster init` sets a grace period on virtual machines. A cluster that needs no fencing loses nothing by ignoring it.
  if (obstacle === 'fencingDisabled' && clusterRecoveryClass(configuration) !== 'exclusive') return [];
  if (obstacle !== undefined)
    return [{ code: 'grace.ineffective', fields: [obstacle], level: 'warning', ...obstacles[obstacle] }];
  const devices = fenceDevicesIn(configuration.resources);
  const resetMs = watchdogTimeoutMs(configuration);
  const found: Finding[] = [];
  if (clusterOption(configuration, 'fencing-watchdog-timeout') !== 0 || devices.some((one) => isOneOf(byDisk, one))) {
    const limit = resetMs > 0 && resetMs < graceMs ? `, and the wait ends after ${formatDuration(resetMs)}` : '';
    if (resetMs < 2 * graceMs)
      found.push({
        code: 'grace.watchdog',
        fields: [graceMs, resetMs],
        level: 'warning',
        text: `fencing-grace does not stop a watchdog: a node that pauses for longer than its watchdog timeout is reset${limit}`,
        advice:
          'make the watchdog timeout longer than the pauses to be tolerated, or fence through the hypervisor instead',
      });
  }
  const isBlind = (device: Primitive): boolean =>
    isOneOf(withoutPowerState, device) || values(device.meta, 'provides') === 'unfencing';
  if (devices.length > 0 && devices.every(isBlind))
    found.push({
      code: 'grace.noPowerState',
      fields: [graceMs],
      level: 'warning',
      text: `no fence device can report whether a node is powered off, so fencing-grace delays every failover by ${formatDuration(graceMs)}`,
      advice: `add a power fence device (IPMI, hypervisor or cloud API), or: ${disable}`,
    });
  return found;
}

const isOneOf = (agents: ReadonlySet<string>, { agent }: Primitive): boolean => agents.has(agent?.type ?? '');

/** The hypervisor or cloud that a machine runs on, with a grace period that covers its usual pauses. */
export interface Platform {
  readonly name: string;
  readonly graceMs: number;
}

/** For the cluster that this machine belongs to. */
export function missingGrace(configuration: Configuration, platform: Platform | undefined): readonly Finding[] {
  if (platform === undefined || hasGraceSetting(configuration) || graceObstacle(configuration) !== undefined) return [];
  if (configuration.nodes.length < 2) return [];
  return [
    {
      code: 'grace.missing',
      level: 'warning',
      text: `this node is a virtual machine (${platform.name}) and fencing-grace is not set: a snapshot or live migration can get it fenced`,
      advice: `systole configure property fencing-grace=${platform.graceMs / 1000}s (any explicit value ends this warning)`,
    },
  ];
}
