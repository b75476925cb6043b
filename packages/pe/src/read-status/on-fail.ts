/**
 * Resolves `on-fail`: the configured or default response to a failed operation, and the resulting role.
 *
 * Semantics: Pacemaker's lib/pengine/pe_actions.c.
 */
import { operationAttributes, optionValue } from '@systole/cib';
import { isProbe } from '../config/operations.ts';
import type { InstanceRole } from '../cluster-state/nodes-and-instances.ts';

/** Responses to a failed operation, from least to most severe. The most severe one wins. */
export type OnFail =
  | 'ignore'
  | 'demote'
  | 'restart'
  /** For a remote node's connection: fence the node, then reconnect. */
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

/** The response to a failure of an operation. `value` is its configured `on-fail`, if any. */
export function onFailOf(
  owner: {
    readonly isManaged: boolean;
    readonly isConnection: boolean;
    readonly launcher?: unknown;
    /** The resource is the connection to a remote node, not to a guest. */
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

/** The role that the resource should have after the failure. */
export function roleAfterFailure(name: string, onFail: OnFail, reconnectMs: number): InstanceRole {
  if (onFail === 'stop' || (onFail === 'reset-remote' && reconnectMs > 0)) return 'Stopped';
  return name === 'promote' ? 'Unpromoted' : 'Started';
}
