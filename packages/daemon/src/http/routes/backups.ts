/** The routes of `systole service backup` and `systole backup-key`. */
import { ok } from '@systole/kernel';
import { runningNode, runRequest } from '@systole/services/backups/request';
import type { Backend } from '../request/backend.ts';
import type { SomeHandlers } from '../request/dispatch.ts';

export const backupHandlers = (backend: Backend) =>
  ({
    backUpService: async ({ query: { name = '', test }, access }) => {
      const [{ cib }, { user }] = [backend.node, access.caller];
      const node = runningNode(cib, name);
      const change = runRequest(cib, name, test === 'true' ? 'test' : 'backup', user);
      const answer = await backend.request({ type: 'change', change, user, command: `service backup ${name}` });
      return answer.ok ? ok({ node }) : answer;
    },
    reloadBackupKey: async () => ok(await backend.reloadBackupKey()),
  }) satisfies SomeHandlers;
