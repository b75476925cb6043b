/** The rules of `systole service reload`: whether it may begin, and whether it continues after each node. */
import type { ReloadResult } from '@systole/api';
import { failsClients } from '@systole/cib';
import { indented, sh, type SystoleError } from '@systole/kernel';
import { describeStall } from '@systole/pe';
import { refused } from '@systole/procedures/run';
import { lastInstanceWarning, type Selection } from './restart-order.ts';

export interface Reload extends Selection {
  readonly isForced: boolean;
}

/**
 * @param results The configuration checks of the nodes that responded.
 * @returns The remarks for the operator.
 * @throws SystoleError `refused`, unless the service can be reloaded on all of the chosen nodes.
 */
export function admitReload(reload: Reload, results: ReadonlyMap<string, ReloadResult>): readonly string[] {
  const { name, order, isForced } = reload;
  const refusal = (text: string): SystoleError => refused(`${name} was not reloaded${text}`);
  const restart = sh`systole service restart ${name}`;
  const silent = order.filter((node) => !results.has(node));
  if (silent.length > 0)
    throw refusal(`: ${silent.join(', ')} did not respond, or is a remote node. To reload another node, use --node`);

  const failed = [...results]
    .flatMap(([node, { problems }]) => problems.map((text) => `on ${node}: ${text}`))
    .toSorted();
  if (failed.length > 0 && !isForced)
    throw refusal(
      `, because its configuration check fails:${indented(failed)}\nFix the configuration, or use --force.`,
    );

  const own = order.flatMap((node) => results.get(node) ?? []);
  const unsupported = [...new Set(own.flatMap((one) => one.unsupported))].join(', ');
  if (own.some(({ units }) => units.length === 0))
    throw refusal(
      `: ${unsupported} cannot be reloaded; that needs a systemd unit with ExecReload= on every node.\nTo restart it instead, run: ${restart}`,
    );
  return [
    ...failed.map((text) => `warning: the configuration check of ${name} fails ${text}`),
    ...(unsupported === ''
      ? []
      : [`${unsupported} cannot be reloaded, and is skipped; to restart it, run: ${restart}`]),
    ...lastInstanceWarning(reload, 'a failed reload'),
  ];
}

/** A problem ends the reload. `result` is undefined if the node did not respond. */
export function judgeReload(
  { name, verdicts, isForced }: Reload,
  node: string,
  result: ReloadResult | undefined,
): { readonly problems: readonly string[]; readonly warning?: string } {
  if (result === undefined) return { problems: ['the node did not respond'] };
  const { problems, unreachable } = result;
  if (unreachable === undefined) return { problems };
  const text = describeStall(name, { reason: 'unreachable', node: { name: node }, detail: unreachable.cause });
  // A firewall that was already in the way must not keep a renewed certificate from the other nodes.
  const wasBlocked =
    unreachable.reason !== 'not-listening' &&
    failsClients(verdicts.find((one) => one.service === name && one.node === node));
  return isForced || wasBlocked ? { problems: [], warning: text } : { problems: [text] };
}
