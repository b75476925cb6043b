/**
 * What agents of promotable services tell the cluster, as `crm_attribute --promotion` does for them: how good the instance on
 * this node would be as the promoted one. Nothing is promoted before they do.
 */
import type { NodeRequest } from '@systole/node';
import type { ProcessEnded, StartProcess } from '@systole/kernel';
import { exitCode } from '@systole/ra';
import { definitionIn } from './agents.ts';
import { resourceOf } from './services.ts';

/** Who is promoted would rather stay so. */
const scoreOf: Readonly<Record<number, string>> = { [exitCode.ok]: '5', [exitCode.promoted]: '10' };

/** What the agent asks of the node before it ends; undefined where it has nothing to say. */
export function promotionScore(
  node: string,
  { argv, environment }: StartProcess,
  ended: ProcessEnded,
): NodeRequest | undefined {
  if (environment['OCF_RESKEY_CRM_meta_promoted_max'] === undefined || ended.outcome.type !== 'exited')
    return undefined;
  const { code } = ended.outcome;
  const operation = argv[1];
  const score = operation === 'stop' && code === exitCode.ok ? null : scoreOf[code];
  if (score === undefined || (operation !== 'start' && operation !== 'stop' && operation !== 'monitor'))
    return undefined;
  const { instance } = definitionIn(environment);
  return { type: 'setAttributes', node, values: { [`master-${resourceOf(instance)}`]: score } };
}
