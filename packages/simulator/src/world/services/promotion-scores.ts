/**
 * The promotion scores that agents of promotable clones set, as with `crm_attribute --promotion`. No instance is
 * promoted until it has a score. They also report their replicas.
 */
import { replicationAttribute, resourceIdOf } from '@systole/cib';
import type { ProcessEnded, StartProcess } from '@systole/kernel';
import type { NodeRequest } from '@systole/node';
import { exitCode } from '@systole/ra';
import { isDatabaseAgent, isVolumeAgent } from './agents.ts';
import { definitionIn } from './definitions.ts';
import type { Replicas } from './replicas.ts';

/** The promoted instance gets the higher score, so that it stays promoted. */
const scoreOf: Readonly<Record<number, string>> = { [exitCode.ok]: '5', [exitCode.promoted]: '10' };

/** The request that the agent sends to the node before it exits; undefined if it sets no score. */
export function promotionScore(
  replicas: Replicas,
  { id: machine, name: node }: { readonly id: number; readonly name: string },
  { argv, environment }: StartProcess,
  ended: ProcessEnded,
): NodeRequest | undefined {
  if (environment['OCF_RESKEY_CRM_meta_promoted_max'] === undefined || ended.outcome.type !== 'exited')
    return undefined;
  if (isVolumeAgent({ argv }) || isDatabaseAgent({ argv })) return undefined;
  const { code } = ended.outcome;
  const operation = argv[1];
  const score = operation === 'stop' && code === exitCode.ok ? null : scoreOf[code];
  if (score === undefined || (operation !== 'start' && operation !== 'stop' && operation !== 'monitor'))
    return undefined;
  if (replicas.hasFixedScores && score !== scoreOf[exitCode.ok]) return undefined;
  const resource = resourceIdOf(definitionIn({ argv, environment }).instance);
  const isReplica = code === exitCode.ok && operation !== 'stop';
  const fault = isReplica ? replicas.faultOf(machine, resource) : undefined;
  const replication = fault === undefined ? 'in-sync' : 'broken: injected failure';
  const values = {
    [`master-${resource}`]: fault?.keepsScore === false ? null : score,
    ...(replicas.isReported(resource) && { [replicationAttribute(resource)]: isReplica ? replication : null }),
  };
  return { type: 'setAttributes', node, values };
}
