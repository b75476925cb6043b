/** Compares the digests in an operation's record with the parameters that the operation would have now. */
import {
  compareVersionTexts,
  digestOf,
  digestWithout,
  hidden,
  operationDigest,
  type OperationRecord,
} from '@systole/cib';
import type { Context, RuleNode } from './context.ts';
import type { PrimitiveDefinition } from './definition.ts';
import { findOperation, type OperationName, resolveOperation } from './operations.ts';
import { evaluate } from './parameters.ts';

export type Parameters = Readonly<Record<string, string>>;

export interface Comparison {
  readonly definition: PrimitiveDefinition;
  readonly node: RuleNode;
  /** The resource's parameters on the node. */
  readonly parameters: Parameters;
  /** The CIB comes from a report in which secrets may have been replaced. */
  readonly mayBeMasked: boolean;
}

/** The parameters that an agent can receive. The name of an environment variable cannot begin with a digit. */
export const passable = (parameters: Parameters): Parameters =>
  Object.keys(parameters).every(isPassable)
    ? parameters
    : Object.fromEntries(Object.entries(parameters).filter(([name]) => isPassable(name)));

const isPassable = (name: string): boolean => !/^\d/.test(name);

export const defaultSecrets: readonly string[] = ['passwd', 'password', 'user'];

/** What the digest of an operation covers. `own` has the parameters that only this operation receives. */
function inputsOf(
  context: Context,
  operation: OperationName,
  { definition, node, parameters: common }: Omit<Comparison, 'mayBeMasked'>,
): { own: Parameters | undefined; parameters: Parameters; recurring: { readonly timeoutMs: number } | undefined } {
  const sets = findOperation(definition, operation)?.source.parameters ?? [];
  const own = sets.length === 0 ? undefined : Object.fromEntries(evaluate(context, [sets], node));
  const parameters = own === undefined ? common : { ...own, ...common };
  const recurring = operation.intervalMs > 0 ? resolveOperation(context, definition, operation, node) : undefined;
  return { own, parameters, recurring };
}

/** The digest that the operation would record if it ran now. */
export function currentDigest(
  context: Context,
  operation: OperationName,
  comparison: Omit<Comparison, 'mayBeMasked'>,
): string {
  const { parameters, recurring } = inputsOf(context, operation, comparison);
  return operationDigest(parameters, recurring);
}

/** What it takes to apply the current parameters; undefined if the operation already ran with them. */
export function changeSince(
  context: Context,
  record: OperationRecord,
  comparison: Comparison,
): 'reload' | 'restart' | undefined {
  const operation = { name: record.operation, intervalMs: record.intervalMs };
  const { own, parameters, recurring } = inputsOf(context, operation, comparison);
  if (record.digest === operationDigest(parameters, recurring)) return undefined;
  // Our executor hashes only what it passes on.
  if (record.digest === operationDigest(passable(parameters), recurring)) return undefined;
  // Masking a secret removes the digests that cover it.
  const isMasked = record.digest === undefined && Object.values(parameters).some((value) => value.includes(hidden));
  if (isMasked && record.secureDigest === undefined) return undefined;
  if ((isMasked || comparison.mayBeMasked) && matchesWithoutSecrets(record, parameters, recurring)) return undefined;
  // A reload does not receive the parameters of other operations.
  if (record.restartDigest === undefined || Object.keys(own ?? {}).length > 0) return 'restart';
  const fixed = new Set(record.forceRestart?.split(' ') ?? Object.keys(parameters));
  const reloadable = new Set(Object.keys(parameters).filter((name) => !fixed.has(name)));
  return record.restartDigest === digestWithout(parameters, reloadable) ? 'reload' : 'restart';
}

function matchesWithoutSecrets(
  { secureDigest, secureParameters, featureSet = '0' }: OperationRecord,
  parameters: Parameters,
  recurring: { readonly timeoutMs: number } | undefined,
): boolean {
  if (secureDigest === undefined) return false;
  const secrets = new Set(secureParameters?.split(' ') ?? defaultSecrets);
  const visible = Object.entries(parameters).filter(([name]) => !secrets.has(name));
  if (compareVersionTexts(featureSet, '3.16.0') >= 0)
    return secureDigest === operationDigest(Object.fromEntries(visible), recurring);
  // Older records cover neither the timeout nor, for fence devices, the parameters that only the fencer reads.
  return [visible, visible.filter(([name]) => !isForFencer(name))].some(
    (entries) => secureDigest === digestOf(Object.fromEntries(entries)),
  );
}

export const isForFencer = (name: string): boolean => /^(?:pcmk_.*|provides|stonith-timeout)$/.test(name);
