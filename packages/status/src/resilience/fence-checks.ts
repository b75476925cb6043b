/**
 * Which member asks which fence device about which node. Every member derives the same list from the CIB, so the analysis
 * can tell which results are still missing. The daemon runs the checks, and publishes the results with its readiness.
 */
import { type Cib, clusterOption, isFenceHost, md5, nodesOutside } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import { fenceDevices, fencerNodes } from '@systole/node';
import { type FenceDevice, levelsFor } from '@systole/stonith';
import type { LossFacts } from './loss-facts.ts';
import type { FenceCheckResult } from './readiness.ts';

export interface FenceCheck {
  /** Changes with the device's configuration and with each of its failures, so a result is never older than either. */
  readonly id: string;
  readonly device: FenceDevice;
  readonly target: string;
  readonly member: string;
  readonly hasFailed: boolean;
}

const idLength = 10;

export const isOnline = (cib: Cib, node: string): boolean => nodeState(cib, node)?.inCluster === 'true';

export function fenceChecks(cib: Cib, time: Pick<LossFacts, 'at' | 'timeZone'>): readonly FenceCheck[] {
  const { configuration } = cib;
  if (fenceDevices(cib, '', time).devices.length === 0) return [];
  const all = fencerNodes(cib, time);
  const members = all.flatMap(({ name, isRemote }) => (isRemote !== true && isOnline(cib, name) ? [name] : []));
  const usable = members.flatMap((member) =>
    fenceDevices(cib, member, time)
      .devices.filter(({ isAllowedHere }) => isAllowedHere)
      .map((device) => ({ member, device })),
  );
  const guests = new Set(nodesOutside(configuration).flatMap(({ kind, name }) => (kind === 'remote' ? [] : [name])));
  const nodes = all.filter(({ name }) => !guests.has(name));
  const targets = nodes.map(({ name }) => ({ name, ids: levelsFor(name, configuration.fencingLevels, nodes).flat() }));
  const lastFailures = cib.status.nodes.flatMap((state) =>
    [...transientAttributes(state)].filter(([name]) => name.startsWith('last-failure-')),
  );
  return [...Map.groupBy(usable, ({ device }) => device.id)].flatMap(([id, users]) => {
    const failures = lastFailures
      .filter(([name]) => name.startsWith(`last-failure-${id}#`))
      .map(([, at]) => at)
      .toSorted();
    const hasFailed = failures.length > 0;
    // Some devices allow only one session, so the check shares a queue with the monitor if possible.
    const monitoring = users.filter(({ member }) => isStarted(cib, member, id));
    return targets.flatMap(({ name: target, ids }) => {
      const user =
        monitoring.find(({ member }) => !hasFailed || member !== target) ??
        users.find(({ member }) => member !== target);
      if (user === undefined || !isFenceHost(user.device.parameters, target) || (ids.length > 0 && !ids.includes(id)))
        return [];
      const digest = md5(JSON.stringify([id, user.device.agent.type, user.device.parameters, target, failures]));
      return [{ id: digest.slice(0, idLength), ...user, target, hasFailed }];
    });
  });
}

function isStarted(cib: Cib, member: string, device: string): boolean {
  const entry = nodeState(cib, member)?.history.find(({ id }) => id === device);
  const last = entry?.operations
    .filter(({ intervalMs }) => intervalMs === 0)
    .toSorted((a, b) => b.callId - a.callId)[0];
  return last !== undefined && last.operation !== 'stop' && last.exitCode === 0;
}

type CheckWithResult = FenceCheck & { readonly result: FenceCheckResult | undefined };

/** The checks with their published results. */
export const fenceCheckResults = (facts: LossFacts): readonly CheckWithResult[] =>
  fenceChecks(facts.cib, facts).map((check) => ({
    ...check,
    result: facts.readiness.get(check.member)?.fenceChecks?.[check.id],
  }));

/** The checks that must finish before the cluster is known to survive the loss of a node. */
export const pendingFenceChecks = (facts: LossFacts): readonly FenceCheck[] =>
  clusterOption(facts.cib.configuration, 'fencing-enabled')
    ? fenceCheckResults(facts).filter(({ result }) => result === undefined)
    : [];
