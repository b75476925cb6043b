/** The route with which root fetches the replication password of a PostgreSQL pair from another member. */
import type { Gathered } from '@systole/api';
import { ok } from '@systole/kernel';
import { unpackAnswers } from '../../host/answers/unpack-answers.ts';
import type { SomeHandlers } from '../request/dispatch.ts';

export const postgresqlHandlers = () =>
  ({
    fetchReplicationLogin: async ({ body, access }) => {
      const answer = await unpackAnswers(
        await access.request({ type: 'gather', question: { what: 'replicationLogin', request: body } }),
      );
      if (!answer.ok) return answer;
      const part = (answer.value as Gathered).parts.find((one) => one.node === body.node);
      if (part?.replicationLogin !== undefined) return ok(part.replicationLogin);
      return part?.problem === undefined
        ? { ok: false, code: 'timedOut', message: `${body.node} is offline or did not respond` }
        : { ok: false, code: 'failed', message: `on ${body.node}: ${part.problem}` };
    },
  }) satisfies SomeHandlers;
