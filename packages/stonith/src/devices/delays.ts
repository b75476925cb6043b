/** How long a node's fencing is delayed in total, by the fencer and by the agents. That decides a fence race. */
import { isFenceHost, readFenceDelays } from '@systole/cib';
import type { DeviceDefinition } from './device.ts';
import { familyOf, isGluePlugin } from './known-agents.ts';

/** The agent's own `delay`, in whole seconds, which it sleeps before `off` or `reboot`. */
export function agentDelayMs({ agent, parameters: { delay = '' } }: DeviceDefinition): number {
  const isIgnored = isGluePlugin(agent) || ['fence_disk', 'fence_netns'].includes(agent.type);
  return !isIgnored && /^\d+$/.test(delay) ? Number(delay) * 1000 : 0;
}

/**
 * The sequences of devices with which a running node may be fenced first. Without levels, each device is one. A level
 * that only waits for a crash dump fails for a running node, so the sequence continues with the next.
 */
export function firstAttempts(
  node: string,
  devices: readonly DeviceDefinition[],
  levels: readonly (readonly string[])[],
): readonly (readonly DeviceDefinition[])[] {
  const own = devices.filter(({ parameters }) => isFenceHost(parameters, node));
  const active = own.filter(({ agent }) => familyOf(agent) !== 'passive');
  if (levels.length === 0) return active.map((device) => [device]);
  const last = levels.findIndex((level) => active.some(({ id }) => level.includes(id)));
  const ids = levels.slice(0, last + 1).flat();
  return last < 0 ? [] : [ids.flatMap((id) => own.filter((device) => device.id === id))];
}

/** The shortest and the longest delay of any of the sequences. */
export function totalDelays(
  node: string,
  attempts: ReturnType<typeof firstAttempts>,
): ReturnType<typeof readFenceDelays> {
  const totals = (bound: 'baseMs' | 'maxMs'): readonly number[] =>
    attempts.map((devices) =>
      devices.reduce((sum, device) => sum + readFenceDelays(device.parameters, node)[bound] + agentDelayMs(device), 0),
    );
  return { baseMs: attempts.length === 0 ? 0 : Math.min(...totals('baseMs')), maxMs: Math.max(0, ...totals('maxMs')) };
}
