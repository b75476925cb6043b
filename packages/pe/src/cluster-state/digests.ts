/**
 * Detects whether a resource was started with parameters other than its current ones, by comparing the digests in its
 * history.
 *
 * Semantics: Pacemaker's lib/pengine/pe_digest.c. The digest functions are in @systole/cib.
 */
import { compareVersionTexts, digestOfPairs, type OperationRecord } from '@systole/cib';
import { findOperation } from '../config/operations.ts';
import { operationParameters, parametersOn, type ParameterSource } from './parameters.ts';
import type { DigestComparison, PrimitiveInstance, Node } from './nodes-and-instances.ts';
import { metaOf } from './operation-meta.ts';

export interface Digests {
  readonly all: string;
  /** Digest of the parameters that require a restart when changed; undefined if the record has no restart digest. */
  readonly restart: string | undefined;
  readonly secure: () => string;
  /** The operation has its own parameters, so any difference requires a restart. */
  readonly hasOwnParameters: boolean;
}

const noParameters: ReadonlyMap<string, string> = new Map();

const notConfiguration: ReadonlySet<string> = new Set([
  'id',
  'crm_feature_set',
  'op-digest',
  'on_node',
  'on_node_uuid',
  'pcmk_external_ip',
]);

/**
 * Digests of the current resource and operation parameters, excluding those that only identify the node. The only meta
 * attribute included is a recurring operation's timeout.
 */
export function currentDigests(
  source: ParameterSource,
  instance: PrimitiveInstance,
  node: Node,
  operation: string,
  intervalMs: number,
  record: OperationRecord | undefined,
  /** Replaces an `addr` of `#uname` with the node that hosts the bundle's container. */
  hostName?: string,
): Digests {
  const config = findOperation(instance.operations, operation, intervalMs);
  const own =
    config === undefined || config.source.parameters.length === 0
      ? noParameters
      : operationParameters(source, config.source.parameters, node);
  const values = new Map<string, string>();
  if (hostName !== undefined) values.set('addr', hostName);
  const addMissing = (pairs: ReadonlyMap<string, string>): void => {
    for (const [name, value] of pairs) {
      if (!notConfiguration.has(name) && !name.startsWith('CRM_meta_') && !values.has(name)) values.set(name, value);
    }
  };
  addMissing(parametersOn(source, instance, node));
  addMissing(own);
  if (intervalMs > 0) {
    values.set('CRM_meta_timeout', metaOf(source, instance, node, operation, intervalMs, config).get('timeout') ?? '');
  }
  const all = digestOfPairs(values);
  return {
    all,
    restart: record?.restartDigest === undefined ? undefined : restartDigest(values, all, record.forceRestart),
    // Computed lazily: it is rarely needed and as expensive as the other two digests.
    secure: () => secureDigest(source, instance, values, record),
    hasOwnParameters: intervalMs === 0 && own.size > 0,
  };
}

/** `counting` is a space-separated list of the parameters to include. Without it, all parameters are included. */
function restartDigest(values: ReadonlyMap<string, string>, all: string, counting: string | undefined): string {
  if (counting === undefined) return all;
  const names = counting.split(' ');
  const kept = [...values].filter(([name]) => names.includes(name));
  return kept.length === values.size ? all : digestOfPairs(new Map(kept));
}

const fenceParameter = /^pcmk_|^(?:provides|stonith-timeout)$/;

function secureDigest(
  source: ParameterSource,
  instance: PrimitiveInstance,
  values: ReadonlyMap<string, string>,
  record: OperationRecord | undefined,
): string {
  const version = record?.featureSet ?? source.cib.header.featureSet ?? '3.20.0';
  const isOld = compareVersionTexts(version, '3.16.0') < 0;
  const list = record === undefined ? 'passwd password user' : (record.secureParameters ?? '');
  const secret = new Set(list.split(' '));
  return digestOfPairs(
    new Map(
      [...values].filter(
        ([name]) =>
          !secret.has(name) &&
          !(isOld && name === 'CRM_meta_timeout') &&
          !(isOld && instance.isFenceDevice && fenceParameter.test(name)),
      ),
    ),
  );
}

/** Compares the parameters of a recorded operation with the ones that it would receive now. */
export function compareDigests(
  source: ParameterSource,
  instance: PrimitiveInstance,
  node: Node,
  record: OperationRecord,
  hostName?: string,
  /** Overrides the record's restart digest; the status reader uses this to force the operation to be rescheduled. */
  restartDigestOfRecord: string | undefined = record.restartDigest,
): DigestComparison {
  const isUsual = hostName === undefined && restartDigestOfRecord === record.restartDigest;
  const { comparisons } = instance.memo;
  const known = isUsual ? comparisons.find((one) => isSameRun(one.record, record)) : undefined;
  if (known !== undefined) return known.comparison;
  const comparison = compareUncached(source, instance, node, record, hostName, restartDigestOfRecord);
  if (isUsual && isSameForAllInstances(instance)) comparisons.push({ record, comparison });
  return comparison;
}

/** Whether two records have the same operation and digests, as the records of a clone's instances usually do. */
const isSameRun = (a: OperationRecord, b: OperationRecord): boolean =>
  a.intervalMs === b.intervalMs &&
  a.operation === b.operation &&
  a.digest === b.digest &&
  a.restartDigest === b.restartDigest &&
  a.forceRestart === b.forceRestart;

const isSameForAllInstances = ({ number, memo, operations }: PrimitiveInstance): boolean =>
  number !== undefined &&
  memo.parameters !== undefined &&
  operations.every((one) => one.source.parameters.length === 0);

function compareUncached(
  source: ParameterSource,
  instance: PrimitiveInstance,
  node: Node,
  record: OperationRecord,
  hostName: string | undefined,
  restartDigestOfRecord: string | undefined,
): DigestComparison {
  const now = currentDigests(source, instance, node, record.operation, record.intervalMs, record, hostName);
  if (now.restart !== restartDigestOfRecord && restartDigestOfRecord !== undefined) return 'restart';
  if (record.digest === undefined) return 'unknown';
  if (record.digest === now.all) return 'same';
  return now.hasOwnParameters ? 'restart' : 'reload';
}

/**
 * Compares a device's current parameters with the digests stored in the node's attributes when it was last unfenced.
 */
export function compareUnfencing(
  source: ParameterSource,
  device: PrimitiveInstance,
  agent: string,
  node: Node,
): DigestComparison {
  const all = node.attributes.get('#digests-all');
  if (all === undefined) return 'unknown';
  const now = currentDigests(source, device, node, 'stonith-on', 0, undefined);
  const has = (summary: string | undefined, digest: string): boolean =>
    summary?.includes(`${device.id}:${agent}:${digest}`) === true;
  if (has(all, now.all)) return 'same';
  return has(node.attributes.get('#digests-secure'), now.secure()) ? 'same' : 'reload';
}
