/** Reads a fence device's delay parameters. Shared by the fencer and the configuration check for two-node clusters. */
import { fenceParameters } from '../options/fence-parameters.ts';
import { optionValue } from '../options/read.ts';

/**
 * The minimum and maximum delay before a node is powered off or rebooted, from `pcmk_delay_base` and `pcmk_delay_max`.
 * The base is one value for all nodes, or a list such as `node:5s;other:0` in which unlisted nodes have no delay. A
 * base above the maximum is reduced to it.
 */
export function readFenceDelays(
  parameters: Readonly<Record<string, string>>,
  target: string,
): { readonly baseMs: number; readonly maxMs: number } {
  const bases = optionValue(fenceParameters.pcmk_delay_base, parameters['pcmk_delay_base']);
  const baseMs = bases.get(target.toLowerCase()) ?? bases.get('*') ?? 0;
  const maxMs = optionValue(fenceParameters.pcmk_delay_max, parameters['pcmk_delay_max']);
  return maxMs === 0 ? { baseMs, maxMs: baseMs } : { baseMs: Math.min(baseMs, maxMs), maxMs };
}
