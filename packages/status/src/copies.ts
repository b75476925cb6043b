/** Answers the route with which agents and operators read and replace a record of current copies. */
import {
  type Cib,
  clusterOption,
  type Copies,
  type CopiesRequest,
  copyRecordOf,
  describeCopies,
  diff,
  isEqual,
  type Json,
  namesInConfiguration,
  policyInput,
  soleCopyId,
  volumeOfRecordKey,
  withCopyRecord,
} from '@systole/cib';
import type { NodeRequest } from '@systole/node';
import { readClusterState } from '@systole/pe';

export interface CopiesFacts {
  readonly cib: Cib;
  readonly isTwoNode: boolean;
  readonly now: number;
  readonly timeZone: string;
}

/** An agent polls its record during a failover. */
const unsettledNodes = new WeakMap<Cib, readonly string[]>();

/** A member receives every change before it is acknowledged, and a node that has been fenced or has shut down runs nothing. */
function unboundNodes({ cib, isTwoNode, now, timeZone }: CopiesFacts): readonly string[] {
  if (!isTwoNode && clusterOption(cib.configuration, 'no-quorum-policy') !== 'ignore') return [];
  return unsettledNodes.getOrInsertComputed(cib, () =>
    readClusterState(policyInput(cib, true), { now, timeZone }).nodes.flatMap(({ name, isPending, isUnclean }) =>
      isPending || isUnclean ? [name] : [],
    ),
  );
}

export const readCopies = (facts: CopiesFacts, resource: string): Copies => ({
  record: copyRecordOf(facts.cib, resource),
  unbound: unboundNodes(facts),
});

/**
 * The change that replaces a record, or undefined if that is no longer the expected one. An unchanged record is written too: changes take
 * effect in order, so its acknowledgement confirms all earlier ones.
 */
export function replacementOf(
  cib: Cib,
  resource: string,
  { expected, record }: NonNullable<CopiesRequest['replace']>,
  user: string,
): Extract<NodeRequest, { type: 'change' }> | undefined {
  const asJson = (value: object): Json => value as Json;
  if (!isEqual(asJson(copyRecordOf(cib, resource)), asJson(expected))) return undefined;
  const request = {
    type: 'change',
    user,
    command: `record the copies of ${resource}: ${describeCopies(record)}`,
  } as const;
  const { copies } = cib.status;
  // Only for feature set 16.
  if (copies === undefined) {
    const volume = volumeOfRecordKey(resource);
    const [name = ''] = volume === undefined ? namesInConfiguration(resource) : [soleCopyId(volume)];
    const change = diff(cib, withCopyRecord(cib, resource, record));
    return { ...request, change, ifEpoch: cib.version.epoch, origin: { type: 'attribute', name }, isFromTool: true };
  }
  const before = Object.hasOwn(copies, resource) ? copies[resource] : undefined;
  const values = { ...(before !== undefined && { before: asJson(before) }), after: asJson(record) };
  const edit = { type: 'set', path: ['status', 'copies', resource], ...values } as const;
  const origin = { type: 'service', verb: 'copies', service: resource } as const;
  return { ...request, change: { base: cib.version, edits: [edit] }, origin };
}
