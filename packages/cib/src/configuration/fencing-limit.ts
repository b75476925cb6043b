/**
 * Prevents a configuration error or a faulty resource from getting one node after another fenced.
 *
 * Fencing fixes a failed stop only if the node is at fault. Otherwise the next node fails in
 * the same way. Fencing erases a node's history, so the members record such failures in an attribute
 * (`fencing-failures.ts` in `crm`). The policy engine then uses this module to decide whether to block the resource
 * instead of fencing.
 */
import type { Cib } from '../model/cib.ts';
import type { NodeState } from '../model/status.ts';

/**
 * The transient attribute that holds the failures. Every member has the same value, so it survives while any member
 * stays up.
 */
export const fencingFailuresAttribute = '#fencing-failures';

/** The name of the `FailureContext` in the `other` attributes of a failed operation's record. */
export const failureContextName = 'failure-context';

/**
 * The resource's state on the node when the operation failed. `not-started`: it was only probed there. `rejected`: the
 * agent returned a configuration error from the probe or start. `changed`: its definition differs from the one it was
 * started with.
 */
export type FailureContext = 'rejected' | 'not-started' | 'start-failed' | 'changed' | 'unchanged';

const causes = {
  rejected: 'the agent rejects its configuration, and it never started there',
  'exit-code': 'the exit code of the agent indicates a configuration error',
  deleted: 'it was deleted from the configuration',
  disabled: 'it was stopped by a configuration change',
  changed: 'its definition was changed while it ran',
  'not-started': 'it never started successfully there',
} as const;

/** Why a failure is attributed to the configuration. */
export type ConfigurationCause = keyof typeof causes;

/** A failure that normally gets its node fenced: a failed stop, or any other operation with `on-fail=fence`. */
export interface FencingFailure {
  /** The resource's name in the operation history. */
  readonly resource: string;
  readonly operation: string;
  readonly node: string;
  /** The node's incarnation, which distinguishes a failure after a reboot from the one that caused the reboot. */
  readonly incarnation: number;
  /** Seconds since the Unix epoch. */
  readonly at: number;
  /** Absent if nothing suggests that the configuration is at fault. */
  readonly cause?: ConfigurationCause;
}

/** The recorded failures, oldest first. */
export function fencingFailures({ status }: Cib): readonly FencingFailure[] {
  for (const state of status.nodes) {
    const text = state.isRemote === true ? undefined : attributeOf(state);
    if (text !== undefined) return text.split(' ').flatMap(parseFailure);
  }
  return [];
}

const attributeOf = ({ transientAttributes }: NodeState): string | undefined =>
  transientAttributes.flatMap(({ pairs }) => pairs).find(({ name }) => name === fencingFailuresAttribute)?.value;

export const formatFencingFailures = (failures: readonly FencingFailure[]): string =>
  failures
    .map(({ resource, operation, node, incarnation, at, cause = '' }) =>
      [resource, operation, node, incarnation, at, cause].map(encodeURIComponent).join(','),
    )
    .join(' ');

const isCause = (text: string): text is ConfigurationCause => Object.hasOwn(causes, text);

/** A CIB from a file can contain anything, so a malformed entry is ignored. */
function parseFailure(text: string): readonly FencingFailure[] {
  if (!/^(?:[^,]+,){3}\d+,\d+,[a-z-]*$/.test(text)) return [];
  const [resource = '', operation = '', node = '', incarnation, at, cause = ''] = text.split(',').map(decoded);
  const failure = { resource, operation, node, incarnation: Number(incarnation), at: Number(at) };
  return [isCause(cause) ? { ...failure, cause } : failure];
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/**
 * The configured resource behind a history name. Clone instances, and the containers of a bundle, share one definition.
 */
export const definitionOf = (resource: string): string => resource.replace(/:\d+$|-(?:podman|docker)-\d+$/, '');

const hourSeconds = 3600;
const daySeconds = 24 * hourSeconds;

/** Whether two failures are assumed to have the same cause in the configuration. */
function areRelated(a: FencingFailure, b: FencingFailure): boolean {
  if (a.node === b.node && a.incarnation === b.incarnation) return false;
  const withCause = [a, b].filter(({ cause }) => cause !== undefined).length;
  const apart = Math.abs(a.at - b.at);
  if (definitionOf(a.resource) === definitionOf(b.resource))
    return withCause === 2 || (withCause === 1 && apart <= daySeconds);
  // One change, such as an operation default or a replaced configuration, can break several resources.
  return withCause === 2 && apart <= hourSeconds;
}

/** Why the node must not be fenced for this resource's failure; undefined if it may be fenced. */
export function whyNotFenced(failures: readonly FencingFailure[], resource: string, node: string): string | undefined {
  const ofDefinition = failures.filter((one) => definitionOf(one.resource) === definitionOf(resource));
  // The list is bounded, so with very many instances the node's own entry may have been dropped.
  const own = ofDefinition.findLast((one) => one.node === node) ?? ofDefinition.at(-1);
  if (own === undefined) return undefined;
  if (own.cause === 'rejected') return causes.rejected;
  const other = failures.find((one) => areRelated(own, one));
  const cause = own.cause ?? other?.cause;
  if (other === undefined || cause === undefined) return whyFutile(ofDefinition, own);
  const when = other.node === node ? 'before its last restart' : 'too';
  return `${other.operation} of ${other.resource} failed on ${other.node} ${when}, and ${causes[cause]}`;
}

/** Two nodes may break by coincidence, but a third failure points to the resource. */
const fencingsMax = 2;

/** A successful stop erases the failed ones. Nothing erases other failures, so they count for a shorter time. */
function whyFutile(ofDefinition: readonly FencingFailure[], own: FencingFailure): string | undefined {
  const earlier = ofDefinition
    .slice(0, ofDefinition.indexOf(own))
    .filter(({ node, incarnation }) => node !== own.node || incarnation !== own.incarnation)
    .filter(({ operation, at }) => Math.abs(own.at - at) <= (operation === 'stop' ? daySeconds : hourSeconds));
  const fenced = new Map(earlier.map(({ node, incarnation }) => [`${node} ${incarnation}`, node]));
  if (fenced.size < fencingsMax) return undefined;
  return `fencing has not helped: it failed ${fenced.size} times before, on ${[...new Set(fenced.values())].join(' and ')}`;
}
