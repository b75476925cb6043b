/** `systole postgresql rotate-password`: `service rotate-password` for the database of this node. */
import {
  isAgentSlot,
  isPrimary,
  isRunning,
  type LocalServer,
  needRoot,
  query,
} from '@systole/machine/postgresql/local-server';
import type { Context } from '../../shell/context.ts';
import { runService } from '../service/command.ts';
import { localPair } from './local-pair.ts';

/** They may have logged in with the old password. */
const otherSessions = (server: LocalServer): string =>
  query(
    server,
    `SELECT pid || ' from ' || coalesce(host(client_addr), 'this machine') FROM pg_stat_activity
      WHERE usename = '${server.user.replaceAll("'", "''")}'
      AND pid NOT IN (SELECT active_pid FROM pg_replication_slots WHERE ${isAgentSlot} AND active)`,
  );

export async function rotatePassword(context: Context, args: readonly string[]): Promise<void> {
  const { clone: name, server } = await localPair(context, args);
  needRoot();
  await runService(context, { verb: 'rotate-password', name, commandLine: 'postgresql rotate-password' });
  const others = isRunning(server) && isPrimary(server) ? otherSessions(server) : '';
  if (others !== '')
    context.remark(
      `warning: these sessions of ${server.user} stay open; end unknown ones with pg_terminate_backend: ${others.replaceAll('\n', ', ')}`,
    );
}
