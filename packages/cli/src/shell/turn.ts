/** The identity under which a command on this machine takes the cluster-wide turn. */
import { randomUUID } from 'node:crypto';
import { userInfo } from 'node:os';
import process from 'node:process';
import type { TurnClaim } from '@systole/cib';

export const runIdentity = (): Pick<TurnClaim, 'runId' | 'user'> => ({
  runId: randomUUID(),
  user: process.env['SUDO_USER'] ?? userInfo().username,
});
