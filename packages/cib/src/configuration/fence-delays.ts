/**
 * How long a fence device waits before it acts, by its parameters: the fencer goes by them, and the check of two nodes
 * with it.
 */
import { fenceParameters } from '../options/fence-parameters.ts';
import { optionValue } from '../options/read.ts';

/**
 * The least and the most that off and reboot of a node wait: `pcmk_delay_base` (one for all, or `node:5s;other:0`, where
 * an unlisted node has none) and `pcmk_delay_max`. A base above the maximum is cut to it.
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
