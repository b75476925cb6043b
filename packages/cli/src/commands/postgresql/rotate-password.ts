/** `systole postgresql rotate-password`: gives the replication user a new random password, on both nodes. */
import { notSetUp } from '@systole/admission/lint/postgresql';
import { parseBoolean } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { readValue } from '@systole/language/model/values';
import { query } from '@systole/machine/postgresql/local-server';
import type { PasswordRotation } from '@systole/services/steps/postgresql';
import type { Context } from '../../shell/context.ts';
import { runDriven } from '../../shell/driven.ts';
import { isCurrent, memberOf, needPrimary } from './pair.ts';
import { readPair } from './recovery.ts';

export async function rotatePassword(context: Context, args: readonly string[]): Promise<void> {
  const { report, draft, pair } = await readPair(context, args);
  const { self, peer, clone, server } = pair;
  needPrimary(report, pair);
  if (server.user === server.owner)
    throw new SystoleError('refused', `the pair replicates as the superuser ${server.user}; use ALTER ROLE instead`);
  const hasStandby = draft.find(notSetUp(clone, peer)) === undefined;
  if (hasStandby && !report.nodes.some(({ name, state }) => name === peer && state === 'online'))
    throw new SystoleError('refused', `${peer} is offline, and could not get the new password; nothing was changed`);
  // The commit would outlast the command, and then set a password that neither node has stored.
  const isStrict = parseBoolean(readValue(pair.primitive, 'parameters', 'strict_sync') ?? '') === true;
  if (isStrict && !isCurrent(draft, pair, peer))
    throw new SystoleError(
      'refused',
      `commits are waiting for ${peer}, because strict_sync is set; repair the replication first (see "systole status")`,
    );

  const rotation: PasswordRotation = { ...memberOf(pair), primary: self, hasStandby };
  await runDriven(
    context,
    { kind: 'postgresql-password', node: self, command: 'postgresql rotate-password' },
    rotation,
  );
  const others = query(
    server,
    `SELECT pid || ' from ' || coalesce(host(client_addr), 'this machine') FROM pg_stat_activity
      WHERE usename = '${server.user.replaceAll("'", "''")}'
      AND pid NOT IN (SELECT active_pid FROM pg_replication_slots WHERE slot_name = 'systole_standby' AND active)`,
  );
  if (others !== '')
    context.remark(
      `warning: these sessions of ${server.user} stay open; end unknown ones with pg_terminate_backend: ${others.replaceAll('\n', ', ')}`,
    );
  const nodes = hasStandby ? [self, peer] : [self];
  context.answer(
    { done: true, nodes },
    `${server.user} has a new password, which is in ~${server.owner}/.pgpass on ${nodes.join(' and ')}.`,
  );
}
