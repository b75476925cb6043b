/** The routes of `systole service backup` and `systole backup-key`. */
import { ok } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { runRequest, targetNamed } from '@systole/services/backups/request';
import { sourceOf } from '@systole/services/backups/targets';
import type { Backend } from '../request/backend.ts';
import type { SomeHandlers } from '../request/dispatch.ts';

export const backupHandlers = (backend: Backend) =>
  ({
    backUpService: async ({ query: { name = '', test }, access }) => {
      const [{ cib }, { user }] = [backend.node, access.caller];
      const node = sourceOf(cib, targetNamed(cib, name));
      if (node === undefined) throw refused(`${name} is not running; see "systole status"`);
      const change = runRequest(cib, name, test === 'true' ? 'test' : 'backup', user);
      const answer = await backend.request({ type: 'change', change, user, command: `service backup ${name}` });
      return answer.ok ? ok({ node }) : answer;
    },
    reloadBackupKey: async () => ok(await backend.reloadBackupKey()),
  }) satisfies SomeHandlers;
