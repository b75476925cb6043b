/**
 * Keeps a configuration error from fencing one node after another.
 *
 * Fencing cures a failed stop only if the node is at fault. When the fault is in the configuration, the next node fails in the same
 * way. Fencing erases a node's history, so the members record such failures in an attribute (`crm`, `fencing-failures.ts`), and the
 * policy engine asks here whether to block the resource instead of fencing.
 */
import type { Cib } from '../model/cib.ts';
import type { NodeState } from '../model/status.ts';

/** Every member has the same value, so it lasts as long as one of them stays. */
export const fencingFailuresAttribute = '#fencing-failures';

/** The name of the context among the other attributes of a failed operation's record. */
export const failureContextName = 'failure-context';

/**
 * `not-started`: only probed on this node. `rejected`: the agent answered the probe or the start with a configuration error.
 * `changed`: the definition differs from the one that it was started with.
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

/** A failure that normally gets its node fenced: a failed stop, or another operation with `on-fail=fence`. */
export interface FencingFailure {
  /** Its name in the history. */
  readonly resource: string;
  readonly operation: string;
  readonly node: string;
  /** Tells a failure after a reboot from the one that caused the reboot. */
  readonly incarnation: number;
  /** Seconds since 1970. */
  readonly at: number;
  /** Absent: nothing points to the configuration. */
  readonly cause?: ConfigurationCause;
}

/** Oldest first. */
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

/** A CIB from a file may contain anything; what cannot be read counts as no failure. */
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

/** Instances of a clone, and the containers of a bundle, share one definition. */
export const definitionOf = (resource: string): string => resource.replace(/:\d+$|-(?:podman|docker)-\d+$/, '');

const hourSeconds = 3600;
const daySeconds = 24 * hourSeconds;

/** Whether two failures are taken to have the same cause in the configuration. */
function areRelated(a: FencingFailure, b: FencingFailure): boolean {
  if (a.node === b.node && a.incarnation === b.incarnation) return false;
  const withCause = [a, b].filter(({ cause }) => cause !== undefined).length;
  const apart = Math.abs(a.at - b.at);
  if (definitionOf(a.resource) === definitionOf(b.resource))
    return withCause === 2 || (withCause === 1 && apart <= daySeconds);
  // One change can break several resources: an operation default, or a replaced configuration.
  return withCause === 2 && apart <= hourSeconds;
}

/** Why the node must not be fenced for the failure of this resource there; undefined if it may be. */
export function whyNotFenced(failures: readonly FencingFailure[], resource: string, node: string): string | undefined {
  const ofDefinition = failures.filter((one) => definitionOf(one.resource) === definitionOf(resource));
  // The list is bounded: with very many instances the node's own entry may be gone.
  const own = ofDefinition.findLast((one) => one.node === node) ?? ofDefinition.at(-1);
  if (own === undefined) return undefined;
  if (own.cause === 'rejected') return causes.rejected;
  const other = failures.find((one) => areRelated(own, one));
  const cause = own.cause ?? other?.cause;
  if (other === undefined || cause === undefined) return undefined;
  const when = other.node === node ? 'before its last restart' : 'too';
  return `${other.operation} of ${other.resource} failed on ${other.node} ${when}, and ${causes[cause]}`;
}
