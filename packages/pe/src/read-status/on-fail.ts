/**
 * `on-fail`: what is done about a failed operation, as configured or by default, and the role that follows.
 *
 * Semantics: Pacemaker's lib/pengine/pe_actions.c.
 */
import { operationAttributes, optionValue } from '@systole/cib';
import { isProbe } from '../config/operations.ts';
import type { InstanceRole } from '../cluster-state/nodes-and-instances.ts';

/** What is done about a failed operation; in this order, a later one is the more severe and wins. */
export type OnFail =
  | 'ignore'
  | 'demote'
  | 'restart'
  /** A remote node's connection: fence the node, then connect again. */
  | 'reset-remote'
  | 'restart-container'
  | 'ban'
  | 'block'
  | 'stop'
  | 'standby'
  | 'fence';

const severities: Readonly<Record<OnFail, number>> = {
  ignore: 0,
  demote: 1,
  restart: 2,
  'reset-remote': 3,
  'restart-container': 4,
  ban: 5,
  block: 6,
  stop: 7,
  standby: 8,
  fence: 9,
};

export const severity = (onFail: OnFail): number => severities[onFail];

/** What to do about a failure of this operation, `value` being its `on-fail`, if any. */
export function onFailOf(
  owner: {
    readonly isManaged: boolean;
    readonly isConnection: boolean;
    readonly launcher?: unknown;
    /** The connection of a remote node (not of a guest). */
    readonly isRemoteConnection: boolean;
  },
  isFencingEnabled: boolean,
  name: string,
  intervalMs: number,
  value: string | undefined,
): OnFail {
  const needsReset = owner.isRemoteConnection && !isProbe(name, intervalMs) && name !== 'start';
  const isExplicitAllowed = !(needsReset && !owner.isManaged);
  const explicit = explicitOnFail(
    optionValue(operationAttributes['on-fail'], value),
    owner.launcher !== undefined,
    isFencingEnabled,
  );
  if (explicit !== undefined && isExplicitAllowed) return explicit;
  if (owner.launcher !== undefined) return 'restart-container';
  if (needsReset) return owner.isManaged ? 'reset-remote' : 'stop';
  if (name === 'stop') return isFencingEnabled ? 'fence' : 'block';
  return 'restart';
}

function explicitOnFail(
  value: string | undefined,
  hasLauncher: boolean,
  isFencingEnabled: boolean,
): OnFail | undefined {
  switch (value) {
    case 'block':
    case 'standby':
    case 'stop':
    case 'restart':
    case 'demote':
      return value;
    case 'fence':
      return isFencingEnabled ? 'fence' : 'stop';
    case 'ignore':
      return 'ignore';
    case 'migrate':
      return 'ban';
    case 'restart-container':
      return hasLauncher ? 'restart-container' : undefined;
    default:
      return undefined;
  }
}

/** The role in which it is to be after such a failure. */
export function roleAfterFailure(name: string, onFail: OnFail, reconnectMs: number): InstanceRole {
  if (onFail === 'stop' || (onFail === 'reset-remote' && reconnectMs > 0)) return 'Stopped';
  return name === 'promote' ? 'Unpromoted' : 'Started';
}
